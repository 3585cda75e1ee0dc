//! Decodes text files as editors save them: UTF-8 with or without a byte order mark, and UTF-16 as on Windows.

use std::borrow::Cow;

use encoding_rs::UTF_8;

/// The text without its byte order mark.
///
/// # Errors
/// If the bytes are not such a text: the text up to the first invalid byte.
pub fn decode(bytes: &[u8]) -> Result<Cow<'_, str>, String> {
    match UTF_8.decode(bytes) {
        (text, _, false) => Ok(text),
        (text, _, true) => Err(text.split(char::REPLACEMENT_CHARACTER).next().unwrap_or_default().to_owned()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_encoding_gives_the_same_text() {
        const TEXT: &str = "naïve: 1\r\n";
        let wide =
            |bytes: fn(u16) -> [u8; 2]| format!("\u{feff}{TEXT}").encode_utf16().flat_map(bytes).collect::<Vec<u8>>();
        let saved = [
            TEXT.as_bytes().to_vec(),
            format!("\u{feff}{TEXT}").into_bytes(),
            wide(u16::to_le_bytes),
            wide(u16::to_be_bytes),
        ];
        for bytes in saved {
            assert_eq!(decode(&bytes).as_deref(), Ok(TEXT));
        }
        assert_eq!(decode(b"na\xefve"), Err("na".to_owned()));
        assert_eq!((decode(b"\xff\xfea"), decode(b"")), (Err(String::new()), Ok("".into())));
    }
}

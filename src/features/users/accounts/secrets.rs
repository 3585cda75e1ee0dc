//! Passwords, codes of the second factor, and tokens.

use std::collections::BTreeSet;

use anyhow::{Result, anyhow};
use argon2::password_hash::SaltString;
use argon2::{Argon2, PasswordHash, PasswordHasher as _, PasswordVerifier as _};
use sha2::{Digest as _, Sha256};
use totp_rs::{Algorithm, Secret, TOTP};
use unicode_normalization::UnicodeNormalization as _;

use crate::random;

/// Seconds for which an authenticator app shows one code.
pub(super) const PERIOD: u64 = 30;

/// Hashes a password with Argon2id and a new salt. Devices may send `ü` as one character or two, so the password is
/// normalized to NFC first.
pub fn hash(password: &str) -> Result<String> {
    let password: String = password.nfc().collect();
    let salt = SaltString::encode_b64(&random::bytes::<16>()?).map_err(|why| anyhow!("{why}"))?;
    Ok(Argon2::default().hash_password(password.as_bytes(), &salt).map_err(|why| anyhow!("{why}"))?.to_string())
}

/// Verifies a password. Releases up to 0.3.0 hashed passwords without normalization, so the other Unicode forms are
/// tried too.
///
/// Takes equally long when `hashed` is `None`, so that timing does not reveal which user names exist.
pub fn verify_password(hashed: Option<&str>, password: &str) -> bool {
    let hashed = hashed.and_then(|text| PasswordHash::new(text).ok());
    let forms = BTreeSet::from([password.nfc().collect(), password.nfd().collect(), password.to_owned()]);
    forms.iter().any(|form: &String| match &hashed {
        Some(hashed) => Argon2::default().verify_password(form.as_bytes(), hashed).is_ok(),
        None => {
            let _ = std::hint::black_box(hash(form));
            false
        }
    })
}

/// A key for an authenticator app.
pub fn totp_key() -> Result<String> {
    Ok(Secret::Raw(random::bytes::<20>()?.to_vec()).to_encoded().to_string())
}

/// The address from which an authenticator app takes a key.
pub fn totp_address(cluster: &str, user: &str, key: &str) -> String {
    format!("otpauth://totp/{cluster}:{user}?secret={key}&issuer={cluster}")
}

/// The index of the period for which `code` is valid, if that is the period of `now` or an adjacent period.
pub fn period_of_code(key: &str, code: &str, now: u64) -> Option<u64> {
    let totp = TOTP::new(Algorithm::SHA1, 6, 0, PERIOD, Secret::Encoded(key.to_owned()).to_bytes().ok()?).ok()?;
    ((now / PERIOD).saturating_sub(1)..=now / PERIOD + 1)
        .find(|period| totp.check(&code.replace(' ', ""), period * PERIOD))
}

/// The stored form of a token. Tokens are long and random, so a fast hash is enough.
pub fn digest(token: &str) -> String {
    format!("{:x}", Sha256::digest(token))
}

#[test]
fn a_password_matches_in_every_form_of_its_accents_also_with_an_earlier_hash() {
    let [composed, decomposed, mixed] =
        ["gr\u{fc}ne Allee \u{e9}", "gru\u{308}ne Allee e\u{301}", "gr\u{fc}ne Allee e\u{301}"];
    let as_typed = |password: &str| {
        let salt = SaltString::encode_b64(b"sixteen bytes...").unwrap();
        Argon2::default().hash_password(password.as_bytes(), &salt).unwrap().to_string()
    };
    for hashed in [hash(mixed).unwrap(), as_typed(composed), as_typed(decomposed)] {
        assert!([composed, decomposed, mixed].iter().all(|typed| verify_password(Some(&hashed), typed)));
        assert!(!verify_password(Some(&hashed), "grune Allee e"));
    }
    assert!(verify_password(Some(&as_typed(mixed)), mixed) && !verify_password(None, composed));
}

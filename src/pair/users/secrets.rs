//! Passwords, codes of the second factor, and tokens.

use anyhow::{Result, anyhow};
use argon2::password_hash::SaltString;
use argon2::{Argon2, PasswordHash, PasswordHasher as _, PasswordVerifier as _};
use sha2::{Digest as _, Sha256};
use totp_rs::{Algorithm, Secret, TOTP};

use crate::random;

/// Seconds for which a code is shown.
const PERIOD: u64 = 30;

/// With Argon2id, and a new salt.
///
/// # Errors
/// When the system provides no random bytes.
pub fn hash(password: &str) -> Result<String> {
    let salt = SaltString::encode_b64(&random::bytes::<16>()?).map_err(|why| anyhow!("{why}"))?;
    Ok(Argon2::default().hash_password(password.as_bytes(), &salt).map_err(|why| anyhow!("{why}"))?.to_string())
}

/// It takes as long without a hash, so that the time does not tell which names exist.
pub fn is_password(hashed: Option<&str>, password: &str) -> bool {
    let Some(hashed) = hashed.and_then(|text| PasswordHash::new(text).ok()) else {
        let _ = std::hint::black_box(hash(password));
        return false;
    };
    Argon2::default().verify_password(password.as_bytes(), &hashed).is_ok()
}

/// A key for an authenticator app.
///
/// # Errors
/// As [`hash`].
pub fn totp_key() -> Result<String> {
    Ok(Secret::Raw(random::bytes::<20>()?.to_vec()).to_encoded().to_string())
}

/// The number of the period whose code this is, if that is the one of `now` or next to it.
pub fn period_of_code(key: &str, code: &str, now: u64) -> Option<u64> {
    let totp = TOTP::new(Algorithm::SHA1, 6, 0, PERIOD, Secret::Encoded(key.to_owned()).to_bytes().ok()?).ok()?;
    ((now / PERIOD).saturating_sub(1)..=now / PERIOD + 1)
        .find(|period| totp.check(&code.replace(' ', ""), period * PERIOD))
}

/// What is kept of a token. That is long and random, so a quick hash will do.
pub fn digest(token: &str) -> String {
    format!("{:x}", Sha256::digest(token))
}

//! Tests of the table of checks.

use super::*;

#[test]
fn every_check_is_named_once_and_explained() {
    for check in CHECKS {
        assert_eq!(CHECKS.iter().filter(|other| other.name == check.name).count(), 1, "{}", check.name);
        assert!(check.name.chars().all(|c| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '-'));
        for text in [check.what, check.why] {
            assert!(text.ends_with('.') && !text.contains('|'), "{}: {text}", check.name);
        }
    }
}

#[test]
fn only_known_checks_that_are_not_firm_may_be_ignored() {
    assert_eq!(may_ignore(&["cpu-flags".to_owned(), "second-link".to_owned()]), Ok(()));
    let error = may_ignore(&["cpu-flag".to_owned()]).expect_err("unknown");
    assert!(error.contains("did you mean cpu-flags?") && error.contains("second-link"), "{error}");
    let error = may_ignore(&["consent".to_owned()]).expect_err("firm");
    assert!(error.contains("can't be ignored"), "{error}");
}

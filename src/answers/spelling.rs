//! Guesses which word was meant.

/// The word in `known` that `word` is most likely a misspelling of.
pub fn nearest<'a>(word: &str, known: impl IntoIterator<Item = &'a str>) -> Option<&'a str> {
    // Keys are short, and computing the distance takes quadratic time.
    if word.chars().count() > 40 {
        return None;
    }
    let word = word.to_lowercase().replace(['-', ' '], "_");
    // The number of letters to change, add, drop or swap with their neighbour.
    let scored = known.into_iter().map(|known| (strsim::osa_distance(&word, known), known));
    let (distance, known) = scored.min_by_key(|(distance, _)| *distance)?;
    (distance <= 1 + known.len().min(word.len()) / 4).then_some(known)
}

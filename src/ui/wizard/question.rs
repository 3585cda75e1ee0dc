//! A question as data: what is asked and why, the possible answers, and what each puts into the answers file.

use std::sync::Arc;

/// Values for the answers file: path and text, such as `nodes[0].address` and `10.0.0.1`. A path that begins with `@` is
/// a note for the wizard itself and is never written to the file.
pub type Values = Vec<(String, String)>;

/// Turns typed text into values, or returns an error message.
pub type Check = Arc<dyn Fn(&str) -> Result<Values, String> + Send + Sync>;

/// A check that uses the text exactly as typed as the value of `path`; the loader of answers files validates the value.
pub(crate) fn as_typed(path: &str) -> Check {
    let path = path.to_owned();
    Arc::new(move |typed: &str| Ok(vec![(path.clone(), typed.to_owned())]))
}

#[derive(Clone)]
pub struct Question {
    /// The key in the answers file that the question sets, or a note (`@...`). When a setting is changed, the other
    /// answers are kept by this id.
    pub id: String,
    /// The heading above the question.
    pub part: &'static str,
    /// The question, one line.
    pub text: String,
    /// One sentence that explains why the question is asked.
    pub why: String,
    /// The long explanation, shown on `?`.
    pub more: String,
    /// The possible answers.
    pub kind: Kind,
    /// The title under which the review lists the answer and offers to change it.
    pub setting: Option<String>,
    /// The wizard takes the default without asking, if the default is valid.
    pub is_proposal: bool,
}

/// The possible answers.
#[derive(Clone)]
pub enum Kind {
    /// A selection from a list.
    Choose {
        /// In the order in which they are shown; at least one can be selected.
        choices: Vec<Choice>,
        /// The index that is selected initially.
        default: usize,
    },
    /// A line of text.
    Text {
        /// The answer if only Enter is pressed.
        default: Option<String>,
        /// Turns the text into values.
        check: Check,
    },
    /// A line of text that is not shown.
    Secret {
        /// Turns the text into values.
        check: Check,
    },
}

/// An entry of a list.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Choice {
    pub label: String,
    pub take: ChoiceEffect,
}

/// The effect of selecting a choice.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ChoiceEffect {
    /// The choice sets these values.
    Values(Values),
    /// The choice can't be selected, for this reason. It is listed anyway, so that nobody searches for it.
    Disabled(String),
}

impl Choice {
    /// A choice that sets one value.
    pub fn value(label: impl Into<String>, path: impl Into<String>, value: impl Into<String>) -> Self {
        Self::values(label, vec![(path.into(), value.into())])
    }

    /// A choice that sets several values.
    pub fn values(label: impl Into<String>, values: Values) -> Self {
        Self { label: label.into(), take: ChoiceEffect::Values(values) }
    }

    /// A choice that can't be selected.
    pub fn disabled(label: impl Into<String>, why: impl Into<String>) -> Self {
        Self { label: label.into(), take: ChoiceEffect::Disabled(why.into()) }
    }

    /// Whether the choice can be selected.
    pub fn is_enabled(&self) -> bool {
        matches!(self.take, ChoiceEffect::Values(_))
    }
}

impl Question {
    /// A question whose answer becomes the value of the key `id`, unchanged (see [`as_typed`]).
    pub fn text(id: impl Into<String>, part: &'static str, text: impl Into<String>, default: Option<String>) -> Self {
        let id = id.into();
        let check = as_typed(&id);
        Self::new(id, part, text, Kind::Text { default, check })
    }

    /// A question whose answer is turned into values by `check`.
    pub fn checked(
        id: impl Into<String>,
        part: &'static str,
        text: impl Into<String>,
        default: Option<String>,
        check: impl Fn(&str) -> Result<Values, String> + Send + Sync + 'static,
    ) -> Self {
        Self::new(id, part, text, Kind::Text { default, check: Arc::new(check) })
    }

    /// A question with a list. The default is the first choice that can be selected.
    pub fn choose(id: impl Into<String>, part: &'static str, text: impl Into<String>, choices: Vec<Choice>) -> Self {
        let default = choices.iter().position(Choice::is_enabled).unwrap_or(0);
        Self::new(id.into(), part, text, Kind::Choose { choices, default })
    }

    /// A yes-or-no question. The note `id` becomes `yes` or `no`. `likely`: whether yes is the default.
    pub fn confirm(
        id: &'static str,
        part: &'static str,
        text: impl Into<String>,
        labels: [&str; 2],
        likely: bool,
    ) -> Self {
        let choices = labels.into_iter().zip(["yes", "no"]).map(|(label, value)| Choice::value(label, id, value));
        let kind = Kind::Choose { choices: choices.collect(), default: usize::from(!likely) };
        Self::new(id, part, text, kind)
    }

    /// A question of any kind.
    pub fn new(id: impl Into<String>, part: &'static str, text: impl Into<String>, kind: Kind) -> Self {
        let (why, more) = Default::default();
        Self { id: id.into(), part, text: text.into(), why, more, kind, setting: None, is_proposal: false }
    }

    /// Adds the reason: one sentence, and a long explanation for `?`.
    #[must_use]
    pub fn because(mut self, (why, more): (String, String)) -> Self {
        (self.why, self.more) = (why, more);
        self
    }

    /// Makes the question a proposal: the wizard takes its default without asking, and the review lists it as `title`.
    /// Never propose what destroys data, trusts a host key or weakens fencing.
    #[must_use]
    pub fn proposed(self, title: impl Into<String>) -> Self {
        self.proposed_if(true, title)
    }

    /// Like [`Question::proposed`], but the question is asked unless `is_obvious`. The review lists it in both cases.
    #[must_use]
    pub fn proposed_if(mut self, is_obvious: bool, title: impl Into<String>) -> Self {
        (self.is_proposal, self.setting) = (is_obvious, Some(title.into()));
        self
    }

    /// What Enter alone enters: a text, or the label of a choice.
    pub(super) fn default_input(&self) -> Option<String> {
        match &self.kind {
            Kind::Choose { choices, default } => Some(choices.get(*default)?.label.clone()),
            Kind::Text { default, .. } => default.clone(),
            Kind::Secret { .. } => None,
        }
    }

    pub(super) fn with_default(mut self, input: &str) -> Self {
        match &mut self.kind {
            Kind::Choose { choices, default } => {
                *default = choices.iter().position(|choice| choice.label == input).unwrap_or(*default);
            }
            Kind::Text { default, .. } => *default = Some(input.to_owned()),
            Kind::Secret { .. } => {}
        }
        self
    }

    /// The values that a text or the label of a choice sets; `None` if the question refuses that input.
    pub(super) fn values_of(&self, input: &str) -> Option<Values> {
        match &self.kind {
            Kind::Choose { choices, .. } => match &choices.iter().find(|choice| choice.label == input)?.take {
                ChoiceEffect::Values(values) => Some(values.clone()),
                ChoiceEffect::Disabled(_) => None,
            },
            Kind::Text { check, .. } | Kind::Secret { check } => check(input).ok(),
        }
    }
}

/// The user's reply.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Reply {
    Answer {
        /// The typed text, or the label of the choice.
        input: String,
        /// The values that the answer sets.
        values: Values,
    },
    /// Go back to the previous question.
    Back,
}

impl Reply {
    /// Whether the answer set a note to this value.
    pub fn sets_note_to(&self, word: &str) -> bool {
        matches!(self, Reply::Answer { values, .. } if values.iter().any(|(path, value)| path.starts_with('@') && value == word))
    }
}

//! The answered questions, for going back and for changing a setting.
//!
//! To change a setting, the wizard returns to the draft before that question. The user's later answers are kept as they
//! were entered, not as values, and are entered again: values depend on earlier answers, as the name of a password's
//! file depends on the pair's name.

use super::draft::Draft;
use super::question::{Kind, Question, Values};
use crate::answers::MASK;

/// Where an answer came from.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Source {
    User,
    /// The question's default, taken without asking.
    Proposal,
    /// The user's answer from before the current change.
    Kept,
}

#[derive(Clone)]
struct Step {
    before: Draft,
    question: Question,
    input: String,
    source: Source,
}

/// A change of a setting that has not led back to the review yet.
struct Change {
    /// The index of the step that is being changed.
    at: usize,
    /// The draft and the steps at the review, for cancelling the change.
    original: (Draft, Vec<Step>),
    /// The user's later answers that have not been entered again.
    kept: Vec<Step>,
}

/// A line of the review that the user can change.
pub(super) struct Setting {
    pub(super) step: usize,
    pub(super) title: String,
    pub(super) value: String,
}

#[derive(Default)]
pub(super) struct History {
    steps: Vec<Step>,
    change: Option<Change>,
    /// The user has returned to the next question, so it must be asked even if it is a proposal.
    has_returned: bool,
}

impl History {
    /// Answers a question without the user: as before the current change, or else with the proposal. Returns `None` if
    /// neither is valid, or if the user has returned to the question.
    pub(super) fn answer(&mut self, question: &Question, draft: &Draft) -> Option<(String, Values, Source)> {
        if std::mem::take(&mut self.has_returned) {
            return None;
        }
        let valid = |input: &str| question.values_of(input).filter(|values| draft.evaluate(values).is_ok());
        if let Some(change) = &mut self.change
            && let Some(index) = change.kept.iter().position(|step| step.question.id == question.id)
        {
            // A proposal must not silently replace an answer of the user that has become invalid.
            let values = valid(&change.kept[index].input)?;
            return Some((change.kept.remove(index).input, values, Source::Kept));
        }
        let input = question.default_input().filter(|_| question.is_proposal)?;
        valid(&input).map(|values| (input, values, Source::Proposal))
    }

    /// The question with the setting's present value as its default, if that setting is being changed.
    pub(super) fn preselect(&self, question: &Question) -> Question {
        let change = self.change.as_ref().filter(|change| change.at == self.steps.len());
        let present = change.map(|change| &change.original.1[change.at].input);
        present.map_or_else(|| question.clone(), |input| question.clone().with_default(input))
    }

    pub(super) fn push(&mut self, before: Draft, question: &Question, input: String, source: Source) {
        self.steps.push(Step { before, question: question.clone(), input, source });
    }

    /// Whether the user has just answered a question.
    pub(super) fn was_asked(&self) -> bool {
        self.steps.last().is_some_and(|step| step.source == Source::User)
    }

    /// The draft before the last question that was really asked; `None` if there is no such question. Going back from
    /// the setting that is being changed cancels the change.
    pub(super) fn back(&mut self) -> Option<Draft> {
        let last = self.steps.iter().rposition(|step| step.source == Source::User);
        if let Some(change) = self.change.take_if(|change| last.is_none_or(|last| last < change.at)) {
            self.steps = change.original.1;
            return Some(change.original.0);
        }
        let mut undone = self.steps.split_off(last?).into_iter();
        let draft = undone.next()?.before;
        if let Some(change) = &mut self.change {
            change.kept.splice(0..0, undone.filter(|step| step.source == Source::Kept));
        }
        self.has_returned = true;
        Some(draft)
    }

    pub(super) fn settings(&self) -> Vec<Setting> {
        let setting = |(index, step): (usize, &Step)| {
            let value = if matches!(step.question.kind, Kind::Secret { .. }) { MASK } else { &step.input };
            Some(Setting { step: index, title: step.question.setting.clone()?, value: value.to_owned() })
        };
        self.steps.iter().enumerate().filter_map(setting).collect()
    }

    /// Begins to change the answer of the step `at`, and returns the draft before that step.
    pub(super) fn begin_change(&mut self, at: usize, draft: Draft) -> Draft {
        let original = (draft, self.steps.clone());
        let before = self.steps[at].before.clone();
        // Proposals are made again, so that they follow the new answer.
        let kept = self.steps.drain(at..).skip(1).filter(|step| step.source != Source::Proposal).collect();
        self.change = Some(Change { at, original, kept });
        self.has_returned = true;
        before
    }

    /// Forgets the kept answers whose questions did not come up again. Esc then stops at the others, as before.
    pub(super) fn end_change(&mut self) {
        self.change = None;
        for step in self.steps.iter_mut().filter(|step| step.source == Source::Kept) {
            step.source = Source::User;
        }
    }
}

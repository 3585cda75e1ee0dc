//! Faults that the injector causes by unplugging connections at the machines.

use super::super::injector::Plug;
use super::{Drill, Stop};
use crate::run::outcome::ExecutedCommand;

impl Drill<'_> {
    /// Unplugs these connections, in this order. A failure ends the drill.
    pub(super) fn pull(&self, plugs: &[Plug], commands: &mut Vec<ExecutedCommand>) -> Result<(), Stop> {
        for plug in plugs {
            commands.push(ExecutedCommand { node: "both".to_owned(), command: plug.to_string() });
            self.note(plug.to_string())?;
            self.hand.borrow_mut().set(*plug, false)?;
        }
        Ok(())
    }

    /// Plugs everything back in that may have been pulled.
    pub(super) fn plug_in(&self) -> Result<(), Stop> {
        if self.hand.borrow().can_unplug() {
            for plug in Plug::ALL {
                self.hand.borrow_mut().set(plug, true)?;
            }
        }
        Ok(())
    }
}

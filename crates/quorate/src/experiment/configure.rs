//! Configures the protocol of an experiment, for a network or for synchronous rounds.
//!
//! A protocol is configured with the group, the values and the parameters of the question, and may
//! refuse them. Its requirements depend on that configuration, so they are selected here too.
//!
//! Terms:
//! - An *experiment* is a question with its defaults filled in from its protocol.
//! - A requirement is *promised* if the protocol claims it in the model of the question, and
//!   *claimed* if it does so in any model.
//! - A *deadline* is the time or the round by which the protocol says that it has finished. It is
//!   judged as the requirement `deadline`.
//! - `set_up` runs the protocol's code, and turns its refusal or a user's panic into an error.

use std::sync::Arc;

use quorate_catalogue::{ConfiguredProtocol, ConfiguredRounds};
use quorate_kernel::any::{AnyProtocol, AnyRounds, NO_SUCH_PROCESS};
use quorate_kernel::{Protocol as _, Rounds as _};

use crate::error::{Result, refuse};
use crate::experiment::{Experiment, Selection};

impl Experiment {
    /// Returns the requirements that are judged, and the names of the claimed ones that are not.
    pub(crate) fn requirements(&self) -> Result<Selection> {
        // The requirements do not depend on the formula of a threshold, so n stands for any.
        if let Some(key) = self.open_threshold() {
            return self.with(self.question.clone().set(key, "n"))?.requirements();
        }
        match self.network {
            Some(_) => Ok(self.configure_for_network()?.1),
            None => Ok(self.configure_for_rounds()?.1),
        }
    }

    /// Returns the protocol as it runs on a network, with the requirements that are judged.
    pub(crate) fn configure_for_network(&self) -> Result<(Arc<dyn ConfiguredProtocol>, Selection)> {
        let setup = self.setup();
        let protocol = self.set_up(|| {
            let protocol = (self.code.configure)(&setup)?;
            let requests = protocol.requests(&setup, &self.run_inputs());
            // The engines index their processes by these numbers, which a user's code has chosen.
            if let Some(request) =
                requests.iter().find(|request| request.process.0 >= self.everyone().n)
            {
                return Err(format!("a request is for {}, {NO_SUCH_PROCESS}", request.process));
            }
            Ok(protocol)
        })?;

        let has_deadline = protocol.deadline_ticks(setup.group).is_some();
        let selection = self.select(AnyProtocol::requirements(protocol.config()), has_deadline)?;
        Ok((protocol.into(), selection))
    }

    /// Returns the protocol as it runs in rounds, with the requirements that are judged.
    pub(crate) fn configure_for_rounds(&self) -> Result<(Box<dyn ConfiguredRounds>, Selection)> {
        let Some(configure) = &self.code.in_rounds else {
            refuse!("{} does not run in synchronous rounds", self.descriptor.name)
        };
        let protocol = self.set_up(|| configure(&self.setup()))?;

        // If the question sets the number of rounds, the protocol's own deadline is not judged.
        let has_deadline = self.question.subject.rounds.is_none();
        let selection = self.select(AnyRounds::requirements(protocol.config()), has_deadline)?;
        Ok((protocol, selection))
    }
}

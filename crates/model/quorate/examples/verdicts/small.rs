//! What all small protocols here have in common: the template of the guide, as a macro.

/// An asynchronous protocol without faults whose processes are asked as in the template.
macro_rules! small {
    ($name:ident { $($field:ident: $kind:ty),* } = $word:literal, $problem:ty, $promises:expr;
     |$this:ident, $cx:ident|
     input($value:pat) $input:block
     message($from:pat, $message:pat) $receive:block
     $(timer $timer:block)? $(hosted { $($more:item)* })?) => {
        #[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
        pub(crate) struct $name { $($field: $kind),* }

        inspect!($name { $($field),* });

        #[allow(unused_variables)]
        impl Protocol for $name {
            type Problem = $problem;
            type Config = Domain;
            type Message = Value;
            type Timer = ();
            type Stable = ();

            fn domain(domain: &Domain) -> Domain {
                *domain
            }

            fn start(_: &mut Context<'_, Self>) -> Self {
                Self::default()
            }

            fn on_input(&mut self, $value: Value, $cx: &mut Context<'_, Self>) {
                let $this = self;
                $input
            }

            fn on_message(&mut self, $from: Process, $message: Value, $cx: &mut Context<'_, Self>) {
                let $this = self;
                $receive
            }

            fn on_timer(&mut self, (): (), $cx: &mut Context<'_, Self>) {
                let $this = self;
                $($timer)?
            }
        }

        impl Deceit for $name {}

        impl Listed for $name {
            const NAME: &'static str = $word;
            const TITLE: &'static str = $word;
            const TIMING: Timing = Timing::Asynchronous;
            const FAULTS: Faults = Faults::None;
            const BOUND: Bound = Bound::NO_FAULT;
            const PROMISES: &'static [&'static str] = $promises;
        }

        impl Hosted for $name {
            fn configure(setup: &Setup<'_>) -> Result<Domain, String> {
                Ok(setup.domain)
            }

            fn requests(
                _: &Setup<'_>,
                _: &Domain,
                inputs: &[Option<Value>],
            ) -> Vec<Request<Value>> {
                Request::at_once(inputs.iter().copied())
            }

            $($($more)*)?
        }
    };
}

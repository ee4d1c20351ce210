//! A macro that expands to the boilerplate shared by the small protocols, following the guide's
//! template.

/// Defines a fault-free asynchronous protocol from its input, message and timer handlers.
macro_rules! small {
    ($name:ident { $($field:ident: $kind:ty),* } = $word:literal, $problem:ty, $promises:expr;
     |$this:ident, $cx:ident|
     input($value:pat) $input:block
     message($from:pat, $message:pat) $receive:block
     $(timer $timer:block)? $(hosted { $($more:item)* })?) => {
        #[derive(Clone, Default, Data)]
        pub(crate) struct $name { $($field: $kind),* }

        #[allow(unused_variables)]
        impl Protocol for $name {
            type Problem = $problem;
            type Config = Domain;
            type Message = Value;
            type Timer = ();
            type Stable = ();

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

            fn describe() -> Description {
                Description {
                    title: $word,
                    faults: Faults::None,
                    bound: Bound::NO_FAULT,
                    promises: $promises,
                    ..Description::new($word)
                }
            }

            $($($more)*)?
        }
    };
}

//! What all small protocols here have in common: the template of the guide, as a macro.

/// An asynchronous protocol without faults whose processes are asked as in the template.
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

//! Turns the template of an error message into its parts, when the crate `quorate` is compiled.
//!
//! An error names keys of a question, and each front end spells a key in its own way: `--faults
//! crash` on the command line, and `faults = crash` in a scenario. So a message must be a list of
//! parts, and no string. This macro lets its author write it as one sentence nevertheless.

use proc_macro::{Delimiter, Group, Ident, Literal, Punct, Spacing, Span, TokenStream, TokenTree};

/// Builds a `quorate::Text` from a template and arguments, as `format!` builds a string.
///
/// In the template, `` `name` `` and `` `name = value` `` become parts of their own. The hole
/// `{name:text}` inserts the variable `name`, which is a `Text` too. Backticks in the value of an
/// argument mean nothing. Arguments are taken in order, and cannot be named or numbered.
///
/// # Panics
/// At compile time, if the template is no plain string literal, or its backticks are unpaired.
#[proc_macro]
pub fn text(input: TokenStream) -> TokenStream {
    let tokens = Vec::from_iter(input);
    let is_comma = |token: &TokenTree| matches!(token, TokenTree::Punct(mark) if *mark == ',');
    let mut arguments = tokens.split(is_comma);

    let Some([TokenTree::Literal(literal)]) = arguments.next() else {
        panic!("the template must be a string literal");
    };
    let source = literal.to_string();
    let template = source.strip_prefix('"').and_then(|rest| rest.strip_suffix('"'));
    let template = join_lines(template.expect("the template must be a plain string literal"));
    assert!(template.matches('`').count().is_multiple_of(2), "a backtick is not closed");

    // The span of the literal lets each piece capture the variables of the caller.
    let span = literal.span();
    let mut format = |piece: &str| format_call(piece, span, &mut arguments);

    let mut output = code("crate::Text::default()");
    for (index, piece) in template.split('`').enumerate() {
        // The pieces are outside and inside of backticks by turns.
        if index % 2 == 1 {
            output.extend(match piece.split_once(" = ") {
                Some((name, value)) => method("setting", [format(name), format(value)]),
                None => method("name", [format(piece)]),
            });
            continue;
        }

        let mut rest = piece;
        while let Some((before, after)) = rest.split_once(":text}") {
            let (words, variable) = before.rsplit_once('{').expect("a hole begins with a brace");
            output.extend(method("words", [format(words)]));
            output.extend(method("append", [TokenTree::from(Ident::new(variable, span)).into()]));
            rest = after;
        }
        output.extend(method("words", [format(rest)]));
    }

    assert!(arguments.all(<[TokenTree]>::is_empty), "the template has fewer holes than arguments");
    output
}

/// Joins the lines of a literal that end in a backslash, as the compiler does. Otherwise a line
/// break within `name = value` would hide the setting.
fn join_lines(source: &str) -> String {
    let mut lines = source.split("\\\n");
    let mut joined = String::from(lines.next().unwrap_or_default());
    for line in lines {
        joined.push_str(line.trim_start());
    }
    joined
}

/// Returns `format_args!("piece", ...)` with as many of the next `arguments` as the piece has
/// holes.
fn format_call<'t>(
    piece: &str,
    span: Span,
    arguments: &mut impl Iterator<Item = &'t [TokenTree]>,
) -> TokenStream {
    // The piece is source text, so it still has its escapes, and only lacks the quotes.
    let mut literal: Literal = format!("\"{piece}\"").parse().expect("a piece is a valid string");
    literal.set_span(span);
    let mut inside = TokenStream::from(TokenTree::from(literal));

    let without_escapes = piece.replace("{{", "");
    let holes = without_escapes.matches("{}").count() + without_escapes.matches("{:").count();
    for argument in arguments.take(holes) {
        inside.extend([comma()]);
        inside.extend(argument.iter().cloned());
    }

    let mut call = code("::core::format_args!");
    call.extend([TokenTree::from(Group::new(Delimiter::Parenthesis, inside))]);
    call
}

/// Returns `.name(arguments)`.
fn method<const N: usize>(name: &str, arguments: [TokenStream; N]) -> TokenStream {
    let mut inside = TokenStream::new();
    for argument in arguments {
        inside.extend(argument);
        inside.extend([comma()]);
    }

    let mut call = code(&format!(".{name}"));
    call.extend([TokenTree::from(Group::new(Delimiter::Parenthesis, inside))]);
    call
}

fn comma() -> TokenTree {
    Punct::new(',', Spacing::Alone).into()
}

fn code(source: &str) -> TokenStream {
    source.parse().expect("the source consists of tokens")
}

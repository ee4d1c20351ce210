//! Syntax-based lint checks of Rust sources.

use std::ops::RangeInclusive;

use proc_macro2::{Ident, TokenStream, TokenTree};
use syn::spanned::Spanned;
use syn::visit::{self, Visit};
use syn::{Attribute, Block, File, ImplItemFn, Item, ItemFn, Meta, Signature, TraitItemFn};

use crate::finding::LintFindingsByLine;

/// The maximum length of a function body, in lines between its braces.
const BODY_LINES_MAX: usize = 70;

/// The identifiers that the `no_std` crates may not use.
const BANNED_NAMES: &[&str] = &["std", "Instant", "SystemTime", "HashMap", "HashSet", "thread_rng"];
/// The macros that the `no_std` crates may not call.
const BANNED_MACROS: &[&str] = &["print", "println", "eprint", "eprintln", "dbg"];
/// The macros that mark unfinished code.
const UNFINISHED_MACROS: &[&str] = &["todo", "unimplemented"];

/// Finds the functions whose body exceeds `BODY_LINES_MAX`.
pub(crate) fn long_functions(file: &File) -> LintFindingsByLine {
    let mut finder = LongFunctionFinder(Vec::new());
    finder.visit_file(file);
    finder.0
}

struct LongFunctionFinder(LintFindingsByLine);

impl LongFunctionFinder {
    fn measure(&mut self, signature: &Signature, body: &Block) {
        let braces = &body.brace_token.span;
        let (open, close) = (braces.open().start().line, braces.close().start().line);
        let lines = (close - open).saturating_sub(1);
        if lines > BODY_LINES_MAX {
            let name = &signature.ident;
            let message = format!("fn {name} has {lines} lines; the limit is {BODY_LINES_MAX}");
            self.0.push((signature.fn_token.span().start().line, message));
        }
    }
}

impl<'ast> Visit<'ast> for LongFunctionFinder {
    fn visit_item_fn(&mut self, item: &'ast ItemFn) {
        self.measure(&item.sig, &item.block);
        visit::visit_item_fn(self, item);
    }

    fn visit_impl_item_fn(&mut self, item: &'ast ImplItemFn) {
        self.measure(&item.sig, &item.block);
        visit::visit_impl_item_fn(self, item);
    }

    fn visit_trait_item_fn(&mut self, item: &'ast TraitItemFn) {
        if let Some(body) = &item.default {
            self.measure(&item.sig, body);
        }
        visit::visit_trait_item_fn(self, item);
    }
}

/// Finds unsafe code and placeholder macros. The caller exempts the one file that may have unsafe
/// code.
pub(crate) fn banned_everywhere(text: &str) -> LintFindingsByLine {
    let mut found = Vec::new();
    for_each_ident(text, &mut |ident, is_macro_call| {
        if ident == "unsafe" {
            found.push((line_of(ident), "unsafe code".into()));
        } else if is_macro_call && UNFINISHED_MACROS.iter().any(|name| ident == name) {
            found.push((line_of(ident), format!("{ident}! stands for work that is not done")));
        }
    });
    found
}

/// Finds uses of the banned identifiers and macros in a `no_std` crate, outside its tests.
pub(crate) fn banned_below_runtime(file: &File, text: &str) -> LintFindingsByLine {
    let tests = test_lines(file);
    let mut found = Vec::new();
    for_each_ident(text, &mut |ident, is_macro_call| {
        let line = line_of(ident);
        let named = BANNED_NAMES.iter().any(|name| ident == name);
        let printed = is_macro_call && BANNED_MACROS.iter().any(|name| ident == name);
        if (named || printed) && !tests.iter().any(|lines| lines.contains(&line)) {
            found.push((line, format!("{ident} is forbidden below the runtime")));
        }
    });
    found
}

/// Finds references to the kernel's `engine` module in a protocol, outside its tests.
pub(crate) fn names_engine(file: &File, text: &str) -> LintFindingsByLine {
    let tests = test_lines(file);
    let mut found = Vec::new();
    for_each_ident(text, &mut |ident, _| {
        let line = line_of(ident);
        if ident == "engine" && !tests.iter().any(|lines| lines.contains(&line)) {
            found.push((line, "a protocol must not name the kernel's engine module".into()));
        }
    });
    found
}

/// Reports a library that lacks an unconditional `#![no_std]`.
pub(crate) fn missing_no_std(file: &File) -> LintFindingsByLine {
    let is_no_std = |attribute: &Attribute| attribute.path().is_ident("no_std");
    if file.attrs.iter().any(is_no_std) {
        return Vec::new();
    }
    vec![(1, "this crate must say #![no_std]".into())]
}

/// Returns the line ranges of the items marked `#[cfg(test)]`.
fn test_lines(file: &File) -> Vec<RangeInclusive<usize>> {
    struct TestItemLineRanges(Vec<RangeInclusive<usize>>);
    impl<'ast> Visit<'ast> for TestItemLineRanges {
        fn visit_item(&mut self, item: &'ast Item) {
            if is_for_tests(item) {
                let span = item.span();
                self.0.push(span.start().line..=span.end().line);
            } else {
                visit::visit_item(self, item);
            }
        }
    }
    let mut tests = TestItemLineRanges(Vec::new());
    tests.visit_file(file);
    tests.0
}

/// True if an item is compiled for tests only.
pub(crate) fn is_for_tests(item: &Item) -> bool {
    attributes(item).iter().any(is_cfg_test)
}

fn is_cfg_test(attribute: &Attribute) -> bool {
    let Meta::List(list) = &attribute.meta else { return false };
    list.path.is_ident("cfg") && list.tokens.to_string() == "test"
}

fn attributes(item: &Item) -> &[Attribute] {
    match item {
        Item::Mod(item) => &item.attrs,
        Item::Fn(item) => &item.attrs,
        Item::Use(item) => &item.attrs,
        Item::Impl(item) => &item.attrs,
        Item::Struct(item) => &item.attrs,
        Item::Const(item) => &item.attrs,
        Item::ExternCrate(item) => &item.attrs,
        _ => &[],
    }
}

/// Calls `each` with every identifier, and whether a `!` follows it as in a macro call.
///
/// It scans tokens rather than paths, because the arguments of a macro are not parsed. Comments and
/// strings are not identifiers, so they may mention anything.
fn for_each_ident(text: &str, each: &mut dyn FnMut(&Ident, bool)) {
    if let Ok(tokens) = text.parse::<TokenStream>() {
        walk(tokens, each);
    }
}

fn walk(tokens: TokenStream, each: &mut dyn FnMut(&Ident, bool)) {
    let mut tokens = tokens.into_iter().peekable();
    while let Some(token) = tokens.next() {
        match token {
            TokenTree::Group(group) => walk(group.stream(), each),
            TokenTree::Ident(ident) => {
                let next = tokens.peek();
                let bang = matches!(next, Some(TokenTree::Punct(mark)) if mark.as_char() == '!');
                each(&ident, bang);
            }
            _ => {}
        }
    }
}

fn line_of(ident: &Ident) -> usize {
    ident.span().start().line
}

#[cfg(test)]
#[path = "source_tests.rs"]
mod tests;

//! The sketches of the protocols' correctness arguments, which `quorate explain` prints.

use alloc::format;

/// Pairs of module path and correctness sketch, which `build.rs` extracts from module comments.
const IDEAS: &[(&str, &str)] = &include!(concat!(env!("OUT_DIR"), "/ideas.rs"));

/// Returns the sketch of why the protocol `P` of this crate is correct, or "" if it has none.
pub fn correctness_sketch<P>() -> &'static str {
    sketch_of_type(core::any::type_name::<P>())
}

fn sketch_of_type(type_name: &str) -> &'static str {
    // An adapter or a composition has no sketch of its own.
    let is_adapter = |path: &&str| {
        path.starts_with("quorate_threshold::")
            || ["::PerMulticast", "::Composition"].iter().any(|name| path.ends_with(name))
    };
    let mut paths = type_name.split('<').filter(|path| !is_adapter(path));
    let Some((module, sketch)) = paths.next().and_then(innermost_module) else {
        return "";
    };

    // A variant, which is a type parameter, may have a module that extends the protocol's name.
    for (variant_module, variant_sketch) in paths.filter_map(innermost_module) {
        if variant_module.starts_with(module) {
            return variant_sketch;
        }
    }
    sketch
}

/// Returns the innermost module that encloses a type and has a sketch, and that sketch.
fn innermost_module(type_path: &str) -> Option<(&'static str, &'static str)> {
    let enclosing =
        IDEAS.iter().filter(|(module, _)| type_path.starts_with(&format!("{module}::")));
    enclosing.max_by_key(|(module, _)| module.len()).copied()
}

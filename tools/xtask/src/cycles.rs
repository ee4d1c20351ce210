//! Finds import cycles between sibling modules.
//!
//! A module may refer to its parent's items, and a parent to its children's. Among siblings, each
//! module with its descendants is one node, and the import graph must be acyclic. A re-exported
//! item belongs to the module that defines it. Tests and the arguments of macros are not read.

use std::collections::BTreeMap;

use petgraph::algo::tarjan_scc;
use petgraph::graphmap::DiGraphMap;
use syn::visit::{self, Visit};
use syn::{Attribute, Item, Meta, UseTree};

/// The path to a module or an item. Its first segment is the `src` folder of the crate.
type Path = Vec<String>;

/// The most re-exports that are followed, because `use spin::spin` seems to re-export itself.
const RE_EXPORTS_MAX: usize = 8;

/// The modules of all crates, and what they refer to.
#[derive(Default)]
pub(crate) struct ImportGraph {
    /// For each module that is a file, the paths that it refers to.
    references: BTreeMap<Path, Vec<Path>>,
    /// For each name that a `use` declares, the path that it stands for.
    imports: BTreeMap<Path, Path>,
    /// The module of the file that is being read.
    file: Path,
    /// The module that is being read, which is `file` or an inline module in it.
    module: Path,
}

impl ImportGraph {
    /// Reads a file, unless it is a file of tests or no source of a crate.
    pub(crate) fn add_file(&mut self, path: &str, text: &str) -> syn::Result<()> {
        let source = path.strip_suffix(".rs").and_then(|stem| stem.split_once("/src/"));
        let Some((package, stem)) = source else { return Ok(()) };
        if stem.split('/').any(|name| name == "tests" || name.ends_with("_tests")) {
            return Ok(());
        }
        self.file = vec![format!("{package}/src")];
        if !["lib", "main"].contains(&stem) {
            self.file.extend(stem.trim_end_matches("/mod").split('/').map(String::from));
        }
        self.module.clone_from(&self.file);
        self.references.entry(self.file.clone()).or_default();
        self.visit_file(&syn::parse_file(text)?);
        Ok(())
    }

    /// Returns a finding for each strongly connected component, with one import for each edge.
    pub(crate) fn cycles(&self) -> Vec<String> {
        let mut graph = DiGraphMap::<&[String], String>::new();
        for (user, paths) in &self.references {
            for (owner, name) in paths.iter().filter_map(|path| self.definition(path)) {
                let depth = user.iter().zip(owner).take_while(|(a, b)| a == b).count();
                if let (Some(from), Some(to)) = (user.get(..=depth), owner.get(..=depth)) {
                    let (user, used) = (user[1..].join("::"), name[1..].join("::"));
                    graph.add_edge(from, to, format!("\n    {user} uses {used}"));
                }
            }
        }
        let describe = |nodes: Vec<&[String]>| {
            let edges =
                graph.all_edges().filter(|(a, b, _)| nodes.contains(a) && nodes.contains(b));
            let imports: String = edges.map(|(.., import)| import.as_str()).collect();
            format!("{}: these imports form a cycle:{imports}", nodes[0][0])
        };
        tarjan_scc(&graph).into_iter().filter(|nodes| nodes.len() > 1).map(describe).collect()
    }

    /// Follows re-exports, and returns the module that defines an item and the item's path there.
    fn definition(&self, path: &[String]) -> Option<(&Path, Path)> {
        let mut path = path.to_vec();
        for _ in 0..RE_EXPORTS_MAX {
            let mut prefixes = (1..=path.len()).rev().map(|length| &path[..length]);
            let (module, _) = prefixes.find_map(|prefix| self.references.get_key_value(prefix))?;
            match path.get(..=module.len()).and_then(|name| self.imports.get(name)) {
                Some(origin) => path = [origin, &path[module.len() + 1..]].concat(),
                None => return Some((module, path)),
            }
        }
        None
    }

    /// Records a path that is written in the current module, and returns its absolute form.
    fn refer_to(&mut self, written: &[String]) -> Path {
        let mut path = self.module.clone();
        for segment in written {
            match segment.as_str() {
                "crate" => path.truncate(1),
                "super" => _ = path.pop(),
                "self" => {}
                _ => path.push(segment.clone()),
            }
        }
        self.references.entry(self.file.clone()).or_default().push(path.clone());
        path
    }

    /// Records each import of a `use` tree that follows the segments `prefix`.
    fn import(&mut self, prefix: &[String], tree: &UseTree) {
        let with = |segment: &syn::Ident| [prefix, &[segment.to_string()]].concat();
        let (written, alias) = match tree {
            UseTree::Path(path) => return self.import(&with(&path.ident), &path.tree),
            UseTree::Group(group) => {
                return group.items.iter().for_each(|t| self.import(prefix, t));
            }
            UseTree::Glob(_) => (prefix.to_vec(), Some("*".into())),
            UseTree::Name(name) => (with(&name.ident), None),
            UseTree::Rename(name) => (with(&name.ident), Some(name.rename.to_string())),
        };
        let origin = self.refer_to(&written);
        let name = alias.or_else(|| origin.last().cloned());
        self.imports.insert(self.module.iter().cloned().chain(name).collect(), origin);
    }
}

impl Visit<'_> for ImportGraph {
    fn visit_item(&mut self, item: &Item) {
        match item {
            Item::Use(item) if is_for_tests(&item.attrs) => {}
            Item::Fn(item) if is_for_tests(&item.attrs) => {}
            Item::Impl(item) if is_for_tests(&item.attrs) => {}
            Item::Mod(item) if is_for_tests(&item.attrs) => {}
            Item::Use(item) => self.import(&[], &item.tree),
            Item::Mod(item) => {
                self.module.push(item.ident.to_string());
                visit::visit_item_mod(self, item);
                self.module.pop();
            }
            _ => visit::visit_item(self, item),
        }
    }

    fn visit_path(&mut self, path: &syn::Path) {
        if path.segments.len() > 1 {
            self.refer_to(&Path::from_iter(path.segments.iter().map(|s| s.ident.to_string())));
        }
        visit::visit_path(self, path);
    }
}

/// Returns whether an item has `#[test]`, `#[cfg(test)]` or `#[cfg(all(test, ...))]`.
fn is_for_tests(attributes: &[Attribute]) -> bool {
    attributes.iter().any(|attribute| match &attribute.meta {
        Meta::List(list) if list.path.is_ident("cfg") => {
            list.tokens.to_string().trim_start_matches("all (").starts_with("test")
        }
        meta => meta.path().is_ident("test"),
    })
}

#[cfg(test)]
mod tests {
    use super::ImportGraph;

    /// Returns the cycles of a crate in which `king::crown` uses `vote`, whose text is given.
    fn cycles(vote: &str) -> Vec<String> {
        let mut graph = ImportGraph::default();
        for (name, text) in [
            ("lib", "pub use king::King as Ruler; use spin::spin; struct Size;"),
            ("king/mod", "pub use crown::Crown; pub struct King;"),
            ("king/crown", "use super::King; use crate::vote::Vote; pub struct Crown;"),
            ("relay", "use crate::king::King; pub struct Relay;"),
            ("vote", vote),
            ("vote/tests", "use crate::king::King;"),
        ] {
            graph.add_file(&format!("a/src/{name}.rs"), text).expect("the text is Rust");
        }
        graph.cycles()
    }

    #[test]
    fn a_finding_names_the_imports_of_its_cycle() {
        let finding = "a/src: these imports form a cycle:\n    \
            king::crown uses vote::Vote\n    vote uses king::crown::Crown";
        assert_eq!(cycles("use crate::king::Crown;"), [finding]);
    }

    #[test]
    fn every_form_of_reference_closes_a_cycle() {
        for vote in [
            "use super::{Size, king::{self}};",
            "use crate::Ruler;",
            "use crate::king::*;",
            "use crate::relay::Relay;",
            "fn elect() -> Vec<crate::king::King> {}",
            "mod inline { use super::super::king::King; }",
            "#[cfg(not(test))] use crate::king::King;",
        ] {
            assert_eq!(cycles(vote).len(), 1, "{vote}");
        }
    }

    #[test]
    fn parents_other_crates_and_tests_close_no_cycle() {
        for vote in [
            "use crate::{Size, spin};",
            "use king::King;",
            "#[cfg(test)] mod tests { use crate::king::King; }",
            "#[cfg(all(test, unix))] use crate::king::King;",
            "#[test] fn elects() { crate::king::King; }",
        ] {
            assert_eq!(cycles(vote), [""; 0], "{vote}");
        }
    }
}

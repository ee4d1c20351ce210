//! Finds import cycles between sibling modules.
//!
//! A module may refer to its parent's items, and a parent to its children's. Among siblings, each
//! module with its descendants is one node, and the import graph must be acyclic. A re-exported
//! item belongs to the module that defines it.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use syn::spanned::Spanned;
use syn::visit::{self, Visit};
use syn::{Item, ItemMod, ItemUse, UseTree};

use crate::finding::LintFinding;
use crate::source::is_for_tests;

/// The path segments from a crate's root to a module or item.
type ModulePath = Vec<String>;

/// The imports of a module that has its own file.
#[derive(Default)]
struct ModuleImports {
    file: String,
    /// The absolute path of each import, by its local name.
    imports: BTreeMap<String, ModulePath>,
    /// Every path that the module refers to, with its line number.
    references: Vec<(ModulePath, usize)>,
}

/// The modules of one crate, by path.
type CrateModules = BTreeMap<ModulePath, ModuleImports>;

/// An import between sibling modules: its location, and the file that it refers to.
struct SiblingImport {
    file: String,
    line: usize,
    target: String,
}

/// Returns the import cycles of all crates in the project.
pub(crate) fn import_cycles(files: &[(String, String)]) -> Vec<LintFinding> {
    let mut crates: BTreeMap<&str, CrateModules> = BTreeMap::new();
    for (path, content) in files {
        let Some((krate, inner)) = path.split_once("/src/") else { continue };
        let library = format!("{krate}/src/lib.rs");
        let root = if files.iter().any(|(path, _)| *path == library) { "lib" } else { "main" };
        let Some(name) = module_name(inner, root) else { continue };
        let Ok(parsed) = syn::parse_file(content) else { continue };
        let mut collector =
            ImportCollector { here: name.clone(), module: ModuleImports::default() };
        collector.module.file.clone_from(path);
        collector.visit_file(&parsed);
        crates.entry(krate).or_default().insert(name, collector.module);
    }
    crates.values().flat_map(cycles_in_crate).collect()
}

/// Returns the module path of a source file, or `None` for a file of tests.
fn module_name(inner: &str, root: &str) -> Option<ModulePath> {
    let path = inner.strip_suffix(".rs")?;
    let mut names: ModulePath = path.split('/').map(str::to_owned).collect();
    let last = names.last()?;
    if last == "tests" || last.ends_with("_tests") {
        return None;
    }
    if last == "mod" || names == [root] {
        names.pop();
    }
    Some(names)
}

/// A syntax visitor that collects the imports and paths of one file.
struct ImportCollector {
    here: ModulePath,
    module: ModuleImports,
}

impl ImportCollector {
    /// Resolves a path that is written in the current module to an absolute one, which starts at
    /// the crate root.
    fn absolute(&self, path: &[String]) -> Option<ModulePath> {
        let (first, mut rest) = path.split_first()?;
        let mut names = match first.as_str() {
            "crate" => ModulePath::new(),
            "self" => self.here.clone(),
            "super" => self.here.split_last()?.1.to_vec(),
            _ => [&self.here[..], std::slice::from_ref(first)].concat(),
        };
        while let Some(("super", further)) = rest.split_first().map(|(f, r)| (f.as_str(), r)) {
            names.pop();
            rest = further;
        }
        names.extend_from_slice(rest);
        Some(names)
    }

    fn import(&mut self, tree: &UseTree, before: &mut ModulePath) {
        match tree {
            UseTree::Path(path) => {
                before.push(path.ident.to_string());
                self.import(&path.tree, before);
                before.pop();
            }
            UseTree::Group(group) => group.items.iter().for_each(|one| self.import(one, before)),
            UseTree::Glob(glob) => self.name(before, None, glob.span().start().line),
            UseTree::Name(name) => self.leaf(&name.ident, &name.ident, before),
            UseTree::Rename(name) => self.leaf(&name.ident, &name.rename, before),
        }
    }

    fn leaf(&mut self, name: &syn::Ident, known_as: &syn::Ident, before: &ModulePath) {
        let mut path = before.clone();
        if name != "self" {
            path.push(name.to_string());
        }
        let known_as = if known_as == "self" { path.last().cloned() } else { None }
            .unwrap_or_else(|| known_as.to_string());
        self.name(&path, Some(known_as), name.span().start().line);
    }

    fn name(&mut self, path: &[String], known_as: Option<String>, line: usize) {
        let Some(names) = self.absolute(path) else { return };
        if let Some(known_as) = known_as {
            self.module.imports.insert(known_as, names.clone());
        }
        self.module.references.push((names, line));
    }
}

impl<'ast> Visit<'ast> for ImportCollector {
    fn visit_item(&mut self, item: &'ast Item) {
        if !is_for_tests(item) {
            visit::visit_item(self, item);
        }
    }

    fn visit_item_mod(&mut self, item: &'ast ItemMod) {
        // The imports of an inline module count as the file's, but `super` in it refers to this
        // module.
        if item.content.is_some() {
            self.here.push(item.ident.to_string());
            visit::visit_item_mod(self, item);
            self.here.pop();
        }
    }

    fn visit_item_use(&mut self, item: &'ast ItemUse) {
        self.import(&item.tree, &mut ModulePath::new());
    }

    fn visit_path(&mut self, path: &'ast syn::Path) {
        let names: ModulePath = path.segments.iter().map(|one| one.ident.to_string()).collect();
        if names.len() > 1 {
            self.name(&names, None, path.span().start().line);
        }
        visit::visit_path(self, path);
    }
}

/// Returns the module that defines the item at this path, following re-exports.
fn defined_in(modules: &CrateModules, names: &[String]) -> ModulePath {
    let mut names = names.to_vec();
    loop {
        let depth = (0..=names.len()).rev().find(|depth| modules.contains_key(&names[..*depth]));
        let depth = depth.unwrap_or(0);
        let (module, rest) = names.split_at(depth);
        let imported = rest.first().and_then(|name| modules.get(module)?.imports.get(name));
        match imported {
            // A path into another crate, such as `spin::spin`, would resolve to itself forever.
            Some(origin) if !origin.starts_with(&names[..=depth]) => {
                names = [&origin[..], &rest[1..]].concat();
            }
            _ => return module.to_vec(),
        }
    }
}

fn cycles_in_crate(modules: &CrateModules) -> Vec<LintFinding> {
    // For each parent, the edges between its children, each with one import as evidence.
    let mut between: BTreeMap<ModulePath, BTreeMap<(&String, String), SiblingImport>> =
        BTreeMap::new();
    for (name, module) in modules {
        for (named, line) in &module.references {
            let target = defined_in(modules, named);
            let common = name.iter().zip(&target).take_while(|(a, b)| a == b).count();
            let (Some(from), Some(to)) = (name.get(common), target.get(common)) else { continue };
            let import = || SiblingImport {
                file: module.file.clone(),
                line: *line,
                target: modules[&target].file.clone(),
            };
            let siblings = between.entry(name[..common].to_vec()).or_default();
            siblings.entry((from, to.clone())).or_insert_with(import);
        }
    }
    between.values().flat_map(cycles_among).collect()
}

/// Reports a shortest cycle through each module that is in one, skipping modules already reported.
fn cycles_among(imports: &BTreeMap<(&String, String), SiblingImport>) -> Vec<LintFinding> {
    let mut reported = BTreeSet::new();
    let mut found = Vec::new();
    let all: BTreeSet<&String> = imports.keys().map(|(from, _)| *from).collect();
    for start in all {
        if reported.contains(start) {
            continue;
        }
        let Some(cycle) = shortest_cycle(imports, start) else { continue };
        reported.extend(cycle.iter().cloned());
        let steps = cycle.iter().zip(cycle.iter().cycle().skip(1));
        let steps: Vec<&SiblingImport> =
            steps.map(|(from, to)| &imports[&(from, to.clone())]).collect();
        let edges = steps.iter().map(|one| format!("{}:{} -> {}", one.file, one.line, one.target));
        let edges: Vec<String> = edges.collect();
        let message = format!("imports in a cycle: {}", edges.join(", "));
        found.push(LintFinding { path: steps[0].file.clone(), line: steps[0].line, message });
    }
    found
}

fn shortest_cycle(
    imports: &BTreeMap<(&String, String), SiblingImport>,
    start: &String,
) -> Option<Vec<String>> {
    let mut before: BTreeMap<&String, &String> = BTreeMap::new();
    let mut queue = VecDeque::from([start]);
    while let Some(from) = queue.pop_front() {
        for (_, to) in imports.keys().filter(|(one, _)| *one == from) {
            if to == start {
                let mut cycle = vec![from.clone()];
                while let Some(earlier) = before.get(cycle.last()?) {
                    cycle.push((*earlier).clone());
                }
                cycle.reverse();
                return Some(cycle);
            }
            if !before.contains_key(to) {
                before.insert(to, from);
                queue.push_back(to);
            }
        }
    }
    None
}

#[cfg(test)]
#[path = "cycles_tests.rs"]
mod tests;

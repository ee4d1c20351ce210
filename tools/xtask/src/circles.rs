//! Circles of imports: files or folders side by side that need each other.
//!
//! A module may name what its parent defines, and a parent its children. Between modules with the
//! same parent, imports go one way: each with all that it contains is one node, and the graph of
//! their imports has no cycle. An item that is exported again counts where it is defined.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use syn::spanned::Spanned;
use syn::visit::{self, Visit};
use syn::{Item, ItemMod, ItemUse, UseTree};

use crate::finding::Finding;
use crate::source::is_for_tests;

/// The names that lead from the root of a crate to a module or an item.
type Names = Vec<String>;

/// A module that has a file.
#[derive(Default)]
struct Module {
    file: String,
    /// The imports, by the names that they have here.
    imports: BTreeMap<String, Names>,
    /// Every name of another module or its items, with its line.
    named: Vec<(Names, usize)>,
}

/// The modules of one crate, by their names.
type Crate = BTreeMap<Names, Module>;

/// An import between two modules side by side: where it stands, and the file that it leads to.
struct Import {
    file: String,
    line: usize,
    target: String,
}

/// The circles in each crate of the project.
pub(crate) fn circles(files: &[(String, String)]) -> Vec<Finding> {
    let mut crates: BTreeMap<&str, Crate> = BTreeMap::new();
    for (path, content) in files {
        let Some((krate, inner)) = path.split_once("/src/") else { continue };
        let library = format!("{krate}/src/lib.rs");
        let root = if files.iter().any(|(path, _)| *path == library) { "lib" } else { "main" };
        let Some(name) = module_name(inner, root) else { continue };
        let Ok(parsed) = syn::parse_file(content) else { continue };
        let mut reader = Reader { here: name.clone(), module: Module::default() };
        reader.module.file.clone_from(path);
        reader.visit_file(&parsed);
        crates.entry(krate).or_default().insert(name, reader.module);
    }
    crates.values().flat_map(circles_of).collect()
}

/// The names of the module in a file; nothing for tests.
fn module_name(inner: &str, root: &str) -> Option<Names> {
    let path = inner.strip_suffix(".rs")?;
    let mut names: Names = path.split('/').map(str::to_owned).collect();
    let last = names.last()?;
    if last == "tests" || last.ends_with("_tests") {
        return None;
    }
    if last == "mod" || names == [root] {
        names.pop();
    }
    Some(names)
}

/// Reads the imports of one file.
struct Reader {
    here: Names,
    module: Module,
}

impl Reader {
    /// The path from the root of the crate, if it does not lead into another crate.
    fn absolute(&self, path: &[String]) -> Option<Names> {
        let (first, mut rest) = path.split_first()?;
        let mut names = match first.as_str() {
            "crate" => Names::new(),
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

    fn import(&mut self, tree: &UseTree, before: &mut Names) {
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

    fn leaf(&mut self, name: &syn::Ident, known_as: &syn::Ident, before: &Names) {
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
        self.module.named.push((names, line));
    }
}

impl<'ast> Visit<'ast> for Reader {
    fn visit_item(&mut self, item: &'ast Item) {
        if !is_for_tests(item) {
            visit::visit_item(self, item);
        }
    }

    fn visit_item_mod(&mut self, item: &'ast ItemMod) {
        // A module inside the file: what it imports is the file's, but `super` is this module.
        if item.content.is_some() {
            self.here.push(item.ident.to_string());
            visit::visit_item_mod(self, item);
            self.here.pop();
        }
    }

    fn visit_item_use(&mut self, item: &'ast ItemUse) {
        self.import(&item.tree, &mut Names::new());
    }

    fn visit_path(&mut self, path: &'ast syn::Path) {
        let names: Names = path.segments.iter().map(|one| one.ident.to_string()).collect();
        if names.len() > 1 {
            self.name(&names, None, path.span().start().line);
        }
        visit::visit_path(self, path);
    }
}

/// The module in which something is defined.
fn defined_in(modules: &Crate, names: &[String]) -> Names {
    let mut names = names.to_vec();
    loop {
        let depth = (0..=names.len()).rev().find(|depth| modules.contains_key(&names[..*depth]));
        let depth = depth.unwrap_or(0);
        let (module, rest) = names.split_at(depth);
        let imported = rest.first().and_then(|name| modules.get(module)?.imports.get(name));
        match imported {
            // A name of another crate, such as `spin::spin`, leads to itself.
            Some(origin) if !origin.starts_with(&names[..=depth]) => {
                names = [&origin[..], &rest[1..]].concat();
            }
            _ => return module.to_vec(),
        }
    }
}

fn circles_of(modules: &Crate) -> Vec<Finding> {
    // By parent: from one child to another, and an import that is the reason.
    let mut between: BTreeMap<Names, BTreeMap<(&String, String), Import>> = BTreeMap::new();
    for (name, module) in modules {
        for (named, line) in &module.named {
            let target = defined_in(modules, named);
            let common = name.iter().zip(&target).take_while(|(a, b)| a == b).count();
            let (Some(from), Some(to)) = (name.get(common), target.get(common)) else { continue };
            let import = || Import {
                file: module.file.clone(),
                line: *line,
                target: modules[&target].file.clone(),
            };
            let siblings = between.entry(name[..common].to_vec()).or_default();
            siblings.entry((from, to.clone())).or_insert_with(import);
        }
    }
    between.values().flat_map(circles_among).collect()
}

/// The shortest circle through each module that is in one, told once.
fn circles_among(imports: &BTreeMap<(&String, String), Import>) -> Vec<Finding> {
    let mut told = BTreeSet::new();
    let mut found = Vec::new();
    let all: BTreeSet<&String> = imports.keys().map(|(from, _)| *from).collect();
    for start in all {
        if told.contains(start) {
            continue;
        }
        let Some(circle) = shortest_circle(imports, start) else { continue };
        told.extend(circle.iter().cloned());
        let steps = circle.iter().zip(circle.iter().cycle().skip(1));
        let steps: Vec<&Import> = steps.map(|(from, to)| &imports[&(from, to.clone())]).collect();
        let way = steps.iter().map(|one| format!("{}:{} -> {}", one.file, one.line, one.target));
        let way: Vec<String> = way.collect();
        let what = format!("imports in a circle: {}", way.join(", "));
        found.push(Finding { path: steps[0].file.clone(), line: steps[0].line, what });
    }
    found
}

fn shortest_circle(
    imports: &BTreeMap<(&String, String), Import>,
    start: &String,
) -> Option<Vec<String>> {
    let mut before: BTreeMap<&String, &String> = BTreeMap::new();
    let mut queue = VecDeque::from([start]);
    while let Some(from) = queue.pop_front() {
        for (_, to) in imports.keys().filter(|(one, _)| *one == from) {
            if to == start {
                let mut circle = vec![from.clone()];
                while let Some(earlier) = before.get(circle.last()?) {
                    circle.push((*earlier).clone());
                }
                circle.reverse();
                return Some(circle);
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
#[path = "circles_tests.rs"]
mod tests;

//! The page as one file: style, scripts, the program and its first answers are in it, so that it
//! opens from disk and loads nothing.

use std::fmt::Write;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use quorate_diagram::{CAUSES, COLOURS, MARKS, fill};
use serde_json::Value as Json;

/// A module of JavaScript, by the name under which others import it.
type Module<'s> = (&'s str, &'s str);

/// The modules of the page; each comes after those that it imports.
const MODULES: [Module<'static>; 17] = [
    ("dom", include_str!("dom.js")),
    ("words", include_str!("words.js")),
    ("engine", include_str!("engine.js")),
    ("program", include_str!("program.js")),
    ("run", include_str!("run.js")),
    ("coming", include_str!("coming.js")),
    ("error", include_str!("error.js")),
    ("gallery", include_str!("gallery.js")),
    ("group", include_str!("group.js")),
    ("lesson", include_str!("lesson.js")),
    ("save", include_str!("save.js")),
    ("changes", include_str!("changes.js")),
    ("menu", include_str!("menu.js")),
    ("picture", include_str!("picture.js")),
    ("question", include_str!("question.js")),
    ("tables", include_str!("tables.js")),
    ("verdict", include_str!("verdict.js")),
];

/// The page around `program`, compressed WebAssembly; `first` is what the page reads at its start.
pub(super) fn page(program: &[u8], first: &Json) -> String {
    let causes = format!("{CAUSES}\nexport {{ causes }};");
    let marks = format!("{MARKS}\nexport {{ marks, led, paintMarks, sifter }};");
    let shared = [("causes", causes.as_str()), ("marks", marks.as_str())];
    let modules = shared.into_iter().chain(MODULES);
    let engine = MODULES.into_iter().filter(|(name, _)| *name == "engine");
    let parts = [
        ("STYLE", format!("{COLOURS}{}", include_str!("lab.css"))),
        // JSON has this letter in texts alone, and no text may end the script around it.
        ("FIRST", first.to_string().replace('<', "\\u003c")),
        // The page of a running group asks its server how that is; any other asks nobody.
        ("CONNECT", if first["attached"] == true { "'self'" } else { "'none'" }.to_owned()),
        ("PROGRAM", STANDARD.encode(program)),
        ("WORKER", joined(engine, include_str!("worker.js"))),
        ("SCRIPT", joined(modules, include_str!("lab.js"))),
    ];
    fill(include_str!("index.html"), &parts)
}

/// One script with the same meaning as `last` and the modules that it imports.
fn joined<'s>(modules: impl Iterator<Item = Module<'s>>, last: &str) -> String {
    let mut out = String::from("const modules = {};\n");
    for (name, text) in modules {
        let (body, exports) = inlined(text);
        let _ = writeln!(
            out,
            "modules.{name} = (() => {{\n{body}return {{ {} }};\n}})();",
            exports.join(", ")
        );
    }
    out + &inlined(last).0
}

/// The text of a module whose imports are taken from `modules`, and the names that it exports.
fn inlined(text: &str) -> (String, Vec<&str>) {
    let mut exports = Vec::new();
    let mut body = String::new();
    for line in text.lines() {
        let import = line.strip_prefix("import ").and_then(|rest| rest.split_once(" from \"./"));
        if let Some((names, file)) = import {
            let names = names.trim_start_matches("* as ");
            let module = file.trim_end_matches(".js\";");
            let _ = writeln!(body, "const {names} = modules.{module};");
        } else if let Some(names) = line.strip_prefix("export { ") {
            exports.extend(names.trim_end_matches(" };").split(", "));
        } else if let Some(rest) = line.strip_prefix("export ") {
            let mut words = rest.split(|mark: char| !(mark.is_alphanumeric() || mark == '$'));
            let kinds = ["async", "function", "class", "const", "let"];
            exports.extend(words.find(|word| !word.is_empty() && !kinds.contains(word)));
            let _ = writeln!(body, "{rest}");
        } else {
            let _ = writeln!(body, "{line}");
        }
    }
    (body, exports)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::{joined, page};

    #[test]
    fn modules_become_one_script() {
        let one = ("one", "export const $ = 1;\nexport async function two() {}\n");
        let last = "import { $ } from \"./one.js\";\nimport * as all from \"./one.js\";\n";
        let script = joined([one].into_iter(), last);
        assert_eq!(
            script,
            "const modules = {};\nmodules.one = (() => {\nconst $ = 1;\nasync function two() {}\n\
             return { $, two };\n})();\nconst { $ } = modules.one;\nconst all = modules.one;\n"
        );
    }

    #[test]
    fn no_part_ends_its_script_early() {
        let page = page(b"program", &json!({"text": "</script>"}));
        let (opened, closed) = (page.matches("<script").count(), page.matches("</script>").count());
        assert_eq!((opened, closed), (4, 4));
        assert!(!page.contains("{{") && !page.contains("import.meta"));
    }
}

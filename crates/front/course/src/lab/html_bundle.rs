//! Bundles the interactive web page into one HTML file with its style, scripts, WebAssembly and
//! start-up data, so that it opens from disk and loads nothing.

use std::fmt::Write;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use quorate_diagram::{CAUSES_JS, COLOURS_CSS, MARKS_JS, fill_template};
use serde_json::Value as Json;

/// A JavaScript module, as (import name, source text).
type JavaScriptModule<'s> = (&'s str, &'s str);

/// The JavaScript modules of the interactive web page; each comes after those that it imports.
const MODULES: [JavaScriptModule<'static>; 19] = [
    ("dom", include_str!("dom.js")),
    ("link", include_str!("link.js")),
    ("engine", include_str!("engine.js")),
    ("program", include_str!("program.js")),
    ("run", include_str!("run.js")),
    ("coming", include_str!("coming.js")),
    ("error", include_str!("error.js")),
    ("gallery", include_str!("gallery.js")),
    ("moment", include_str!("moment.js")),
    ("network", include_str!("network.js")),
    ("task", include_str!("task.js")),
    ("lesson", include_str!("lesson.js")),
    ("save", include_str!("save.js")),
    ("changes", include_str!("changes.js")),
    ("menu", include_str!("menu.js")),
    ("picture", include_str!("picture.js")),
    ("question", include_str!("question.js")),
    ("tables", include_str!("tables.js")),
    ("verdict", include_str!("verdict.js")),
];

/// Builds the interactive web page, as one HTML file, from the gzipped WebAssembly `program` and
/// the start-up data.
pub(super) fn page(program: &[u8], initial_data: &Json) -> String {
    let causes = format!("{CAUSES_JS}\nexport {{ causes }};");
    let marks = format!("{MARKS_JS}\nexport {{ marks, led, paintMarks, sifter }};");
    let shared = [("causes", causes.as_str()), ("marks", marks.as_str())];
    let modules = shared.into_iter().chain(MODULES);
    let engine = MODULES.into_iter().filter(|(name, _)| *name == "engine");
    let parts = [
        ("STYLE", format!("{COLOURS_CSS}{}", include_str!("lab.css"))),
        // In JSON, `<` occurs only in strings. Escape it so that no string can close the script
        // element.
        ("FIRST", initial_data.to_string().replace('<', "\\u003c")),
        ("PROGRAM", STANDARD.encode(program)),
        ("WORKER", bundle(engine, include_str!("worker.js"))),
        ("SCRIPT", bundle(modules, include_str!("lab.js"))),
    ];
    fill_template(include_str!("index.html"), &parts)
}

/// Bundles `modules` and the entry script `last` into one script.
fn bundle<'s>(modules: impl Iterator<Item = JavaScriptModule<'s>>, last: &str) -> String {
    let mut out = String::from("const modules = {};\n");
    for (name, text) in modules {
        let (body, exports) = inline_module(text);
        let _ = writeln!(
            out,
            "modules.{name} = (() => {{\n{body}return {{ {} }};\n}})();",
            exports.join(", ")
        );
    }
    out + &inline_module(last).0
}

/// Rewrites a module's imports to read from `modules`. Returns the new text and the exported names.
fn inline_module(text: &str) -> (String, Vec<&str>) {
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
            let mut tokens = rest.split(|mark: char| !(mark.is_alphanumeric() || mark == '$'));
            let kinds = ["async", "function", "class", "const", "let"];
            exports.extend(tokens.find(|token| !token.is_empty() && !kinds.contains(token)));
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

    use super::{bundle, page};

    #[test]
    fn modules_become_one_script() {
        let one = ("one", "export const $ = 1;\nexport async function two() {}\n");
        let last = "import { $ } from \"./one.js\";\nimport * as all from \"./one.js\";\n";
        let script = bundle([one].into_iter(), last);
        assert_eq!(
            script,
            "const modules = {};\nmodules.one = (() => {\nconst $ = 1;\nasync function two() {}\n\
             return { $, two };\n})();\nconst { $ } = modules.one;\nconst all = modules.one;\n"
        );
    }

    #[test]
    fn embedded_text_cannot_close_a_script_tag() {
        let page = page(b"program", &json!({"text": "</script>"}));
        let (opened, closed) = (page.matches("<script").count(), page.matches("</script>").count());
        assert_eq!((opened, closed), (4, 4));
        assert!(!page.contains("{{") && !page.contains("import.meta"));
    }
}

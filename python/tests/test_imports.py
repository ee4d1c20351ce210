"""The package has layers, and one reader of source and bytecode."""

import ast
import graphlib
import re

from conftest import ROOT

PACKAGE = ROOT / "python" / "quorate"

#: From the lowest to the highest. A module imports only from its own layer and from lower ones.
LAYERS = [
    "_core",
    "_printable",
    "_source",
    "_errors",
    "_retry",
    "_api",
    "_virtual",
    "_freezing",
    "_coroutines",
    "_analysis",
    "_design",
    "_execution",
    "_proofs",
    "_check",
    "_grading",
    "_cli",
    "_pytest_plugin",
    "redis",
    "services",
    "__init__",
    "__main__",
]

TEXTS = {
    ".".join(path.relative_to(PACKAGE).with_suffix("").parts): path.read_text(encoding="utf-8")
    for path in sorted(PACKAGE.rglob("*.py"))
}


def imports_of(module):
    """Imports within functions, and those that only a type checker sees, count too."""
    for node in ast.walk(ast.parse(TEXTS[module])):
        if isinstance(node, ast.Import):
            yield from (alias.name for alias in node.names)
        elif isinstance(node, ast.ImportFrom):
            assert not node.level, f"{module} hides a layer in a relative import"
            yield from (f"{node.module}.{alias.name}" for alias in node.names)


def own_imports_of(module):
    for name in imports_of(module):
        if name.startswith("quorate."):
            name = name.removeprefix("quorate.")
            yield name if name in TEXTS or "." not in name else name.rpartition(".")[0]


def test_no_import_runs_upwards():
    def rank(module):
        return LAYERS.index(module.partition(".")[0])

    pairs = [(module, other) for module in TEXTS for other in own_imports_of(module)]
    assert len(pairs) > 300
    assert [(module, other) for module, other in pairs if rank(other) > rank(module)] == []


def test_no_modules_import_each_other_in_a_cycle():
    modules = graphlib.TopologicalSorter({module: set(own_imports_of(module)) for module in TEXTS})
    assert "_api.classes" in modules.static_order()


def test_only_the_reader_reads_source_and_bytecode():
    readers = set()
    for module, text in TEXTS.items():
        libraries = {name.partition(".")[0] for name in imports_of(module)}
        parses = re.search(r"\bast\.parse\b|\binspect\.(getsource|findsource)", text)
        if parses or libraries & {"dis", "linecache", "tokenize"}:
            readers.add(module)
    assert readers == {"_source.bytecode", "_source.files_and_cells", "_source.places"}


def test_only_the_executors_and_one_reader_of_designs_ask_which_roles_are_replayed():
    asks = re.compile(r"\.(replayed|with_floats|sampled)\b(?! import)|\bReplayExecutor\b")
    askers = {module for module, text in TEXTS.items() if asks.search(text)}
    outside = {module for module in askers if not module.startswith("_execution.replay.")}
    assert outside == {"_design.replayed_roles", "_execution.executors", "_execution.runtime"}


def test_each_module_that_a_text_names_exists():
    names = {path.relative_to(PACKAGE).as_posix() for path in PACKAGE.rglob("*.py")}
    files = [*PACKAGE.rglob("*.py"), *(ROOT / "python" / "src").rglob("*.rs")]
    files += [ROOT / "ARCHITECTURE.md", *(ROOT / "docs" / "decisions").glob("*.md")]
    for file in files:
        text = file.read_text(encoding="utf-8")
        named = set(re.findall(r"`(?:python/quorate/)?(_[a-z][\w/]*\.py)`", text))
        assert named <= names, file

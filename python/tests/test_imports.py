"""The modules of the package form layers."""

import ast
import graphlib

from conftest import ROOT


def test_no_modules_import_each_other_in_a_cycle():
    """Imports that only a type checker sees count too."""
    modules = graphlib.TopologicalSorter()
    for path in (ROOT / "python" / "quorate").glob("*.py"):
        for node in ast.walk(ast.parse(path.read_text(encoding="utf-8"))):
            if isinstance(node, ast.ImportFrom) and node.level:
                modules.add(path.stem, *(node.module or alias.name for alias in node.names))
    assert "_api" in modules.static_order()

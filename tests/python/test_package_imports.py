"""No modules of the Python package import each other in a circle, not even in a function or for type checkers."""
import ast
import graphlib
import unittest

from scene import ROOT, main

PACKAGE = ROOT / "engine/bindings/python/casbook"


def list_imported(source, modules):
    """Returns the modules of the package that any statement of the source imports."""
    names = []
    for node in ast.walk(ast.parse(source)):
        if isinstance(node, ast.Import):
            names += [alias.name for alias in node.names]
        elif isinstance(node, ast.ImportFrom):
            origin = f"casbook.{node.module or ''}".rstrip(".") if node.level else node.module
            names += [f"{origin}.{alias.name}" for alias in node.names]
    paths = [name.split(".")[1:] for name in names if name.partition(".")[0] == "casbook"]
    return {path[0] if path and path[0] in modules else "__init__" for path in paths}


def find_circle(sources):
    graph = {module: list_imported(source, sources) for module, source in sources.items()}
    try:
        graphlib.TopologicalSorter(graph).prepare()
    except graphlib.CycleError as error:
        return error.args[1]
    return []


class Imports(unittest.TestCase):
    def setUp(self):
        self.sources = {path.stem: path.read_text() for path in PACKAGE.glob("*.py")}

    def test_the_package_has_no_circle(self):
        self.assertEqual(find_circle(self.sources), [])

    def test_each_form_of_import_can_close_a_circle(self):
        for added in ("def late():\n    from .transfer import Transfer", "if TYPE_CHECKING:\n    from . import client",
                      "import casbook.held_lease", "from casbook import Client"):
            with self.subTest(added):
                self.assertNotEqual(find_circle(self.sources | {"errors": self.sources["errors"] + added}), [])


main()

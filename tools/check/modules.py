"""Checks that each module in layers.txt has a short README, and that docs/architecture.md lists exactly those."""

import pathlib
import re

import tree
from layers import Layers

README_LINES = 40
ROW = re.compile(r"^\|[^|]*\|\s*`([a-z/]+?)/?`\s*\|")


def check(root: pathlib.Path) -> list[str]:
    problems = []
    layers = Layers((root / "layers.txt").read_text())
    for module in layers.may:
        readme = pathlib.Path(layers.place_of(module), "README.md")
        if not (root / readme).exists():
            problems.append(f"{readme.parent}: has no README.md")
        elif (count := len(tree.lines(root, readme)) - 1) > README_LINES:
            problems.append(f"{readme}: {count} lines, the limit is {README_LINES}")
    map_file = root / "docs" / "architecture.md"
    listed = [m[1] for line in map_file.read_text().split("\n") if (m := ROW.match(line))] if map_file.exists() else []
    for module in sorted(set(layers.may) - set(listed)):
        problems.append(f"docs/architecture.md: does not list the module {module}")
    for module in sorted(set(listed) - set(layers.may)):
        problems.append(f"docs/architecture.md: lists the module {module}, which does not exist")
    for module in sorted({module for module in listed if listed.count(module) > 1}):
        problems.append(f"docs/architecture.md: lists the module {module} twice")
    return problems

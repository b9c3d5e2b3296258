"""A file-private name is declared only once among the files that are compiled as one unit (cmake/units.cmake).

The compiler rejects a duplicate type or constant, but two functions of one name silently become overloads. This check
reads the declarations that begin in the first column, so it relies on formatted sources.
"""

import collections
import pathlib
import re

import layers
import tree

NO_CODE = re.compile(r'''R"(\w*)\(.*?\)\1"|//[^\n]*|/\*.*?\*/|"(?:\\.|[^"\\\n])*"|(?<!\w)'(?:\\.|[^'\\\n])+\'''', re.S)
TYPE = re.compile(r"(?:struct|class|union|enum class|enum|concept) (\w+)(?![\w:<])|using (\w+) =")
OTHER = re.compile(r"(?:^|[ *&])(\w+)(?:\(| =|\{|\[|;)")
NO_DECLARATION = re.compile(r"(template|using|static_assert|namespace|extern|[A-Z_]{4,})\b|.*\boperator\b")


def declared(line: str) -> str | None:
    line = re.sub(r"\[\[.*?\]\] ?|^template <[^<>]*> ", "", line)
    if found := TYPE.match(line):
        return found[1] or found[2]
    if NO_DECLARATION.match(line):
        return None
    while (shorter := re.sub(r"<[^<>]*>", "", line)) != line:
        line = shorter
    found = OTHER.search(re.sub(r"\(.*", "(", line))
    return found and found[1]


def names(file: pathlib.Path) -> tuple[set[str], set[str]]:
    """Returns the names with internal linkage, and the other names."""
    private, public, is_inside = set(), set(), False
    text = file.read_text().replace("}  // namespace\n", "}end\n")
    for line in NO_CODE.sub("", text).split("\n"):
        if line in ("namespace {", "}end"):
            is_inside = line != "}end"
        elif re.match(r"[A-Za-z\[]", line) and (name := declared(line)):
            (private if is_inside or line.startswith("static ") else public).add(name)
    return private, public


def scope_of(root: pathlib.Path, layout: layers.Layers, file: pathlib.Path) -> tuple[str, str]:
    """The library in whose units the file is compiled, and its namespace."""
    module = layout.module_at(file) or str(file.parent)
    namespace = re.findall(r"^namespace (dlog[\w:]*) \{", (root / file).read_text(), re.M) or [""]
    return "engine" if module in layout.engine else module, namespace[-1]


def kind_of(file: pathlib.Path) -> str | None:
    """Returns which of its module's units a file belongs to, or None if it is a program of its own."""
    if re.search(r"_(fuzz|bench|main)$", file.stem):
        return None
    return "test" if file.stem.endswith("_test") else "testing" if file.stem.startswith("testing_") else "library"


def check(root: pathlib.Path) -> list[str]:
    places, headers = collections.defaultdict(list), collections.defaultdict(list)
    layout = layers.Layers((root / "layers.txt").read_text())
    for file in layers.sources(root, ".cc", ".h") + tree.files(root, ".cc", ".h", under="tests/system/sim"):
        module, kind = scope_of(root, layout, file), kind_of(file)
        private, public = names(root / file)
        if file.suffix == ".h":
            for name in public:
                headers[module, name].append(file)
        elif kind:
            for name in private:
                places[module, kind, name].append(file)
    problems = []
    for (module, kind, name), files in sorted(places.items()):
        files += [header for header in headers[module, name] if kind != "library" or kind_of(header) == "library"]
        if len(files) > 1:
            others = ", ".join(file.name for file in files[1:])
            problems.append(f"{files[0]}: `{name}` is also declared in {others}; rename it, or share one definition")
    return problems

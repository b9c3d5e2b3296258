"""Checks the layering: allowed module dependencies, headers banned in pure modules, and third-party header owners.

All three tables are in layers.txt.
"""

import collections
import graphlib
import pathlib
import re

import tree

INCLUDE = re.compile(r'^\s*#\s*include\s*([<"])([^>"]+)[>"]')
TEST_FILE = re.compile(r"^(testing_|fake_|doctest_main)|_(test|fuzz|bench)$")
DIRECTORY_LINES = 8000
MODULES_MAX = 110
# Each may include those before it. A feature may include all of them.
SHARED_AREAS = ("src/core", "src/sql", "src/cli")


class Layers:
    """The parsed contents of layers.txt."""

    def __init__(self, text: str):
        self.may: dict[str, set[str]] = {}
        self.tests_may: dict[str, set[str]] = {}
        self.directory_of: dict[str, str] = {}
        self.pure: set[str] = set()
        self.engine: set[str] = set()
        self.banned: list[str] = []
        self.owners: dict[str, set[str]] = {}
        self.in_tests: set[str] = set()
        self.public: list[str] = []
        directory = ""
        for line in text.split("\n"):
            words = line.split("#")[0].replace(":", " ").split()
            if not words:
                continue
            match words[0]:
                case "@pure":
                    self.pure.update(words[1:])
                case "@engine":
                    self.engine.update(words[1:])
                case "@banned":
                    self.banned.extend(words[1:])
                case "@owner":
                    self.owners[words[1]] = set(words[2:])
                case "@tests":
                    self.in_tests.update(words[1:])
                case "@public":
                    self.public.extend(words[1:])
                case name if name.startswith("["):
                    directory = name.strip("[]")
                case module:
                    uses, _, in_tests = " ".join(words[1:]).partition("|")
                    self.may[module], self.tests_may[module] = set(uses.split()), set(in_tests.split())
                    self.directory_of[module] = directory
        self.module_in = {self.place_of(module): module for module in self.may}

    def place_of(self, module: str) -> str:
        """The module's directory, from the root of the repository."""
        return f"{self.directory_of[module]}/{module}"

    def module_of(self, path: str) -> str | None:
        """Returns the innermost module that contains an include path."""
        return next((str(parent) for parent in pathlib.PurePath(path).parents if str(parent) in self.may), None)

    def module_at(self, file: pathlib.Path) -> str | None:
        """Returns the innermost module that contains a file of the repository."""
        return next(filter(None, (self.module_in.get(str(parent)) for parent in file.parents)), None)

    def area_of(self, module: str) -> str:
        """Returns src/core, src/sql, src/cli, src/features/NAME or sdk/cpp."""
        parts = self.place_of(module).split("/")
        return "/".join(parts[: 3 if parts[1] == "features" else 2])

    def owners_of(self, header: str) -> set[str] | None:
        """The modules that may include a third-party header; None for a system header."""
        for pattern, modules in self.owners.items():
            if header == pattern or (pattern.endswith("/") and header.startswith(pattern)):
                return modules
        return None

    def is_banned(self, header: str) -> bool:
        return any(header == b or (b.endswith("/") and header.startswith(b)) for b in self.banned)


def problems_of(layers: Layers, module: str, directory: str, header: str, quoted: bool, is_test: bool) -> list[str]:
    """`directory` is the include path of the nearest directory with a README."""
    if quoted:
        target = layers.module_of(header)
        if target is None:
            return [] if header.startswith("dlog/") else [f'includes "{header}", which does not begin with a module']
        if target == module or target in layers.may[module] or (is_test and target in layers.tests_may[module]):
            return []
        return [f'includes "{header}", but layers.txt does not let {module} include {target}']
    found = []
    if directory in layers.pure and not is_test and layers.is_banned(header):
        found.append(f"includes <{header}>, which is banned in pure code")
    owners = layers.owners_of(header)
    is_owner = owners is not None and (directory in owners or ("engine" in owners and module in layers.engine))
    if owners is not None and not is_owner and not (is_test and header in layers.in_tests):
        found.append(f"includes <{header}>, which only {' '.join(sorted(owners))} may include")
    if owners is None and re.search(r"/|\.h(pp)?$", header) and not system_header(header):
        found.append(f"includes <{header}>, a third-party header that has no owner in layers.txt")
    return found


SYSTEM = ("sys/", "linux/", "netinet/", "arpa/", "bits/", "ext/")
C_HEADERS = {
    "assert.h", "dirent.h", "errno.h", "fcntl.h", "immintrin.h", "inttypes.h", "limits.h", "netdb.h", "nmmintrin.h",
    "poll.h", "pthread.h", "sched.h", "signal.h", "spawn.h", "stdarg.h", "stddef.h", "stdint.h", "stdio.h", "stdlib.h",
    "string.h", "termios.h", "time.h", "ucontext.h", "unistd.h", "execinfo.h", "getopt.h", "x86intrin.h", "cpuid.h",
    "syslog.h", "glob.h", "malloc.h", "nss.h", "pwd.h", "sanitizer/asan_interface.h", "sanitizer/lsan_interface.h",
}


def public_problem(header: str) -> str | None:
    """Checks an include in a public header or an example. Only public headers, the C++ standard library, stddef.h and
    stdint.h are allowed. Returns the problem, or None."""
    if header.startswith("dlog/") or re.fullmatch(r"[a-z_]+|std(def|int)\.h", header):
        return None
    return f"includes {header}, but public headers and examples may use only dlog/ and the standard library"


def system_header(header: str) -> bool:
    return header.startswith(SYSTEM) or header in C_HEADERS


def check_graph(layers: Layers) -> list[str]:
    problems = []
    for module in layers.may:
        area = layers.area_of(module)
        for used in sorted(layers.may[module] | layers.tests_may[module]):
            if used not in layers.may:
                problems.append(f"layers.txt: {module} depends on {used}, which is not listed")
                continue
            other = layers.area_of(used)
            below = SHARED_AREAS[: SHARED_AREAS.index(area)] if area in SHARED_AREAS else SHARED_AREAS
            if area.startswith("src/") and other not in (area, *below):
                problems.append(f"layers.txt: {module} depends on {used}, but {area} must not include {other}")
    try:
        graphlib.TopologicalSorter(layers.may).prepare()
    except graphlib.CycleError as error:
        problems.append(f"layers.txt: these modules form a cycle: {' '.join(error.args[1])}")
    if len(layers.may) > MODULES_MAX:
        problems.append(f"layers.txt: {len(layers.may)} modules, the limit is {MODULES_MAX}; merge a small one")
    return problems


def sources(root: pathlib.Path, *suffixes: str) -> list[pathlib.Path]:
    """The files that must be in a module."""
    return [file for directory in ("src", "sdk/cpp/sdk") for file in tree.files(root, *suffixes, under=directory)]


def check(root: pathlib.Path) -> list[str]:
    layers = Layers((root / "layers.txt").read_text())
    problems = check_graph(layers)
    sizes = collections.Counter()
    for file in sources(root, ".cc", ".h", ".inc"):
        module = layers.module_at(file)
        if module is None:
            problems.append(f"{file}: layers.txt has no module that contains it")
            continue
        documented = next((parent for parent in file.parents if (root / parent / "README.md").exists()), file.parent)
        directory = str(documented).removeprefix(f"{layers.directory_of[module]}/")
        is_test = TEST_FILE.search(file.stem) is not None
        lines = tree.lines(root, file)
        if not is_test:
            sizes[file.parent] += len(lines) - 1
        for number, line in enumerate(lines, 1):
            if match := INCLUDE.match(line):
                quoted = match[1] == '"'
                for problem in problems_of(layers, module, directory, match[2], quoted, is_test):
                    problems.append(f"{file}:{number}: {problem}")
    for directory, count in sorted(sizes.items()):
        if count > DIRECTORY_LINES:
            problems.append(f"{directory}: {count} lines without tests, the limit is {DIRECTORY_LINES}; split it")
    for directory in layers.public:
        for file in tree.files(root, ".cc", ".h", under=directory):
            for number, line in enumerate(tree.lines(root, file), 1):
                if (match := INCLUDE.match(line)) and (problem := public_problem(match[2])):
                    problems.append(f"{file}:{number}: {problem}")
    return problems

"""Checks the layering: allowed module dependencies, headers banned in pure modules, and third-party header owners.

All three tables are in layers.txt.
"""

import collections
import pathlib
import re

import tree

INCLUDE = re.compile(r'^\s*#\s*include\s*([<"])([^>"]+)[>"]')
DIRECTORY_LINES = 8000


class Layers:
    """The parsed contents of layers.txt."""

    def __init__(self, text: str):
        self.may: dict[str, set[str]] = {}
        self.directory_of: dict[str, str] = {}
        self.pure: set[str] = set()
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
                    self.may[module] = set(words[1:])
                    self.directory_of[module] = directory

    def place_of(self, module: str) -> str:
        """The module's directory below src/. A module may be named as the directory that it fills."""
        directory = self.directory_of[module]
        return module if module.split("/")[0] == directory else f"{directory}/{module}"

    def module_of(self, path: str) -> str:
        """Returns the module of an include path. A subdirectory is a separate module if layers.txt lists it."""
        directories = path.split("/")[:-1]
        for count in range(len(directories), 1, -1):
            if (module := "/".join(directories[:count])) in self.may:
                return module
        return directories[0] if directories else ""

    def owners_of(self, header: str) -> set[str] | None:
        """The modules that may include a third-party header; None for a system header."""
        for pattern, modules in self.owners.items():
            if header == pattern or (pattern.endswith("/") and header.startswith(pattern)):
                return modules
        return None

    def is_banned(self, header: str) -> bool:
        return any(header == b or (b.endswith("/") and header.startswith(b)) for b in self.banned)


def problems_of(layers: Layers, module: str, header: str, quoted: bool, is_test: bool) -> list[str]:
    if quoted:
        target = layers.module_of(header)
        if target in layers.directory_of.values() and target not in layers.may:
            return [f'includes "{header}" with its parent directory: write "{header.partition("/")[2]}"']
        if target not in layers.may:
            return []  # a generated header, or an error that the compiler will report
        if is_test and target in layers.in_tests:
            return []
        if target != module and target not in layers.may[module]:
            return [f'includes "{header}", but layers.txt does not let {module} include {target}']
        return []
    found = []
    if module in layers.pure and not is_test and layers.is_banned(header):
        found.append(f"includes <{header}>, which is banned in a pure module")
    owners = layers.owners_of(header)
    is_owner = owners is not None and not owners.isdisjoint((module, layers.directory_of[module]))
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


def check(root: pathlib.Path) -> list[str]:
    layers = Layers((root / "layers.txt").read_text())
    problems = []
    for upper, below in layers.may.items():
        order = list(layers.may)
        for lower in below:
            if lower not in layers.may:
                problems.append(f"layers.txt: {upper} depends on {lower}, which is not listed")
            elif order.index(lower) >= order.index(upper):
                problems.append(f"layers.txt: {upper} may include {lower}, which is not in a lower layer")
    sizes = collections.Counter()
    for file in tree.files(root, ".cc", ".h", ".inc", under="src"):
        directory, _, path = str(file).removeprefix("src/").partition("/")
        module = layers.module_of(f"{directory}/{path}" if directory in layers.may else path)
        if module not in layers.may or not str(file).startswith(f"src/{layers.place_of(module)}/"):
            problems.append(f"{file}: layers.txt has no line in [{directory}] for the module {module!r}")
            continue
        is_test = file.stem.endswith(("_test", "_fuzz", "_bench")) or file.stem.startswith(("testing_", "doctest_main"))
        lines = tree.lines(root, file)
        if not is_test:
            sizes[file.parent] += len(lines) - 1
        for number, line in enumerate(lines, 1):
            if match := INCLUDE.match(line):
                quoted = match[1] == '"'
                for problem in problems_of(layers, module, match[2], quoted, is_test):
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

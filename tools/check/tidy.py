"""Runs clang-tidy with the checks in .clang-tidy, and treats every finding as an error.

Most of its time goes into headers. If several files of one unit (cmake/units.cmake) are to be checked, it therefore
runs once on the unit. Each file is also parsed alone and without precompiled headers, which finds missing includes.

Tests may write coroutines as capturing lambdas, because the code that runs them keeps them alive to the end.
"""

import collections
import concurrent.futures
import json
import os
import pathlib
import re
import shlex
import subprocess
import zlib

import tree

INCLUDE = re.compile(r'^#include ["<]([\w./]+)[">]', re.MULTILINE)
FINDING = re.compile(r"^(\S+:\d+:\d+: (?:fatal error|error|warning): .*)$", re.MULTILINE)
# A coroutine may take a longer-lived service as `Disk& disk`: unlike `const T&`, that cannot bind a temporary.
BORROWED = re.compile(r"^(?!const\b)[\w:]+(<[^&]*>)?& (\w+|/\*\w+\*/)")
PRECOMPILED = re.compile(r"-Xclang -include-pch -Xclang \S+ ")
# Contains only doctest's implementation.
THIRD_PARTY = "src/base/doctest_main.cc"


def make_database(root: pathlib.Path, build: pathlib.Path) -> tuple[dict[str, dict], dict[str, str]]:
    """Writes build/tidy/compile_commands.json, which has every unit and every file, without precompiled headers.

    Returns its entries by file, and the unit of each file that is in one.
    """
    entries, units = {}, {}

    def add(file: str, like: dict) -> None:
        command = PRECOMPILED.sub("", like["command"]).replace(like["file"], file)
        entries.setdefault(file, like | {"file": file, "command": command})

    for entry in json.loads((build / "compile_commands.json").read_text()):
        add(entry["file"], entry)
        if (unit := pathlib.Path(entry["file"])).parent == build / "units":
            for name in INCLUDE.findall(unit.read_text()):
                file = os.path.normpath(root / "src" / name)
                units[file] = str(unit)
                add(file, entry)
    # Only the preset debug builds fuzz targets. They take the options of another file in their directory.
    by_directory = {pathlib.Path(file).parent: entry for file, entry in entries.items()}
    for fuzzer in (root / "src").rglob("*_fuzz.cc"):
        add(str(fuzzer), by_directory[fuzzer.parent])
    (build / "tidy").mkdir(exist_ok=True)
    (build / "tidy" / "compile_commands.json").write_text(json.dumps(list(entries.values())))
    return entries, units


def is_excused(finding: str) -> bool:
    # doctest's macros are nested loops: a CHECK within two levels of ours counts as five.
    if "_test.cc:" in finding and ("function-size" in finding or "capturing-lambda-coroutines" in finding):
        return True
    if "avoid-reference-coroutine-parameters" not in finding:
        return False
    name, line, column = finding.split(":")[:3]
    text = pathlib.Path(name).read_text().split("\n")[int(line) - 1]
    return BORROWED.match(text[int(column) - 1 :]) is not None


def findings_of(command: list[str], directory: str) -> list[str]:
    ran = subprocess.run(command, cwd=directory, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    found = FINDING.findall(ran.stdout)
    if ran.returncode and not found:
        return [f"{command[-1]}: {command[0]} failed: {ran.stdout.strip()[:400]}"]
    return [line for line in found if not is_excused(line)]


def sources_for(root: pathlib.Path, changed: set[pathlib.Path], sources: set[pathlib.Path]) -> set[pathlib.Path]:
    """The changed sources, and for each changed header the nearest source that includes it."""
    includers = collections.defaultdict(list)
    for file in tree.files(root, ".cc", ".h"):
        for name in INCLUDE.findall((root / file).read_text()):
            includers[name if "/" in name else str(file.parent / name)].append(file)
    chosen = set()
    for file in changed:
        queue = [file.with_suffix(".cc"), file] if file.suffix in (".cc", ".h") else []
        for candidate in queue:  # a breadth-first search: the queue grows
            if candidate in sources:
                chosen.add(candidate)
                break
            spellings = ("/".join(candidate.parts[start:]) for start in range(len(candidate.parts)))
            queue += [user for name in spellings for user in includers[name] if user not in queue]
    return chosen


def check(root: pathlib.Path, since: str | None = None, shard: tuple[int, int] = (1, 1)) -> list[str]:
    """Checks the files changed since a commit, or all, in part K of N of the units. Raises NothingToCheck."""
    root = root.resolve()
    build = pathlib.Path(os.environ.get("DLOG_BUILD", root / "build")).resolve() / "release"
    if not (build / "compile_commands.json").exists():
        return [f"{build}/compile_commands.json is missing: build first (./dev build)"]
    entries, units = make_database(root, build)
    # Outside src/ there are also examples and test clients that CMake does not build.
    wanted = {file for file in tree.files(root, ".cc") if file.parts[0] == "src" or str(root / file) in entries}
    wanted.discard(pathlib.Path(THIRD_PARTY))
    if unknown := [file for file in sorted(wanted) if str(root / file) not in entries]:
        return [f"{file}: the build has no command for it: build first (./dev build)" for file in unknown]
    if since and pathlib.Path(".clang-tidy") not in (changed := tree.changed_since(root, since)):
        wanted = sources_for(root, changed, wanted)
    number, count = shard
    by_unit = collections.defaultdict(list)
    for file in sorted(wanted):
        unit = units.get(str(root / file), str(file))
        if zlib.crc32(os.path.basename(unit).encode()) % count == number - 1:
            by_unit[unit].append(str(root / file))
    if not by_unit:
        raise tree.NothingToCheck(f"no C++ file has changed since {since}" if since else "there is no C++ file")

    tidy = ["clang-tidy-22", "-p", str(build / "tidy"), "--quiet", f"--config-file={root}/.clang-tidy"]
    commands = [[*tidy, unit if len(files) > 1 else files[0]] for unit, files in by_unit.items()]
    for file in (file for files in by_unit.values() if len(files) > 1 for file in files):
        compiler, *arguments = shlex.split(entries[file]["command"])
        commands.append(["ccache", compiler, "-fsyntax-only", "-Qunused-arguments", *arguments])
    print(f"clang-tidy checks {sum(map(len, by_unit.values()))} files in {len(by_unit)} units", flush=True)
    with concurrent.futures.ThreadPoolExecutor(min(8, len(os.sched_getaffinity(0)))) as pool:
        results = pool.map(lambda command: findings_of(command, build), commands)
        return sorted({line.replace(f"{root}/", "") for found in results for line in found})

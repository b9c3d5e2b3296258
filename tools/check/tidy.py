"""Runs clang-tidy with the checks in .clang-tidy, and treats every finding as an error.

Most of its time goes into headers. If several files of one unit (cmake/units.cmake) are to be checked, it therefore
runs once on the unit. Two things find missing includes: clang-tidy has no precompiled headers, and each file is also
parsed alone, as ./dev compiles it once it is edited.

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
THIRD_PARTY = "src/core/base/doctest_main.cc"


def make_database(root: pathlib.Path, build: pathlib.Path) -> tuple[dict[str, dict], dict[str, str]]:
    """Writes build/tidy/compile_commands.json, which has every unit and every file, without precompiled headers.

    Returns the entries by file, with their precompiled headers, and the unit of each file that is in one.
    """
    entries, units = {}, {}

    def add(file: str, like: dict) -> None:
        entries.setdefault(file, like | {"file": file, "command": like["command"].replace(like["file"], file)})

    for entry in json.loads((build / "compile_commands.json").read_text()):
        add(entry["file"], entry)
        if (unit := pathlib.Path(entry["file"])).parent == build / "units":
            for name in INCLUDE.findall(unit.read_text()):
                file = os.path.normpath(root / "src" / name)
                units[file] = str(unit)
                add(file, entry)
    # Only the preset debug builds fuzz targets. They take the options of another file in their directory.
    by_directory = {pathlib.Path(file).parent: entry for file, entry in entries.items()}
    for fuzzer in (root / file for file in tree.files(root, ".cc") if file.stem.endswith("_fuzz")):
        add(str(fuzzer), by_directory[fuzzer.parent])
    (build / "tidy").mkdir(exist_ok=True)
    (build / "tidy/compile_commands.json").write_text(PRECOMPILED.sub("", json.dumps(list(entries.values()))))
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


def findings_of(command: list[str], build: pathlib.Path) -> list[str]:
    ran = subprocess.run(command, cwd=build, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                         env=os.environ | {"GLIBC_TUNABLES": "glibc.malloc.hugetlb=1"})  # as in tools/compile.sh
    found = FINDING.findall(ran.stdout)
    if ran.returncode not in ((0, 1) if found else (0,)):
        return [f"{command[-1]}: {command[0]} failed: {ran.stdout.strip()[:400]}"]
    return [line for line in found if not is_excused(line)]


def coverage(root: pathlib.Path, sources: set[pathlib.Path]) -> dict[pathlib.Path, list[pathlib.Path]]:
    """For each source: itself, and the headers of which it is the nearest includer."""
    files = tree.files(root, ".cc", ".h")
    includers, covered = collections.defaultdict(list), collections.defaultdict(list)
    for file in files:
        for name in INCLUDE.findall((root / file).read_text()):
            includers[name if "/" in name else str(file.parent / name)].append(file)
    for file in files:
        queue = [file.with_suffix(".cc"), file]
        for candidate in queue:  # a breadth-first search: the queue grows
            if candidate in sources:
                covered[candidate].append(file)
                break
            spellings = ("/".join(candidate.parts[start:]) for start in range(len(candidate.parts)))
            queue += [user for name in spellings for user in includers[name] if user not in queue]
    return covered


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
    covered = coverage(root, wanted)
    if since and pathlib.Path(".clang-tidy") not in (changed := tree.changed_since(root, since)):
        wanted = {file for file in wanted if changed.intersection(covered[file])}
    number, count = shard
    by_unit = collections.defaultdict(list)
    for file in sorted(wanted):
        unit = units.get(str(root / file), str(file))
        if zlib.crc32(os.path.basename(unit).encode()) % count == number - 1:
            by_unit[unit].append(file)
    if not by_unit:
        raise tree.NothingToCheck(f"no C++ file has changed since {since}" if since else "there is no C++ file")

    tidy = ["clang-tidy-22", "-p", str(build / "tidy"), "--quiet", f"--config-file={root}/.clang-tidy"]
    jobs = [[*tidy, unit if len(files) > 1 else str(root / files[0])] for unit, files in by_unit.items()]
    for file in (file for files in by_unit.values() if len(files) > 1 for file in files):
        compiler, *arguments = shlex.split(entries[str(root / file)]["command"])
        jobs.append([compiler, "-fsyntax-only", "-Qunused-arguments", *arguments])
    print(f"clang-tidy checks {sum(map(len, by_unit.values()))} files in {len(by_unit)} units", flush=True)
    with concurrent.futures.ThreadPoolExecutor(min(8, len(os.sched_getaffinity(0)))) as pool:
        results = pool.map(lambda job: findings_of(job, build), jobs)
        return sorted({line.replace(f"{root}/", "") for found in results for line in found})

"""overrides.py PAGE PROGRAM LIBRARY: checks that PROGRAM overrides exactly the functions of LIBRARY that PAGE lists.

An override takes effect only if the program exports the symbol, and the library defines it and calls it through the
dynamic linker. The build runs this after it links the program. On failure the program is deleted, so that no node
starts it.
"""

import collections
import pathlib
import re
import subprocess
import sys

NAMESPACE = "_ZN6duckdb"
ROW = re.compile(r"^\| `(\w+::\w+)` \|", re.MULTILINE)


def output_of(*command: str | pathlib.Path) -> str:
    return subprocess.run(command, capture_output=True, text=True, check=True).stdout


def exported_functions(file: pathlib.Path) -> set[str]:
    """Omits weak symbols, which are inline functions and templates from the headers."""
    symbols = (line.split() for line in output_of("nm", "--dynamic", "--defined-only", file).splitlines())
    return {name for _, kind, name in symbols if kind == "T" and name.startswith(NAMESPACE)}


def short_name(symbol: str) -> str:
    return re.match(r"duckdb::([\w:]+)", output_of("c++filt", symbol))[1]


def check(page: pathlib.Path, program: pathlib.Path, library: pathlib.Path) -> list[str]:
    names = {symbol: short_name(symbol) for symbol in exported_functions(program)}
    listed, exported = collections.Counter(ROW.findall(page.read_text())), collections.Counter(names.values())
    # The linker exports only what the library defines or uses.
    problems = [f"{name} is not exported by {program.name}: has DuckDB changed it?" for name in listed - exported]
    problems += [f"{name} is overridden, but not listed with its reason" for name in exported - listed]
    interposable = exported_functions(library) & set(output_of("readelf", "--relocs", "--wide", library).split())
    return problems + [f"{library.name} does not call its {names[symbol]} through the dynamic linker"
                       for symbol in sorted(names.keys() - interposable)]


def main(page: pathlib.Path, program: pathlib.Path, library: pathlib.Path) -> int:
    problems = check(page, program, library)
    for problem in problems:
        print(f"{page}: error: {problem}", file=sys.stderr)
    if problems:
        program.unlink()
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main(*map(pathlib.Path, sys.argv[1:])))

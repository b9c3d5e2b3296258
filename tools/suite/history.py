"""The committed table of the last run of each slice of ./test --full. It chooses what to run, and replaces no run."""

import dataclasses
import pathlib

HEAD = """# Results of `./test --full`

`./test` rewrites a slice's row whenever it runs that slice; commit the change. Minutes do not include builds. A commit
with `+` had uncommitted changes. A result ends with the reasons for which tests were skipped. clang-tidy checks the
files that have changed since its slice last passed.

| slice | last run (UTC) | commit | result | minutes | last passed at |
| --- | --- | --- | --- | --- | --- |
"""


@dataclasses.dataclass(frozen=True)
class Run:
    """One row of the table. The defaults describe a slice that has never run."""

    time: str = ""  # "YYYY-MM-DD HH:MM", which sorts by age
    commit: str = ""
    result: str = "never run"
    minutes: str = ""
    passed_commit: str = ""


def read(file: pathlib.Path) -> dict[str, Run]:
    lines = file.read_text().splitlines() if file.exists() else []
    rows = [[cell.strip() for cell in line.split("|")[1:-1]] for line in lines if line.startswith("| `")]
    return {name.strip("`"): Run(*cells) for name, *cells in rows}


def write(file: pathlib.Path, runs: dict[str, Run]) -> None:
    rows = [f"| `{name}` | {' | '.join(dataclasses.astuple(run))} |\n" for name, run in runs.items()]
    file.write_text(HEAD + "".join(rows))

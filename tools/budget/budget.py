"""budget.py BUILD: checks the build budget in limits.txt, and exits with 1 if it is violated.

Compile time varies between machines and runs, so the budget limits the machine code that the compiler emits, which
tracks it (docs/decisions/0037-build-and-tests.md). BUILD must be a release build of whole units.
"""

import collections
import dataclasses
import pathlib
import subprocess
import sys

LIMITS = pathlib.Path(__file__).with_name("limits.txt")
# A limit further above the code than this is stale: it would let a saving be spent without a reason.
SLACK_MAX = 0.03


@dataclasses.dataclass(frozen=True)
class Stage:
    limit_kib: int
    targets: list[str]


def parse(text: str) -> dict[str, Stage]:
    lines = (line.partition("#")[0].split() for line in text.splitlines())
    return {name: Stage(int(limit), targets) for name, limit, *targets in filter(None, lines)}


def output_of(directory: pathlib.Path, *command: str, check: bool = True) -> str:
    return subprocess.run(command, cwd=directory, capture_output=True, text=True, check=check).stdout


def code_bytes(build: pathlib.Path, targets: list[str]) -> collections.Counter[str]:
    """Returns the size of the executable sections in the object files that `targets` need, by CMake target."""
    objects = [name for name in output_of(build, "ninja", "-t", "inputs", *targets).split() if name.endswith(".o")]
    sizes = collections.Counter()
    for line in output_of(build, "size", "--format=gnu", *objects).splitlines()[1:]:
        text, *_, name = line.split()
        sizes[name.partition("CMakeFiles/")[2].partition(".dir/")[0]] += int(text)
    return sizes


def check_size(name: str, stage: Stage, sizes: collections.Counter[str]) -> list[str]:
    kib = sizes.total() // 1024
    largest = ", ".join(f"{target} {size // 1024:,}" for target, size in sizes.most_common(5))
    print(f"{name}: {kib:,} of {stage.limit_kib:,} KiB ({largest}, ...)")
    if kib > stage.limit_kib:
        return [f"{name} is over its budget: remove code, or raise the limit in a commit of its own with the reason"]
    if stage.limit_kib > kib * (1 + SLACK_MAX):
        return [f"{name} has shrunk: lower its limit to {int(kib * (1 + SLACK_MAX / 2))}"]
    return []


def is_raised(before: str, after: str) -> bool:
    old = parse(before)
    return any(name in old and stage.limit_kib > old[name].limit_kib for name, stage in parse(after).items())


def check_history(limits: pathlib.Path) -> list[str]:
    """Checks the last change of the limits. A tree without Git history has none."""

    def git(*words: str) -> str:
        return output_of(limits.parent, "git", *words, check=False)

    def text_at(commit: str) -> str:
        return git("show", f"{commit}:./{limits.name}")

    if is_raised(text_at("HEAD"), limits.read_text()):
        return ["a limit is raised, but not committed: give it a commit of its own with the reason"]
    last = git("log", "-1", "--format=%h", "--", limits.name).strip()
    if not last or not is_raised(text_at(f"{last}^"), text_at(last)):
        return []
    if len(git("show", "--format=", "--name-only", last).splitlines()) > 1:
        return [f"commit {last} raises a limit and changes other files: split it"]
    if not git("show", "--no-patch", "--format=%b", last).strip():
        return [f"commit {last} raises a limit without a reason: state it in the message's body"]
    return []


def main(build: pathlib.Path) -> int:
    problems = check_history(LIMITS)
    for name, stage in parse(LIMITS.read_text()).items():
        problems += check_size(name, stage, code_bytes(build, stage.targets))
    for problem in problems:
        print(f"{LIMITS}: {problem}")
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main(pathlib.Path(sys.argv[1])))

"""How each kind of test program is run and its results counted."""

import collections
import concurrent.futures
import contextlib
import functools
import os
import pathlib
import re
import shutil
import signal
import subprocess
import sys
import threading
import time
import xml.etree.ElementTree
from collections.abc import Callable, Iterable

from outcome import Outcome

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "check"))

import layers  # noqa: E402

ROOT = pathlib.Path(__file__).resolve().parents[2]
BUILD = pathlib.Path(os.environ.get("DLOG_BUILD", ROOT / "build")).resolve()
LOGS = BUILD / "logs"
WORKERS = min(8, len(os.sched_getaffinity(0)))

DOCTEST = re.compile(r"\[doctest\] test cases:\s*\d+ \|\s*(\d+) passed \|\s*(\d+) failed \|")
COLOUR = re.compile(r"\x1b\[[0-9;]*m")
CHECK = ROOT / "tools/check/check.py"
CHECK_SKIPPED = 77  # its exit code if there was nothing to check

log_path = LOGS / "suite.log"
log_lock = threading.Lock()
running: set[subprocess.Popen] = set()
spawn_lock = threading.RLock()


def begin_log(group: str) -> None:
    global log_path
    LOGS.mkdir(parents=True, exist_ok=True)
    log_path = LOGS / f"{group}.log"
    log_path.write_text("")


def log(title: str, text: str) -> None:
    with log_lock, log_path.open("a") as file:
        file.write(f"---- {title}\n{text}\n")


def kill_group(process: subprocess.Popen) -> None:
    """Interrupts the program first, so that pytest stops its servers and unmounts its disks."""
    for number in (signal.SIGINT, signal.SIGKILL):
        with contextlib.suppress(ProcessLookupError, subprocess.TimeoutExpired):
            os.killpg(process.pid, number)
            process.wait(10)


@contextlib.contextmanager
def spawned(command: list, environment: dict[str, str], **options):
    """Starts a program in a process group of its own, without standard input."""
    with spawn_lock:
        process = subprocess.Popen(command, cwd=ROOT, env=os.environ | environment, stdin=subprocess.DEVNULL,
                                   start_new_session=True, **options)
        running.add(process)
    yield process
    running.remove(process)


def stop(number: int, _frame) -> None:
    """A signal handler that ends the running programs, which Ctrl-C does not reach, and then this one."""
    with spawn_lock:
        for process in list(running):
            kill_group(process)
        os._exit(128 + number)


def execute(command: list, timeout_s: float, **environment: str) -> tuple[int, str]:
    """Runs a program without standard input and logs its output. Kills its process group at the time limit."""
    command = [str(word) for word in command]
    started = time.monotonic()
    with spawned(command, environment, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, errors="replace") as process:
        try:
            output = process.communicate(timeout=timeout_s)[0]
        except subprocess.TimeoutExpired:
            kill_group(process)
            output = process.communicate()[0] + f"\nkilled: it ran longer than {timeout_s} s\n"
    output = COLOUR.sub("", output)
    log(f"{' '.join(command)} ({time.monotonic() - started:.1f} s)", output)
    return process.returncode, output


def in_parallel(run: Callable[..., Outcome], jobs: Iterable, workers: int = WORKERS) -> Outcome:
    with concurrent.futures.ThreadPoolExecutor(workers) as pool:
        return sum(pool.map(run, jobs), Outcome())


def show(text: str, lines: int = 40) -> None:
    for line in text.strip().splitlines()[-lines:]:
        print(f"   | {line}")


def git(*words: str) -> str:
    if not shutil.which("git"):  # ./test --list runs without the set-up.
        return ""
    return subprocess.run(["git", *words], cwd=ROOT, capture_output=True, text=True).stdout.strip()


@functools.cache
def set_up(level: str) -> bool:
    """Installs what the level needs. It keeps the terminal, because sudo may prompt for a password."""
    return subprocess.run([ROOT / "tools/setup/setup.sh", level]).returncode == 0


@functools.cache
def build(preset: str, *targets: str) -> bool:
    """Builds whole units, as a new clone does, and shows progress and errors."""
    with spawned([ROOT / "tools/build.sh", preset, *targets], {"DLOG_QUIET": "1", "DLOG_EDITED": "unite"}) as process:
        while process.poll() is None:  # A blocking wait would hold the lock that `stop` needs to wait too.
            time.sleep(0.1)
        return process.returncode == 0


def check(name: str, *arguments: str) -> Outcome:
    """Runs one check of tools/check, which counts as one test."""
    code, output = execute([sys.executable, CHECK, name, *arguments], 3600)
    if code == 0:
        return Outcome(1)
    if code == CHECK_SKIPPED:
        return Outcome(skips=[output.strip()])
    show(output, 60)
    return Outcome(failures=[f"check {name}"])


def build_budget() -> Outcome:
    code, output = execute([sys.executable, ROOT / "tools/budget/budget.py", BUILD / "release"], 600)
    show(output)
    return Outcome(failures=["the build budget"]) if code else Outcome(1)


def module_files(suffix: str) -> dict[str, list[pathlib.Path]]:
    """The files of each library, in the order of layers.txt. The key is its name in test_NAME."""
    layout = layers.Layers((ROOT / "layers.txt").read_text())
    found = collections.defaultdict(list)
    for module in layout.may:
        for file in sorted((ROOT / layout.place_of(module)).rglob(f"*{suffix}")):
            if layout.module_at(file.relative_to(ROOT)) == module:
                found["engine" if module in layout.engine else module.replace("/", "_")].append(file)
    return found


def tested_modules() -> list[str]:
    """The names of the unit test programs. Those with the most code come first, since they tend to run longest."""
    sizes = {name: sum(file.stat().st_size for file in files) for name, files in module_files("_test.cc").items()}
    return [*sorted(sizes, key=sizes.get, reverse=True), "reference"]


def doctest(program: pathlib.Path, *filters: str, **settings: str) -> Outcome:
    """Runs the cases of a doctest program that match the filters."""
    # Python tests of ./test --full run the cases of the suite "full", with the servers that those need.
    command = [program, "--test-suite-exclude=full", *filters]
    code, output = execute(command, 1800, **settings)
    match = DOCTEST.search(output)
    passed, failed = (int(match[1]), int(match[2])) if match else (0, 0)

    # doctest's own count of skipped cases includes those that a filter excludes.
    def cases(*options: str) -> set[str]:
        listed = subprocess.run([*command, "--list-test-cases", *options], cwd=ROOT, env=os.environ | settings,
                                capture_output=True, text=True, errors="replace", check=True).stdout
        return {line for line in listed.splitlines() if not line.startswith("[doctest]")}

    skips = [f"{program.name}: {name}" for name in sorted(cases("--no-skip") - cases())] if match else []
    outcome = Outcome(passed, [f"a case of {program.name}"] * failed, skips)
    if not failed and (code != 0 or not (passed or skips)):
        outcome.failures.append(f"{program.name} exited with {code} after {passed} passed cases")
    if outcome.failures:
        show(output)
    return outcome


def doctests(preset: str, *modules: str, files: str = "*", **settings: str) -> Outcome:
    """Runs test_<module> of a preset for each module. `files` is a pattern of the source files whose cases run."""
    settings |= {"UBSAN_OPTIONS": "print_stacktrace=1", "TSAN_OPTIONS": "halt_on_error=1"}
    if preset != "release":
        # A few random histories show what sanitizers look for, and each takes several times as long there.
        settings |= {"DLOG_SEEDS": "5", "DLOG_RESCUE_SEEDS": "1"}

    def run(job: tuple[str, str]) -> Outcome:
        module, selection = job
        return doctest(BUILD / preset / "src" / f"test_{module}", selection, **settings)

    jobs = [(module, f"--source-file={files}") for module in modules]
    if files == "*" and "engine" in modules:
        # Its tests take as long as all others together, so two processes share them.
        half = ",".join(f"*/{file.name}" for file in module_files("_test.cc")["engine"][::2])
        at = modules.index("engine")
        jobs[at : at + 1] = [("engine", f"--source-file={half}"), ("engine", f"--source-file-exclude={half}")]
    # One more than there are cores, because some programs wait for timeouts and disks.
    return in_parallel(run, jobs, WORKERS + 1 if preset == "release" else WORKERS)


def pytest(*arguments: str, workers: int = 0, timeout_s: float = 3600, python: str = sys.executable,
           **environment: str) -> Outcome:
    """Runs pytest, `workers` files at a time. A failure is "FILE::TEST - MESSAGE", FILE relative to pytest.ini."""
    report = log_path.with_suffix(".xml")
    report.unlink(missing_ok=True)
    command = [python, "-m", "pytest", "-q", "--no-header", "-p", "no:cacheprovider", f"--junitxml={report}"]
    if workers:
        command += [f"--numprocesses={workers}", "--dist=loadfile"]
    code, output = execute([*command, *arguments], timeout_s, DLOG_BUILD=str(BUILD), **environment)
    outcome = Outcome()
    for case in xml.etree.ElementTree.parse(report).iter("testcase") if report.exists() else ():
        name = f"{case.get('classname').replace('.', '/')}.py::{case.get('name')}"
        messages = {child.tag: child.get("message", "").partition("\n")[0][:200] for child in case}
        if "failure" in messages or "error" in messages:
            outcome.failures.append(f"{name} - {messages.get('failure') or messages.get('error')}")
        elif "skipped" in messages:
            outcome.skips.append(f"{name} - {messages['skipped']}")
        else:
            outcome.passed += 1
    if code not in (0, 1) or (code == 1 and not outcome.failures) or not report.exists():
        outcome.failures.append(f"pytest {' '.join(arguments)} exited with {code}")
    if outcome.failures:
        show(output, 200)
    return outcome


SEEDS = re.compile(r"^level (\w+): (\d+) seeds, (\d+) failed", re.MULTILINE)


def seeds(level: str, first: int, count: int) -> Outcome:
    """Each seed is a test case."""
    program = BUILD / "release/src/sim_seeds"
    code, output = execute([program, "--seeds", first, count, "--level", level, "--jobs", WORKERS], 1800)
    match = SEEDS.search(output)
    failed = [line for line in output.split("\n") if line.startswith("replay:") or "; replay:" in line]
    if match is None or (code != 0 and not failed):
        failed.append(f"sim_seeds ended with {code}")
    if failed:
        show(output)
    # After a crash it is unknown how many of the other seeds ran.
    passed = int(match[2]) - len(failed) if match and int(match[3]) == len(failed) else 0
    return Outcome(passed, [f"{level}: {line}" for line in failed])


def seeds_of_the_commit() -> int:
    """Where the seeds begin that no earlier commit has run."""
    return int(git("rev-parse", "HEAD")[:9] or "1", 16) * 1000


def canary(name: str) -> Outcome:
    """A build with a planted bug must be caught, or the checkers see nothing."""
    program = BUILD / "release/src/sim_seeds"
    # Half of the partitions are compacted, and keys that collide show there only.
    levels = {"partitions": ["keys"], "cluster": ["replicas", "alone", "stable", "aborted", "zombie"],
              "brokers": ["quorum", "undo", "persisted", "marker", "bump", "early", "poll", "hasty",
                          "torn", "guessed", "epoch", "clock", "slow", "cached"],
              "sql": ["stale", "unawaited", "unlocked", "roles", "outlived"],
              "tiers": ["unlisted", "trimmed", "stateless", "boundary", "undecided", "skipped"]}
    level = next((level for level, names in levels.items() if name in names), "node")
    # Only every fourth seed has timestamps, and few of those hit these races. A run ends at the first catch.
    first, stride = (1, 4) if name in ("early", "poll", "hasty") else (0, 1)
    # Every third seed damages logs, and every fifth has a wrong clock, and every sixth loses one node's cache.
    selected = dict.fromkeys(("torn", "guessed", "epoch"), (2, 3)) | {"clock": (3, 5), "slow": (3, 5), "cached": (6, 6)}
    first, stride = selected.get(name, (first, stride))
    words = ["--seeds", first, 100, "--stride", stride, "--level", level, "--canary", name, "--expect-failure"]
    code, output = execute([program, *words, "--jobs", WORKERS], 600)
    if code == 0 and "the canary was caught" in output:
        return Outcome(1)
    show(output)
    return Outcome(failures=[f"the canary '{name}' was not caught"])


def unit_canary(description: str, command: list, evidence: str, **environment: str) -> Outcome:
    """Passes if a unit test program with a planted bug fails, and prints `evidence`."""
    code, output = execute(command, 600, **environment)
    if code != 0 and evidence in output:
        return Outcome(1)
    show(output)
    return Outcome(failures=[f"{description} was not caught"])


def raft_canary(name: str) -> Outcome:
    """A planted bug in a Raft group alone, which is split again and again, must be caught by test_consensus."""
    command = [BUILD / f"release/src/test_consensus_{name}", "--test-case=*split again*"]
    return unit_canary(f"the Raft canary '{name}'", command, "is NOT correct", DLOG_SEEDS="400")


def federation_canary(name: str) -> Outcome:
    """A planted bug in a federation's consensus must violate a property that its simulations check."""
    command = [BUILD / f"release/src/test_federation_{name}", "--test-case=simulation*,*restored*",
               "--abort-after=1"]
    return unit_canary(f"the federation's canary '{name}'", command, "violates")


def scenario_canary(name: str, case: str, evidence: str) -> Outcome:
    """A planted bug must fail the test whose name contains `case`."""
    command = [BUILD / f"release/src/test_{name}", f"--test-case=*{case}*", "--abort-after=1"]
    return unit_canary(f"the canary '{name}'", command, evidence)


def canaries() -> list[str]:
    """The planted bugs that the program offers, from its usage line."""
    usage = execute([BUILD / "release/src/sim_seeds", "--help"], 20)[1]
    match = re.search(r"--canary ([\w|]+)", usage)
    return [name for name in match[1].split("|") if name != "none"]


def fuzz_targets() -> list[str]:
    """Those of the lowest layers come first, so that their slices need only a small part of the build."""

    def name_of(file: pathlib.Path) -> str:
        directory = next(parent for parent in file.parents if (parent / "README.md").exists())
        return f"{directory.name}_{file.stem.removesuffix('_fuzz')}"

    return [name_of(file) for files in module_files("_fuzz.cc").values() for file in files]


def fuzzers(targets: list[str], seconds: int) -> Outcome:
    """Runs each fuzz target for so long."""

    def one(name: str) -> Outcome:
        code, output = execute([ROOT / "tools/fuzz.sh", name, seconds], seconds + 120)
        runs = re.search(r"stat::number_of_executed_units:\s*(\d+)", output)
        if code == 0 and runs and int(runs[1]) > 0:
            return Outcome(1)
        show(output)
        return Outcome(failures=[f"fuzz {name} ended with {code}"])

    return in_parallel(one, targets)

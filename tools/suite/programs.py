"""How each kind of test program is run and its results counted."""

import concurrent.futures
import os
import pathlib
import re
import signal
import subprocess
import sys
import threading
import xml.etree.ElementTree

import passes
from outcome import Outcome

ROOT = pathlib.Path(__file__).resolve().parents[2]
BUILD = pathlib.Path(os.environ.get("DLOG_BUILD", ROOT / "build")).resolve()
LOGS = BUILD / "logs"
WORKERS = max(1, min(2, os.cpu_count() or 1))

DOCTEST = re.compile(r"\[doctest\] test cases:\s*(\d+) \|\s*(\d+) passed \|\s*(\d+) failed \|")
COLOUR = re.compile(r"\x1b\[[0-9;]*m")

# Their tests meet threads, sockets, files or the clock, so that one pass says little about the next.
REAL_WORLD = ("reactor", "peers", "tls", "objects", "sandbox", "runner", "server", "sdk", "cli")
# A third of the code, and the slowest to compile: what the SQL engine and the programs do to a node shows in `clients`.
# The sanitizers look at them at night.
SANITIZED_AT_NIGHT = ("duck", "sandbox", "runner", "server", "cli")
# Whose tests run as the program is delivered. Raft's random lives are many there, and few under the sanitizers.
# The longest comes first, so that the others run beside it.
DELIVERED = ("duck", "consensus", *REAL_WORLD)

remembered: list[str] = []  # the programs that were not run, because they had passed before
log_path = LOGS / "suite.log"
log_lock = threading.Lock()


def begin_log(group: str) -> None:
    global log_path
    LOGS.mkdir(parents=True, exist_ok=True)
    log_path = LOGS / f"{group}.log"
    log_path.write_text("")


def log(title: str, text: str) -> None:
    with log_lock, log_path.open("a") as file:
        file.write(f"---- {title}\n{text}\n")


def execute(command: list, timeout_s: float, **environment: str) -> tuple[int, str]:
    """Runs a program without a standard input, ends its whole process group at the time limit, logs what it printed."""
    command = [str(word) for word in command]
    process = subprocess.Popen(
        command, cwd=ROOT, env={**os.environ, **environment}, stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, errors="replace", start_new_session=True,
    )
    try:
        output = process.communicate(timeout=timeout_s)[0]
    except subprocess.TimeoutExpired:
        os.killpg(process.pid, signal.SIGKILL)
        output = process.communicate()[0] + f"\nended: it ran longer than {timeout_s} s\n"
    output = COLOUR.sub("", output)
    log(" ".join(command), output)
    return process.returncode, output


def execute_once(command: list, timeout_s: float, **environment: str) -> tuple[int, str]:
    """Like `execute`, for a deterministic program: one that has passed before is not run again."""
    words = [str(word) for word in command]
    key = passes.key_of(ROOT, pathlib.Path(words[0]), words[1:], environment)
    if (output := passes.find(key)) is not None:
        remembered.append(words[0])
        log(" ".join(words) + " (passed before)", output)
        return 0, output
    code, output = execute(command, timeout_s, **environment)
    if code == 0:
        passes.remember(key, output)
    return code, output


def show(text: str, lines: int = 40) -> None:
    for line in text.strip().splitlines()[-lines:]:
        print(f"   | {line}")


def build(preset: str, *targets: str) -> Outcome:
    # Without the compiler's cache, on a busy machine, a build takes an hour.
    code, output = execute([ROOT / "tools/build.sh", preset, *targets], 4800)
    if code == 0:
        return Outcome(1)
    show("\n".join(line for line in output.split("\n") if not line.startswith("[")) or output)
    return Outcome(failures=[f"the {preset} build"])


def checks(*names: str, scope: str = "--all") -> Outcome:
    """`scope` says on which files clang-tidy runs."""

    def one(name: str) -> Outcome:
        words = [scope, name]
        code, output = execute([sys.executable, ROOT / "tools/check/check.py", *words], 4 * 3600)
        if code == 0:
            show("\n".join(line for line in output.split("\n") if not line.startswith("check ")))
            return Outcome(1)
        show(output, 60)
        return Outcome(failures=[f"check {name}"])

    return sum(map(one, names), Outcome())


def room_folders() -> dict[str, pathlib.Path]:
    """Where each room lies: in a folder of src/, or it is that folder."""
    readmes = [*(ROOT / "src").glob("*/README.md"), *(ROOT / "src").glob("*/*/README.md")]
    return {readme.parent.name: readme.parent for readme in sorted(readmes)}


def rooms() -> list[str]:
    return sorted(room_folders())


def test_targets(*rooms: str) -> list[str]:
    folders = room_folders()
    return [f"test_{room}" for room in rooms if any(folders[room].rglob("*_test.cc"))]


def doctest_outcome(program: pathlib.Path, code: int, output: str) -> Outcome:
    name = f"{program.parent.parent.name}/{program.name}"
    match = DOCTEST.search(output)
    if match is None:
        show(output)
        return Outcome(failures=[f"{name} ended with {code} and no summary"])
    passed, failed = int(match[2]), int(match[3])
    outcome = Outcome(passed, [f"{name}: a case of {program.name}"] * failed)
    if code != 0 and failed == 0:
        outcome.failures.append(f"{name} ended with {code}")
    if passed + failed == 0:
        outcome.failures.append(f"{name} has no test case")
    if outcome.failed:
        show(output)
    return outcome


def doctests(preset: str, *rooms: str, files: str = "*", **settings: str) -> Outcome:
    """test_<room> of a preset, two at a time. `files` is a pattern of the files whose cases are run."""
    settings |= {"UBSAN_OPTIONS": "print_stacktrace=1", "TSAN_OPTIONS": "halt_on_error=1"}
    if preset != "release":
        # Of random lives a few show what sanitizers look for; each takes fourteen times as long there.
        settings |= {"DLOG_SEEDS": "5", "DLOG_RESCUE_SEEDS": "1"}

    def one(name: str) -> Outcome:
        program = BUILD / preset / "src" / name
        if not program.exists():
            return Outcome(failures=[f"{preset}/{name} was not built"])
        is_deterministic = preset != "tsan" and name.removeprefix("test_") not in REAL_WORLD
        run = execute_once if is_deterministic else execute
        return doctest_outcome(program, *run([program, f"--source-file={files}"], 1800, **settings))

    with concurrent.futures.ThreadPoolExecutor(WORKERS) as pool:
        return sum(pool.map(one, test_targets(*rooms)), Outcome())


def under_asan(*rooms: str) -> Outcome:
    return build("debug", *test_targets(*rooms)) + doctests("debug", *rooms)


def under_tsan(*rooms: str, files: str = "*") -> Outcome:
    return build("tsan", *test_targets(*rooms)) + doctests("tsan", *rooms, files=files)


def pytest(folder: str, *arguments: str, name: str = "", timeout_s: float = 1500, **environment: str) -> Outcome:
    """A folder of pytest tests. A test that skips itself counts as failed. `name` tells two runs of a folder apart."""
    report = LOGS / f"{folder.replace('/', '-')}{name}.xml"
    report.unlink(missing_ok=True)
    command = [sys.executable, "-m", "pytest", "-q", "--no-header", "-p", "no:cacheprovider", f"--junitxml={report}"]
    code, output = execute([*command, *arguments, folder], timeout_s, DLOG_BUILD=str(BUILD), **environment)
    if not report.exists():
        show(output)
        return Outcome(failures=[f"{folder}: pytest ended with {code} and no report"])
    outcome = Outcome()
    for case in xml.etree.ElementTree.parse(report).iter("testcase"):
        if [c for c in case if c.tag in ("failure", "error", "skipped")]:
            outcome.failures.append(f"{case.get('classname')}: {case.get('name')}")
        else:
            outcome.passed += 1
    if code not in (0, 1) or (code == 1 and not outcome.failures):
        outcome.failures.append(f"{folder}: pytest ended with {code}")
    if outcome.failed:
        show(output, 80)
    return outcome


def pytest_files(folder: str, *arguments: str, at_once: int, name: str = "") -> Outcome:
    """Like `pytest`, with so many files of the folder at a time: their tests wait more than they work."""
    return pytest(folder, f"--numprocesses={at_once}", "--dist=loadfile", *arguments, name=name)


SEEDS = re.compile(r"^level (\w+): (\d+) seeds, (\d+) failed", re.MULTILINE)


def seeds(level: str, first: int, count: int) -> Outcome:
    """Each seed is a test case."""
    program = BUILD / "release/src/sim_seeds"
    code, output = execute_once([program, "--seeds", first, count, "--level", level, "--jobs", WORKERS], 1800)
    match = SEEDS.search(output)
    failed = [line for line in output.split("\n") if line.startswith("replay:") or "; replay:" in line]
    if match is None or (code != 0 and not failed):
        failed.append(f"sim_seeds ended with {code}")
    if failed:
        show(output)
    run = int(match[2]) - int(match[3]) if match else 0
    return Outcome(run if not failed else max(0, run - len(failed)), [f"{level}: {line}" for line in failed])


def seeds_of_the_commit() -> int:
    """Where the seeds begin that no earlier commit has run."""
    commit = subprocess.run(["git", "rev-parse", "HEAD"], cwd=ROOT, capture_output=True, text=True).stdout
    return int(commit[:9] or "1", 16) * 1000


def canary(name: str, count: int) -> Outcome:
    """A build with a planted bug must be caught, or the checkers see nothing."""
    program = BUILD / "release/src/sim_seeds"
    # Half of the partitions are compacted, and keys that collide show there only.
    levels = {"partitions": ["keys"], "cluster": ["replicas", "alone", "stable", "aborted", "zombie"],
              "brokers": ["quorum", "undo", "persisted", "marker", "bump"]}
    level = next((level for level, names in levels.items() if name in names), "node")
    words = ["--seeds", 0, count, "--level", level, "--canary", name, "--expect-failure", "--jobs", WORKERS]
    code, output = execute_once([program, *words], 600)
    if code == 0 and "the canary was caught" in output:
        return Outcome(1)
    show(output)
    return Outcome(failures=[f"the canary '{name}' was not caught"])


def raft_canary(name: str) -> Outcome:
    """A planted bug in a Raft group alone, which is split again and again, must be caught by test_consensus."""
    program = BUILD / f"release/src/test_consensus_{name}"
    code, output = execute([program, "--test-case=*split again*"], 600, DLOG_SEEDS="400")
    if code != 0 and "is NOT correct" in output:
        return Outcome(1)
    show(output)
    return Outcome(failures=[f"the Raft canary '{name}' was not caught"])


def canaries() -> list[str]:
    """The planted bugs that the program offers, from its usage line."""
    usage = execute([BUILD / "release/src/sim_seeds", "--help"], 20)[1]
    match = re.search(r"--canary ([\w|]+)", usage)
    return [name for name in match[1].split("|") if name != "none"] if match else []


LEVELS = {"node": 400, "partitions": 450, "brokers": 125, "cluster": 25}


def simulator() -> Outcome:
    caught = [canary(name, 100) for name in canaries()]
    if not caught:
        caught = [Outcome(failures=["sim_seeds names no canary"])]
    caught += [raft_canary(name) for name in ("terms", "fence", "quorum")]
    return sum([seeds(level, 0, count) for level, count in LEVELS.items()] + caught, Outcome())


def new_seeds(times: int) -> Outcome:
    """So many times the seeds of `simulator`, none of which an earlier commit has run."""
    first = seeds_of_the_commit()
    print(f"   from seed {first} on")
    return sum([seeds(level, first, count * times) for level, count in LEVELS.items()], Outcome())


def fuzz_targets() -> list[str]:
    found = [(room, file.stem) for room, folder in room_folders().items() for file in folder.rglob("*_fuzz.cc")]
    return sorted(f"{room}_{stem.removesuffix('_fuzz')}" for room, stem in found)


def fuzz_programs() -> list[str]:
    return [f"fuzz_{name}" for name in fuzz_targets()]


def fuzzers(seconds: int) -> Outcome:
    """Every fuzz target for so long, two at a time. Each must have a seed corpus."""

    def one(name: str) -> Outcome:
        room, _, target = name.partition("_")
        seeds = room_folders()[room] / "testdata" / "fuzz" / target
        if not seeds.is_dir() or not any(seeds.iterdir()):
            return Outcome(failures=[f"fuzz {name}: has no seed corpus in {seeds.relative_to(ROOT)}"])
        code, output = execute([ROOT / "tools/fuzz.sh", name, seconds], seconds + 120)
        runs = re.search(r"stat::number_of_executed_units:\s*(\d+)", output)
        if code == 0 and runs and int(runs[1]) > 0:
            return Outcome(1)
        show(output)
        return Outcome(failures=[f"fuzz {name} ended with {code}"])

    with concurrent.futures.ThreadPoolExecutor(WORKERS) as pool:
        return sum(pool.map(one, fuzz_targets()), Outcome())

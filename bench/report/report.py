"""Measures DLog beside its peers, and writes docs/reference/benchmarks.md with its charts.

Each workload's results replace its file in docs/reference/benchmarks/, and the page is rendered from those files.
Run it as root, to drop the page cache, on an otherwise idle machine. DLOG_BUILD names another build directory than
build/.
"""

import argparse
import concurrent.futures
import contextlib
import dataclasses
import datetime
import importlib
import json
import multiprocessing
import os
import pathlib
import platform
import re
import signal
import subprocess
import sys
import tempfile
import time
import traceback

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests/support"))

import rendering  # noqa: E402
from node import BUILD, children_of, exact_cpu_s  # noqa: E402
from workloads import WORKLOADS  # noqa: E402

EXAMPLES = """examples:
  ./dev bench report                    measures all workloads
  ./dev bench report keys tpch          measures two, and keeps the results of the others
  ./dev bench report --quick graph      checks that one runs, and writes to build/bench/report
  ./dev bench report memory --sizes 512 2560
  ./dev bench report --render           only renders the page again"""
# The directory of bench/ that each module imports from. Several have a stores.py, so each workload runs in its own
# process.
SOURCES = {"relational": "tables", "data_models": "models", "time_series": "telemetry", "streaming": "kafka"}
STOP_SIGNALS = (signal.SIGINT, signal.SIGTERM)


def measured_commit() -> str:
    """Returns the commit of the tree that the build directory belongs to, which may not be this one."""
    source = re.search(r"^CMAKE_HOME_DIRECTORY:\w+=(.*)", (BUILD / "release/CMakeCache.txt").read_text(), re.M)[1]

    def git(*words: str) -> str:
        return subprocess.run(["git", "-C", source, *words], capture_output=True, text=True).stdout.strip()

    is_modified = git("status", "--porcelain", "--", "src", "sdk/cpp", "cmake")
    return (git("rev-parse", "--short=8", "HEAD") or "unknown") + ("-modified" if is_modified else "")


def describe_machine() -> str:
    model = re.search(r"model name\s*: (.*)", pathlib.Path("/proc/cpuinfo").read_text())
    memory_gib = os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE") / 2**30
    return (f"{os.cpu_count()} cores of {model[1] if model else platform.machine()}, {memory_gib:.0f} GiB, "
            f"Linux {platform.release().partition('-')[0]}")


def foreign_cpu_s() -> float:
    """Returns the CPU time of all processes that the benchmark did not start, plus the time that a hypervisor took."""
    user, nice, system, _idle, _iowait, _irq, _softirq, steal = pathlib.Path("/proc/stat").read_text().split()[1:9]
    return sum(map(int, (user, nice, system, steal))) / os.sysconf("SC_CLK_TCK") - exact_cpu_s(os.getpid())


def measure(name: str, sizes: list[float], is_quick: bool) -> dict:
    """Returns the contents of the workload's result file, which has everything that the page says about it."""
    workload = WORKLOADS[name]
    sys.path += [str(ROOT / "bench" / SOURCES.get(workload.module, "")), str(ROOT / "bench")]
    from measuring import Comparison, Failure

    compare = getattr(importlib.import_module(workload.module), name)
    commit, measured = measured_commit(), []
    began, foreign_s = time.monotonic(), foreign_cpu_s()
    for size in sizes:
        label, failure = workload.unit.format(size), None
        print(f"  {label}; figures are [DLog, {workload.peer}]", flush=True)
        with tempfile.TemporaryDirectory(prefix="bench-report-") as directory, contextlib.ExitStack() as closing:
            run = Comparison(pathlib.Path(directory), is_quick, closing)
            try:
                compare(run, size)
            except Failure as error:
                traceback.print_exc()
                failure = " ".join(str(error).replace(directory, "").split())[:500]
        measured.append({"size": label, "failure": failure, "totals": run.totals, "cases": run.cases})
    return {
        "title": workload.title, "description": workload.description,
        "peer": workload.peer, "peer_version": run.peer_version,
        "date": datetime.date.today().isoformat(), "commit": commit, "machine": describe_machine(),
        "foreign_cores": round(max(foreign_cpu_s() - foreign_s, 0) / (time.monotonic() - began), 2),
        "page_cache_dropped": run.drops_page_cache,
        "targets": list(map(dataclasses.asdict, workload.targets)), "sizes": measured,
    }


def descendants_of(pid: int) -> list[int]:
    return [each for child in children_of(pid) for each in (child, *descendants_of(child))]


def interrupt(*_) -> None:
    """Interrupts the workload's process and its servers too, as a terminal would. Otherwise this would wait for them.

    The workload's process inherits the handler. It ignores further signals, so that it removes its files.
    """
    for number in STOP_SIGNALS:
        signal.signal(number, signal.SIG_IGN)
    for pid in descendants_of(os.getpid()):
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, signal.SIGINT)
    raise KeyboardInterrupt


def save(file: pathlib.Path, result: dict) -> None:
    """Keeps each pair of numbers on one line."""
    text = json.dumps(result, indent=1, ensure_ascii=False)
    file.write_text(re.sub(r"\[\s+([\w.+-]+),\s+([\w.+-]+)\s+\]", r"[\1, \2]", text) + "\n")


def render(output: pathlib.Path) -> None:
    import charts

    results = rendering.read_results(output / "benchmarks")
    for name, result in results.items():
        charts.draw(result, output / "benchmarks" / f"{name}.svg")
    (output / "benchmarks.md").write_text(rendering.page(results))


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="./dev bench report", description=__doc__, epilog=EXAMPLES,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("names", nargs="*", metavar="NAME", help="the workloads to measure (default: all)")
    parser.add_argument("--list", action="store_true", help="list the workloads, with their sizes and durations")
    parser.add_argument("--quick", action="store_true", help="a tiny size, one restart, one round: only a check")
    parser.add_argument("--sizes", type=json.loads, nargs=2, metavar=("SMALL", "LARGE"), help="for one workload")
    parser.add_argument("--render", action="store_true", help="measure nothing, and render the existing results")
    parser.add_argument("--output", type=pathlib.Path, metavar="DIR", help="write here instead of docs/reference/")
    options = parser.parse_args()
    if unknown := [name for name in options.names if name not in WORKLOADS]:
        parser.error(f"unknown workload '{unknown[0]}'; choose from {', '.join(WORKLOADS)}")
    if options.sizes and len(options.names) != 1:
        parser.error("--sizes needs exactly one workload")
    return options


def main() -> int:
    options = parse_options()
    if options.list:
        for name, workload in WORKLOADS.items():
            sizes = " and ".join(map(workload.unit.format, workload.sizes)).replace("`", "")
            print(f"{name:10} {workload.minutes:2} min  {workload.title}, beside {workload.peer}: {sizes}")
        return 0
    output = options.output or (BUILD / "bench/report" if options.quick else ROOT / "docs/reference")
    (output / "benchmarks").mkdir(parents=True, exist_ok=True)
    names, failed = [] if options.render else options.names or list(WORKLOADS), []
    for number, name in enumerate(names, 1):
        workload, began, cpu_s = WORKLOADS[name], time.monotonic(), exact_cpu_s(os.getpid())
        estimate = "" if options.quick else f", about {workload.minutes} min"
        print(f"[{number}/{len(names)}] {name}{estimate}", flush=True)
        sizes = options.sizes or ([workload.quick_size] if options.quick else workload.sizes)
        with concurrent.futures.ProcessPoolExecutor(1, multiprocessing.get_context("fork")) as process:
            outcome = process.submit(measure, name, sizes, options.quick)
            concurrent.futures.wait([outcome])
        if outcome.exception():
            traceback.print_exception(outcome.exception())
        else:
            save(output / "benchmarks" / f"{name}.json", outcome.result())
        if outcome.exception() or any(size["failure"] for size in outcome.result()["sizes"]):
            failed.append(name)
        print(f"  took {time.monotonic() - began:.0f} s, and {exact_cpu_s(os.getpid()) - cpu_s:.0f} s of CPU")
    render(output)
    print(f"wrote {output / 'benchmarks.md'}" + (f"; failed: {', '.join(failed)}" if failed else ""))
    return 1 if failed else 0


if __name__ == "__main__":
    for stop_signal in STOP_SIGNALS:
        signal.signal(stop_signal, interrupt)
    try:
        sys.exit(main())
    except KeyboardInterrupt:
        sys.exit("interrupted")

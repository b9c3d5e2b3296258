"""Runs groups of tests and ends with the line "N passed, N failed, N skipped". Called by ./test.

Only a test that ran in this call counts as passed. The output of a group's programs goes to build/logs/GROUP.log, and
its relevant part is shown when a test fails. This program needs only the standard library until a test runs.
"""

import argparse
import datetime
import os
import shutil
import signal
import sys
import tempfile
import time
from collections.abc import Callable, Iterator

import history
import programs
from groups import GROUPS, HISTORY, Tier
from outcome import Outcome

EXAMPLES = """examples:
  ./test                      what must pass at every commit
  ./test kafka docs           only these groups
  ./test --full --minutes 30  the slices of the long tests whose last run is oldest

The public conformance suites run from the directory DLOG_SUITES, and are skipped without it (CONTRIBUTING.md)."""

TEST_DATA_MB = 2560  # what the nodes of one group write


def names_of(*tiers: Tier) -> list[str]:
    return [name for name, group in GROUPS.items() if group.tier in tiers]


def last_runs() -> dict[str, history.Run]:
    recorded = history.read(HISTORY)
    return {name: recorded.get(name, history.Run()) for name in names_of(Tier.FULL)}


def current_commit() -> str:
    """The abbreviated hash, with "+" if anything but the table of results differs from that commit."""
    changes = programs.git("status", "--porcelain", "--", f":!tests/{HISTORY.name}")
    return programs.git("rev-parse", "--short=8", "HEAD") + ("+" if changes else "")


def record(name: str, commit: str, outcome: Outcome, minutes: float) -> None:
    runs = last_runs()
    has_passed = not (outcome.failures or outcome.skips or commit.endswith("+"))
    passed_commit = commit if has_passed else runs[name].passed_commit
    now = f"{datetime.datetime.now(datetime.UTC):%Y-%m-%d %H:%M}"
    reasons = sorted({skip.rpartition(" - ")[2].partition("\n")[0].replace("|", "/") for skip in outcome.skips})
    result = "; ".join([str(outcome), *reasons])
    history.write(HISTORY, runs | {name: history.Run(now, commit, result, f"{minutes:.1f}", passed_commit)})


def stalest(runs: dict[str, history.Run], minutes_left: Callable[[], float]) -> Iterator[str]:
    """Yields the slices by age, omitting those whose budget exceeds the time left. The oldest always runs."""
    for index, name in enumerate(sorted(runs, key=lambda name: runs[name].time)):
        if index == 0 or GROUPS[name].minutes <= minutes_left():
            yield name


def disk_shortage() -> str:
    """Returns an empty string if the tests' nodes have enough disk space."""
    directory = tempfile.gettempdir()
    total_mb, _, free_mb = (size >> 20 for size in shutil.disk_usage(directory))
    # A node writes no column file with less than this free (docs/guides/sql/columnar-storage.md).
    needed_mb = min(2048, total_mb // 10) + TEST_DATA_MB
    if free_mb >= needed_mb:
        return ""
    return f"the tests need {needed_mb} MB in {directory}, and {free_mb} MB are free: free space, or set TMPDIR"


def run_group(name: str) -> Outcome:
    group, commit = GROUPS[name], current_commit()
    print(f"== {name}: {group.purpose}")
    programs.begin_log(name)
    if not programs.set_up(group.setup):
        return Outcome(failures=[f"{name} did not run: the set-up failed"])
    # After a failed build the tests would run older programs.
    if group.build and not programs.build(*group.build):
        return Outcome(failures=[f"{name} did not run: the build failed"])
    if shortage := disk_shortage():
        return Outcome(failures=[f"{name} did not run: {shortage}"])
    started = time.monotonic()
    try:
        outcome = group.run()
    except Exception as error:  # The other groups still run.
        outcome = Outcome(failures=[f"{name} raised {error!r}"])
    if outcome == Outcome():
        outcome.failures.append(f"{name}: no test ran")
    minutes = (time.monotonic() - started) / 60
    if group.tier == Tier.FULL:
        record(name, commit, outcome, minutes)
    excess = ": OVER ITS BUDGET" if minutes > group.minutes else ""
    print(f"   {outcome} in {minutes:.1f} of {group.minutes:g} minutes{excess}")
    return outcome


def print_groups() -> None:
    runs = last_runs()
    for tier in Tier:
        print(f"{tier.value}:")
        for name in names_of(tier):
            print(f"  {name:18} {GROUPS[name].minutes:2g} min  {GROUPS[name].purpose}")
            if (run := runs.get(name)) and run.time:
                age = datetime.datetime.now(datetime.UTC) - datetime.datetime.fromisoformat(f"{run.time}Z")
                print(f"{'':29}{age / datetime.timedelta(days=1):.1f} days ago at {run.commit}: {run.result}")
            elif run:
                print(f"{'':29}{run.result}")


def parse(arguments: list[str]) -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="./test", description="Sets up, builds and runs the tests.", epilog=EXAMPLES,
                                     formatter_class=argparse.RawDescriptionHelpFormatter, allow_abbrev=False)
    parser.add_argument("groups", nargs="*", metavar="GROUP", help="run only these groups or slices")
    parser.add_argument("--list", action="store_true", help="list the groups, and each slice's age and result")
    parser.add_argument("--ci", action="store_true", help="add all fixed seeds and canaries; fail if a test is skipped")
    parser.add_argument("--full", action="store_true", help="run the long tests instead, which takes hours")
    parser.add_argument("--minutes", type=float, metavar="N", help="with --full: the oldest slices that fit in N")
    options = parser.parse_args(arguments)
    if unknown := [name for name in options.groups if name not in GROUPS]:
        parser.error(f"there is no group {unknown[0]}; ./test --list shows them")
    if options.minutes is not None and (not options.full or options.groups or not options.minutes > 0):
        parser.error("--minutes needs a positive number, --full, and no GROUP")
    return options


def main(arguments: list[str]) -> int:
    options = parse(arguments)
    if options.list:
        print_groups()
        return 0
    started = time.monotonic()

    def minutes() -> float:
        return (time.monotonic() - started) / 60

    if options.groups:
        names = options.groups
    elif options.full:
        names = stalest(last_runs(), lambda: (options.minutes or float("inf")) - minutes())
    else:
        names = names_of(Tier.DEFAULT, Tier.CI) if options.ci else names_of(Tier.DEFAULT)
    total = sum((run_group(name) for name in names), Outcome())

    for label, lines in (("SKIPPED", total.skips), ("FAILED", total.failures)):
        for line in lines:
            print(label, line)
    if any(line.startswith("test_") for line in total.skips) and not os.environ.get("DLOG_SUITES"):
        print("DLOG_SUITES is not set: CONTRIBUTING.md says where the conformance suites come from.")
    if total.skips and options.ci:
        print("This run fails, because --ci allows no skipped test.")
    print(f"{minutes():.1f} minutes, builds included; logs are in {programs.LOGS}")
    print(total)
    return 1 if total.failures or (options.ci and total.skips) else 0


if __name__ == "__main__":
    sys.stdout.reconfigure(line_buffering=True)
    for stopping in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        if signal.getsignal(stopping) != signal.SIG_IGN:  # as under nohup
            signal.signal(stopping, programs.stop)
    sys.exit(main(sys.argv[1:]))

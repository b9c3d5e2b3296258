"""Runs the shop's workloads under every kind of fault, checks the history, and reports how long clients paused.

Each round starts a new cluster with the next seed, and injects each fault once. A seed fixes the order of the faults,
their victims and the clients' choices. Timing varies, so it does not replay a run.

Exit status: 0 if all is well, 1 after a violation or an error, and 3 if only a pause was too long. Pauses mean nothing
on a busy machine, so compare them with those of no_fault. Needs root, and the packages of ./dev setup full.
"""

import argparse
import math
import os
import pathlib
import random
import shutil
import signal
import subprocess
import sys
import tempfile
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "support"))

from fault_injection import FAULTS
from machines import MachineCluster
from shop.checks import checks_of
from shop.history import History
from shop.runner import SETTINGS, summary
from shop.timed_runner import PAUSE_S_MAX, Pause, TimedPlan, TimedShop, longest_by_probe
from shop.workloads import WORKLOADS

PAUSE_TOO_LONG = 3
# AbandonedImport needs a node that is lost for good.
CHOICES = {workload.__name__: workload for workload in WORKLOADS if workload.__name__ != "AbandonedImport"}
# These start further nodes, whose load would distort the pauses.
COPIES = ("Backups", "Mirrors")


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    add = parser.add_argument
    add("--minutes", type=float, help="run rounds for this long, instead of one round")
    add("--seed", type=int, default=1)
    add("--nodes", type=int, choices=(3, 5), default=3)
    add("--cores", type=int, default=1, help="of each node")
    add("--faults", nargs="+", choices=FAULTS, metavar="FAULT", help=f"in this order; of: {', '.join(FAULTS)}")
    add("--fault-seconds", type=float, default=10, help="the default outlasts a node's metadata lease")
    add("--period-seconds", type=float, default=1, help="between a client's steps; more seconds give less load")
    add("--workloads", nargs="+", choices=CHOICES, default=[name for name in CHOICES if name not in COPIES],
        metavar="NAME", help=f"of: {', '.join(CHOICES)}; by default all but {' and '.join(COPIES)}")
    add("--set", nargs="+", default=[], metavar="FLAG=VALUE", help="for dlog serve, such as write-caching=true")
    add("--keep", type=pathlib.Path, help="keep the logs and the history of all rounds here, not only of a failed one")
    add("--isolated", action="store_true", help=argparse.SUPPRESS)
    return parser.parse_args()


def isolate(options: argparse.Namespace) -> None:
    """Continues in new namespaces. They have no route out, and all nodes, links and mounts end with this process."""
    if os.geteuid() != 0:
        sys.exit("root is required to create network namespaces and mount file systems")
    if not options.isolated:
        unshare = ["unshare", "--net", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc"]
        os.execvp("unshare", [*unshare, sys.executable, *sys.argv, "--isolated"])
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # A frozen disk must be thawed before the exit.
    os.makedirs("/run/netns", exist_ok=True)
    subprocess.run(["mount", "-t", "tmpfs", "tmpfs", "/run/netns"], check=True)
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)


def violations(history: History, workloads: list[type]) -> list[str]:
    found = []
    for name, check in checks_of(workloads).items():
        try:
            problems = check.problems(history)
        except AssertionError as error:  # The check has nothing to check, which must not hide the other results.
            problems = [str(error)]
        if problems:
            found.append("\n    ".join([f"VIOLATED {len(problems)} times: {name}", *(p[:1000] for p in problems[:5])]))
    return found


def run_round(options: argparse.Namespace, seed: int, deadline: float, pauses: list[Pause]) -> bool:
    """Adds the round's pauses to `pauses`, and returns whether all checks hold."""
    directory = pathlib.Path(tempfile.mkdtemp(prefix=f"nemesis-{seed}-", dir=options.keep)).resolve()
    print(f"seed {seed}, {options.nodes} nodes with {options.cores} cores each, logs and history in {directory}")
    names = options.faults or random.Random(seed).sample(list(FAULTS), len(FAULTS))
    plan = TimedPlan(tuple(FAULTS[name] for name in names), calm_steps=2, background_steps=1,
                     fault_s=options.fault_seconds, deadline=deadline)
    workloads = [workload for name, workload in CHOICES.items() if name in options.workloads]
    settings = SETTINGS | {"cores": str(options.cores)} | dict(flag.split("=", 1) for flag in options.set)
    cluster = MachineCluster(directory, options.nodes, settings)
    shop = TimedShop(cluster, [workload() for workload in workloads], seed, period_s=options.period_seconds)
    try:
        shop.run(plan)
    finally:
        # After an error, the checks still say what went wrong before it.
        found = violations(shop.history, workloads)
        print(summary(shop.history), *found, sep="\n")
        pauses += shop.pauses
    if not (found or options.keep or any(pause.is_too_long for pause in shop.pauses)):
        shutil.rmtree(directory)
    return not found


def main() -> int:
    options = parse_options()
    isolate(options)
    if options.keep:
        options.keep.mkdir(parents=True, exist_ok=True)
    deadline = time.monotonic() + 60 * (options.minutes or math.inf)
    seed, pauses = options.seed, []
    while (holds := run_round(options, seed, deadline, pauses)) and options.minutes and time.monotonic() < deadline:
        seed += 1
    print(f"The longest pauses on healthy nodes, in seconds. ! marks more than {PAUSE_S_MAX} beyond the own timeout.")
    for name in FAULTS:
        if longest := longest_by_probe(pause for pause in pauses if pause.fault == name):
            print(f"{name:19} {longest}")
    return 1 if not holds else PAUSE_TOO_LONG if any(pause.is_too_long for pause in pauses) else 0


if __name__ == "__main__":
    sys.exit(main())

"""Runs nemesis.py on both cluster sizes, and tests its measurement. shop_checks_test.py tests its checks."""

import os
import pathlib
import re
import subprocess
import sys

import pytest
from nemesis import PAUSE_TOO_LONG
from selection import require_installed, require_root
from shop.timed_runner import Pause, longest_gap

SEED = os.environ.get("DLOG_SEED", "1")


def nemesis(directory: pathlib.Path, *words: object) -> subprocess.CompletedProcess:
    require_root("create network namespaces and mount file systems")
    require_installed("nft", "mkfs.ext4", "gcc")
    script = pathlib.Path(__file__).with_name("nemesis.py")
    command = [sys.executable, script, "--seed", SEED, "--keep", directory, *words]
    ran = subprocess.run(list(map(str, command)), stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    print(ran.stdout)
    return ran


@pytest.mark.full
@pytest.mark.parametrize(("nodes", "cores"), [(3, 2), (5, 1)])
def test_no_fault_violates_a_check(tmp_path, nodes, cores):
    # A busy machine lengthens the pauses, so they are only reported.
    ran = nemesis(tmp_path, "--nodes", nodes, "--cores", cores, "--fault-seconds", 4)
    assert ran.returncode in (0, PAUSE_TOO_LONG)


@pytest.mark.full
def test_a_power_loss_is_found_to_lose_writes_that_were_not_synced(tmp_path):
    """This is the canary for the disks: a power loss that lost nothing would test nothing."""
    # A round can end just after a sync, so they repeat until one loses a record.
    ran = nemesis(tmp_path, "--set", "write-caching=true", "--faults", "power_loss_of_all", "--fault-seconds", 0,
                  "--workloads", "Counters", "Records", "--minutes", 2)
    assert ran.returncode == 1 and re.search(r"produce Record.* is lost", ran.stdout)


@pytest.mark.parametrize(("times", "gap"), [([], 10), ([1, 12, 19, 40], 7), ([18, 19], 8), ([11, 14], 6)])
def test_a_pause_may_begin_before_a_period_or_outlast_it(times, gap):
    assert longest_gap(times, begin=10, end=20) == gap


def test_a_pause_is_too_long_only_beyond_the_clients_own_timeout():
    assert [Pause("kill", "select", seconds, timeout_s=2).is_too_long for seconds in (6.9, 7.1)] == [False, True]

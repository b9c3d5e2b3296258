"""Runs every test of the tree in groups and ends with one line "N passed, N failed". Called by ./test.

A group is one of the functions below that `@group` names; it returns an Outcome. What a group's programs print goes to
build/logs/GROUP.log, and the part that matters is shown when something failed. A test that could not run counts as
failed: nothing is skipped in silence.
"""

import argparse
import dataclasses
import sys
import time
from collections.abc import Callable

import programs
from outcome import Outcome

@dataclasses.dataclass(frozen=True)
class Group:
    run: Callable[[], Outcome]
    minutes: float  # the budget, on two busy cores with a warm compiler cache
    is_nightly: bool

    @property
    def purpose(self) -> str:
        return self.run.__doc__


GROUPS: dict[str, Group] = {}


def group(minutes: float, is_nightly: bool = False):
    def add(function):
        GROUPS[function.__name__] = Group(function, minutes, is_nightly)
        return function

    return add


@group(minutes=1.5)
def build() -> Outcome:
    """the release build"""
    return programs.build("release", "all", *programs.test_targets(*programs.DELIVERED))


@group(minutes=1)
def checks() -> Outcome:
    """layers, ratchets, rooms, paths, format, the console's sources, and the tests of the tools and the schemas"""
    tests = programs.pytest("tools") + programs.pytest("src/format/protocol")
    return programs.checks("layers", "ratchets", "rooms", "paths", "format", "page") + tests


@group(minutes=1)
def unit() -> Outcome:
    """unit tests as delivered: SQL, the rooms that meet threads, sockets and clocks, and Raft's many random lives"""
    return programs.doctests("release", *programs.DELIVERED)


@group(minutes=1)
def run() -> Outcome:
    """the entry scripts"""
    return programs.pytest("tests/scripts")


@group(minutes=5)
def clients() -> Outcome:
    """real clients against the real binary"""
    return programs.pytest_files("tests/clients", "-m", "not nightly", at_once=3)


@group(minutes=3)
def faults() -> Outcome:
    """kill -9 under load, hostile bytes on raw sockets"""
    return programs.pytest_files("tests/faults", at_once=2)


@group(minutes=2)
def console() -> Outcome:
    """the console's routes, and its page in Chromium, on one node and on three"""
    return programs.pytest_files("tests/console", "-m", "not nightly", at_once=3)


@group(minutes=2)
def live() -> Outcome:
    """live views and subscriptions: random queries against their answers, with kills and failovers in between"""
    return programs.pytest_files("tests/live", "-m", "not nightly", at_once=2)


@group(minutes=2)
def telemetry() -> Outcome:
    """traces, metrics and logs: in by OTLP and remote write, out by the APIs of Prometheus, Jaeger and Loki"""
    return programs.pytest_files("tests/telemetry", "-m", "not nightly", at_once=2)


@group(minutes=2)
def copies() -> Outcome:
    """backups, mirrors, rewinds and table files of real nodes, with kills in between"""
    return programs.pytest_files("tests/copies", "-m", "not nightly", at_once=2)


@group(minutes=0.5)
def differential() -> Outcome:
    """random statements on topics and on DuckDB's own tables"""
    return programs.pytest("tests/differential", "-m", "not nightly")


@group(minutes=0.5)
def docs() -> Outcome:
    """the commands in README.md and docs/"""
    return programs.pytest("tests/docs")


@group(minutes=5.5)
def sim() -> Outcome:
    """the whole node in the simulator: seeds, one in ten twice, and the canaries"""
    return programs.simulator()


@group(minutes=2.5)
def sanitized() -> Outcome:
    """the unit tests under ASan and UBSan, but for the SQL engine and the programs"""
    return programs.under_asan(*(room for room in programs.rooms() if room not in programs.SANITIZED_AT_NIGHT))


@group(minutes=1.5)
def tidy() -> Outcome:
    """clang-tidy, on the files that the last commit changed"""
    return programs.checks("tidy", scope="--last-commit")


@group(minutes=1.5)
def threads() -> Outcome:
    """the loops of the cores, the connections between nodes and the C++ client under TSan"""
    return programs.under_tsan("reactor", "peers", "sdk")


@group(minutes=3)
def fuzz() -> Outcome:
    """each fuzz target for 10 s"""
    return programs.build("debug", *programs.fuzz_programs()) + programs.fuzzers(seconds=10)


@group(minutes=60, is_nightly=True)
def every_tidy() -> Outcome:
    """clang-tidy on every file"""
    return programs.build("release", "all", "unit_tests") + programs.checks("tidy")


@group(minutes=25, is_nightly=True)
def new_seeds() -> Outcome:
    """the simulator with seeds that no earlier commit has run: what they find was there before"""
    built = programs.build("release", "sim_seeds", "test_broker")
    seeds = {"DLOG_SEED": str(programs.seeds_of_the_commit()), "DLOG_RESCUE_SEEDS": "300"}
    return built + programs.new_seeds(times=4) + programs.doctests("release", "broker", files="*rescue_test*", **seeds)


@group(minutes=35, is_nightly=True)
def long_fuzz() -> Outcome:
    """each fuzz target for 10 minutes"""
    return programs.build("debug", *programs.fuzz_programs()) + programs.fuzzers(seconds=600)


@group(minutes=25, is_nightly=True)
def more_sanitized() -> Outcome:
    """the unit tests of the SQL engine and the programs under ASan and UBSan"""
    return programs.under_asan(*programs.SANITIZED_AT_NIGHT)


@group(minutes=20, is_nightly=True)
def node_threads() -> Outcome:
    """a node of two cores with the command beside it, and what its cores share, under TSan"""
    # All of the program is compiled for it. A node's cores share its quotas, and little else.
    return programs.under_tsan("cli") + programs.under_tsan("broker", files="*quota_meters*")


@group(minutes=10, is_nightly=True)
def identity() -> Outcome:
    """a real directory, real tokens (Keycloak), floods of sign-ins, and Apache Kafka with the same rules"""
    return programs.build("release", "dlog") + programs.pytest("tests/identity")


@group(minutes=30, is_nightly=True)
def endurance() -> Outcome:
    """clients by others copy topics exactly once, while nodes and copiers are killed again and again"""
    return programs.build("release", "dlog") + programs.pytest("tests/endurance", timeout_s=3600)


@group(minutes=10, is_nightly=True)
def more_clients() -> Outcome:
    """what `clients` shows with one client, with the others, and with Apache Kafka as the broker of ours"""
    built = programs.build("release", "dlog")
    return built + programs.pytest_files("tests/clients", "-m", "nightly", at_once=3, name="-nightly")


@group(minutes=10, is_nightly=True)
def more_console() -> Outcome:
    """what viewers cost with 10,000 topics, and a page that follows a busy topic for as many records as hours bring"""
    return programs.build("release", "dlog") + programs.pytest("tests/console", "-m", "nightly", name="-nightly")


@group(minutes=10, is_nightly=True)
def more_live() -> Outcome:
    """live views and subscriptions with more seeds, and with 30 failovers"""
    return programs.build("release", "dlog") + programs.pytest("tests/live", "-m", "nightly", name="-nightly")


@group(minutes=25, is_nightly=True)
def more_telemetry() -> Outcome:
    """SDKs for Go and JavaScript, the Collector, Prometheus and Alertmanager; a first run builds those in Go"""
    built = programs.build("release", "dlog")
    return built + programs.pytest("tests/telemetry", "-m", "nightly", name="-nightly", timeout_s=3600)


@group(minutes=15, is_nightly=True)
def more_copies() -> Outcome:
    """mirrors and backups of Apache Kafka, backups into a real bucket, and more kills"""
    built = programs.build("release", "dlog", "test_objects")
    return built + programs.pytest("tests/copies", "-m", "nightly", name="-nightly", timeout_s=3600)


@group(minutes=10, is_nightly=True)
def tampering() -> Outcome:
    """1,000 random bytes in each kind of file of a verified topic: whatever is changed is found"""
    built = programs.build("release", "dlog")
    return built + programs.pytest(
        "tests/clients", "-k", "anywhere", name="-tampering", DLOG_TAMPERED_POSITIONS="1000"
    )


@group(minutes=10, is_nightly=True)
def requests() -> Outcome:
    """whole requests over every door, new ones at each commit: the node outlives them and answers others"""
    built = programs.build("release", "dlog")
    return built + programs.pytest(
        "tests/faults", "-k", "whole_requests", name="-requests",
        DLOG_SEED=str(programs.seeds_of_the_commit()), DLOG_ROUNDS="40",
    )


@group(minutes=8, is_nightly=True)
def tpch() -> Outcome:
    """TPC-H's queries over topics, beside DuckDB's answers over tables"""
    return programs.build("release", "dlog") + programs.pytest("tests/tpch")


@group(minutes=15, is_nightly=True)
def drivers() -> Outcome:
    """the tests that asyncpg and pgx have of their own, beside PostgreSQL: fewer may not pass than do today"""
    return programs.build("release", "dlog") + programs.pytest("tests/drivers", timeout_s=3600)


@group(minutes=6, is_nightly=True)
def spark() -> Outcome:
    """Spark reads topics as Iceberg's tables, and their tails as a Kafka client"""
    return programs.build("release", "dlog") + programs.pytest("tests/spark")


@group(minutes=3, is_nightly=True)
def flink() -> Outcome:
    """a live view, Flink SQL and Kafka Streams answer the same question over one topic"""
    return programs.build("release", "dlog") + programs.pytest("tests/flink")


@group(minutes=5, is_nightly=True)
def frameworks() -> Outcome:
    """the first steps of Rails, Django, Hibernate, Flyway and their kin, on a node and on PostgreSQL"""
    return programs.build("release", "dlog") + programs.pytest("tests/frameworks")


@group(minutes=15, is_nightly=True)
def long_differential() -> Outcome:
    """random statements that no earlier commit has run, on topics, DuckDB's tables and PostgreSQL's"""
    seeds = {"DLOG_SEED": str(programs.seeds_of_the_commit()), "DLOG_SEEDS": "1000"}
    built = programs.build("release", "dlog")
    return built + programs.pytest("tests/differential", name="-long", timeout_s=3600, **seeds)


@group(minutes=10, is_nightly=True)
def column_files() -> Outcome:
    """random records and questions that no earlier commit has run, with column files and without"""
    seeds = {"DLOG_COLUMN_SEED": str(programs.seeds_of_the_commit()), "DLOG_COLUMN_SEEDS": "60"}
    built = programs.build("release", "test_duck")
    return built + programs.doctests("release", "duck", files="*column_files_test*", **seeds)


@group(minutes=5, is_nightly=True)
def long_mirror() -> Outcome:
    """a takeover and a return that are killed at every step, and mirrors under many seeds of faults"""
    built = programs.build("release", "test_mirror")
    settings = {"DLOG_MIRROR_STRIDE": "1", "DLOG_MIRROR_SEEDS": "100"}
    return built + programs.doctests("release", "mirror", files="*takeover_test*", **settings)


@group(minutes=8, is_nightly=True)
def packages() -> Outcome:
    """the .deb on a Debian that is booted, the tarball in an empty root, and the image in a container"""
    return programs.build("release", "dlog") + programs.pytest("tests/packages", timeout_s=3600)


@group(minutes=5, is_nightly=True)
def upgrade() -> Outcome:
    """a cluster goes from an earlier version to this one and back, under load; a first run builds that version"""
    return programs.build("release", "dlog") + programs.pytest("tests/upgrade", timeout_s=7200)


@group(minutes=20, is_nightly=True)
def fresh() -> Outcome:
    """README's first two commands on a fresh Debian 12"""
    return programs.pytest("tests/fresh", timeout_s=3600)


def run_group(name: str) -> Outcome:
    chosen = GROUPS[name]
    print(f"== {name}: {chosen.purpose}", flush=True)
    started = time.monotonic()
    programs.begin_log(name)
    try:
        outcome = chosen.run()
    except Exception as error:  # a group that breaks down is a failed test, and the others still run
        outcome = Outcome(failures=[f"{name} broke down: {error!r}"])
    if outcome.passed == 0 and not outcome.failures:
        outcome.failures.append(f"{name}: no test ran")
    for failure in outcome.failures:
        print(f"   FAILED {failure}")
    minutes = (time.monotonic() - started) / 60
    print(f"   {outcome.passed} passed, {outcome.failed} failed in {minutes:.1f} of {chosen.minutes:g} minutes", end="")
    print(": OVER ITS BUDGET" if minutes > chosen.minutes else "", flush=True)
    return outcome


def main() -> int:
    parser = argparse.ArgumentParser(prog="./test", description="Builds and runs the tests.")
    parser.add_argument("groups", nargs="*", metavar="GROUP", help="only these: " + " ".join(GROUPS))
    parser.add_argument("--nightly", action="store_true", help="the groups that take long, and only these")
    parser.add_argument("--list", action="store_true", help="list the groups with their budgets")
    options = parser.parse_args()
    if options.list:
        for title, is_nightly in (("./test", False), ("./test --nightly", True)):
            chosen = {name: group for name, group in GROUPS.items() if group.is_nightly == is_nightly}
            print(f"{title}: {sum(group.minutes for group in chosen.values()):g} minutes")
            for name, group in chosen.items():
                print(f"  {name:12} {group.minutes:4g} min  {group.purpose}")
        return 0
    if unknown := [name for name in options.groups if name not in GROUPS]:
        parser.error(f"there is no group {unknown[0]}; the groups are: {' '.join(GROUPS)}")

    names = options.groups or [name for name, group in GROUPS.items() if group.is_nightly == options.nightly]
    began = time.monotonic()
    total = sum(map(run_group, names), Outcome())
    budget = sum(GROUPS[name].minutes for name in names)
    if programs.remembered:
        print(f"{len(programs.remembered)} deterministic runs had passed before and were not repeated")
    print(f"all groups in {(time.monotonic() - began) / 60:.1f} of {budget:g} minutes; logs in {programs.LOGS}")
    print(f"{total.passed} passed, {total.failed} failed")
    return 1 if total.failed else 0


if __name__ == "__main__":
    sys.exit(main())

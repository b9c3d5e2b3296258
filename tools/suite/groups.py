"""The groups of tests: what each one needs, what it runs, and which command runs it."""

import dataclasses
import enum
import functools
import operator
import sys
from collections.abc import Callable

import history
import programs
from outcome import Outcome

HISTORY = programs.ROOT / "tests/full.md"
ML_PYTHON = str(programs.ROOT / ".cache/ml/bin/python")
SLICE_MINUTES_MAX = 15


class Tier(enum.Enum):
    DEFAULT = "./test"
    PART = "the parts of e2e, which run by name"
    CI = "./test --ci adds"
    FULL = "./test --full"


@dataclasses.dataclass(frozen=True)
class Group:
    purpose: str
    minutes: float  # the budget on two cores, without set-up and builds
    run: Callable[[], Outcome]
    tier: Tier = Tier.FULL
    build: tuple[str, ...] = ("release", "all")  # the preset and its targets; empty if nothing is built
    setup: str = "test"  # the level of tools/setup/setup.sh


EVERYTHING = ("release", "all", "unit_tests")
# The directories of the group "e2e". Each is also a group, named after the last part of its path.
END_TO_END = {
    "core/kafka": "real Kafka clients: records, groups, transactions and administration",
    "core/cluster": "membership, quorums, the autopilot and unclean recovery",
    "core/security": "listeners, authentication and access control",
    "sql/postgres": "real PostgreSQL clients: the protocol, the catalog, functions and privileges",
    "sql/tables": "tables, views, indexes and column files",
    "sql/files": "imports and exports of files, and the Iceberg catalog",
    "sql/transactions": "isolation levels and row locks, and a shop on three nodes under faults",
    "sql/live": "live views and subscriptions, with kills and failovers",
    "sql/search": "full-text and vector search, Bloom filters, clustering and generated columns",
    "sql/applications": "schemas, databases, user-defined types and functions, and other SQL that applications need",
    "sql/differential": "random statements on topics, on DuckDB's own tables and on PostgreSQL",
    "features/backup": "backups and restores, with kills",
    "features/mirror": "mirrors, failover and repartitioning, with kills",
    "features/tablefiles": "table files, and compaction strategies",
    "features/graphs": "property graphs and RDF",
    "features/proofs": "receipts, audits, witnesses and per-key encryption",
    "features/telemetry": "traces, metrics and logs: OTLP and remote write, and the Prometheus, Jaeger and Loki APIs",
    "cli": "the command line",
    "sdk/cpp": "the C++ client and its examples",
    "system/scripts": "the entry scripts",
    "system/faults": "kill -9 under load, failovers, hostile bytes on raw sockets",
    "system/console": "the console's routes, and its pages in Chromium",
    "system/docs": "the commands and links in README.md and docs/, and the MkDocs site",
}
# For each level of the simulator: how many seeds ./test runs, and how many CI runs in total.
SEEDS = {"node": (40, 400), "partitions": (45, 450), "brokers": (12, 125), "cluster": (3, 25), "tiers": (7, 28),
         "encrypted": (4, 24), "sql": (2, 16)}
# Seeds that have found a bug which the fixed ones miss.
FOUND_SEEDS = (
    ("cluster", 53668633113000),  # A rollback on a full disk drops an abort marker during a read.
    ("sql", 54865663792006),  # A node asks for a lease between the new start of its metadata log and the snapshot.
    ("sql", 25),  # A restarted node gets the metadata log from its new start, and must wait for the snapshot.
    ("brokers", 13724107420038),  # A verified partition's leader has a clock that is days ahead.
    ("brokers", 44506973733090),  # A founding voter first opens after a reassignment, and the others are suspect.
    ("brokers", 6000206),  # A damaged compacted replica is its partition's preferred leader.
    ("brokers", 6000059),  # A damaged compacted replica must load its keys.
    ("brokers", 10609492239045),  # A sync ends after its replica has closed, during a truncation.
    ("node", 20270105400347),  # A read passes over a batch whose last offset delta has a flipped bit.
    ("tiers", 54351036083010),  # A leader loses a log start offset that it has not confirmed.
    ("tiers", 77010500061),  # A replica of a compacted partition is removed, and added again with its old files.
    ("partitions", 77010601654),  # A power loss follows the recovery from a killed compaction.
    ("node", 57079882897173),  # A power loss follows a failed sync.
    ("partitions", 11157084390039),  # A power loss follows a kill during retention.
    ("node", 2810426545168),  # A power loss leaves a prefix of a sector, and the next sector whole.
    ("node", 53668633113131),  # A kill on a full disk leaves a truncation unsynced.
)
RAFT_HISTORIES = ("promises through crashes", "split again", "spread have their copies")
FIRST_CANARY = "flush"
FEDERATION_CANARIES = ("lock", "restart", "certificate", "quorum", "durable", "abstain")
SCENARIO_CANARIES = (("snapshots_push", "lagging clock", "violates"),
                     ("broker_purge", "purged for space", "is NOT correct"),
                     ("broker_outdated", "no deleted key", "== expected"),
                     ("replicas_vote", "loses a vote", "is NOT correct"))
# A test that hangs then fails alone, and the others still report.
TEST_TIMEOUT_S = 300
NEW_SEED = programs.seeds_of_the_commit()
THREADED = ("cli_program", "reactor", "replicas", "sdk", "guard", "hnsw", "wire")
ASAN_SLICES = 5
FUZZ_SLICES = 4
TIDY_SLICES = 8


def checks() -> Outcome:
    names = programs.execute([sys.executable, programs.CHECK, "--list"], 600)[1].split()
    names.remove("tidy")  # It has slices of its own.
    jobs = [lambda: programs.pytest("tools") + programs.pytest("src/core/format/protocol"),
            *(functools.partial(programs.check, name) for name in names)]
    return programs.in_parallel(operator.call, jobs)


def end_to_end(*directories: str) -> Callable[[], Outcome]:
    # These tests wait more than they compute, so there are more workers than cores.
    return lambda: programs.pytest(*(f"tests/{name}" for name in directories), "-m", "not full",
                                   f"--timeout={TEST_TIMEOUT_S}", workers=4)


def first_seeds() -> Outcome:
    return sum((programs.seeds(level, 0, few) for level, (few, _) in SEEDS.items()), programs.canary(FIRST_CANARY))


def raft_seeds(first: int, count: int) -> Outcome:
    """The random histories of one Raft group, of which the unit tests run the seeds 1 to 5."""
    run = functools.partial(programs.doctest, programs.BUILD / "release/src/test_consensus", DLOG_SEED=str(first),
                            DLOG_SEEDS=str(count))
    return programs.in_parallel(run, (f"--test-case=*{words}*" for words in RAFT_HISTORIES))


def other_seeds() -> Outcome:
    rare = programs.in_parallel(lambda found: programs.seeds(*found, 1), FOUND_SEEDS) + raft_seeds(6, 25)
    return sum((programs.seeds(level, few, total - few) for level, (few, total) in SEEDS.items()), rare)


def other_canaries() -> Outcome:
    raft = [functools.partial(programs.raft_canary, name) for name in ("terms", "fence", "quorum")]
    federation = [functools.partial(programs.federation_canary, name) for name in FEDERATION_CANARIES]
    scenarios = [functools.partial(programs.scenario_canary, *scenario) for scenario in SCENARIO_CANARIES]
    units = programs.in_parallel(operator.call, [*raft, *federation, *scenarios])
    return sum((programs.canary(name) for name in programs.canaries() if name != FIRST_CANARY), units)


def new_seeds() -> Outcome:
    print(f"   the first seed is {NEW_SEED}")
    raft = raft_seeds(NEW_SEED, 30)
    return sum((programs.seeds(level, NEW_SEED, total) for level, (_, total) in SEEDS.items()), raft)


def python_slice(purpose: str, minutes: float, *arguments: str, setup: str = "full", **options) -> Group:
    return Group(purpose, minutes, lambda: programs.pytest(*arguments, **options), build=EVERYTHING, setup=setup)


def unit_slice(purpose: str, minutes: float, preset: str, *modules: str, **options: str) -> Group:
    return Group(purpose, minutes, lambda: programs.doctests(preset, *modules, **options),
                 build=(preset, *(f"test_{name}" for name in modules)),
                 setup="test" if preset in ("release", "core") else "sanitize")


def asan_slice(number: int) -> Group:
    modules = [name for name in MODULES if name not in ENGINE + PROGRAM][number - 1 :: ASAN_SLICES]
    return unit_slice(f"the unit tests of {len(modules)} other modules under ASan and UBSan", 4, "debug", *modules)


def fuzz_slice(number: int) -> Group:
    every = programs.fuzz_targets()
    targets = every[len(every) * (number - 1) // FUZZ_SLICES : len(every) * number // FUZZ_SLICES]
    return Group(f"{len(targets)} of the fuzz targets, for one minute each", 9, lambda: programs.fuzzers(targets, 60),
                 build=("debug", *(f"fuzz_{name}" for name in targets)), setup="sanitize")


def tidy_slice(number: int) -> Group:
    def run() -> Outcome:
        commit = history.read(HISTORY).get(f"tidy_{number}", history.Run()).passed_commit
        is_known = commit and programs.git("cat-file", "-t", commit) == "commit"
        scope = f"--since={commit}" if is_known else "--all"
        return programs.check("tidy", scope, "--shard", str(number), str(TIDY_SLICES))

    return Group(f"clang-tidy on the changed files, part {number} of {TIDY_SLICES}", 15, run, build=EVERYTHING)


MODULES = programs.tested_modules()
CORE = [name for name, files in programs.module_files("_test.cc").items()
        if files[0].is_relative_to(programs.ROOT / "src/core")]
ENGINE = ("engine", "subprocess", "runner")
CLIENTS = ("tests/core/kafka", "tests/core/cluster", "tests/core/security", "tests/sql/postgres", "tests/sql/tables",
           "tests/sql/files", "tests/features/graphs", "tests/features/proofs", "tests/cli", "tests/sdk/cpp")
COPIES = ("tests/features/backup", "tests/features/mirror", "tests/features/tablefiles")
CPP_CLIENT = "cpp_client_test or typed_query_test"
LOADS = "keyed_loads_test or memory_limit_test"
PROGRAM = ("daemon", "sqlnode", "cli_program")

GROUPS = {
    "checks": Group("checks of the source, and the tests of the tools", 1, checks, Tier.DEFAULT, build=()),
    "budget": Group("the build budget: how much machine code the first ./run compiles", 1, programs.build_budget,
                    Tier.DEFAULT),
    "unit": Group("every module's unit tests, and the public conformance suites", 4,
                  lambda: programs.doctests("release", *MODULES), Tier.DEFAULT, EVERYTHING),
    "e2e": Group("every capability end to end, and the documentation", 7, end_to_end(*END_TO_END), Tier.DEFAULT),
    "sdk": Group("the Python, Go and Java clients, their guides and test vectors, and the tunnel's unit tests", 2,
                 end_to_end("sdk/languages", "features/tunnel"), Tier.DEFAULT),
    "tensors": Group("datasets in the Python client, with zarr's own tests, xarray and Dask", 1,
                     end_to_end("sdk/tensors"), Tier.DEFAULT),
    "contracts": Group("the schema registry, change data capture, rules, functions and triggers", 2,
                       end_to_end("features/registry", "core/rules", "features/pipelines"), Tier.DEFAULT,
                       ("release", "all", "test_idl")),
    "actors": Group("durable actors: hosts, callers and the command line", 1, end_to_end("features/actors"),
                    Tier.DEFAULT),
    "federation": Group("federated topics: four members under kill -9, governance, receipts and a restore", 1,
                        end_to_end("features/federation"), Tier.DEFAULT),
    "tiers": Group("tiered storage and external tables in a directory", 1,
                   end_to_end("features/tiers", "sql/external"), Tier.DEFAULT),
    "governance": Group("tenants, encryption at rest, key management, single sign-on and retention locks", 2,
                        end_to_end("system/governance"), Tier.DEFAULT),
    "sim": Group("100 seeds of the simulator, and one planted bug that it must find", 1, first_seeds, Tier.DEFAULT),
    **{path.rpartition("/")[2]: Group(purpose, 4, end_to_end(path), Tier.PART) for path, purpose in END_TO_END.items()},
    "seeds": Group("the other fixed seeds of the simulator and of Raft", 7, other_seeds, Tier.CI, EVERYTHING),
    "canaries": Group("the other planted bugs", 3, other_canaries, Tier.CI),

    "asan_engine": unit_slice("the SQL engine's unit tests under ASan and UBSan", 6, "debug", *ENGINE),
    "asan_program": unit_slice("the server's and the command line's unit tests under ASan and UBSan", 3, "debug",
                               *PROGRAM),
    **{f"asan_{number}": asan_slice(number) for number in range(1, ASAN_SLICES + 1)},
    "tsan": unit_slice("event loops, the C++ client, a node of two cores and what threads share, under TSan", 9, "tsan",
                       *THREADED),
    "featureless": unit_slice("the core's unit tests in a build without any feature", 4, "core", *CORE),
    "new_seeds": Group("1,000 seeds of the simulator, and 30 of Raft, that no earlier commit has run", 8, new_seeds,
                       build=EVERYTHING),
    "rescue": unit_slice("unclean recovery with 300 new seeds", 10, "release", "broker",
                         files="*unclean_recovery_test*", DLOG_SEED=str(NEW_SEED), DLOG_RESCUE_SEEDS="300"),
    "lasting_faults": unit_slice("a disk or a link that stays faulty, with new seeds", 4, "release",
                                 "broker", files="*health_test*", DLOG_SEED=str(NEW_SEED), DLOG_ROUNDS="10"),
    "autopilot": unit_slice("the autopilot on 50 simulated nodes", 5, "release", "autopilot",
                            files="*cluster_test*", DLOG_AUTOPILOT_NODES="50"),
    "column_files": unit_slice("new random records and queries, with and without column files", 10, "release", "engine",
                               files="*column_files_test*", DLOG_SEED=str(NEW_SEED), DLOG_COLUMN_SEEDS="60"),
    "long_engine": unit_slice("more of SQLite's logic tests, and new keyed statements and graph queries", 3,
                              "release", "engine", "graphs_engine",
                              files="*sqllogic_test*,*keyed_random_test*,*cypher_random_test*",
                              DLOG_SEED=str(NEW_SEED), DLOG_ROUNDS="4"),
    "cypher_tck": unit_slice("all of openCypher's TCK on stored graphs", 5, "release", "graphs_engine",
                             files="*cypher_test*", DLOG_TCK=""),
    "graph_peers": python_slice("new random valid periods and shortest paths, compared with XTDB and NetworkX", 4,
                                "tests/features/graphs/valid_time_test.py",
                                "tests/features/graphs/shortest_paths_test.py", DLOG_SEED=str(NEW_SEED),
                                DLOG_SEEDS="100"),
    "long_mirror": unit_slice("a mirror's failover and failback, killed at every step", 5, "release", "mirror",
                              files="*failover_test*,*user_sync*", DLOG_MIRROR_STRIDE="1", DLOG_MIRROR_SEEDS="100"),
    "more_clients": python_slice("the other Kafka and PostgreSQL clients", 15,
                                 *CLIENTS, "-m", "full", "-k", f"not ({CPP_CLIENT})", workers=3),
    "more_cpp": python_slice("the C++ client: optimised, each header alone, and against Apache Kafka", 10,
                             "tests/sdk/cpp", "-m", "full", "-k", CPP_CLIENT, workers=2, setup="test"),
    "more_faults": python_slice("the slow tests of faults, scripts and the documentation", 8,
                                "tests/system/faults", "tests/system/scripts", "tests/system/docs", "-m", "full",
                                workers=2, setup="test"),
    "more_transactions": python_slice("the shop under many faults, locks across nodes, and very many locks", 10,
                                      "tests/sql/transactions", "-m", "full", "-k", f"not ({LOADS} or nemesis_test)"),
    "nemesis": python_slice("the shop on 3 and 5 nodes under faults of processes, links, disks and clocks", 10,
                            "tests/sql/transactions/nemesis_test.py", "-m", "full", DLOG_SEED=str(NEW_SEED)),
    "large_loads": python_slice("bulk loads and tables that do not fit in memory, with kills", 10,
                                "tests/sql/transactions", "-m", "full", "-k", LOADS, setup="test"),
    "more_console": python_slice("the console with 10,000 topics, and following a busy topic", 10,
                                 "tests/system/console", "-m", "full"),
    "more_live": python_slice("live views with more seeds, and 30 failovers", 15, "tests/sql/live", "-m", "full",
                              "--numprocesses=2", setup="test"),
    "more_telemetry": python_slice("the SDKs for Go and JavaScript, the Collector, Prometheus and Alertmanager", 15,
                                   "tests/features/telemetry", "-m", "full", workers=2),
    "more_copies": python_slice("mirrors and backups of Apache Kafka, a real bucket, and more kills", 15,
                                *COPIES, "-m", "full", workers=2),
    "more_sdk": python_slice("the clients: types, Maven, races, frozen nodes, failovers and a 10 GB result", 10,
                             "tests/sdk/languages", "-m", "full", workers=2, setup="test"),
    "more_tensors": python_slice("datasets: longer state machines, Dask processes, a real bucket and failovers", 5,
                                 "tests/sdk/tensors", "-m", "full", workers=2),
    "more_contracts": python_slice("more registry clients, Debezium, Google's CEL, and functions with kills", 5,
                                   "tests/features/registry", "tests/core/rules", "tests/features/pipelines",
                                   "-m", "full", workers=2),
    "more_actors": python_slice("actor hosts under kill -9 and SIGSTOP, the Reactive Streams TCK, and the theorems", 15,
                                "tests/features/actors", "-m", "full", workers=2),
    "more_tiers": python_slice("tiers, Iceberg and external tables on S3, Azure and GCS servers, with faults", 15,
                               "tests/features/tiers", "tests/sql/external", "-m", "full", workers=2),
    "more_search": python_slice("full text, random queries with and without indexes, and pgvector's clients", 15,
                                "tests/sql/search", "-m", "full", workers=2),
    "more_applications": python_slice("dbt, dlt, SQLMesh, Gitea, Optuna, LangGraph and psqlODBC, beside PostgreSQL", 15,
                                      "tests/sql/applications", "-m", "full", workers=2),
    "more_tunnel": python_slice("dlog-tunnel with real nodes and stock WireGuard, and its builds for other systems", 15,
                                "tests/features/tunnel", "-m", "full", workers=2),
    "more_federation": python_slice("federated topics with CometBFT's light client, partitions and more kills", 10,
                                    "tests/features/federation", "-m", "full", workers=2, setup="test"),
    "long_federation": unit_slice("simulated federations with faulty members on new seeds, and 1,000 observers", 5,
                                  "release", "federation", files="*member_test*", DLOG_SEED=str(NEW_SEED % 10**9),
                                  DLOG_ROUNDS="10", DLOG_OBSERVERS="1000"),
    "machine_learning": Group("PyTorch, JAX, TensorFlow, ONNX Runtime, Feast and MLflow on datasets; installs 8 GB", 6,
                              lambda: programs.pytest("tests/sdk/machine_learning", f"--timeout={2 * TEST_TIMEOUT_S}",
                                                      python=ML_PYTHON), setup="ml"),
    "more_governance": python_slice("Vault, moto's KMS, single sign-on, and nodes with stale privileges", 10,
                                    "tests/system/governance", "-m", "full"),
    "identity": python_slice("LDAP, Keycloak, floods of failed logins, and Apache Kafka with the same ACLs", 10,
                             "tests/core/identity"),
    "endurance": python_slice("exactly-once copies by each client and Kafka Streams while processes are killed", 15,
                              "tests/system/endurance", "--numprocesses=3", setup="test"),
    "tampering": python_slice("1,000 changed bytes in each kind of file of a verified topic are all detected", 10,
                              "tests/features/proofs", "-k", "anywhere", setup="test", DLOG_TAMPERED_POSITIONS="1000",
                              DLOG_TAMPERING_SEED=str(NEW_SEED)),
    "requests": python_slice("new random requests to every listener", 10, "tests/system/faults", "-k", "whole_requests",
                             setup="test", DLOG_SEED=str(NEW_SEED), DLOG_ROUNDS="40"),
    "long_differential": python_slice("new random statements on topics, DuckDB and PostgreSQL", 15,
                                      "tests/sql/differential", "--numprocesses=2",
                                      "-k", "not (catalog_test or regression_test or random_scripts_test or "
                                      "paired_scripts_test)",
                                      DLOG_SEED=str(NEW_SEED), DLOG_SEEDS="1000"),
    "sql_scripts": python_slice("new random scripts with DML, DDL and views, compared with PostgreSQL", 6,
                                "tests/sql/differential/random_scripts_test.py", "--numprocesses=2",
                                setup="test", DLOG_SEED=str(NEW_SEED), DLOG_SEEDS="60"),
    "long_renames": python_slice("new random renames under views and live queries, against twins", 4,
                                 "tests/sql/live/renames_test.py", "--numprocesses=2", setup="test",
                                 DLOG_SEED=str(NEW_SEED), DLOG_SEEDS="20"),
    "sql_regression": python_slice("PostgreSQL's regression suite, against the record of its outcomes", 8,
                                   "tests/sql/differential/regression_test.py"),
    "long_writers": python_slice("new random writes to streams and tables by producers and SQL, against a model", 6,
                                 "tests/sql/tables/writers_test.py", "--numprocesses=3", setup="test",
                                 DLOG_SEED=str(NEW_SEED), DLOG_SEEDS="8"),
    "catalog": python_slice("every operator, cast and function, compared with PostgreSQL", 5,
                            "tests/sql/differential/catalog_test.py"),
    "tpch": python_slice("TPC-H's queries on topics, compared with DuckDB", 8, "tests/sql/tpch"),
    "drivers": python_slice("the test suites of asyncpg and pgx, compared with PostgreSQL", 15, "tests/sql/drivers"),
    "spark": python_slice("Spark reads topics through Iceberg and as a Kafka client", 10, "tests/system/spark"),
    "flink": python_slice("one query in a live view, Flink SQL and Kafka Streams", 3, "tests/system/flink"),
    "frameworks": python_slice("the tutorials of Rails, Django, Hibernate, Flyway and others", 5,
                               "tests/sql/frameworks"),
    "packages": python_slice("the .deb, the tarball and the container image", 8, "tests/system/packages"),
    "kubernetes": python_slice("the Helm chart and the operator on a real control plane, under load and with kills", 15,
                               "tests/system/kubernetes", setup="kubernetes", workers=2),
    "fresh": python_slice("README's two commands on a fresh Debian 12, where they build again", 15,
                          "tests/system/fresh", timeout_s=7200),
    **{f"fuzz_{number}": fuzz_slice(number) for number in range(1, FUZZ_SLICES + 1)},
    **{f"tidy_{number}": tidy_slice(number) for number in range(1, TIDY_SLICES + 1)},
}
assert all(group.minutes <= SLICE_MINUTES_MAX for group in GROUPS.values())

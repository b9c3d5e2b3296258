"""The list of workloads, with their sizes and targets. It imports no peer, so that the page renders without them."""

import dataclasses

# The names of figures that belong to a size, and not to one of its cases.
LOAD_CPU = "CPU for the load, s"
LOAD_MEMORY = "peak memory during the load, MB"
DISK = "disk after the load, MB"
START_CPU = "CPU for a restart, s"
SAMPLE_DISK = "disk per sample, bytes"
ENGINE_MEMORY = "peak memory of the SQL engines, MB"
MEMORY_LIMIT = "`sql.memory.bytes`, MB"


@dataclasses.dataclass(frozen=True)
class Target:
    """At the larger size, DLog's `figure` is at most `limit` times the peer's, or times its own `reference`.

    The figure of a case is its warm CPU time.
    """

    figure: str
    limit: float
    reference: str | None = None


@dataclasses.dataclass(frozen=True)
class Workload:
    """`module` has a function with the workload's name, which takes a `measuring.Comparison` and a size."""

    title: str
    peer: str
    module: str
    unit: str
    sizes: tuple[float, float]
    quick_size: float
    minutes: int
    description: str
    targets: tuple[Target, ...] = ()


WORKLOADS = {
    "keys": Workload(
        "Rows by primary key", "PostgreSQL", "relational", "{:,} rows", (100_000, 1_000_000), 20_000, 3,
        "One client runs prepared statements on the table of `./dev bench tables`. Both servers sync each commit. "
        "The join reads a table of 20 keys. A scan sums two columns, and the UPDATE before it is not counted. "
        "For the scans, both tables get more rows until DLog has merged all recent ones, and is thus at rest. "
        "PostgreSQL's disk space excludes its write-ahead log.",
        (Target("get by key", 1.5), Target("update by key", 2), Target("page of 20 rows by key", 4),
         Target("20 rows joined by key", 7), Target("scan after one UPDATE", 1.8, "scan at rest")),
    ),
    "tpch": Workload(
        "TPC-H", "DuckDB", "relational", "scale factor {}", (0.03, 0.3), 0.01, 3,
        "One operation is all 22 queries. DLog's tables have primary keys, and are loaded with `COPY`. DuckDB reads "
        "the same CSV files into a database file without keys. Neither side prepares the queries. This is not an "
        "audited TPC-H result.",
        (Target("22 queries on keyed tables", 1.3),),
    ),
    "documents": Workload(
        "JSON documents", "MongoDB", "document_store", "{:,} documents", (20_000, 200_000), 5_000, 4,
        "The documents are orders with a nested customer and an array of items. Both servers have an index on the "
        "customer's email address, and sync each write (`j: true` in MongoDB). MongoDB's disk space excludes its "
        "journal. The filters search for a random value each time. Warm scans in DLog read a cache of the values of "
        "repeated paths, for which MongoDB has no counterpart; cold scans parse each document. The target for scans is "
        "five times MongoDB's speed.",
        (Target("document by an indexed member", 1), Target("filter on a nested member", 0.2),
         Target("group by a nested member", 0.2), Target("filter within an array", 0.2),
         Target("sum over arrays", 0.2)),
    ),
    "graph": Workload(
        "Property graphs", "Kùzu", "data_models", "{:,} relationships", (100_000, 1_000_000), 10_000, 2,
        "The graph and the queries are those of `./dev bench models`: users with ten relationships each on average. "
        "Kùzu runs the same query for `CALL cypher()` and for `FROM cypher()`, the form that SQL can join.",
        (Target("two hops, `CALL cypher()`", 1), Target("two hops, `FROM cypher()`", 1)),
    ),
    "metrics": Workload(
        "Metrics", "Prometheus", "time_series", "{} h of 4,096 series", (1, 6), 0.1, 4,
        "The samples are those of `./dev bench telemetry`: 64 synthetic hosts, every 15 seconds, by remote write. "
        "A dashboard covers the whole period in 360 steps. Prometheus does not sync each request, so DLog's topic "
        "has `write.caching=true`. Prometheus' disk space is that of its blocks, without the write-ahead log. DLog's "
        "disk space includes its sample cache, which the first query builds. That work counts as cold CPU, and not as "
        "the load's. Packing is off by default. At the end, it is turned on and all samples are packed at once. The "
        "size if packed after 6 hours is **computed** for a retention period of 15 days: the packed size, "
        "plus the size before packing for 14 of the 360 hours, which is the longest that a record stays on disk.",
        (Target("dashboard of one host", 2), Target(SAMPLE_DISK, 1)),
    ),
    "memory": Workload(
        "A table five times larger than memory", "PostgreSQL", "relational", "{:,} MiB of CSV",
        (128, 1280), 16, 5,
        "`sql.memory.bytes` is 256 MiB, a fifth of the larger size. A keyed table is loaded with `COPY`, in rows of "
        "about 500 bytes and transactions of 50,000 rows. The export sorts all rows and runs once, and its checksums "
        "are compared. The engines' peak is the sum of their highest resident sizes, including program code. "
        "PostgreSQL's disk space excludes its write-ahead log.",
        (Target(ENGINE_MEMORY, 1, MEMORY_LIMIT),),
    ),
    "log": Workload(
        "Produce and consume", "Apache Kafka", "streaming", "records of {:,} bytes", (100, 1024), 100, 10,
        "One operation moves 100 MB with librdkafka and `acks=all`, as in `./dev bench kafka`, on one broker. "
        "By default DLog syncs before it acknowledges and Kafka does not, so each mode changes one topic setting on "
        "one side: `write.caching=true` or `flush.messages=1`. Kafka has a heap of 1 GiB, and 60,000 round trips "
        "warm its JVM up. The load goes to a new JVM. Record counts and sizes are compared, and not contents.",
    ),
    "facts": Workload(
        "RDF triples", "Oxigraph", "data_models", "{:,} triples", (70_000, 700_000), 7_000, 2,
        "The triples and the SPARQL queries are those of `./dev bench models`. Oxigraph uses its bulk loader.",
    ),
    "external": Workload(
        "External Parquet files", "DuckDB", "relational", "{:,} rows", (1_000_000, 10_000_000), 100_000, 2,
        "The files and the queries are those of `./dev bench external`. DLog reads them through an external table, "
        "and DuckDB with `read_parquet` and its file cache.",
    ),
}

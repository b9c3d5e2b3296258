"""Runs one query in DLog, Flink SQL or Kafka Streams until all input is processed, and measures the CPU for it."""

import contextlib
import dataclasses
import os
import pathlib
import re
import string
from collections.abc import Iterator

from confluent_kafka.admin import AdminClient, NewTopic
from node import Node, cpu_s
from sql_clients import connect
from stream_peers import FLINK_SQL, Jvm

HERE = pathlib.Path(__file__).parent
# The parallel collector needs less CPU than the default one. Compiler threads must not end, or their CPU time is lost.
JVM_OPTIONS = ["-Xms4g", "-Xmx4g", "-XX:+UseParallelGC", "-XX:-UseDynamicNumberOfCompilerThreads"]


@dataclasses.dataclass(frozen=True)
class Run:
    topic: str  # Has the answer.
    is_table: bool  # Only the last value of each key counts.
    cpu_s: float


def sections(name: str) -> dict[str, str]:
    """The parts of an SQL file by their queries, without comments. The part before the first query is "tables"."""
    parts = ["tables", *re.split(r"^-- (q\d+)\b.*\n", (HERE / name).read_text(), flags=re.MULTILINE)]
    return {query: re.sub(r"^--.*\n", "", text, flags=re.MULTILINE) for query, text in zip(parts[::2], parts[1::2])}


def statements(script: str) -> list[str]:
    return [statement.strip() for statement in script.split(";") if statement.strip()]


class DLog:
    SQL = sections("dlog.sql")

    def __init__(self, folder: pathlib.Path):
        pass

    @contextlib.contextmanager
    def run(self, node: Node, query: str) -> Iterator[Run]:
        made = re.findall(r"CREATE (MATERIALIZED VIEW \w+|CONTINUOUS QUERY \w+)", self.SQL[query])
        with connect(node) as sql:
            sql.execute("SELECT count(*) FROM range(1)")  # Starts the engine's process.
            before = cpu_s(node.pid)
            for statement in [*statements(self.SQL[query]), *(f"REFRESH {thing}" for thing in made)]:
                sql.execute(statement)
            yield Run(query, made[-1].startswith("MATERIALIZED"), cpu_s(node.pid) - before)
            for thing in reversed(made):
                sql.execute(f"DROP {thing}")

    def close(self) -> None:
        pass


def compiler_cpu_s(pid: int) -> float:
    """The time of a JVM's just-in-time compilers."""
    ticks = 0
    for thread in pathlib.Path(f"/proc/{pid}/task").iterdir():
        with contextlib.suppress(OSError):  # The thread has just ended.
            name, _, fields = (thread / "stat").read_text().rpartition(")")
            if "CompilerThre" in name:
                ticks += sum(map(int, fields.split()[11:13]))
    return ticks / os.sysconf("SC_CLK_TCK")


@contextlib.contextmanager
def output_topic(node: Node, name: str) -> Iterator[str]:
    """Afterwards deletes the topic and the job's internal topics, so that they cost the next job nothing."""
    admin = AdminClient({"bootstrap.servers": node.bootstrap, "log_level": 4})
    admin.create_topics([NewTopic(name, 1, config={"retention.ms": "-1"})])[name].result(60)
    yield name
    own = [topic for topic in admin.list_topics(timeout=60).topics if topic.startswith(name)]
    for deleted in admin.delete_topics(own).values():
        deleted.result(60)


class Peer:
    """An engine in a JVM, which runs one job after the other."""

    jvm: Jvm

    def measure(self, node: Node, job: str) -> float:
        """The CPU of the JVM and the node while the job runs, without the JVM's compilers."""
        def used_s() -> float:
            return cpu_s(self.jvm.process.pid) - compiler_cpu_s(self.jvm.process.pid) + cpu_s(node.pid)

        self.jvm.send(job)
        self.jvm.expect("started")
        before = used_s()
        self.jvm.expect("done")
        return used_s() - before

    def close(self) -> None:
        self.jvm.close()


class Flink(Peer):
    SQL = sections("flink.sql")

    def __init__(self, folder: pathlib.Path):
        self.script = folder / "job.sql"
        self.jvm = Jvm(folder, "flink", FLINK_SQL, JVM_OPTIONS)

    @staticmethod
    def connectors(node: Node, topic: str) -> dict[str, str]:
        server = {"properties.bootstrap.servers": node.bootstrap}
        plain = {"connector": "kafka", "format": "json"}
        sink = server | {"topic": topic, "properties.linger.ms": "100", "properties.batch.size": "262144"}
        kinds = {
            "source": server | plain | {"scan.startup.mode": "earliest-offset", "scan.bounded.mode": "latest-offset"},
            "append": sink | plain,
            "upsert": sink | {"connector": "upsert-kafka", "key.format": "json", "value.format": "json"},
        }
        return {kind: ", ".join(f"'{key}' = '{value}'" for key, value in kinds[kind].items()) for kind in kinds}

    @contextlib.contextmanager
    def run(self, node: Node, query: str) -> Iterator[Run]:
        with output_topic(node, f"flink_{query}") as topic:
            script = string.Template(self.SQL["tables"] + self.SQL[query])
            self.script.write_text(script.substitute(self.connectors(node, topic)))
            yield Run(topic, "$upsert" in self.SQL[query], self.measure(node, str(self.script)))


class Streams(Peer):
    TABLES = {"q4", "q5", "q6", "q7", "q8"}

    def __init__(self, folder: pathlib.Path):
        self.jvm = Jvm(folder, "frameworks", HERE / "NexmarkStreams.java", JVM_OPTIONS)

    @contextlib.contextmanager
    def run(self, node: Node, query: str) -> Iterator[Run]:
        with output_topic(node, f"streams_{query}") as topic:
            used_s = self.measure(node, f"{query} {node.bootstrap} {topic}")
            self.jvm.expect("closed")
            yield Run(topic, query in self.TABLES, used_s)


# DLog is last, so that nothing that it does in the background counts for a peer.
ENGINES = {"flink": Flink, "streams": Streams, "dlog": DLog}

"""Two versions in one cluster: node after node goes to this version, back, and forward again, while clients work."""

import json
import pathlib
import subprocess

import pytest
from confluent_kafka import Producer
from earlier import earlier_program
from node import BINARY, Node, NodeCluster, free_port
from sql_clients import connect
from waiting import PATIENCE_S, eventually
from workload import GROUP, PARTITIONS, PASSWORD, SOURCE, TARGET, USER, Workload

SETTINGS = {
    "offsets-topic-num-partitions": "3", "transaction-state-log-num-partitions": "3",
    "group-initial-rebalance-delay-ms": "0",
    # So that each version reads snapshots of the metadata that the other has written.
    "metadata-log-max-record-bytes-between-snapshots": "1024",
}


@pytest.fixture(scope="module")
def old() -> pathlib.Path:
    return earlier_program()


def call(node: Node, *words: str, text: str = "") -> subprocess.CompletedProcess:
    """Runs the command of the node's own version."""
    command = [node.program, *words, "--bootstrap", node.bootstrap]
    return subprocess.run(command, input=text, capture_output=True, text=True, timeout=180)


def dlog(node: Node, *words: str, text: str = "") -> str:
    ran = call(node, *words, text=text)
    assert ran.returncode == 0, f"{node.program} {words}: {ran.stdout}{ran.stderr}"
    return ran.stdout


def refusal(node: Node, *words: str) -> str:
    ran = call(node, *words)
    assert ran.returncode != 0, f"{words}: {ran.stdout}"
    return ran.stdout + ran.stderr


class MixedCluster(NodeCluster):
    """Begins with the old program. Each node has a second listener, on which clients sign in."""

    def __init__(self, folder: pathlib.Path, old: pathlib.Path):
        self.old, self.steps = old, 0
        self.sasl_addresses = []
        super().__init__(folder, settings=SETTINGS, steady_leaders=False)

    def place(self, number: int) -> dict:
        return {"program": self.old, "port": self.port}

    def start(self, number: int, known: list[int]) -> None:
        self.port = free_port()
        self.sasl_addresses.append(f"127.0.0.1:{free_port()}")
        self.settings = SETTINGS | {"listen": f"127.0.0.1:{self.port},sasl://{self.sasl_addresses[-1]}"}
        super().start(number, known)

    def replace(self, number: int, program: pathlib.Path, is_killed: bool = False) -> None:
        """As docs/cluster.md says."""
        node = self.nodes[number]
        if is_killed:
            node.kill()
        else:
            assert node.stop() == 0, node.log[-3000:]
        node.program = program
        node.start(120)
        dlog(node, "cluster", "status", "--wait", "--timeout-ms", "120000")

    def use_everything(self, node: Node) -> None:
        """Changes metadata, tables and keys through this node, and reads the results through all."""
        self.steps += 1
        name = f"step{self.steps}"
        dlog(node, "user", "add", name, "--password-file", "-", text="a password\n")
        dlog(node, "acl", "add", "--allow", name, "--consume", "--topic", name, "--group", name)
        dlog(node, "topic", "alter", SOURCE, "--config", f"retention.ms={10**12 + self.steps}")
        dlog(node, "produce", "people", "--key-separator", ":", "--quiet", text=f"{name}:value of {name}\n")
        table = f"CREATE TABLE {name} (id INT PRIMARY KEY, note TEXT NOT NULL DEFAULT 'none', price NUMERIC(10,2))"
        dlog(node, "sql", "-c", f"{table}; INSERT INTO {name} (id, price) VALUES (1, 2.5)")
        dlog(node, "sql", "-c", "UPDATE counts SET n = n + 1 WHERE id = 1")
        question = f"SELECT n, note, price FROM counts JOIN {name} USING (id)"
        for other in self.nodes.values():
            eventually(lambda: name in dlog(other, "topic", "list").split(), "all nodes know the table")
            assert name in dlog(other, "user", "list").split()
            assert dlog(other, "sql", "--format", "csv", "-c", question) == f"n,note,price\n{self.steps},none,2.50\n"
        assert dlog(node, "consume", "people") == "".join(f"value of step{n + 1}\n" for n in range(self.steps))
        self.audit(node)

    def audit(self, node: Node) -> None:
        """One auditor of the new version remembers all that either version has signed."""
        for partition in range(PARTITIONS):
            address = f"http://127.0.0.1:{node.http_port}/v1/proofs/{SOURCE}/{partition}"
            command = [BINARY, "audit", address, "--state", self.folder / f"auditor-{partition}"]
            ran = subprocess.run(command, capture_output=True, text=True, timeout=180)
            assert ran.returncode == 0, ran.stdout + ran.stderr


def set_up(node: Node) -> None:
    everything = ["--operation", "all", "--cluster", "--topic", "*", "--group", "*", "--transactional-id", "*"]
    dlog(node, "acl", "add", "--allow", "ANONYMOUS", *everything)
    dlog(node, "acl", "add", "--allow", USER, *everything)
    dlog(node, "user", "add", USER, "--password-file", "-", text=f"{PASSWORD}\n")
    # Small segments, so that each version reads indexes and checkpoints of the other.
    shared = ["--partitions", str(PARTITIONS), "--config", "internal.segment.bytes=32768"]
    dlog(node, "topic", "create", SOURCE, *shared, "--config", "verification=true")
    dlog(node, "topic", "create", TARGET, *shared)
    dlog(node, "topic", "create", "people", "--partitions", "1", "--config", "encryption=per-key")
    dlog(node, "sql", "-c", "CREATE TABLE counts (id INT PRIMARY KEY, n INT); INSERT INTO counts VALUES (1, 0)")


def back_up(node: Node, folder: pathlib.Path) -> None:
    """docs/install.md advises this before the feature level is raised. Only the owner may copy keys."""
    subprocess.run([BINARY, "backup", "create", folder, "--bootstrap", f"unix:{node.data}/dlog.sock"], check=True)
    subprocess.run([BINARY, "backup", "verify", folder], check=True)


# The error depends on whether the old node first reads the feature level or a record of a newer version.
TOO_OLD = "(?s)the node ended.*(feature level|is not of this version)"

# An old node would ignore each of these.
NEW_THINGS = [
    ["topic", "create", "copy", "--config", "mirror.source=elsewhere"],
    ["topic", "alter", "people", "--config", "columns=never"],
    ["topic", "alter", TARGET, "--config", "unclean.leader.election.enable=true"],
    ["sql", "-c", "CREATE TABLE members (id INT PRIMARY KEY, mail TEXT UNIQUE)"],
    ["sql", "-c", "CREATE INDEX counts_n ON counts (n)"],
    ["sql", "-c", "CREATE SEQUENCE numbers"],
    ["sql", "-c", "CREATE MATERIALIZED VIEW total AS SELECT id, sum(n) AS n FROM counts GROUP BY id"],
]


def test_a_cluster_goes_to_this_version_and_back_and_loses_nothing(tmp_path, old):
    with MixedCluster(tmp_path, old) as cluster:
        first, last = cluster.nodes[1], cluster.nodes[3]
        set_up(first)
        with Workload(",".join(cluster.sasl_addresses)) as clients:

            def roll(program: pathlib.Path, numbers: list[int], killed: int = 0) -> None:
                for number in numbers:
                    cluster.replace(number, program, is_killed=number == killed)
                    clients.goes_on()
                    cluster.use_everything(cluster.nodes[number])

            clients.goes_on()
            cluster.use_everything(first)
            roll(BINARY, [1, 2])
            assert "node 3" in refusal(first, "cluster", "upgrade").lower()
            for words in NEW_THINGS:
                refusal(first, *words)  # An old controller has other words for it.
            roll(BINARY, [3])
            for words in NEW_THINGS:
                assert "dlog cluster upgrade" in refusal(first, *words)

            roll(old, [2, 3, 1], killed=3)
            roll(BINARY, [3, 1, 2], killed=1)
            back_up(first, tmp_path / "backup")
            dlog(first, "cluster", "upgrade")
            for words in NEW_THINGS:
                dlog(first, *words)
            clients.goes_on()

            assert last.stop() == 0
            last.program = old
            with pytest.raises(RuntimeError, match=TOO_OLD):
                last.start(120)
            clients.goes_on()
            roll(BINARY, [3], killed=3)  # It has ended already.
            clients.finish_and_check()
            print(f"{clients.sent} records, {clients.aborted} aborted transactions, {cluster.steps - 1} restarts")

        cluster.audit(first)
        assert GROUP in dlog(first, "group", "list")
        assert json.loads(dlog(first, "cluster", "status", "--wait", "--json"))["under_replicated"] == 0
        for node in cluster.nodes.values():
            assert node.stop() == 0
            subprocess.run([BINARY, "log", "check", node.data], check=True)


def test_a_session_that_was_idle_during_the_upgrade_reads_past_an_open_transaction(tmp_path, old):
    with MixedCluster(tmp_path, old) as cluster:
        first = cluster.nodes[1]
        dlog(first, "topic", "create", "notes", "--partitions", "3")

        def write_each_partition() -> None:
            dlog(first, "cluster", "balance")
            for partition in "012":
                dlog(first, "produce", "notes", "--partition", partition, text="x\n")

        cluster.replace(1, BINARY)
        write_each_partition()
        with connect(first) as sql:
            sql.execute(f"SET statement_timeout = '{PATIENCE_S}s'")
            assert len(sql.execute("SELECT _value FROM notes").fetchall()) == 3
            for number in (2, 3):
                cluster.replace(number, BINARY)
            dlog(first, "cluster", "upgrade")
            producer = Producer({"bootstrap.servers": first.bootstrap, "transactional.id": "open"})
            producer.init_transactions(PATIENCE_S)
            producer.begin_transaction()
            for partition in range(3):
                producer.produce("notes", "hidden", partition=partition)
            assert producer.flush(PATIENCE_S) == 0
            write_each_partition()
            assert len(sql.execute("SELECT _value FROM notes").fetchall()) == 6


def test_a_node_that_is_alone_goes_to_this_version_and_back(tmp_path, old):
    with Node(tmp_path, {"cores": "1"}, program=old) as node:
        set_up(node)
        for step, program in enumerate([BINARY, old, BINARY], 1):
            assert node.stop() == 0
            node.program = program
            node.start()
            dlog(node, "sql", "-c", "UPDATE counts SET n = n + 1 WHERE id = 1")
            assert dlog(node, "sql", "--format", "csv", "-c", "SELECT n FROM counts") == f"n\n{step}\n"
        dlog(node, "cluster", "upgrade")
        for words in NEW_THINGS:
            dlog(node, *words)
        assert node.stop() == 0
        node.program = old
        with pytest.raises(RuntimeError, match=TOO_OLD):
            node.start()

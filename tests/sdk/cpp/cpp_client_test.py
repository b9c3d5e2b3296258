"""DLog's C++ client, installed as a package and built into programs as its users do.

The same tests run against DLog and the real Kafka, whatever --against says: the client is for both.
"""

import ctypes
import ctypes.util
import doctest
import json
import os
import pathlib
import re
import subprocess
import time

import confluent_kafka.admin
import pyarrow
import pytest
from brokers import start_broker
from drivers import CACHE, CLIENTS, CODECS, HERE, Program, built_by_one, run
from members import Member, join, wait_for
from node import BINARY, BUILD, ROOT, Node
from proofs_test import done, forge, make_topic, produce
from selection import one_by_default
from waiting import PATIENCE_S, eventually

GUIDES = ("docs/guides/applications/cpp-client.md", "docs/guides/models/key-value-store.md",
          "docs/guides/verification/merkle-proofs.md")
PROGRAMS = pathlib.Path(__file__).with_name("programs")
COUNT = 200
EXPECTED = [(i, f"k{i}", f"v{i}") for i in range(COUNT)]
PARTITIONS = 7
HEADERS = sorted(path.name for path in (ROOT / "sdk/cpp/include/dlog").glob("*.h"))
USAGE_EXAMPLES = sorted(path.stem for path in (ROOT / "examples/python").glob("*.py"))
# Of several lengths modulo 4, beyond ASCII, and enough to meet every partition.
KEYS = [f"{'é' * (i % 5)}key-{i * i}" for i in range(300)]


@pytest.fixture(scope="module")
def prefix(tmp_path_factory) -> pathlib.Path:
    """The installed package. The workers of one run share it, and the programs that are built against it."""
    own = tmp_path_factory.getbasetemp()
    folder = (own.parent if "PYTEST_XDIST_WORKER" in os.environ else own) / "client-package"
    with built_by_one("client-package"):
        if not folder.exists():
            (BUILD / "release/libdlog.a").unlink(missing_ok=True)  # ./run does not build it
            run(["cmake", "--install", str(BUILD / "release"), "--component", "client", "--prefix", str(folder)])
    return folder


def precompile_headers(prefix: pathlib.Path) -> str:
    """Returns the compiler options with which a program includes all of the package's headers, precompiled."""
    header, options = prefix.with_name("client-headers.h"), ["-std=gnu++23", f"-I{prefix}/include"]
    with built_by_one(header.stem):
        if not header.exists():
            header.write_text("".join(f"#include <dlog/{name}>\n" for name in HEADERS))
            run(["g++", *options, str(header)])
    return " ".join([*options, "-Werror=invalid-pch", f"-include {header}"])


def build(source: pathlib.Path, prefix: pathlib.Path, build_type: str = "None", target: str = "all") -> pathlib.Path:
    """Builds a user's CMake project with the system's own compiler, by default without optimisation."""
    folder = prefix.with_name(f"{source.parent.name}-{source.name}-{build_type}")
    options = [f"-DCMAKE_PREFIX_PATH={prefix}", f"-DCMAKE_BUILD_TYPE={build_type}", "-DCMAKE_CXX_COMPILER=g++"]
    if build_type == "None":  # For speed. The optimised build has neither, so it finds missing includes.
        options.append(f"-DCMAKE_CXX_FLAGS={precompile_headers(prefix)}")
        options.append("-DCMAKE_EXE_LINKER_FLAGS=-fuse-ld=lld -B/usr/lib/llvm-22/bin -Wl,--strip-debug")
    with built_by_one(folder.name):
        if not (folder / "build.ninja").exists():
            run(["cmake", "-S", str(source), "-B", str(folder), "-G", "Ninja", *options])
        run(["cmake", "--build", str(folder), "--target", target], timeout_s=5 * PATIENCE_S)
    return folder


@pytest.mark.full
def test_optimised_programs_build_and_run(prefix, broker, topic):
    build(ROOT / "examples/cpp", prefix, "Release")
    client = Cpp(build(PROGRAMS, prefix, "Release") / "probe")
    client.produce(broker, make(client, broker, topic), "none", COUNT)
    assert client.consume(broker, topic, COUNT) == EXPECTED


@pytest.mark.parametrize("compiler", one_by_default("g++", ["g++", "clang++-22"]))
@pytest.mark.parametrize("header", one_by_default("client.h", HEADERS))
def test_each_header_compiles_alone_and_without_a_warning(prefix, tmp_path, compiler, header):
    source = tmp_path / "alone.cc"
    source.write_text(f"#include <dlog/{header}>\n")
    run([compiler, "-std=c++23", "-Wall", "-Wextra", "-Werror", "-fsyntax-only", f"-I{prefix}/include", str(source)])


def test_the_guide_names_every_library_that_a_program_links(prefix):
    targets = next(prefix.rglob("dlog-targets.cmake")).read_text()
    linked = re.search(r'INTERFACE_LINK_LIBRARIES "(.*)"', targets)[1].replace("-l:lib", "").replace(".a", "")
    guide = (ROOT / "docs/guides/applications/cpp-client.md").read_text()
    named = re.search(r"The libraries (.*) must be installed", guide)[1]
    assert set(re.findall(r"\w+", named)) - {"and"} == set(linked.split(";")) - {"Threads::Threads"}


class Cpp(Program):
    def __init__(self, program: pathlib.Path):
        self.program = program

    def command(self) -> list[str]:
        return [str(self.program)]


@pytest.fixture(scope="module")
def client(prefix) -> Cpp:
    return Cpp(build(PROGRAMS, prefix) / "probe")


@pytest.fixture(scope="module")
def example(prefix):
    """A function that builds one of the examples, and returns the program's path."""
    return lambda name: str(build(ROOT / "examples/cpp", prefix, target=name) / name)


@pytest.fixture(scope="module", params=one_by_default("dlog", ["dlog", "kafka"]))
def either(request, tmp_path_factory):
    with start_broker(request.param, tmp_path_factory.mktemp(request.param)) as running:
        yield running


def make(client: Cpp, broker, topic: str, partitions: int = 1) -> str:
    admin = confluent_kafka.admin.AdminClient({"bootstrap.servers": broker.bootstrap})
    next(iter(admin.create_topics([confluent_kafka.admin.NewTopic(topic, partitions, 1)]).values())).result(PATIENCE_S)
    # Kafka says that the topic is made before it answers clients who ask for it.
    eventually(lambda: topic in admin.list_topics(timeout=PATIENCE_S).topics, f"{topic} is there")
    return topic


def lines(text: str) -> list[list[str]]:
    return [line.split("\t") for line in text.split("\n") if line]


@pytest.mark.parametrize("codec", CODECS)
def test_it_reads_back_what_it_wrote(client, either, topic, codec):
    client.produce(either, make(client, either, topic), codec, COUNT)
    assert client.consume(either, topic, COUNT) == EXPECTED


@pytest.mark.parametrize("codec", CODECS)
def test_librdkafka_reads_what_it_wrote_and_it_reads_what_librdkafka_wrote(client, either, topic, codec):
    other = CLIENTS["confluent-kafka"]
    client.produce(either, make(client, either, topic), codec, 50)
    other.produce(either, topic, codec, 50)
    expected = [(i, f"k{i % 50}", f"v{i % 50}") for i in range(100)]
    assert client.consume(either, topic, 100) == expected
    assert other.consume(either, topic, 100) == expected


def test_topics_are_created_listed_described_grown_altered_and_deleted(client, either, topic):
    client.topics(either, topic)


def look(broker) -> dict:
    command = [str(BINARY), "top", "-b", broker.bootstrap, "-n", "1", "--interval", "0.1", "--json"]
    return json.loads(run(command))


def test_top_shows_the_topics_of_either(client, either, topic):
    client.produce(either, make(client, either, topic), "none", COUNT)
    mine = next(one for one in look(either)["topics"] if one["name"] == topic)
    assert (mine["partitions"], mine["records"]) == (1, COUNT)


def test_it_seeks_pauses_resumes_and_wakes_up(client, either, topic):
    client.produce(either, make(client, either, topic), "lz4", 5000)
    run([*client.command(), "walk", either.bootstrap, topic, "5000"])


def test_an_idempotent_producer_survives_a_restart(client, own_broker, topic):
    def restart():
        own_broker.stop()
        own_broker.start()

    client.restart(own_broker, make(client, own_broker, topic), 1000, restart)
    assert client.consume(own_broker, topic, 1000) == [(i, f"k{i}", f"v{i}") for i in range(1000)]


def keyed(client: Cpp, broker, topic: str, partitioning: str) -> dict[str, int]:
    """Which partition each key went to; every delivery is checked against what is read back."""
    make(client, broker, topic, PARTITIONS)
    text = "\n".join(KEYS) + "\n"
    delivered = lines(run([*client.command(), "keys", broker.bootstrap, topic, partitioning], text))
    assert [key for _, _, key in delivered] == KEYS
    read = lines(run([*client.command(), "since", broker.bootstrap, topic, "0", str(len(KEYS))]))
    assert sorted(read) == sorted(delivered)
    return {key: int(partition) for partition, _, key in delivered}


LIBRDKAFKA = ctypes.CDLL(ctypes.util.find_library("rdkafka") or "librdkafka.so.1")


@pytest.mark.parametrize(
    "name", ["murmur2", "murmur2_random", "consistent", "consistent_random", "fnv1a", "fnv1a_random"]
)
def test_keys_go_where_librdkafka_sends_them(client, either, topic, name):
    choose = getattr(LIBRDKAFKA, f"rd_kafka_msg_partitioner_{name}")
    choose.argtypes = [ctypes.c_void_p, ctypes.c_char_p, ctypes.c_size_t, ctypes.c_int32, *[ctypes.c_void_p] * 2]
    choose.restype = ctypes.c_int32
    raw = {key: key.encode() for key in KEYS}
    expected = {key: choose(None, raw[key], len(raw[key]), PARTITIONS, None, None) for key in KEYS}
    assert set(expected.values()) == set(range(PARTITIONS))
    assert keyed(client, either, topic, name) == expected


@pytest.mark.full
def test_keys_go_where_kafkas_own_client_sends_them(client, either, topic):
    java = ["java", "-cp", f"{CACHE}/jars/clients/*", str(HERE / "java/Partitions.java"), str(PARTITIONS)]
    expected = {key: int(number) for key, number in lines(run(java, "\n".join(KEYS) + "\n"))}
    assert keyed(client, either, topic, "murmur2") == expected


def test_it_consumes_from_a_time_on(client, either, topic):
    producer = CLIENTS["confluent-kafka"].producer(either)
    make(client, either, topic, 3)
    start = int(time.time() * 1000) - 100_000
    for i in range(300):
        producer.produce(topic, f"v{i}", f"k{i}", i % 3, timestamp=start + i * 100)
        if i == 2:
            # Kafka may refuse what comes first to a new partition: it is sent again, behind what came next.
            assert producer.flush(PATIENCE_S) == 0
    assert producer.flush(PATIENCE_S) == 0
    read = lines(run([*client.command(), "since", either.bootstrap, topic, str(start + 15_000), "150"]))
    assert sorted(int(key[1:]) for _, _, key in read) == list(range(150, 300))
    offset = client.offset_at(either, topic, start + 15_000)
    assert offset == 50


def test_a_bounded_read_merges_the_committed_records_by_time(client, either, topic):
    def read(since: int, limit: int) -> list[str]:
        return run([*client.command(), "first", either.bootstrap, topic, str(start + since), str(limit)]).split()

    make(client, either, topic, 4)
    start = int(time.time() * 1000) - 100_000
    assert read(0, 10) == []
    producer = confluent_kafka.Producer({"bootstrap.servers": either.bootstrap, "transactional.id": topic})
    producer.init_transactions(PATIENCE_S)

    def write(records: list[tuple[int, int]]) -> None:
        producer.begin_transaction()
        for partition, moment in records:
            producer.produce(topic, str(moment), partition=partition, timestamp=start + moment)
        assert producer.flush(PATIENCE_S) == 0

    write([(0, 10), (0, 40), (0, 35), (1, 20), (1, 50), (2, 30)])
    producer.commit_transaction(PATIENCE_S)
    write([(0, 1), (2, 60)])
    producer.abort_transaction(PATIENCE_S)
    write([(1, 70)])  # It stays open.
    eventually(lambda: read(0, 100), "the committed records", equals=["10", "20", "30", "40", "35", "50"])
    assert read(20, 3) == ["20", "30", "40"]
    assert read(0, 0) == read(55, 100) == read(80, 100) == []
    producer.abort_transaction(PATIENCE_S)


def test_the_example_builds_against_the_package_and_runs(example, either, topic):
    assert run([example("produce"), either.bootstrap, topic, "25"]) == "25 orders written\n"
    printed = run([example("consume"), either.bootstrap, topic, "3600"]).splitlines()
    assert sorted(line.split(" ", 1)[1] for line in printed) == sorted(
        f"customer-{i % 10}: order {i} origin=example" for i in range(25)
    )


@pytest.mark.full
def test_the_example_hears_of_deliveries_in_every_way(example, client, either, topic):
    make(client, either, topic)
    printed = run([example("deliveries"), either.bootstrap, topic]).splitlines()
    ways = ["callback", "future", "observer", "coroutine", "coroutine"]
    assert sorted(printed) == sorted(f"{way}: partition 0, offset {i}" for i, way in enumerate(ways))


# Members hear of a rebalance at their next heartbeat.
BRISK = {"heartbeat_interval_ms": "500"}


def member(client: Cpp, broker, topic: str, **settings: str) -> Member:
    settings = {**BRISK, **settings}
    more = [f"{name.replace('_', '.')}={value}" for name, value in settings.items()]
    return Member([*client.command(), "group", broker.bootstrap, topic, f"g-{topic}", *more])


def spread(broker, topic: str, first: int, count: int) -> set[str]:
    """The values written, evenly over seven partitions."""
    producer = CLIENTS["confluent-kafka"].producer(broker)
    for i in range(first, first + count):
        producer.produce(topic, f"v{i}", f"k{i}", i % PARTITIONS)
    assert producer.flush(PATIENCE_S) == 0
    return {f"v{i}" for i in range(first, first + count)}


def values(*members: Member) -> list[str]:
    return sorted(row[3] for one in members for row in one.rows)


def share(*members: Member) -> bool:
    """Every partition is with exactly one of them, and each has some."""
    held = [one.assigned for one in members]
    return all(held) and sorted(number for own in held for number in own) == list(range(PARTITIONS))


PROTOCOLS = [{}, {"partition_assignment_strategy": "cooperative-sticky"}, {"group_protocol": "consumer"}]


@pytest.mark.parametrize("settings", PROTOCOLS, ids=["range", "cooperative", "consumer"])
def test_members_share_inherit_and_go_on_where_the_group_committed(client, either, topic, settings):
    make(client, either, topic, PARTITIONS)
    with member(client, either, topic, **settings) as one, member(client, either, topic, **settings) as two:
        wait_for(lambda: share(one, two), "a fair share", [one, two])
        written = spread(either, topic, 0, 70)
        wait_for(lambda: values(one, two) == sorted(written), "every record once", [one, two])
        one.leave()
        wait_for(lambda: share(two), "the inheritance", [two])
        written |= spread(either, topic, 70, 70)
        wait_for(lambda: values(one, two) == sorted(written), "every record once more", [two])
        two.leave()
    more = spread(either, topic, 140, 70)
    with member(client, either, topic, **settings) as three:
        wait_for(lambda: values(three) == sorted(more), "only what came since", [three])
        three.leave()


@pytest.mark.parametrize("settings", PROTOCOLS, ids=["range", "cooperative", "consumer"])
def test_members_subscribe_by_pattern_and_get_topics_that_come_later(client, either, topic, settings):
    def start() -> Member:
        words = [f"{name.replace('_', '.')}={value}" for name, value in {**BRISK, **settings}.items()]
        where = [either.bootstrap, f"^{topic}(-late)?$", f"g-{topic}"]
        return Member([*client.command(), "group", *where, *words, "metadata.max.age.ms=500"])

    def both(one: Member, two: Member, count: int) -> bool:
        return len(one.held) + len(two.held) == count and bool(one.held and two.held)

    make(client, either, topic, PARTITIONS)
    make(client, either, f"not-{topic}", PARTITIONS)
    with start() as one, start() as two:
        wait_for(lambda: both(one, two, PARTITIONS), "a fair share", [one, two])
        make(client, either, f"{topic}-late", PARTITIONS)
        wait_for(lambda: both(one, two, 2 * PARTITIONS), "the topic that came later", [one, two])
        written = spread(either, topic, 0, 70) | spread(either, f"{topic}-late", 70, 70)
        spread(either, f"not-{topic}", 140, 70)
        wait_for(lambda: values(one, two) == sorted(written), "every record once", [one, two])
        one.leave()
        two.leave()


JAVA_RANGE = "org.apache.kafka.clients.consumer.RangeAssignor"
JAVA_STICKY = "org.apache.kafka.clients.consumer.CooperativeStickyAssignor"


@pytest.mark.parametrize(
    ("other", "mine", "theirs"),
    [
        ("confluent-kafka", "range", "range"),
        ("confluent-kafka", "cooperative-sticky", "cooperative-sticky"),
        pytest.param("java", "range", JAVA_RANGE, marks=pytest.mark.full),
        pytest.param("java", "cooperative-sticky", JAVA_STICKY, marks=pytest.mark.full),
    ],
)
@pytest.mark.parametrize("is_first", [True, False], ids=["leads", "follows"])
def test_it_shares_a_group_with_other_clients(client, either, topic, other, mine, theirs, is_first):
    make(client, either, topic, PARTITIONS)

    def start(name: str) -> Member:
        if name == "cpp":
            return member(client, either, topic, partition_assignment_strategy=mine)
        return join(name, either, topic, f"g-{topic}", partition_assignment_strategy=theirs, **BRISK)

    names = ["cpp", other] if is_first else [other, "cpp"]
    with start(names[0]) as one:
        wait_for(lambda: share(one), "everything for the first", [one])
        with start(names[1]) as two:
            wait_for(lambda: share(one, two), "a fair share", [one, two])
            written = spread(either, topic, 0, 70)
            wait_for(lambda: values(one, two) == sorted(written), "every record once", [one, two])
            two.leave()
        wait_for(lambda: share(one), "everything again", [one])
        one.leave()


def test_a_static_member_comes_back_to_its_partitions(client, either, topic):
    make(client, either, topic, PARTITIONS)
    with member(client, either, topic, group_instance_id="a") as one:
        with member(client, either, topic, group_instance_id="b") as two:
            wait_for(lambda: share(one, two), "a fair share", [one, two])
            before = two.assigned
            two.kill()
        written = spread(either, topic, 0, 70)
        with member(client, either, topic, group_instance_id="b") as again:
            wait_for(lambda: again.assigned == before, "the same partitions", [one, again])
            wait_for(lambda: set(values(one, again)) == written, "all records", [one, again])
            again.leave()
        one.leave()


@pytest.mark.full
def test_the_example_reads_as_a_member_of_a_group(example, client, either, topic):
    make(client, either, topic, 3)
    assert run([example("produce"), either.bootstrap, topic, "25"]) == "25 orders written\n"
    for unread in (25, 0):
        printed = run([example("group"), either.bootstrap, topic, "example"]).splitlines()
        changes = sorted(line for line in printed if " partition " in line)
        assert changes == [f"{what} partition {i}" for what in ("assigned", "revoked") for i in range(3)]
        assert sum(int(line.split()[0]) for line in printed if line.endswith(" records")) == unread


def committed(client: Cpp, broker, topic: str) -> list[str]:
    """The values that a reader of committed records sees."""
    return run([*client.command(), "committed", broker.bootstrap, topic]).splitlines()[:-1]


def test_the_example_commits_a_transaction_and_aborts_another(example, client, either, topic):
    orders, receipts = make(client, either, topic), make(client, either, f"{topic}-receipts")
    printed = run([example("transactions"), either.bootstrap, orders, receipts])
    assert printed == "one transaction committed, one aborted\n"
    # Markers are written after the answer.
    eventually(lambda: committed(client, either, receipts), "the receipt", equals=["12.50"])
    eventually(lambda: committed(client, either, orders), "the order", equals=["User signed up", "paid"])


@pytest.mark.full
def test_it_reads_only_what_transactions_committed(client, topic, tmp_path):
    """Against Kafka, which writes markers after its answer."""

    def producer(name: str):
        made = confluent_kafka.Producer(
            {"bootstrap.servers": kafka.bootstrap, "transactional.id": name, "linger.ms": 0}
        )
        made.init_transactions(PATIENCE_S)
        return made

    def write(by, *texts: str) -> None:
        for text in texts:
            by.produce(topic, text, partition=0)
            by.flush(PATIENCE_S)

    def reads(texts: list[str], stable: int) -> bool:
        """Also its end, its position there and its high watermark are the last stable offset."""
        printed = run([*client.command(), "committed", kafka.bootstrap, topic]).splitlines()
        return printed == [*texts, f"end {stable} {stable} {stable}"]

    with start_broker("kafka", tmp_path) as kafka:
        make(client, kafka, topic)
        a, b = producer("a"), producer("b")
        a.begin_transaction()
        b.begin_transaction()
        write(a, "a0", "a1")
        write(b, "b0")
        write(a, "a2")
        b.abort_transaction(PATIENCE_S)
        a.commit_transaction(PATIENCE_S)
        # Markers take an offset each; they are written after the answer.
        eventually(lambda: reads(["a0", "a1", "a2"], 6), "the committed transaction")
        b.begin_transaction()
        write(b, "b1")
        a.begin_transaction()
        write(a, "a3")
        a.commit_transaction(PATIENCE_S)
        # Nothing behind a transaction that is open.
        assert reads(["a0", "a1", "a2"], 6)
        b.commit_transaction(PATIENCE_S)
        eventually(lambda: reads(["a0", "a1", "a2", "b1", "a3"], 10), "both transactions")
        for _ in range(20):
            a.begin_transaction()
            write(a, "gone", "gone")
            a.abort_transaction(PATIENCE_S)
        # It ends with what was aborted, and the position is behind that.
        eventually(lambda: reads(["a0", "a1", "a2", "b1", "a3"], 70), "all stable")


def plain(text: str) -> str:
    return "\n".join(line.strip() for line in text.strip().split("\n"))


@pytest.fixture(scope="module")
def observed(tmp_path_factory):
    with Node(tmp_path_factory.mktemp("observed"), {"observe": "true", "observe-verification": "true"}) as node:
        yield node


@pytest.mark.parametrize("name", one_by_default("distributed_log", USAGE_EXAMPLES))
def test_a_usage_example_prints_what_it_shows_and_can_run_again(example, observed, name):
    assert f"(cpp/{name}.cc)" in (ROOT / "examples/README.md").read_text()
    shown = "".join(re.findall("→ (.*\n)", (ROOT / f"examples/cpp/{name}.cc").read_text()))
    printed = run([example(name), observed.bootstrap])
    assert shown and doctest.OutputChecker().check_output(shown, printed, doctest.ELLIPSIS), printed
    if name != "observability":
        run([example(name), observed.bootstrap])
        return
    took = {span: float(ms) for span, ms in re.findall(r"^(.*) took (\S+) ms$", printed, re.MULTILINE)}
    steps = ["Produce", "socket", "append", "sync", "answer"]
    assert set(took) == {"shop: send orders", "shop: batch", *(f"dlog: {step}" for step in steps)}
    assert took["shop: send orders"] > took["dlog: sync"] > 0


def test_cypher_returns_plain_strings_from_any_graph(client, broker, topic):
    graph = re.sub(r"\W", "_", topic)
    run([str(BINARY), "sql", "-b", broker.bootstrap, "-c", f'CREATE GRAPH "{graph}"'])

    def cypher(query: str, **parameters) -> list[list[str]]:
        return lines(run([*client.command(), "cypher", broker.bootstrap, graph, query, json.dumps(parameters)]))

    text = 'é "\\/\x01😀'
    cypher("CREATE ({i: 1, v: $v}), ({i: 2, v: '1'}), ({i: 3, v: 1}), ({i: 4, v: true}), ({i: 5, v: ['a']})", v=text)
    first, *others = cypher("MATCH (n) RETURN n.v ORDER BY n.i")
    assert first[0] == json.loads(first[1]) == text
    assert others == [["1", '"1"', "0"], ["1", "1", "0"], ["true", "true", "1"], ['["a"]', '["a"]', "0"]]
    # A column that has the type TEXT is not JSON.
    assert cypher("RETURN toString($v) AS v", v='"a"') == [['"a"', '"a"', "0"]]


def test_changes_of_facts_are_made_in_their_order_and_found_after_a_restart(client):
    with Node() as node:
        command = [client.program.parent / "changes", node.bootstrap]
        with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as program:
            printed = [program.stdout.readline().removesuffix("\n") for _ in range(6)]
            assert printed == ['"b" ', '"b" ', '"b" ', '"d" "e" ', '"f"@en ', "transact: an as_of handle is read-only"]
            # This ends the session that the client has kept.
            node.stop()
            node.start()
            assert program.communicate("\n\n", timeout=PATIENCE_S)[0].split() == ['"f"@en', '"f"@en']


@pytest.mark.full
def test_each_step_of_a_query_gives_its_rows(client, broker):
    folder = client.program.parent
    run(["cmake", "--build", str(folder), "--target", "typed"], timeout_s=5 * PATIENCE_S)
    assert run([str(folder / "typed"), broker.bootstrap]) == "every step gives its rows\n"


@pytest.mark.full
def test_the_example_writes_arrow(example, broker):
    def answer(statement: str) -> subprocess.CompletedProcess:
        return subprocess.run(
            [example("arrow"), broker.bootstrap, statement], capture_output=True, timeout=PATIENCE_S
        )

    read = pyarrow.ipc.open_stream(answer("SELECT range AS n FROM range(200000) -- all").stdout).read_all()
    assert read["n"].to_pylist() == list(range(200_000))
    failed = answer("SELECT 1 FROM missing")
    assert failed.returncode == 1 and b"42P01" in failed.stderr and not failed.stdout


@pytest.mark.full
def test_the_example_takes_a_seat_once(example, broker):
    command = [example("seats"), broker.bootstrap]
    assert run([*command, "ann"]) == "the seat is yours\n7A: ann\n"
    assert run([*command, "bob"]) == "ann sits there\n7A: ann\n"


@pytest.mark.full
def test_the_example_holds_a_lock_and_restores_its_order(example):
    with Node(settings={"node-id": "7"}) as node:
        lines = run([example("coordination"), node.bootstrap]).splitlines()
    invoices = [f"invoice {number + 1} in {number % 3}" for number in range(5)]
    assert lines == ["leader: host1:8080", "no second one", *invoices, "generator 7"]


@pytest.mark.full
def test_the_example_looks_up_in_a_file_that_outlives_its_keeper(example, tmp_path):
    def put(value: str) -> None:
        run([str(BINARY), "kv", "put", "users", "7", value, "--bootstrap", node.bootstrap])

    def start() -> subprocess.Popen:
        command = [example("lookup"), node.bootstrap, "users", tmp_path / "users.tbl"]
        return subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)

    def ask(program: subprocess.Popen, key: str) -> str:
        print(key, file=program.stdin, flush=True)
        return program.stdout.readline().strip()

    with Node(tmp_path / "node") as node:
        run([str(BINARY), "topic", "create", "users", "-c", "cleanup.policy=compact", "--bootstrap", node.bootstrap])
        put("ann")
        with start() as first:
            assert [ask(first, "7"), ask(first, "8")] == ["ann", "(none)"]
            with start() as second:
                assert ask(second, "7") == "ann"
                first.kill()
                put("anna")
                eventually(lambda: ask(second, "7"), "the second program has taken over", equals="anna")
        assert second.returncode == 0


def test_a_whole_log_is_compared_with_what_was_signed(client, tmp_path):
    def check(*words) -> str:
        command = [str(client.program.parent / "check"), node.bootstrap, "ledger", *map(str, words)]
        ran = subprocess.run(command, capture_output=True, text=True, timeout=PATIENCE_S)
        return ran.stdout + ran.stderr

    with Node(tmp_path) as node:
        make_topic(node, "ledger")
        produce(node, "ledger", [f"early {i}" for i in range(10)])
        produce(node, "ledger", [f"pay {i}" for i in range(10, 20_000)])
        assert check() == "20000 of 20000, 0 missing\n"
        assert check(8_000, 17_000) == "9000 of 20000, 0 missing\n"
        assert "the log has 20000 records so far" in check(0, 20_001)
        receipt = tmp_path / "receipt"
        done("prove", "ledger:0@7", "--output", receipt, "--bootstrap", node.bootstrap)
        assert check(7, receipt) == "early 7\n"
        assert "the receipt is for the record at offset 7" in check(8, receipt)
        node.stop()
        forge(next(node.data.glob("topics/ledger/*/*.log")), b"early 7", b"early 9")
        node.start()
        assert "the record at offset 7 is not the one that was signed" in check()
        done("topic", "erase", "ledger", "--before", 5_000, "--bootstrap", node.bootstrap)
        assert check() == "15000 of 20000, 5000 missing\n"
        admin = confluent_kafka.admin.AdminClient({"bootstrap.servers": node.bootstrap})
        admin.create_partitions([confluent_kafka.admin.NewPartitions("ledger", 2)])["ledger"].result(PATIENCE_S)
        eventually(lambda: "ledger has 2 partitions; verify each" in check(8_000, 9_000))
        assert check(8_000, 9_000, 0) == "1000 of 20000, 0 missing\n"


def test_the_guide_shows_what_the_examples_do():
    examples = [plain(path.read_text()) for path in (ROOT / "examples/cpp").glob("*.cc")]
    guide = "".join((ROOT / page).read_text() for page in GUIDES)
    blocks = re.findall(r"^```cpp\n(.*?)^```", guide, re.MULTILINE | re.DOTALL)
    assert len(blocks) > 10
    for block in blocks:
        assert any(plain(block) in text for text in examples), block


def test_errors_say_what_is_wrong(example, broker, topic):
    def error(*words: str) -> str:
        return subprocess.run(
            [example("consume"), *words], capture_output=True, text=True, timeout=PATIENCE_S
        ).stderr

    assert "cannot reach the broker: 127.0.0.1:1 (connection refused)" in error("127.0.0.1:1", topic, "1")
    assert 'bootstrap: "nonsense" is not HOST:PORT' in error("nonsense", topic, "1")
    assert f"no such topic or partition: topic {topic}" in error(broker.bootstrap, topic, "1")

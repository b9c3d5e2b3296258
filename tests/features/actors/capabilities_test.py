"""Capabilities with stock clients and pymacaroons, and holders who try to exceed them."""

import contextlib
import datetime
import functools
import json
import pathlib
import re
import struct
import subprocess
import time
import urllib.error
import urllib.request

import confluent_kafka
import dlog
import kafka
import pytest
import wire
from confluent_kafka import KafkaError
from dlog.actors import Actor
from node import BINARY, ROOT, Node, NodeCluster, free_port
from pymacaroons import Macaroon
from sdk_builds import SHORT_LIVED_JVM, javac
from waiting import PATIENCE_S, eventually

DENIED = KafkaError.TOPIC_AUTHORIZATION_FAILED


class Site:
    """A node whose second listener requires authentication, and whose super user is root."""

    node: Node

    def __init__(self, folder: pathlib.Path):
        self.folder, self.open_port, self.port = folder, free_port(), free_port()
        self.address = f"127.0.0.1:{self.port}"
        listeners = f"127.0.0.1:{self.open_port},sasl://{self.address}"
        self.node_settings = {"listen": listeners, "cores": "1", "super-users": "User:root"}

    def start(self, **settings: str) -> Node:
        self.node = Node(self.folder / "node", self.node_settings | settings, port=self.open_port)
        return self.node

    def run(self, *words, text: str = "", token: str | None = None, code: int = 0) -> str:
        """Runs as the node's owner, or as the holder of `token`. Returns the error if `code` is not 0."""
        if words[:2] in (("capability", "narrow"), ("capability", "inspect")):
            place = []
        elif token:
            place = ["--bootstrap", self.address, "-X", f"sasl.token.file={self.file(token)}"]
        else:
            place = ["--bootstrap", f"unix:{self.node.data}/dlog.sock"]
        ended = subprocess.run([BINARY, *words, *place], input=text, capture_output=True, text=True)
        assert ended.returncode == code, ended
        return (ended.stderr if code else ended.stdout).strip()

    def file(self, token: str) -> str:
        path = self.folder / f"{hash(token)}.token"
        path.write_text(token + "\n")
        return str(path)

    def issue(self, *options: str, owner: str = "root") -> str:
        return self.run("capability", "issue", "--owner", owner, *options)

    def secret(self, text: str) -> str:
        path = pathlib.Path(self.file(text))
        path.chmod(0o600)
        return str(path)

    def run_with_token(self, token: dict, *words: str, text: str = "") -> subprocess.CompletedProcess:
        """Runs with a SCRAM login by the delegation token."""
        login = [f"sasl.username={token['id']}", f"sasl.password.file={self.secret(token['password'])}",
                 "sasl.tokenauth=true"]
        place = ["--bootstrap", self.address, *(word for setting in login for word in ("-X", setting))]
        return subprocess.run([BINARY, *words, *place], input=text, capture_output=True, text=True)

    def log_in(self, token: str) -> wire.Connection:
        connection = wire.Connection(self.port)
        assert connection.call(wire.SASL_HANDSHAKE, 1, wire.text("OAUTHBEARER")).number("h") == 0
        response = connection.call(wire.SASL_AUTHENTICATE, 1, wire.sized(f"n,,\1auth=Bearer {token}\1\1".encode()))
        if response.number("h"):
            connection.close()
            raise PermissionError(response.text())
        return connection

    def settings(self, token: str) -> dict:
        return {"bootstrap.servers": self.address, "security.protocol": "sasl_plaintext",
                "sasl.mechanism": "OAUTHBEARER", "oauth_cb": lambda _: (token, time.time() + 3600)}

    def produce(self, token: str, topic: str, *records: dict) -> list[int]:
        """Sends each record in a batch of its own, and returns the error codes."""
        with self.log_in(token) as holder:
            return [holder.produce(topic, 0, batch_of(**record))[0] for record in records]


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    """Has no ACLs and no OAuth issuer."""
    site = Site(tmp_path_factory.mktemp("capabilities"))
    with site.start():
        yield site


@pytest.fixture
def topic(site, name):
    site.run("topic", "create", name, "--partitions", "1")
    return name


def narrow(token: str, *caveats: str) -> str:
    macaroon = Macaroon.deserialize(token)
    for caveat in caveats:
        macaroon.add_first_party_caveat(caveat)
    return macaroon.serialize()


def batch(*keys: bytes | None, codec: str = "none", **header: int) -> bytes:
    body = b"".join(wire.record(index, key, b"value") for index, key in enumerate(keys))
    return wire.Batch(codec=codec, count=len(keys), body=wire.compress(codec, body), **header).encode()


def batch_of(key: str | None, value: str | None, headers: tuple[tuple[str, str], ...] = ()) -> bytes:
    def field(text: str | None) -> bytes:
        return wire.varint(-1) if text is None else wire.varint(len(text.encode())) + text.encode()

    body = bytes(3) + field(key) + field(value) + wire.varint(len(headers))
    body += b"".join(field(name) + field(text) for name, text in headers)
    return wire.Batch(count=1, body=wire.varint(len(body)) + body).encode()


def test_a_key_caveat_permits_only_writes_of_its_keys(site, topic):
    fleet = site.issue("--topic", topic, "--operation", "write")
    truck = site.run("capability", "narrow", "--key", "truck 7", "--expires", "8h", text=fleet)
    caveats = json.loads(site.run("capability", "inspect", "--json", text=truck))["caveats"]
    assert caveats[:3] == [f"topic = {topic}", "operation = write", "key = truck%207"]
    assert Macaroon.deserialize(narrow(fleet, *caveats[2:])).signature == Macaroon.deserialize(truck).signature
    own = {"key": "truck 7", "value": "here"}
    records = [own, own | {"key": "truck 8"}, own | {"key": None}, own | {"value": None},
               own | {"headers": [("dlog-expect", "-1")]}, own | {"headers": [("trace", "1")]}]
    assert site.produce(truck, topic, *records) == [0, DENIED, DENIED, DENIED, DENIED, 0]
    with site.log_in(narrow(site.issue(), "key = a")) as holder:
        for codec in wire.CODECS:
            # A large batch is checked in the compute pool. Python's LZ4 would link its blocks, which is invalid.
            for count in (1, 1000 if codec == "lz4" else 20_000):
                assert holder.produce(topic, 0, batch(*[b"a"] * count, b"b", b"a", codec=codec))[0] == DENIED, codec
        assert holder.produce(topic, 0, batch(b"a", b"a", codec="zstd")) == (0, 2)
        assert holder.fetch(topic, 0, 0)[::2] == (DENIED, b"")


@pytest.mark.full
def test_a_key_caveat_permits_no_deletion_by_a_change_event(site, name):
    table = ["--partitions", "1", "--config", "cleanup.policy=compact", "--config", "schema=id INT PRIMARY KEY, n INT"]
    site.run("topic", "create", f"{name}.events", *table, "--config", "format=debezium")
    site.run("topic", "create", f"{name}.rows", *table)
    key, limited = '{"id":1}', site.issue("--key", '{"id":1}')
    event = {"key": key, "value": '{"op":"d","before":{"id":1,"n":1},"after":null}'}
    row = {"key": key, "value": '{"id":1,"n":1}'}
    wrapped = {"key": key, "value": '{"schema":{"type":"struct","fields":[]},"payload":null}'}
    eventually(functools.partial(site.produce, site.issue(), f"{name}.events", event), equals=[0])
    assert site.produce(limited, f"{name}.events", event) == [DENIED]
    # The first record sets the table's key.format, which a holder cannot do.
    with wire.Connection(site.node.port) as owner:
        eventually(lambda: owner.produce(f"{name}.rows", 0, batch_of(**row))[0], equals=0)
    assert site.produce(limited, f"{name}.rows", row, wrapped) == [0, DENIED]


def test_a_holder_cannot_suppress_the_batches_of_another_producer(site, topic):
    with wire.Connection(site.node.port) as victim, site.log_in(site.issue("--key", "a")) as holder:
        first = {"producer_id": victim.init_producer_id()[0], "producer_epoch": 0, "base_sequence": 0}
        for _ in range(2):
            assert holder.produce(topic, 0, batch(b"a", **first)) == (0, 0)
        assert holder.produce(topic, 0, batch(b"a", crc=1, **first))[0] == wire.CORRUPT_MESSAGE
        assert victim.produce(topic, 0, batch(b"b", **first)) == (0, 1)


def poll_outcome(consumer: confluent_kafka.Consumer) -> bytes | int | None:
    if (message := consumer.poll(0.1)) is None:
        return None
    return message.error().code() if message.error() else message.value()


def test_stock_clients_produce_and_consume_in_a_group(site, topic):
    token = site.issue("--topic", topic, "--group", topic)

    class Provider(kafka.net.sasl.oauth.AbstractTokenProvider):
        def token(self):
            return narrow(token, "key = a")

    producer = kafka.KafkaProducer(bootstrap_servers=site.address, security_protocol="SASL_PLAINTEXT",
                                   sasl_mechanism="OAUTHBEARER", sasl_oauth_token_provider=Provider())
    producer.send(topic, b"value", b"a").get(PATIENCE_S)
    producer.close()
    for group, expected in ((topic, b"value"), ("other", KafkaError.GROUP_AUTHORIZATION_FAILED)):
        settings = {"group.id": group, "group.protocol": "consumer", "auto.offset.reset": "earliest"}
        consumer = confluent_kafka.Consumer(site.settings(narrow(token, "operation = read")) | settings)
        consumer.subscribe([topic])
        with contextlib.closing(consumer):
            eventually(functools.partial(poll_outcome, consumer), equals=expected)


@pytest.mark.full
def test_java_presents_a_capability(site, topic, tmp_path):
    source = pathlib.Path(__file__).parent / "peers/CapabilityProducer.java"
    class_path = javac(tmp_path, f"{ROOT}/.cache/jars/clients/*", source)
    words = ["CapabilityProducer", site.address, topic, site.issue("--key", "a"), "a", "b", "a"]
    ended = subprocess.run(["java", *SHORT_LIVED_JVM, "-cp", class_path, *words], capture_output=True, text=True)
    assert ended.stdout.split() == ["0", "TopicAuthorizationException", "1"], ended


def test_a_caveat_cannot_be_removed_or_changed(site):
    token = narrow(site.issue(), "topic = a", "key = b")
    site.log_in(token).close()
    forgeries = [Macaroon.deserialize(token) for _ in range(4)]
    forgeries[0].caveats.pop()
    forgeries[1].caveats.pop(0)
    forgeries[2].caveats[1].caveat_id = b"key = *"
    forgeries[3].identifier = Macaroon.deserialize(site.issue()).identifier
    third_party = Macaroon.deserialize(token).add_third_party_caveat("elsewhere", "key", "topic = a")
    rejected = {forgery.serialize(): "signature is invalid" for forgery in forgeries} | {
        third_party.serialize(): "third-party",
        narrow(token, "host = a"): '"host = a" is unknown',
        narrow(token, "time < 2020-01-01T00:00:00Z"): "has expired",
        "e30.e30.e30": "no OAuth issuer",
    }
    for forgery, reason in rejected.items():
        with pytest.raises(PermissionError, match=reason):
            site.log_in(forgery)
    assert "unknown or malformed" in site.run("capability", "narrow", "--operation", "alter", text=token, code=2)


def test_a_super_users_capability_obtains_no_wider_credential(site, topic):
    token = site.issue()
    assert json.loads(site.run("whoami", "--json", token=token))["signed_in_by"] == "capability"
    password = site.folder / "password"
    password.touch(0o600)
    password.write_text("long enough")
    for words in (["token", "list"], ["token", "create"], ["topic", "create", "new"], ["topic", "delete", topic],
                  ["acl", "add", "--allow", "eve", "--produce", "--topic", topic], ["sql", "-c", "SELECT 1"],
                  ["user", "add", "eve", "--password-file", password],
                  ["config", "set", "--topic", topic, "retention.ms=1"]):
        assert re.search("AUTHORIZATION_FAILED|NOT_ALLOWED", site.run(*words, token=token, code=1))
    with site.log_in(token) as holder:
        assert holder.fetch("__cluster_metadata", 0, 0)[0] == DENIED
        for administered in ("_schemas", "any.function", "any.trigger"):
            assert holder.produce(administered, 0, batch(b"a"))[0] == DENIED, administered
        response = holder.call(wire.INIT_PRODUCER_ID, 0, wire.text("id") + struct.pack(">i", 60_000))
        assert (response.number("i"), response.number("h")) == (0, KafkaError.TRANSACTIONAL_ID_AUTHORIZATION_FAILED)
        holder.send(35, 1, struct.pack(">i", -1))  # DescribeLogDirs
        assert holder.is_closed_by_broker()


def test_revocation_ends_open_connections_and_narrowed_copies(site, topic):
    token = site.issue()
    with site.log_in(narrow(token, "key = a")) as writer, site.log_in(token) as reader:
        assert writer.produce(topic, 0, batch(b"a")) == (0, 0)
        reader.send(wire.FETCH, 4, reader.fetch_body(topic, 0, 1, wait_ms=3_600_000))
        site.run("token", "expire", Macaroon.deserialize(token).identifier.decode())
        eventually(lambda: is_rejected(site, token), "the node has applied the revocation")
        with pytest.raises(ConnectionError):
            writer.produce(topic, 0, batch(b"a"))
        assert_reads_nothing(site, topic, reader)


@pytest.mark.full
def test_revocation_closes_an_idle_connection(site):
    token = site.issue()
    with site.log_in(token) as idle:
        site.run("token", "expire", Macaroon.deserialize(token).identifier.decode())
        assert idle.is_closed_by_broker()


@pytest.mark.full
def test_no_token_id_looks_like_an_option(site):
    # One random id in 64 would start with a dash, and nearly one in five with no letter.
    ids = [json.loads(site.run("token", "create", "--owner", "many", "--json"))["id"] for _ in range(40)]
    assert all(one[0].isalpha() for one in ids), ids


@pytest.mark.full
def test_deleting_a_user_revokes_its_capabilities(site, name):
    password = site.secret("long enough")
    site.run("user", "add", name, "--password-file", password)
    login = ["-X", f"sasl.username={name}", "-X", f"sasl.password.file={password}", "--bootstrap", site.address]
    for_another = subprocess.run([BINARY, "capability", "issue", "--owner", "other", *login], capture_output=True,
                                 text=True, check=True).stdout.strip()
    own, unrelated = site.issue(owner=name), site.issue(owner="other")
    site.run("user", "add", name, "--password-file", site.secret("another password"))
    assert not is_rejected(site, own)
    site.run("user", "delete", name)
    for token in (own, for_another):
        eventually(functools.partial(is_rejected, site, token), "the node has applied the deletion")
    assert not is_rejected(site, unrelated)


@pytest.mark.full
def test_a_delegation_token_does_not_escape_the_denials_of_groups(tmp_path):
    site = Site(tmp_path)
    with site.start():
        site.run("sql", "-c", "CREATE TABLE payroll (id int PRIMARY KEY); INSERT INTO payroll VALUES (1)")
        site.run("topic", "create", "perks", "--partitions", "1")
        site.run("user", "add", "bob", "--password-file", site.secret("long enough"))
        site.run("role", "create", "interns")
        site.run("role", "grant", "interns", "Group:interns")
        for operation in ("--consume", "--produce"):
            site.run("acl", "add", "--allow", "User:*", operation, "--topic", "payroll")
            site.run("acl", "add", "--deny", "Role:interns", operation, "--topic", "payroll")
        site.run("acl", "add", "--allow", "Role:interns", "--consume", "--topic", "perks")
        ann, bob = (json.loads(site.run("token", "create", "--owner", user, "--json")) for user in ("ann", "bob"))
        # Bob can log in without groups anyway. He goes first, because Ann must not share his SQL engine.
        for words in (["sql", "-c", "SELECT * FROM payroll"], ["consume", "payroll"]):
            assert (allowed := site.run_with_token(bob, *words)).returncode == 0, allowed
            denied = site.run_with_token(ann, *words)
            assert denied.returncode == 1 and re.search("AUTHORIZATION_FAILED|denied|does not exist", denied.stderr)
        assert "AUTHORIZATION_FAILED" in site.run_with_token(ann, "consume", "perks").stderr


def is_rejected(site: Site, token: str) -> bool:
    try:
        site.log_in(token).close()
    except PermissionError:
        return True
    return False


def assert_reads_nothing(site: Site, topic: str, reader: wire.Connection) -> None:
    """Writes a record, which must not reach the reader's waiting Fetch."""
    with wire.Connection(site.node.port) as writer:
        assert writer.produce(topic, 0, batch(b"secret"))[0] == 0
    try:
        size = struct.unpack(">i", reader.read_exactly(4))[0]
        assert b"secret" not in reader.read_exactly(size)
    except ConnectionError:
        pass


@pytest.mark.full
def test_a_time_caveat_ends_a_waiting_fetch(site, topic):
    wide = site.issue()

    def log_in_briefly():
        end = datetime.datetime.now(datetime.UTC) + datetime.timedelta(seconds=2)
        token = narrow(wide, f"time < {end.isoformat(timespec='milliseconds')}")
        return token, site.log_in(token)

    token, reader = eventually(log_in_briefly, ignoring=PermissionError)
    with reader:
        reader.send(wire.FETCH, 4, reader.fetch_body(topic, 0, 0, wait_ms=3_600_000))
        eventually(lambda: is_rejected(site, token), "the capability expires", interval_s=0.5)
        assert_reads_nothing(site, topic, reader)


def test_a_capability_has_at_most_its_issuers_current_privileges(tmp_path):
    (tmp_path / "keys.json").write_text('{"keys": []}')
    issuer = {"sasl-oauthbearer-jwks-endpoint-url": f"file:{tmp_path}/keys.json"}
    issuer |= {"sasl-oauthbearer-expected-issuer": "https://id", "sasl-oauthbearer-expected-audience": "dlog"}
    site = Site(tmp_path)
    with site.start(**issuer):
        site.run("topic", "create", "orders", "--partitions", "1")
        rule = ["--allow", "ann", "--produce", "--topic", "orders"]
        site.run("acl", "add", "--allow", "bob", "--consume", "--topic", "orders")
        site.run("acl", "add", *rule)
        token = site.issue("--topic", "orders", owner="ann")
        with site.log_in(token) as holder:

            def expect(code: int) -> None:
                eventually(lambda: holder.produce("orders", 0, batch(b"a"))[0], equals=code)

            expect(0)
            assert holder.fetch("orders", 0, 0)[0] == DENIED
            site.run("acl", "delete", *rule)
            expect(DENIED)
            site.run("acl", "add", *rule)
            expect(0)
            # Ann has no password, so she may be in this group.
            site.run("role", "create", "interns")
            site.run("role", "grant", "interns", "Group:interns")
            site.run("acl", "add", "--deny", "Role:interns", "--produce", "--topic", "orders")
            expect(DENIED)
        body, headers = json.dumps({"token": token}).encode(), {"Content-Type": "application/json"}
        request = urllib.request.Request(f"http://127.0.0.1:{site.node.http_port}/v1/sign-in", body, headers)
        with pytest.raises(urllib.error.HTTPError) as rejected:
            urllib.request.urlopen(request, timeout=PATIENCE_S)
        assert b"only the Kafka protocol accepts capabilities" in rejected.value.read()
        used = f"capability:{Macaroon.deserialize(token).identifier.decode()}"
        eventually(lambda: used in site.run("consume", "__audit"), "the login is audited")


@pytest.mark.full
def test_every_node_of_a_cluster_enforces_caveats_and_revocation(tmp_path):
    sites = {number: Site(tmp_path) for number in (1, 2, 3)}

    class Cluster(NodeCluster):
        def place(self, number):
            self.settings |= sites[number].node_settings
            return {"port": sites[number].open_port}

    with Cluster(tmp_path) as cluster:
        sites[1].node = cluster.nodes[1]
        token = eventually(sites[1].issue, ignoring=AssertionError)
        for site in sites.values():
            with eventually(lambda site=site: site.log_in(token), ignoring=PermissionError, interval_s=0.5) as holder:
                # The controller would take a forwarded request for the super user's.
                assert holder.create_topic("new") == DENIED
        sites[1].run("token", "expire", Macaroon.deserialize(token).identifier.decode())
        for site in sites.values():
            eventually(lambda site=site: is_rejected(site, token), "the node has applied the revocation")


class Account(Actor):
    total: int = 0

    def on_message(self, type, body):
        self.total += body["amount"]
        return self.total


def test_an_actor_capability_reaches_one_actor(site, name):
    add, replies = {"Add": {"amount": 1}}, f"{name}.replies.ann"
    site.run("topic", "create", replies, "--partitions", "1")
    wide = site.issue("--actor", f"{name}/*", "--replies", f"{name}.replies")
    token = site.issue("--actor", f"{name}/ann", "--replies", replies)
    settings = {"sasl.token.file": site.file(token)}
    with (dlog.connect(site.node.bootstrap, timeout=PATIENCE_S) as owner, owner.host(Account, name, partitions=2),
          dlog.connect(site.address, timeout=PATIENCE_S, settings=settings) as holder):
        ann = holder.actor(name, "ann", reply_to=replies)
        ann.tell(add)
        assert ann.ask(add) == 2
        with pytest.raises(dlog.errors.PermissionDeniedError):
            holder.actor(name, "bob").tell(add)
        ann.tell(add)
        with pytest.raises(dlog.errors.UsageError, match="only the Kafka protocol"):
            holder.execute("SELECT 1")
        site.run("actor", "tell", name, "ann", "Add", '{"amount":1}', token=token)
        assert site.run("actor", "ask", name, "ann", "Add", '{"amount":1}', token=wide) == "5"
        own = {"key": "ann", "value": json.dumps(add)}
        stops = ('{"$Stop":{}}', ' {\n"\\u0024Stop":{}}', '\ufeff{"$Stop":{}}')
        forgeries = [own | {"value": value} for value in stops]
        forgeries += [own | {"headers": [(header, f"{name}.replies")]}
                      for header in ("actor-sender", "actor-origin", "actor-reply-to", "actor-request")]
        assert site.produce(token, name, *forgeries, own) == [DENIED] * len(forgeries) + [0]
        with site.log_in(token) as connection:
            for hidden in (name, f"{name}.replies", f"{name}_state"):
                assert connection.fetch(hidden, 0, 0)[0] == DENIED
            assert connection.produce(replies, 0, batch(b"ann"))[0] == DENIED

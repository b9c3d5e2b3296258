"""Python hosts and callers on a real node."""

import asyncio
import doctest
import os
import re
import subprocess
import sys
import threading
import time
from dataclasses import dataclass, field
from datetime import UTC, datetime
from decimal import Decimal

import dlog
import dlog.aio
import pytest
import wire
from dlog.actors import Actor, ActorError, MailboxFullError, RejectedError, Supervision, create_type, handler
from dlog.testing import Node
from node import BINARY, ROOT, node_environment
from waiting import PATIENCE_S, eventually


@dataclass
class Add:
    amount: int


@dataclass
class Pay:
    amount: int
    to: str


class Account(Actor, supervision=Supervision(attempts=2, backoff=0.01)):
    balance: int = 0

    @handler
    def add(self, message: Add) -> int:
        self.balance += message.amount
        return self.balance

    @handler
    def pay(self, message: Pay) -> None:
        self.balance -= message.amount
        self.context.tell(self.context.type, message.to, Add(message.amount))
        if self.balance < 0:
            raise RejectedError("insufficient funds")

    def on_message(self, type, body):
        if type == "Get":
            return self.balance
        self.balance += 1000
        if type == "Later":
            self.context.set_timer("later", body, Add(1))
        elif type == "Emit":
            self.context.emit(body["topic"], {"text": "x" * body["size"]})
        elif type == "Tell":
            self.context.tell(body, "ann", GET)
        elif type == "Delete":
            self.context.delete()
        else:
            raise RuntimeError("boom")
        return None


GET = {"Get": {}}


def balances(client, name):
    return dict(client._look_up(f"SELECT actor_id, balance FROM {name}_state"))


def dead_letters(client, name):
    return [(record, dict(record.headers())) for record in client.consume(f"{name}.dead")]


def outcome_of(future):
    """Returns the code of an error reply. A timeout has no code, and must not pass for a success."""
    error = future.exception()
    return error.code if isinstance(error, ActorError) else error


def error_of(reference, message):
    with pytest.raises(ActorError) as caught:
        reference.ask(message)
    return caught.value.code, str(caught.value)


def test_state_messages_and_timers_commit_together_and_outlive_the_host(client, name):
    ann, bob = client.actor(name, "ann"), client.actor(name, "bob")
    # A host whose session expires during a stall of the machine would not release its shards.
    with client.host(Account, name, partitions=2, session_timeout=120):
        assert ann.ask(Add(100)) == 100
        assert balances(client, name) == {"ann": 100}
        ann.tell(Pay(30, "bob"))
        assert error_of(ann, Pay(71, "bob")) == ("rejected", "insufficient funds")
        eventually(lambda: balances(client, name), equals={"ann": 70, "bob": 30})
        client.execute(f"UPDATE {name}_state SET balance = 5 WHERE actor_id = 'bob'")
        assert bob.ask(GET) == 5
        bob.ask({"Later": 0.5})
    assert client._look_up(f"SELECT DISTINCT status FROM {name}_shards") == [("released",)]
    with client.host(Account, name):
        eventually(lambda: balances(client, name), equals={"ann": 70, "bob": 1006})
        bob.ask({"Delete": {}})
        assert balances(client, name) == {"ann": 70}
    assert dead_letters(client, name) == []


def test_bad_messages_become_dead_letters_and_the_actor_continues(client, name):
    ann = client.actor(name, "ann")
    with client.host(Account, name, partitions=2):
        add = b'{"Add":{"amount":1}}'
        client.produce(name, b"\xff", "ann")
        client.produce(name, b"[" * 100_000, "ann")
        client.produce(name, add)
        for topic in (f"{name}_state", f"{name}.replies.missing"):
            client.produce(name, add, "ann", headers={"actor-request": "1", "actor-reply-to": topic})
        client.produce(name, add, "ann", partition=1 - dlog.partition_for("ann", 2))
        assert error_of(ann, {"Add": {"amount": "1"}})[0] == "undecodable"
        assert error_of(ann, {"Throw": {}}) == ("failed", "RuntimeError: boom")
        eventually(lambda: ann.ask(GET), equals=1)
        codes = ["bad-reply-address"] * 2 + ["failed"] + ["undecodable"] * 4
        eventually(lambda: sorted(h["actor-error-code"].decode() for _, h in dead_letters(client, name)), equals=codes)


@pytest.mark.full
@pytest.mark.parametrize("fault", ["missing", "large", "huge", "rule", "state rule", "no mailbox"])
def test_output_that_the_broker_rejects_fails_only_its_message(client, name, fault):
    create_type(client, name, 1)
    topic = f"{name}-out"
    client.admin.create_topic(topic, partitions=1)
    if "rule" in fault:
        target, rule = (topic, "size(value.text) < 5") if fault == "rule" else (f"{name}_state", "value.balance < 5000")
        client.admin.alter_settings(target, {"rule": rule})
    bad = {
        "missing": {"Emit": {"topic": f"{name}-missing", "size": 1}},
        "large": {"Emit": {"topic": topic, "size": 2 << 20}},
        "huge": {"Emit": {"topic": topic, "size": 20 << 20}},
        "rule": {"Emit": {"topic": topic, "size": 9}},
        "state rule": Add(9000),
        "no mailbox": {"Tell": topic},
    }[fault]
    good = {"Emit": {"topic": topic, "size": 1}}
    messages = [("ann", good), ("bob", good), ("ann", bad), ("bob", good), ("ann", good)]
    futures = [client.actor(name, key).request(message) for key, message in messages]
    with client.host(Account, name):
        assert list(map(outcome_of, futures)) == [None, None, "failed", None, None]
    assert balances(client, name) == {"ann": 2000, "bob": 2000}
    # A reply can be visible before the other records of its transaction.
    eventually(lambda: (len(list(client.consume(topic))), len(dead_letters(client, name))), equals=(4, 1))


@pytest.mark.full
def test_a_handler_that_never_returns_or_asks_fails_while_others_continue(client, name, monkeypatch):
    # The test moves the host's clock, so that a stall of the machine makes no handler time out.
    now_ms = time.time_ns() // 1_000_000
    monkeypatch.setattr("dlog.actors._runner.now_ms", lambda: now_ms)
    release, started = threading.Event(), set()

    class Stuck(Actor, supervision=Supervision(attempts=1, timeout=3)):
        def on_message(self, type, body):
            started.add(type)
            if type == "Block":
                release.wait()
            if type == "Ask":
                client.actor(name, "other").ask(GET)
            while type == "Spin":
                pass

    with client.host(Stuck, name, partitions=1, session_timeout=120):
        stuck = [client.actor(name, kind).request({kind: {}}) for kind in ("Block", "Spin")]
        eventually(lambda: started, equals={"Block", "Spin"})
        assert "a handler cannot call ActorRef.ask" in error_of(client.actor(name, "ann"), {"Ask": {}})[1]
        assert not any(each.done() for each in stuck)
        now_ms += 3000
        assert all("did not return within 3 s" in str(each.exception()) for each in stuck)
        assert client.actor(name, "Block").ask(GET) is None
    release.set()


@pytest.mark.full
def test_a_message_waits_for_an_open_transaction_on_its_row(client, name, caplog):
    ann = client.actor(name, "ann")
    with client.host(Account, name, partitions=1):
        ann.ask(Add(1))
        with client.transaction() as transaction:
            transaction.send(f"{name}_state", {"balance": 50}, "ann")
            transaction.flush()
            future = ann.request(Add(1))
            eventually(lambda: future.done() or caplog.text.count("restarts after a conflict") >= 4)
        assert future.result() == 51


def test_a_caller_does_not_write_to_a_topic_that_is_no_mailbox(client, name):
    client.admin.create_topic(name, partitions=1)
    with pytest.raises(dlog.NotFoundError, match="actor type"):
        client.actor(name, "ann").tell(GET)


@pytest.mark.full
def test_closing_the_client_does_not_fail_the_messages_whose_handlers_use_it(node, client, name):
    own, started = node.connect(timeout=PATIENCE_S), threading.Event()

    class Reader(Actor, supervision=Supervision(attempts=1, timeout=PATIENCE_S)):
        def on_message(self, type, body):
            started.set()
            eventually(lambda: own._closed, interval_s=0.001)
            own.execute("SELECT 1")

    with own:
        own.host(Reader, name, partitions=1)
        future = client.actor(name, "ann").request(Add(1))
        assert started.wait(PATIENCE_S)
    with client.host(Account, name):
        assert future.result() == 1


@dataclass
class Line:
    price: Decimal
    at: datetime


@pytest.mark.full
def test_state_is_upgraded_and_newer_or_damaged_state_is_kept(client, name):
    line = Line(Decimal("0.10"), datetime(2030, 1, 1, tzinfo=UTC))

    class Newer(Actor, version=2):
        cents: int = 0
        price: Decimal = line.price
        at: datetime | None = line.at
        lines: list[Line] = field(default_factory=lambda: [line])

        @classmethod
        def upgrade(cls, version, fields):
            return {"cents": fields["balance"] * 100, "at": line.at}

        def on_message(self, type, body):
            return [self.cents, (self.price, self.at, self.lines) == (line.price, line.at, [line])]

    ann, bob = client.actor(name, "ann"), client.actor(name, "bob")
    with client.host(Account, name, partitions=1):
        ann.ask(Add(3))
    for _ in range(2):
        with client.host(Newer, name):
            assert ann.ask(GET) == [300, True]
    client.execute(f"ALTER TABLE {name}_state SET (schema.validation = false)")
    client.produce(f"{name}_state", {"balance": "many"}, "bob")
    with client.host(Account, name):
        assert "the state has version 2" in error_of(ann, GET)[1]
        assert "row is invalid" in error_of(bob, Add(1))[1]
        client.produce(f"{name}_state", {"balance": 7}, "bob")
        assert bob.ask(GET) == 7
    assert client._look_up(f"SELECT actor_version, cents FROM {name}_state WHERE actor_id = 'ann'") == [(2, 300)]


@pytest.mark.full
@pytest.mark.parametrize("loss", ["created again", "has the offsets"])
def test_a_shard_fails_if_its_mailbox_has_lost_messages(client, name, loss):
    ann = client.actor(name, "ann")
    with client.host(Account, name, partitions=1):
        ann.ask(Add(1))
    if loss == "created again":
        client.admin.delete_topic(name)
        create_type(client, name, 1)
    else:
        ann.tell(Add(100))
        client.execute(f"TRUNCATE {name}")
    client.produce(name, {"Add": {"amount": 2}}, "ann")
    with client.host(Account, name):
        error = eventually(lambda: client._look_up(f"SELECT error FROM {name}_shards WHERE status = 'failed'"))[0][0]
        assert loss in error and balances(client, name) == {"ann": 1}
        statement = error.partition("run: ")[2]
        client.execute(statement.replace("= 1,", "= 0,") if loss == "created again" else statement)
        eventually(lambda: balances(client, name), equals={"ann": 3})


@pytest.mark.full
def test_a_caller_waits_while_the_mailbox_is_full(client, name):
    create_type(client, name, 1)
    ann = client.actor(name, "ann", max_lag=2)
    ann.tell(Add(1))
    ann.tell(Add(1))
    with pytest.raises(MailboxFullError, match="lags by 2"):
        ann.tell(Add(1), timeout=0)
    with client.host(Account, name):
        assert ann.ask(Add(1)) == 3


def test_the_examples_of_the_guide_print_what_it_shows(node):
    guide = (ROOT / "docs/guides/sql/actors.md").read_text()
    text = re.sub(r"(?m)^```.*", "", guide).replace('"127.0.0.1:9092"', f'"{node.address}", timeout={PATIENCE_S}')
    examples = doctest.DocTestParser().get_doctest(text, {}, "guide", "docs/guides/sql/actors.md", 0)
    result = doctest.DocTestRunner(verbose=False, optionflags=doctest.FAIL_FAST).run(examples)
    assert (result.failed, result.attempted) == (0, guide.count("\n>>> "))


@pytest.mark.full
def test_asyncio_callers_share_a_reply_topic_of_their_own(node, client, name):
    async def main():
        async with await dlog.aio.connect(node.address, timeout=PATIENCE_S) as own:
            await own.host(Account, name, partitions=2)
            await own.admin.create_topic(f"{name}.replies.own", partitions=1)
            ann = own.actor(name, "ann", reply_to=f"{name}.replies.own")
            return await asyncio.gather(*(ann.ask(Add(1)) for _ in range(50)))

    assert sorted(asyncio.run(main())) == list(range(1, 51))
    assert list(client.consume(f"{name}.replies")) == []
    assert client._look_up(f"SELECT DISTINCT status FROM {name}_shards WHERE next_offset > 0") == [("released",)]


FRAGILE_HOST = """
import os, sys, dlog
from dlog.actors import Actor, Supervision

class Fragile(Actor, supervision=Supervision(attempts=1)):
    count: int = 0

    def on_message(self, type, body):
        if type == "Exit":
            os._exit(9)
        self.count += 1
        return self.count

dlog.connect(sys.argv[1], timeout=int(sys.argv[3])).host(Fragile, sys.argv[2], session_timeout=120).wait()
"""


def evict_dead_host(node, client, name):
    """Replaces a short session, which a stall would end too. The host would then count one more start."""
    group = f"{name}.hosts"
    (member,) = client.admin.kafka.describe_consumer_groups([group], request_timeout=PATIENCE_S)[group].result().members
    with wire.Connection(int(node.address.rpartition(":")[2])) as connection:
        assert connection.call(wire.LEAVE_GROUP, 0, wire.text(group) + wire.text(member.member_id)).number("h") == 0


@pytest.mark.full
def test_a_message_that_ends_the_process_becomes_a_dead_letter(node, client, name):
    create_type(client, name, 1)
    futures = [client.actor(name, "ann").request({kind: {}}) for kind in ("Count", "Exit", "Count")]
    command = [sys.executable, "-c", FRAGILE_HOST, node.address, name, str(PATIENCE_S)]
    environment = node_environment() | {"PYTHONPATH": os.pathsep.join(sys.path)}
    for _ in range(4):
        assert subprocess.run(command, env=environment, timeout=PATIENCE_S).returncode == 9
        evict_dead_host(node, client, name)
    with subprocess.Popen(command, env=environment) as process:
        try:
            assert (futures[0].result(), futures[2].result()) == (1, 2)
            assert "process ended" in str(futures[1].exception())
            eventually(lambda: client._look_up(f"SELECT starts FROM {name}_shards"), equals=[(0,)])
        finally:
            process.kill()


def run_dlog(*arguments):
    subprocess.run([BINARY, *arguments], check=True, env=node_environment(), timeout=PATIENCE_S)


@pytest.mark.full
def test_a_host_needs_only_the_documented_acls_and_survives_forbidden_output(own_node):
    client = own_node.connect(timeout=PATIENCE_S)
    create_type(client, "bank", 1)
    client.execute("ALTER TABLE bank_state ADD COLUMN balance BIGINT")
    for topic in ("visible", "hidden"):
        client.admin.create_topic(topic, partitions=1)
    allow = ["acl", "add", "--bootstrap", f"unix:{own_node.directory}/data/dlog.sock", "--allow", "ANONYMOUS"]
    run_dlog(*allow, "--operation=read", "--operation=write", "--operation=describe-configs", "--topic=bank*")
    run_dlog(*allow, "--operation=read", "--group=bank.hosts", "--topic=visible")
    run_dlog(*allow, "--operation=write", "--transactional-id=bank.shard.*")
    messages = [Add(1), {"Emit": {"topic": "visible", "size": 1}}, {"Emit": {"topic": "hidden", "size": 1}}, Add(1)]
    futures = [client.actor("bank", "ann").request(message) for message in messages]
    with client.host(Account, "bank"):
        assert list(map(outcome_of, futures)) == [None, "failed", "failed", None]
    assert futures[-1].result() == 2


def forbid_transactions(node):
    allow = ["acl", "add", "--bootstrap", f"unix:{node.directory}/data/dlog.sock", "--allow", "ANONYMOUS"]
    run_dlog(*allow, "--operation=all", "--topic=*", "--group=*", "--cluster")


@pytest.mark.full
def test_a_host_that_may_not_commit_stops_instead_of_keeping_its_shards(own_node):
    forbid_transactions(own_node)
    with (own_node.connect(timeout=PATIENCE_S).host(Account, "bank", partitions=1) as host,
          pytest.raises(dlog.errors.PermissionDeniedError, match=r"needs write on bank\.shard")):
        host.wait()


@pytest.mark.full
def test_a_caller_needs_no_privilege_on_the_tables(own_node):
    client = own_node.connect(timeout=PATIENCE_S)
    create_type(client, "bank", 1)
    allow = ["acl", "add", "--bootstrap", f"unix:{own_node.directory}/data/dlog.sock", "--allow", "ANONYMOUS"]
    run_dlog(*allow, "--operation=write", "--topic=bank")
    client.actor("bank", "ann").tell(Add(1))
    assert (client.admin.topics(), client.admin.offsets("bank")) == (["bank"], {0: 1})


@pytest.mark.full
def test_hosts_continue_on_a_mirror_after_a_failover(own_node):
    source = own_node.connect(timeout=PATIENCE_S)
    with source.host(Account, "bank", partitions=1):
        source.actor("bank", "ann").ask(Add(10))
        source.actor("bank", "ann").ask(Pay(3, "bob"))
    source.actor("bank", "ann").tell(Add(100))
    with Node(program=BINARY, timeout=PATIENCE_S) as standby:
        run_dlog("mirror", "--from", own_node.address, "--to", standby.address, "--once")
        run_dlog("mirror", "failover", "--to", standby.address, "--force", "--yes")
        target = standby.connect(timeout=PATIENCE_S)
        with target.host(Account, "bank"):
            assert [target.actor("bank", key).ask(GET) for key in ("ann", "bob")] == [107, 3]

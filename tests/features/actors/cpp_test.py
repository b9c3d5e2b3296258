"""C++ hosts and callers on a real node, alone and beside Python's. The program is cpp/main.cc.

In this module `Client.host` starts a C++ host, so the tests that it imports check that host against Python's behaviour.
"""

import contextlib
import json
import logging
import os
import re
import subprocess
import threading
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field
from datetime import UTC, datetime
from typing import Any

import actor_hostile_test
import cpp_client_test
import dlog
import host_test
import operations_test
import pytest
import wire
from capabilities_test import Site, batch_of
from dlog.actors import Actor, create_type
from host_test import GET, Account, Add, Pay, balances, dead_letters, error_of, outcome_of
from node import ROOT, Node
from waiting import PATIENCE_S, eventually

python_host = dlog.Client.host

test_state_and_timers = host_test.test_state_messages_and_timers_commit_together_and_outlive_the_host
test_bad_messages = host_test.test_bad_messages_become_dead_letters_and_the_actor_continues
test_rejected_output = host_test.test_output_that_the_broker_rejects_fails_only_its_message
test_open_transaction = host_test.test_a_message_waits_for_an_open_transaction_on_its_row
test_lost_messages = host_test.test_a_shard_fails_if_its_mailbox_has_lost_messages
test_acls = host_test.test_a_host_needs_only_the_documented_acls_and_survives_forbidden_output
test_failover = host_test.test_hosts_continue_on_a_mirror_after_a_failover
test_no_privileges = operations_test.test_a_message_waits_while_its_host_may_write_nothing
test_unusual_keys = actor_hostile_test.test_keys_that_resemble_those_of_kafka_connect_are_ordinary_keys
test_forged_headers = actor_hostile_test.test_forged_headers_do_not_restart_the_shard
test_forged_supervisor = actor_hostile_test.test_a_forged_supervisor_does_not_make_a_host_write_to_another_topic

pytestmark = pytest.mark.full
PIPES = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "text": True}


def forward(lines):
    for line in lines:
        logging.getLogger("dlog.actors").warning("%s", line.rstrip())


@pytest.fixture(autouse=True)
def cpp_hosts(cpp_actors, monkeypatch):
    @contextlib.contextmanager
    def host(client, actor, name, *, exit_code=0, **options):
        kind = actor if isinstance(actor, str) else actor.__name__
        command = [cpp_actors, "host", client._config.bootstrap, kind, name, json.dumps(options)]
        with subprocess.Popen(command, stderr=subprocess.PIPE, **PIPES) as process:
            reader = threading.Thread(target=forward, args=[process.stderr])
            reader.start()
            try:
                if (line := process.stdout.readline()) != "ready\n" and not exit_code:
                    raise dlog.UsageError(line)
                yield process
                process.stdin.close()
                assert process.wait(PATIENCE_S) == exit_code
            finally:
                process.kill()
                reader.join()

    def start(*arguments, **options):
        """Like a Python host, it starts when it is created."""
        stack = contextlib.ExitStack()
        stack.process = stack.enter_context(host(*arguments, **options))
        return stack

    monkeypatch.setattr(dlog.Client, "host", start)


@pytest.fixture
def call(cpp_actors, node, name):
    """Calls the actor "ann" from C++. Returns the reply, or an error's kind, text and is_unknown."""

    def call(method, type, body, **options):
        request = {"method": method, "type": name, "key": "ann", "message": {"type": type, "body": body}}
        print(json.dumps(request | options), file=process.stdin, flush=True)
        return json.loads(process.stdout.readline())

    with subprocess.Popen([cpp_actors, "call", node.address], **PIPES) as process:
        yield call
    assert process.returncode == 0


def test_a_cpp_caller_gets_replies_and_errors_from_a_python_host(client, name, call):
    assert call("ask", "Get", {})["kind"] == "bad request"
    with python_host(client, Account, name, partitions=2):
        assert call("request", "Add", {"amount": 1}) == list(range(1, 51))
        assert call("tell", "Add", {"amount": 2}) is None
        client.admin.create_topic(f"{name}.replies.own", partitions=1)
        assert call("ask", "Get", {}, reply_to=f"{name}.replies.own") == 52
        rejected = call("ask", "Pay", {"amount": 53, "to": "bob"})
        assert rejected == {"kind": "rejected", "text": "insufficient funds", "is_unknown": False}
        assert call("ask", "Throw", {})["text"] == "failed: RuntimeError: boom"
        assert call("ask_text", "Get", {})["kind"] == "misfit"
        for invalid in ({"key": ""}, {"reply_to": "other"}):
            assert call("ask", "Get", {}, **invalid)["kind"] == "bad request"
    assert call("ask", "Get", {}, timeout_ms=100)["kind"] == "timed out"


def test_a_cpp_caller_takes_only_the_reply_with_its_position(client, name, call):
    create_type(client, name, 1)
    with ThreadPoolExecutor(1) as pool:
        reply = pool.submit(call, "ask", "Get", {})
        (request,) = eventually(lambda: list(client.consume(name)))
        key = dict(request.headers())["actor-request"]
        for value, headers in enumerate([{}, {"actor-position": "0/1"}, {"actor-position": "0/0"}]):
            client.produce(f"{name}.replies", {"ok": value}, key, headers=headers)
        assert reply.result() == 2


def test_a_host_does_not_copy_a_flood_of_headers(client, node, name):
    create_type(client, name, 1)
    flood = batch_of("ann", '{"Add":{"amount":1}}', (("", ""),) * 100_001)
    for host, balance in ((dlog.Client.host, 0), (python_host, 1)):
        with wire.Connection(int(node.address.rpartition(":")[2])) as sender:
            eventually(lambda: sender.produce(name, 0, flood)[0], equals=0)
        with host(client, Account, name):
            assert client.actor(name, "ann").ask(GET) == balance
    ((_, headers),) = eventually(lambda: dead_letters(client, name))
    assert b"100,000 headers" in headers["actor-error"] and "" not in headers


def test_a_cpp_caller_waits_while_the_mailbox_is_full(client, name, call):
    create_type(client, name, 1)
    assert [call("tell", "Add", {"amount": 1}, max_lag=2) for _ in range(2)] == [None, None]
    error = call("tell", "Add", {"amount": 1}, max_lag=2, timeout_ms=0)
    assert (error["kind"], error["is_unknown"]) == ("full", False) and "lags by 2" in error["text"]
    with client.host(Account, name):
        assert call("ask", "Add", {"amount": 1}, max_lag=2) == 3


@dataclass
class Point:
    x: float
    label: str | None


class Values(Actor):
    flag: bool = False
    count: int = 0
    ratio: float = 0.0
    text: str = ""
    maybe: int | None = None
    at: datetime = datetime(1970, 1, 1, tzinfo=UTC)
    points: list[Point] = field(default_factory=list)
    totals: dict[str, int] = field(default_factory=dict)
    anything: Any = None

    def on_message(self, type, body):
        vars(self).update(SAMPLE if type == "Set" else {})
        return all(getattr(self, name) == value for name, value in SAMPLE.items())


SAMPLE = {
    "flag": True,
    "count": -(2**63),
    "ratio": 0.1 + 0.2,
    "text": 'é\u2028"\\\n\U0001f600',
    "maybe": None,
    "at": datetime(2030, 1, 2, 3, 4, 5, 678901, tzinfo=UTC),
    "points": [Point(1e300, None), Point(2.0, "b")],
    "totals": {"": 2**53 + 1},
    "anything": {"list": [None, 1.5, "x"]},
}


def test_fields_pass_between_the_languages_unchanged_and_a_misfit_is_an_error(client, name):
    ann, bob = client.actor(name, "ann"), client.actor(name, "bob")
    with python_host(client, Values, name, partitions=1):
        ann.ask({"Set": {}})
    with client.host(Values, name):
        values = ann.ask(GET)
        bob.ask({"Values": values})
        for misfit in ({"count": 2**63}, {"count": 1.5}, {"flag": None}, {"at": "2030-01-01T00:00:00"}):
            code, text = error_of(bob, {"Values": values | misfit})
            assert code == "undecodable" and next(iter(misfit)) in text
        assert error_of(bob, {"Other": {}})[0] == "unknown-message"
    with python_host(client, Values, name):
        assert (ann.ask(GET), bob.ask(GET)) == (True, True)


def test_state_is_upgraded_and_newer_or_damaged_state_is_kept(client, name):
    ann, bob = client.actor(name, "ann"), client.actor(name, "bob")
    with python_host(client, Account, name, partitions=1):
        ann.ask(Add(3))
    for _ in range(2):
        with client.host("Newer", name):
            assert ann.ask(GET) == 300
    client.execute(f"ALTER TABLE {name}_state SET (schema.validation = false)")
    client.produce(f"{name}_state", {"balance": "many"}, "bob")
    with client.host(Account, name):
        assert "the state has version 2" in error_of(ann, GET)[1]
        assert "row is invalid" in error_of(bob, Add(1))[1]
    rows = client._look_up(f"SELECT actor_version, balance, cents FROM {name}_state WHERE actor_id = 'ann'")
    assert rows == [(2, 3, 300)]


def test_a_host_does_not_start_on_a_column_of_another_type(client, name):
    create_type(client, name, 1)
    client.execute(f"ALTER TABLE {name}_state ADD COLUMN balance INTEGER")
    with pytest.raises(dlog.UsageError, match="needs a column of type BIGINT"):
        client.host(Account, name)


def test_a_handler_that_never_returns_fails_while_others_continue(client, name):
    with client.host(Account, name, partitions=1, exit_code=-9) as host:
        stuck = client.actor(name, "stuck").request({"Hang": {}})
        assert client.actor(name, "ann").ask(Add(1)) == 1
        assert "use ActorContext::tell" in error_of(client.actor(name, "ann"), {"Ask": {}})[1]
        host.process.kill()
    with client.host(Account, name, attempts=1, timeout=1):
        assert "did not return within 1000 ms" in str(stuck.exception())
    with client.host(Account, name):
        assert client.actor(name, "stuck").ask(Add(5)) == 5


def test_a_host_with_too_many_hanging_handlers_stops_and_loses_nothing(client, name):
    create_type(client, name, 8)
    futures = [client.actor(name, str(key)).request({"Hang": {}}) for key in range(1500)]
    with client.host(Account, name, attempts=1, timeout=1, exit_code=1) as host:
        assert "restart the process" in host.process.stdout.readline()
    with python_host(client, Account, name):
        assert set(map(outcome_of, futures)) == {"failed"}


def test_a_record_that_exceeds_the_request_limit_fails_only_its_message(client, name):
    client.admin.create_topic(f"{name}-out", partitions=1)
    ann = client.actor(name, "ann")
    with client.host(Account, name, partitions=1):
        assert "exceeds 16 MiB" in error_of(ann, {"Emit": {"topic": f"{name}-out", "size": 101 << 20}})[1]
        assert ann.ask(Add(1)) == 1


def test_a_host_continues_after_its_node_was_killed():
    with (
        Node() as node,
        dlog.connect(node.bootstrap, timeout=PATIENCE_S) as client,
        client.host(Account, "bank", partitions=1),
    ):
        assert client.actor("bank", "ann").ask(Add(1)) == 1
        node.kill()
        node.start()
        assert [client.actor("bank", key).ask(Add(1)) for key in ("ann", "bob")] == [2, 1]


def test_python_takes_over_the_queue_and_the_timers_of_a_killed_cpp_host(client, name):
    ann = client.actor(name, "ann")
    with client.host(Account, name, partitions=1, exit_code=-9) as host:
        ann.ask(Add(10))
        futures = [ann.request(message) for message in ({"Hang": {}}, Pay(3, "bob"), {"Later": 0.1})]
        queued = f"SELECT json_array_length(actor_runtime, 'queue') FROM {name}_state"
        eventually(lambda: client._look_up(queued), equals=[(3,)])
        host.process.kill()
    with python_host(client, Account, name):
        assert list(map(outcome_of, futures)) == ["failed", None, None]
        eventually(lambda: balances(client, name), equals={"ann": 1008, "bob": 3})


def test_a_message_that_ends_the_process_becomes_a_dead_letter(node, client, name):
    create_type(client, name, 1)
    futures = [client.actor(name, "ann").request(message) for message in (Add(1), {"Exit": {}}, Add(1))]
    for _ in range(4):
        with client.host(Account, name, attempts=1, session_timeout=120, exit_code=9) as host:
            host.process.wait(PATIENCE_S)
        host_test.evict_dead_host(node, client, name)
    with client.host(Account, name, attempts=1, session_timeout=120):
        assert (futures[0].result(), futures[2].result()) == (1, 2)
        assert "process ended" in str(futures[1].exception())
        eventually(lambda: client._look_up(f"SELECT starts FROM {name}_shards"), equals=[(0,)])


@pytest.mark.parametrize(("strategy", "restarted"), enumerate(["b", "abc", "bc"]))
def test_a_cpp_supervisor_restarts_python_children(client, name, strategy, restarted):
    children = f"{name}_children"
    restarts = f"SELECT actor_id FROM {children}_state WHERE actor_runtime->>'restarts' IS NOT NULL ORDER BY 1"
    with (
        python_host(client, Account, children, partitions=1),
        client.host(Account, name, partitions=1, strategy=strategy),
    ):
        for key in "abc":
            client.actor(name, "root").ask({"Spawn": {"type": children, "key": key}})
        eventually(lambda: len(balances(client, children)), equals=3)
        assert error_of(client.actor(children, "b"), {"Throw": {}})[0] == "failed"
        failures = f"SELECT json_array_length(actor_runtime, 'failures') FROM {name}_state"
        eventually(lambda: client._look_up(failures), equals=[(2,)])
        client.actor(children, "a").ask(GET)
        eventually(lambda: "".join(key for (key,) in client._look_up(restarts)), equals=restarted)
    assert dead_letters(client, name) == []


def test_the_example_of_the_guide_prints_what_it_shows(node, prefix, tmp_path):
    (example,) = re.findall(r"(?ms)^```cpp\n(.*?)^```", (ROOT / "docs/guides/sql/actors.md").read_text())
    (tmp_path / "main.cc").write_text(example)
    project = (ROOT / "tests/features/actors/cpp/CMakeLists.txt").read_text()
    (tmp_path / "CMakeLists.txt").write_text(project.replace(" patterns.cc", ""))
    program = cpp_client_test.build(tmp_path, prefix) / "actors"
    assert subprocess.check_output([program, node.address], text=True, timeout=2 * PATIENCE_S) == "70\n"


def test_a_cpp_host_that_may_not_commit_stops_instead_of_keeping_its_shards(own_node):
    host_test.forbid_transactions(own_node)
    with own_node.connect(timeout=PATIENCE_S).host(Account, "bank", partitions=1, exit_code=1) as host:
        assert "needs write on bank.shard.*" in host.process.stdout.readline()


def test_a_cpp_caller_presents_a_capability(cpp_actors, tmp_path):
    def ask(token, **options):
        call = {"method": "ask", "type": "bank", "key": "ann", "message": {"type": "Add", "body": {"amount": 1}}}
        environment = os.environ | {"ACTORS_TOKEN_FILE": site.file(token)}
        command = [cpp_actors, "call", site.address]
        return subprocess.check_output(command, input=json.dumps(call | options), env=environment, text=True).strip()

    site, replies = Site(tmp_path), "bank.replies.ann"
    with (site.start() as node, dlog.connect(node.bootstrap, timeout=PATIENCE_S) as owner,
          owner.host(Account, "bank", partitions=1)):
        owner.admin.create_topic(replies, partitions=1)
        token = site.issue("--actor", "bank/ann", "--replies", replies)
        assert ask(token, reply_to=replies) == "1"
        assert site.run("actor", "ask", "bank", "ann", "Get", "--reply-to", replies, token=token) == "1"
        assert "must start with" in site.run("actor", "ask", "bank", "ann", "Get", "--reply-to", "bank", code=2)
        assert "does not permit the key" in ask(token, reply_to=replies, key="bob")
        # This holder may send, but cannot fetch. On a busy machine, a call can time out before it learns that.
        writer = site.issue("--key", "ann")
        eventually(lambda: "Cannot read bank.replies: no permission" in ask(writer, timeout_ms=2000))

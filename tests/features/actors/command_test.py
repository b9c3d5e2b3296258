"""`dlog actor` against Python hosts."""

import concurrent.futures
import json
import operator
import os
import runpy
import subprocess

import pytest
from dlog import partition_for
from dlog.actors import Actor, RejectedError, Supervision, create_type
from node import BINARY, ROOT
from waiting import PATIENCE_S, eventually

ESCAPES = "\x1b[2J\x9b\n"


class Counter(Actor, supervision=Supervision(attempts=1)):
    total: int = 0

    def on_message(self, type, body):
        if type == "Add":
            self.total += body["amount"]
        elif type == "Later":
            self.context.set_timer("tomorrow", 86_400, {"Add": {"amount": 1}})
        elif type == "Echo":
            return body
        elif type == "Reject":
            raise RejectedError(body)
        elif type != "Get":
            raise RuntimeError("boom")
        return self.total


@pytest.fixture
def actor(node):
    def run(*words, code=0, timeout_ms=PATIENCE_S * 1000):
        """Returns the parsed output with --json, the error if the command must fail, and otherwise the output."""
        line = [BINARY, "actor", *words, "--bootstrap", node.address, "--timeout-ms", str(int(timeout_ms))]
        ended = subprocess.run(line, capture_output=True, text=True)
        assert code in (None, ended.returncode), ended
        assert not {"\x1b", "\x9b"} & set(ended.stdout + ended.stderr)
        return json.loads(ended.stdout) if "--json" in words else ended.stdout if code == 0 else ended.stderr

    return run


def test_an_actor_is_called_described_stopped_and_replayed(actor, client, name):
    with client.host(Counter, name, partitions=2, host_id="here"):
        assert actor("tell", name, "ann", "Add", '{"amount": 1}') == f"sent Add to {name}/ann\n"
        assert actor("ask", name, "ann", "Add", '{"amount": 2}') == "3\n"
        assert actor("ask", name, "ann", "Get", "--json") == {"ok": 3}
        actor("stop", name, "ann")
        assert "stopped" in actor("ask", name, "ann", "Add", '{"amount": 4}', code=1)
        ann = actor("describe", name, "ann", "--json")
        assert (ann["state"], ann["runtime"]["stopped"], ann["shard"]["host"]) == ({"total": 3}, True, "here")
        actor("restart", name, "ann")
        # A reply can be visible before its transaction's dead letter, but the next transaction waits for both.
        assert actor("ask", name, "ann", "Get") == "3\n"
        assert actor("replay", name) == "replayed 1 dead letter\n"
        assert actor("replay", name) == "replayed 0 dead letters\n"
        assert actor("ask", name, "ann", "Get") == "7\n"
        eventually(lambda: actor("describe", name, "--json")["status"], equals="running")
    summary = operator.itemgetter("status", "hosts", "lag", "dead_letters")
    eventually(lambda: summary(actor("describe", name, "--json")), equals=("unassigned", 0, 0, 1))


@pytest.mark.full
def test_history_timers_and_untrusted_text_are_shown_safely(actor, client, name):
    key = f"it's \"{ESCAPES}"
    with client.host(Counter, name, partitions=2):
        for message, amount in (("Get", 0), ("Add", 1), ("Get", 0), ("Add", 2), ("Get", 0)):
            actor("ask", name, key, message, json.dumps({"amount": amount}))
        history = actor("describe", name, key, "--history", "--json")
        assert [change["state"] for change in history] == [{"total": 0}, {"total": 1}, {"total": 3}]
        assert actor("describe", name, key, "--history", "--limit", "1").split()[5:] == ['{"total":3}']
        actor("ask", name, key, "Later")
        assert "tomorrow at 2" in actor("describe", name, key)
        assert actor("describe", name, "nobody", "--json")["state"] is None
        assert json.loads(actor("ask", name, key, "Echo", json.dumps([ESCAPES, 10**30]))) == [ESCAPES, 10**30]
        assert actor("ask", name, key, "Reject", json.dumps(ESCAPES), code=1).count("\n") == 1
        assert actor("ask", name, key, "Throw", "--json", code=1)["error"]["code"] == "failed"
        assert eventually(lambda: actor("replay", name, "--json")["replayed"]) == 1
        eventually(lambda: actor("describe", name, "--json")["dead_letters"], equals=2)


@pytest.mark.full
def test_errors_say_what_to_do_and_create_no_topic(actor, client, name):
    for words in (["ask", name, "ann", "Get"], ["stop", name, "ann"], ["describe", name], ["replay", name]):
        assert "there is no actor type" in actor(*words, code=1)
    assert not [topic for topic in client.admin.topics() if topic.startswith(name)]
    create_type(client, name, 1)
    for words in (["", "Get"], ["ann", "$Stop"], ["ann", '{"Get":{}}'], ["ann", "Add", '1,"Get":2']):
        actor("ask", name, *words, code=2)
    client.execute(f"ALTER TABLE {name}_state SET (schema.validation = false)")
    for row in (b"not JSON", b'{"actor_version":"x"}', b'{"actor_runtime":5}'):
        client.produce(f"{name}_state", row, "bob")
        assert "is invalid" in actor("describe", name, "bob", code=1)
    error = eventually(
        lambda: actor("ask", name, "ann", "Get", code=None, timeout_ms=1000), until=lambda text: "no reply" in text
    )
    assert f"no host of {name} is running" in error and "the outcome is unknown" in error


@pytest.mark.full
def test_the_shard_of_a_dead_host_is_not_running_and_its_lag_counts_messages(actor, client, name):
    create_type(client, name, 2)
    rows = "(0, 0, 'gone:1', 'running', NULL), (1, 0, 'gone:1', 'failed', 'messages were lost')"
    client.execute(f"INSERT INTO {name}_shards (shard, next_offset, host, status, error) VALUES {rows}")
    client.produce_transactional(name, {"Get": {}}, "ann")
    shards = actor("describe", name, "--json")["shards"]
    assert [(one["status"], one["error"]) for one in shards] == [("unassigned", None), ("failed", "messages were lost")]
    assert shards[partition_for("ann", 2)]["lag"] == 1
    assert "1 failed, 1 unassigned" in actor("list")
    client.execute(f"CREATE MATERIALIZED VIEW {name}_view AS SELECT count(*) AS n FROM {name}_state")
    listed = actor("list", "--all", "--json")
    assert name in [one["name"] for one in listed["types"]]
    assert {f"{name}:1", f"{name}_view"} <= {one["name"] for one in listed["node"]}


@pytest.mark.full
def test_concurrent_replays_and_an_expired_position_repeat_no_dead_letter(actor, node, client, name):
    create_type(client, name, 2)
    kept = {"actor-origin": b"first", "trace": b"7"}
    headers = {"actor-request": "1", "actor-reply-to": "x", "actor-error": "e", "actor-attempts": "3", **kept}
    keys = [f"k{number}" for number in range(30)]
    for key in keys:
        client.produce(f"{name}.dead", {"Echo": "x" * 100_000}, key, headers=headers)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        list(pool.map(lambda _: actor("replay", name, code=None), range(3)))
    actor("replay", name)
    subprocess.run([BINARY, "group", "delete", f"{name}.replay", "-b", node.address], check=True)
    assert actor("replay", name, "--json")["replayed"] == 0
    eventually(lambda: sorted(record.key().decode() for record in client.consume(name)), equals=sorted(keys))
    assert all(dict(record.headers()) == kept for record in client.consume(name))


def test_a_replay_passes_the_letters_that_it_must_leave(actor, client, name):
    create_type(client, name, 1)
    client.admin.alter_settings(name, {"max.message.bytes": "2000"})
    eventually(lambda: client.admin.settings(name)["max.message.bytes"], equals="2000")
    # The mailbox accepts each of the 900-byte messages, but not three in one batch.
    sizes = {"a": 900, "large": 3000, "b": 900, "c": 900, "d": 900, "empty": None, "e": 1}
    for key, size in sizes.items():
        headers = {"actor-origin": f"{key}{ESCAPES}", "actor-error": "why"}
        client.produce(f"{name}.dead", size and {"Echo": "x" * size}, key, headers=headers)

    def records(topic: str) -> list[tuple]:
        return [(one.key().decode(), one.value(), one.headers(), one.timestamp()) for one in client.consume(topic)]

    letters = records(f"{name}.dead")
    error = actor("replay", name, code=1)
    assert "left 2 dead letters" in error and "MESSAGE_TOO_LARGE" in error and "has no value" in error
    eventually(lambda: records(f"{name}.dead"), equals=[letters[1], letters[5]])
    eventually(lambda: [one[0] for one in records(name)], equals=list("abcde"))
    client.admin.alter_settings(name, {"max.message.bytes": "9000"})
    eventually(lambda: actor("replay", name, "--json", code=1)["left"], equals=1)
    eventually(lambda: [one[0] for one in records(name)], equals=[*"abcde", "large"])
    eventually(lambda: records(f"{name}.dead"), equals=[letters[5]])


@pytest.mark.full
def test_the_commands_of_the_guide_do_what_it_says(own_node, tmp_path):
    console = runpy.run_path(str(ROOT / "tests/system/docs/console.py"))
    section = (ROOT / "docs/guides/sql/actors.md").read_text().partition("## Command line")[2]
    steps = console["steps"](section.partition("-->")[2].partition("\n## ")[0])
    assert steps
    environment = os.environ | {"PATH": f"{BINARY.parent}:{os.environ['PATH']}", "DLOG_BOOTSTRAP": own_node.address}
    with own_node.connect(timeout=PATIENCE_S).host(Counter, "counters", partitions=1, host_id="app-1") as host:
        eventually(lambda: host.shards)
        for command, expected in steps:
            printed = console["run"](command, tmp_path, environment)
            assert console["matches"](expected, printed), f"$ {command}\n{printed}"

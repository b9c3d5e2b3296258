"""Session types, reactive streams, stages and flocks in C++, together with Python callers and hosts."""

import contextlib
import json
import random
import subprocess

import pytest
from dlog.actors import ActorError, RejectedError, create_type, stages
from dlog.actors.flocks import Flock, deploy
from dlog.actors.stages import Current
from flocks_test import Diary
from host_test import dead_letters, run_dlog
from reactive_test import fill
from waiting import PATIENCE_S, eventually


class Program(subprocess.Popen):
    """A command of cpp/patterns.cc."""

    def __init__(self, program, node, *words):
        command = [program, "patterns", node.address, *words]
        super().__init__(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, bufsize=1)

    def read(self):
        return self.stdout.readline().rstrip("\n")

    def ask(self, word):
        print(word, file=self.stdin)
        return self.read()

    def ready(self):
        assert self.read() == "ready"
        return self

    def finish(self):
        """Ends the input, and returns the remaining output."""
        self.stdin.close()
        lines = self.stdout.read().splitlines()
        assert self.wait(PATIENCE_S) == (1 if lines and lines[-1].startswith("error: ") else 0), lines
        return lines


@pytest.fixture
def cpp(cpp_actors, node):
    with contextlib.ExitStack() as stack:

        def start(*words, node=node):
            program = stack.enter_context(Program(cpp_actors, node, *words))
            stack.callback(program.kill)
            return program

        yield start


def events(client, flock, member):
    return client.actor(f"{flock}_diary", member).ask({"Events": {}})


def test_a_caller_and_its_dual_run_a_protocol_to_its_end(cpp, client, name):
    cpp("host", "cart", name).ready()
    assert cpp("shop", name, "ann").finish() == [
        "this channel has been consumed: use the one that its step returned, or resume the session",
        "total 1",
        "total 3",
        f"out of order: the session of {name}/ann is at turn 5, and the message is for another; resume it",
        "the actor does not follow this protocol: it sent nothing more after Open",
        "receipt 3",
    ]
    ended = f"error: out of order: the session of {name}/ann has ended, and cannot accept Open"
    assert cpp("shop", name, "ann").finish() == [ended]
    query = f"SELECT session->>'step' AS step, sum FROM {name}_state"
    eventually(lambda: client.query_sql(query).rows(), equals=[{"step": "Open/Buy/Total/Receipt", "sum": 3}])


def test_an_actor_accepts_only_prefixes_of_its_protocol(cpp, client, name):
    cpp("host", "cart", name).ready()
    allowed = {"": ["Open"], "Open": ["Add", "Back", "Buy"], "Open/Buy/Total/Receipt": []}
    choose = random.Random(1).choice
    carts = {key: client.actor(name, key) for key in "abcdefgh"}
    sent = [(choose("abcdefgh"), choose(["Open", "Add", "Back", "Buy"]), choose([-1, 1, 2])) for _ in range(200)]
    replies = [carts[key].request({kind: {"price": price}}) for key, kind, price in sent]
    model = dict.fromkeys(carts, ("", 0, 0))
    for (key, kind, price), reply in zip(sent, replies, strict=True):
        step, turn, total = model[key]
        if kind not in allowed[step] or (kind, price) == ("Add", -1):
            expected = "negative price" if kind in allowed[step] else " or ".join(allowed[step]) or "has ended"
            with pytest.raises(RejectedError, match=expected):
                reply.result()
            continue
        total = {"Add": total + price, "Back": 0}.get(kind, total)
        step = "" if kind == "Back" else "Open/Buy/Total/Receipt" if kind == "Buy" and total else "Open"
        model[key] = (step, turn + 1, total)
        assert (reply.result()["step"], reply.result()["turn"]) == (step, turn + 1)
        if kind == "Add":
            assert reply.result()["replies"] == [{"type": "Total", "body": {"sum": total}}]
    assert {step for step, _, _ in model.values()} == allowed.keys()


@pytest.mark.full
def test_a_session_continues_after_a_timeout_and_the_kill_of_both_sides(cpp, client, name):
    def added():
        return sum(b"Add" in record.value() for record in client.consume(name))

    host = cpp("host", "cart", name).ready()
    caller = cpp("timeout", name, "ann").ready()
    host.kill()
    host.wait()
    while added() < 2:
        assert caller.ask("add") == "failed"
    caller.kill()
    cpp("host", "cart", name).ready()
    assert cpp("resume", name, "ann").finish() == ["receipt 5"]
    assert cpp("resume", name, "ann").finish() == ["elsewhere"]


@pytest.mark.full
def test_a_failed_or_aborted_step_leaves_the_session_unchanged(cpp, client, name):
    def error(message):
        with pytest.raises((ActorError, RejectedError)) as caught:
            cart.ask(message)
        return str(caught.value)

    cpp("host", "cart", name).ready()
    cart = client.actor(name, "ann")
    opened = cart.ask({"Open": {}})
    assert "a responder that it had consumed" in error({"Add": {"price": 13}})
    assert "price" in error({"Add": {"price": "free"}})
    assert "is at turn 1" in error({"Add": {"price": 1, "$turn": "1"}})
    assert "Total" in error({"Total": {"sum": 1}})
    assert cart.ask({"SessionStatus": {}}) == opened
    cart.ask({"Abort": {}})
    assert error({"Buy": {}}) == "aborted: closed"
    for step in ("Open/Steal", "Open/Buy"):
        client.execute(f"UPDATE {name}_state SET session = %s", [json.dumps(opened | {"step": step})])
        assert f"does not have the stored step {step}" in error({"Buy": {}})


@pytest.mark.full
@pytest.mark.parametrize("group", ["", "readers"])
def test_a_publisher_sends_only_what_was_requested(cpp, client, name, group):
    fill(client, name, range(10))
    printer = cpp("print", name, group and name).ready()
    assert [printer.ask(2), printer.read(), printer.ask(1)] == ["0", "1", "2"]
    assert "§3.9" in printer.ask(0)
    assert printer.finish() == []
    printer = cpp("print", name, group and name).ready()
    assert [printer.ask(f"{2**63 - 1} {2**63 - 1}"), *(printer.read() for _ in range(9))] == list("0123456789")
    assert printer.finish() == ["the publisher was destroyed"]


@pytest.mark.full
def test_a_subscriber_without_demand_takes_part_in_a_rebalance(cpp, client, name):
    def shares():
        members = client.admin.kafka.describe_consumer_groups([name])[name].result().members
        return sorted(len(each.assignment.topic_partitions) for each in members)

    fill(client, name, range(10))
    first = cpp("print", name, name).ready()
    assert first.ask(1) == "0"
    second = cpp("print", name, name).ready()
    eventually(shares, equals=[0, 1])
    second.finish()
    eventually(shares, equals=[1])
    value = 0
    while value != 9:  # Nothing has been acknowledged, so a rebalance returns to the start.
        previous, value = value, int(first.ask(1))
        assert value in (0, previous + 1)


@pytest.mark.full
def test_a_failed_subscriber_commits_only_what_it_has_written(cpp, client, name):
    fill(client, name, [*range(20), "x", 21])
    assert name + "_copy" in cpp("pump", name, name + "_copy", "topic").finish()[-1]
    fill(client, name + "_copy", [])
    assert cpp("pump", name, name + "_copy", "topic").finish() == ["ready", "error: cannot convert an item: stoi"]
    eventually(lambda: client.admin.group_offsets(name), equals={(name, 0): 20})
    eventually(lambda: [int(record.value()) for record in client.consume(name + "_copy")], equals=list(range(20)))


@pytest.mark.full
def test_a_stream_follows_the_lag_of_a_mailbox_through_stages_in_both_languages(cpp, client, name):
    client.admin.create_topic(name + "_in", partitions=1)
    with client.producer() as producer:
        for number in range(50):
            producer.send(name + "_in", str(number), "k")
    assert cpp("pump", name + "_in", name, "mailbox").finish()[0].startswith("error: ")
    for suffix in ("", "_odd"):
        create_type(client, name + suffix, 1)
    pump = cpp("pump", name + "_in", name, "mailbox").ready()
    eventually(lambda: client.admin.group_offsets(name + "_in"), equals={(name + "_in", 0): 20})
    assert client.admin.offsets(name) == {0: 20}
    with client.host(stages.map(lambda n: n + 1, to=name + "_odd"), name + "_python", partitions=1):
        cpp("host", "stages", name).ready()
        expected = 1000 + sum(n * n + 1 for n in range(0, 50, 2))
        eventually(lambda: client.actor(name + "_sum", "k").ask(Current()), equals=expected)
    eventually(lambda: client.admin.group_offsets(name + "_in"), equals={(name + "_in", 0): 50})
    assert pump.finish() == ["50"]


@pytest.mark.full
def test_hosts_in_both_languages_continue_the_leases_of_members_in_both(cpp, client, name):
    flock = Flock(client, name)
    host = cpp("host", "flock", name).ready()
    cpp("host", "diary", name).ready()
    ann, dead = (cpp("member", name, "ann", "3600").ready(), cpp("member", name, "dead", "3").ready())
    assert "the name is in use" in cpp("member", name, "ann", "3600").read()
    with flock.join("bob", 1, lease=3600):
        dead.kill()
        eventually(lambda: events(client, name, "dead"), equals=["joined 7", "expired"])
        eventually(lambda: ann.ask("members"), equals='{"ann":7,"bob":1}')
        assert ann.ask("state") == "held"
        host.finish()
        with flock.host():
            ann.finish()
            eventually(lambda: events(client, name, "ann"), equals=["joined 7", "left"])
            cat = cpp("member", name, "cat", "3600").ready()
        cpp("host", "flock", name).ready()
    eventually(lambda: events(client, name, "bob"), equals=["joined 1", "left"])
    assert cat.ask("undeploy") == "done"

    def renewed():
        client.actor(name, "cat").ask({"Renew": {"session": cat.ask("session")}})
        return events(client, name, "cat")

    eventually(renewed, equals=["joined 7", "undeployed"])
    assert dead_letters(client, name) == []


@pytest.mark.full
def test_a_lease_is_uncertain_without_a_host_and_lost_after_its_end(cpp, client, name):
    host = cpp("host", "flock", name).ready()
    member = cpp("member", name, "ann", "3").ready()
    host.finish()
    eventually(lambda: member.ask("state"), until=lambda state: state != "held")
    client.actor(name, "ann").tell({"Leave": {"session": member.ask("session")}})
    cpp("host", "flock", name).ready()
    eventually(lambda: member.ask("state"), equals="lost")


@pytest.mark.full
def test_a_member_leaves_while_a_deployed_type_is_forbidden(cpp, own_node):
    client = own_node.connect(timeout=PATIENCE_S)
    flock, admin = (Flock(client, "fleet"), ["--bootstrap", f"unix:{own_node.directory}/data/dlog.sock"])
    everything = ["--topic=*", "--group=*", "--transactional-id=*", "--cluster"]
    run_dlog("acl", "add", *admin, "--allow=ANONYMOUS", "--operation=all", *everything)
    denial = [*admin, "--deny=ANONYMOUS", "--operation=write", "--topic=fleet_diary"]
    host = cpp("host", "flock", "fleet", node=own_node).ready()
    with deploy(flock, Diary, "fleet_diary", partitions=1):
        with flock.join("ann", 1, lease=3600):
            run_dlog("acl", "add", *denial)
            host.finish()  # A new host has not cached the privilege.
            cpp("host", "flock", "fleet", node=own_node).ready()
        eventually(flock.members, equals={})
        run_dlog("acl", "delete", *denial)
        eventually(lambda: events(client, "fleet", "ann"), equals=["joined 1", "left"])
        eventually(lambda: client.query_sql("SELECT actor_id FROM fleet_state").rows(), equals=[])
    assert dead_letters(client, "fleet") == []

"""The pure shard machine against a model of the broker, under seeded faults.

The model commits a transaction atomically, or not at all, and checks its conditions. The faults are crashes, lost
commits, lost responses, handlers that are slow, throw, hang or end the process, output that the broker rejects, and SQL
updates. Each run ends without faults, and must then reach a state in which every message has had exactly one effect.
"""

import collections
import json
import logging
import math
import random
from dataclasses import field

import pytest
from dlog import partition_for
from dlog.actors import Actor, RejectedError, Supervision, _cell, _shard
from dlog.actors._actor import Behavior
from dlog.actors._shard import FailureHistory, Progress, Settings, Shard, blame, open_record

SHARDS = 2


@pytest.fixture(autouse=True)
def quiet(caplog):
    caplog.set_level(logging.ERROR, "dlog.actors")


class World:
    """The topics of the type "t", and the time."""

    def __init__(self, actor, seed=0, actors_max=3):
        self.random = random.Random(seed)
        self.now = 1_000_000
        self.fault_rate = 0
        self.behavior = Behavior(actor)
        self.mailbox = [[] for _ in range(SHARDS)]
        self.topics = collections.defaultdict(list)
        self.rows, self.progress, self.offset = {}, {}, 0
        self.hosts = [Driver(self, shard, actors_max) for shard in range(SHARDS)]

    def happens(self, weight=1):
        return self.random.random() < self.fault_rate * weight

    def send(self, key, message, headers=(), shard=None):
        shard = partition_for(key, SHARDS) if shard is None else shard
        self.mailbox[shard].append((key.encode(), json.dumps(message).encode(), list(headers)))

    def row(self, key):
        return json.loads(self.rows[key][1]) if key in self.rows else {}

    def put(self, key, text):
        self.offset += 1
        self.rows[key] = (self.offset, text, None)
        if text is None:
            del self.rows[key]
        return self.offset

    def apply(self, shard, commit):
        self.progress[shard] = json.loads(commit.progress)
        for _, output in commit.outputs:
            if output.topic == "t":
                self.mailbox[partition_for(output.key, SHARDS)].append((output.key, output.value, output.headers))
            else:
                self.topics[output.topic].append(output)
        return {key: self.put(key, value and value.decode()) for key, (_, value) in commit.rows.items()}

    def step(self):
        self.now += self.random.randrange(40)
        self.random.choice(self.hosts).step()

    def settle(self):
        self.fault_rate = 0
        for _ in range(20_000):
            self.step()
            positions = [self.progress.get(shard, {}).get("next_offset") for shard in range(SHARDS)]
            is_read = positions == list(map(len, self.mailbox))
            if is_read and not any('"actor_due"' in text for _, text, _ in self.rows.values()):
                return
        raise AssertionError(f"the shards do not finish: {self.progress}")

    def dead_letters(self):
        return [(each.key.decode(), dict(each.headers)["actor-error-code"].decode()) for each in self.topics["t.dead"]]


class Driver:
    """Does what a host's threads do, in a random interleaving."""

    def __init__(self, world, number, actors_max):
        self.world, self.number = world, number
        behavior = world.behavior
        self.settings = Settings("t", number, SHARDS, "host", behavior.supervision, behavior.initial, actors_max, 500)
        self.crash()

    def crash(self):
        self.shard, self.history, self.is_new = None, FailureHistory(), True

    def start(self):
        progress = Progress(**self.world.progress.get(self.number, {}))
        progress.starts += self.is_new and progress.status == "running"
        self.offset, self.jobs, self.is_new = progress.next_offset, [], False
        self.shard = Shard(self.settings, progress, self.history, len(self.world.mailbox[self.number]))
        self.world.apply(self.number, commit := self.shard.prepare(self.world.now))
        self.shard.committed(commit, {})

    def step(self):
        world = self.world
        if world.happens(0.3):
            self.crash()
        if self.shard is None:
            self.start()
        shard = self.shard
        for record in world.mailbox[self.number][self.offset :][: min(shard.capacity(), world.random.randrange(12))]:
            shard.receive(open_record(self.settings, self.offset, *record))
            self.offset += 1
        shard.tick(world.now)
        if limit := shard.scan_limit(world.now):
            own = [key for key in world.rows if partition_for(key, SHARDS) == self.number]
            due = sorted((world.row(key)["actor_due"], key) for key in own if "actor_due" in world.row(key))
            shard.scanned(world.now, [(key, time) for time, key in due[:limit]], limit)
        shard.load(world.now, shard.missing(), world.rows)
        if self.work() and (commit := shard.prepare(world.now)) and (world.random.random() < 0.7 or self.work()):
            self.write(commit)

    def work(self):
        """Returns False if a handler has ended the process."""
        world = self.world
        for _ in range(world.random.randrange(1, 20)):
            if job := self.shard.next_job(world.now):
                if "Kill" in job.text:
                    self.crash()
                    return False
                if "Hang" not in job.text:
                    self.jobs.append((world.now + (300 if world.happens(3) else 0), job))
            for entry in [entry for entry in self.jobs if entry[0] <= world.now]:
                self.jobs.remove(entry)
                job = entry[1]
                self.shard.finish(world.now, job, world.behavior.run(job.context, job.state, job.text, job.restart))
        return True

    def write(self, commit):
        world, shard, self.shard = self.world, self.shard, None
        if world.happens() or any(world.rows.get(key, (-1,))[0] != row[0] for key, row in commit.rows.items()):
            return
        if any(output.value == b"invalid" for _, output in commit.outputs):
            assert blame(self.history, commit, "a rule", {"out"}, False)
            return
        offsets = world.apply(self.number, commit)
        if not world.happens():
            shard.committed(commit, offsets)
            self.shard = shard


class Account(Actor, supervision=Supervision(attempts=6, backoff=0.02, timeout=1, stall=math.inf)):
    balance: int = 100
    seen: list[int] = field(default_factory=list)

    def on_message(self, type, body):
        context = self.context
        if type == "Receive":
            self.balance += body
            return None
        self.seen.append(body["n"])
        self.balance -= body["amount"]
        context.emit("out", "invalid" if type == "Invalid" else str(body["n"]))
        if type == "Later":
            context.set_timer(f"refund-{body['n']}", body["amount"] / 20, {"Receive": body["amount"]})
        else:
            context.tell("t", body["to"], {"Receive": body["amount"]})
        if type == "Throw" or (type in ("Flaky", "Large") and context.attempt < 3):
            raise RuntimeError("boom")
        if self.balance < 0:
            raise RejectedError("insufficient funds")
        return body["n"]


KINDS = {"Pay": 60, "Later": 10, "Flaky": 8, "Large": 0.5, "Throw": 2, "Hang": 1, "Kill": 0.5, "Invalid": 2}


def run_bank(seed):
    world = World(Account, seed)
    choose, keys, sent, misplaced, deposits = world.random, "abcdefgh", {}, set(), 0
    world.fault_rate = choose.choice([0.01, 0.05])
    for n in range(80):
        key, (kind,) = choose.choice(keys), choose.choices(list(KINDS), list(KINDS.values()))
        body = {"n": n, "to": choose.choice(keys), "amount": choose.randrange(60)}
        body["padding"] = "x" * 300_000 * (kind == "Large")
        sent[n], shard = (key, kind), partition_for(key, SHARDS)
        if world.happens(2):
            misplaced.add(n)
            shard = 1 - shard
        world.send(key, {kind: body}, [("actor-request", b"%d" % n)], shard)
        if world.happens(3) and (row := world.row(key)):
            world.put(key, json.dumps(row | {"balance": row["balance"] + 7}))
            deposits += 7
        for _ in range(choose.randrange(3)):
            world.step()
    world.settle()

    replies = {int(each.key): json.loads(each.value) for each in world.topics["t.replies"]}
    assert len(world.topics["t.replies"]) == len(replies) == len(sent), "each request has one reply"
    done = sorted(n for n, reply in replies.items() if reply == {"ok": n})
    failed = [n for n, reply in replies.items() if reply.get("error", {}).get("code") == "failed"]
    assert all(sent[n][1] in ("Throw", "Hang", "Kill", "Invalid") for n in failed), "only bad messages fail"
    assert all(sent[n][1] in ("Pay", "Later", "Flaky", "Large") for n in done)
    assert sorted(int(dict(each.headers)["actor-request"]) for each in world.topics["t.dead"]) == sorted(failed)
    assert sorted(int(each.value) for each in world.topics["out"]) == done, "each effect happens once"
    for key in keys:
        seen = world.row(key).get("seen", [])
        assert sorted(seen) == [n for n in done if sent[n][0] == key], "each effect happens once"
        assert (ordered := [n for n in seen if n not in misplaced]) == sorted(ordered)
    assert sum(world.row(key).get("balance", 100) for key in keys) == 100 * len(keys) + deposits, "money is conserved"


@pytest.mark.parametrize("seeds", [range(6), pytest.param(range(6, 400), marks=pytest.mark.full)], ids=str)
def test_each_message_has_one_effect_in_order_and_money_is_conserved(seeds, monkeypatch):
    monkeypatch.setattr(_shard, "ENTRY_BYTES_MAX", 256 << 10)
    for seed in seeds:
        monkeypatch.setattr(_cell, "QUEUE_LENGTH_MAX", 3 if seed % 2 else 256)
        try:
            run_bank(seed)
        except Exception as error:
            error.add_note(f"The seed is {seed}.")
            raise


def test_the_model_finds_a_position_that_passes_unprocessed_messages(monkeypatch):
    monkeypatch.setattr(Shard, "_position", property(lambda shard: shard._read_to))
    with pytest.raises(AssertionError, match="one reply|money is conserved"):
        for seed in range(15):
            run_bank(seed)


def family(**policy):
    class Member(Actor, supervision=Supervision(attempts=1, **policy)):
        hooks: int = 0

        def on_restart(self, error):
            self.hooks += 1

        def on_message(self, type, body):
            if type == "Throw":
                raise RuntimeError("boom")
            if type == "Spawn":
                for child in body:
                    self.context.spawn("t", child)
            elif type == "Set":
                self.context.set_timer("alarm", body, {"Throw": {}})
            elif type == "Cancel":
                self.context.cancel_timer("alarm")
            elif type == "Delete":
                self.context.delete()

    return World(Member)


def play(world, *messages):
    for key, name, *body in messages:
        world.send(key, {name: body[0] if body else {}})
        world.settle()


def runtime(world, member):
    values = {key: world.row(key).get("actor_runtime", {}).get(member) for key in world.rows}
    return {key: value for key, value in values.items() if value}


@pytest.mark.parametrize(
    ("strategy", "restarted"), [("one_for_one", "b"), ("one_for_all", "abc"), ("rest_for_one", "bc")]
)
def test_a_supervisor_restarts_the_children_that_its_strategy_names(strategy, restarted):
    world = family(strategy=strategy)
    play(world, ("root", "Spawn", ["a", "b", "c"]), ("b", "Throw"), *[(key, "Ping") for key in "abcabc"])
    assert runtime(world, "restarts") == dict.fromkeys(restarted, 1)
    assert [world.row(key)["hooks"] for key in "abc"] == [int(key in restarted) for key in "abc"]


def test_failures_escalate_to_the_root_which_stops_until_an_operator_restarts_it():
    world = family(intensity=1, period=1e6)
    play(world, ("root", "Spawn", ["mid"]), ("mid", "Spawn", ["a", "b"]), ("a", "Throw"), ("a", "Throw"))
    assert (runtime(world, "stopped"), runtime(world, "restarts")) == ({}, {"mid": 1, "a": 3, "b": 1})
    play(world, ("a", "Throw"), ("a", "Throw"), ("b", "Ping"))
    assert runtime(world, "stopped").keys() == {"root", "mid", "a", "b"}
    assert world.dead_letters()[-1] == ("b", "stopped")
    play(world, ("root", "$Restart"))
    assert runtime(world, "stopped") == {}


def test_failures_outside_the_period_do_not_count():
    world = family(intensity=1, period=10)
    play(world, ("root", "Spawn", ["a"]), ("a", "Throw"))
    world.now += 10_000
    play(world, ("a", "Throw"))
    assert runtime(world, "stopped") == {}


def test_supervision_ignores_strangers_survives_cycles_and_forgets_deleted_children():
    world = family()
    play(world, ("a", "Spawn", ["b"]), ("b", "Spawn", ["a"]), ("a", "$Restart"))
    world.send("a", {"$Stop": {}}, [("actor-sender", b"t/stranger")])
    world.send("c", {"$Spawn": {}}, [("actor-sender", b"t_state/a")])
    play(world, ("b", "Delete"))
    assert (runtime(world, "stopped"), runtime(world, "children"), "b" in world.rows) == ({}, {}, False)
    assert world.dead_letters() == [("c", "undecodable")]


@pytest.mark.parametrize(("hops", "restarts"), [(990, 10), (-1, 0), ("0", 0)])
def test_a_restart_with_a_forged_origin_does_not_circle_forever(hops, restarts):
    world = family()
    play(world, ("a", "Spawn", ["b"]), ("b", "Spawn", ["a"]), ("a", "$Restart", {"origin": "t/x", "hops": hops}))
    assert sum(runtime(world, "restarts").values()) == restarts
    assert world.dead_letters() == [("a", "undecodable")]


def test_idle_actors_leave_memory_and_their_timers_still_fire_unless_cancelled():
    world = family()
    for n in range(100):
        world.send(f"k{n}", {"Set": 30})
    world.send("k0", {"Cancel": {}})
    for _ in range(400):
        world.step()
    assert [(len(host.shard._cells), len(host.shard._alarms)) for host in world.hosts] == [(0, 0)] * SHARDS
    assert world.dead_letters() == []
    world.settle()
    assert sorted(world.dead_letters()) == sorted((f"k{n}", "failed") for n in range(1, 100))

"""Flocks: leases, outages of their hosts, and the messages of a deployment."""

import dataclasses
import json
from datetime import UTC, datetime, timedelta

import dlog
import pytest
from dlog.actors import Actor, Context, handler
from dlog.actors._actor import Behavior
from dlog.actors.flocks import Flock, Joined, Left, _Lease, deploy, undeploy
from host_test import dead_letters, run_dlog
from waiting import PATIENCE_S, eventually


class Harness:
    """Runs one member's actor without a node, at given times. Its lease is 3,000 ms from time 0."""

    def __init__(self, *deployments):
        self.deployments, self.state, self.sent, self.mailbox = list(deployments), None, [], []

        harness = self

        class Lease(_Lease):
            def deployments(self, age_max_s):
                return harness.deployments

        self.behavior = Behavior(Lease)
        assert self.handle(0, Join={"session": "s", "lease_ms": 3000}) == "ok"

    def handle(self, now_ms, **message):
        context = Context("flock", "m", "id", None, 1, now_ms)
        outcome = self.behavior.run(context, self.state, json.dumps(message), None)
        if outcome.code == "ok":
            self.state = None if context._is_deleted else outcome.state
            for output in context._outputs:
                ((kind, body),) = json.loads(output.value).items()
                if output.topic == "flock":
                    self.mailbox.append({kind: body})
                else:
                    self.sent.append((output.topic, body.get("reason", "joined")))
        return outcome.code


def test_a_renewal_that_waits_in_the_mailbox_prevents_expiry():
    harness = Harness("twins")
    harness.handle(3000, Lapse={})
    assert harness.handle(60_000, Renew={"session": "s"}) == "ok"
    harness.handle(70_000, **harness.mailbox.pop())
    assert harness.sent == [("twins", "joined")]


def test_a_late_timer_grants_one_more_lease_but_not_two():
    harness = Harness("twins")
    harness.handle(60_000, Lapse={})
    assert not harness.mailbox
    harness.handle(120_000, Lapse={})
    harness.handle(120_000, **harness.mailbox.pop())
    assert harness.sent == [("twins", "joined"), ("twins", "expired")] and harness.state is None
    assert harness.handle(120_001, Renew={"session": "s"}) == "rejected"


def test_other_sessions_and_early_timers_cannot_end_a_lease():
    harness = Harness("twins")
    assert harness.handle(1, Join={"session": "other", "lease_ms": 3000}) == "rejected"
    assert harness.handle(1, Renew={"session": "other"}) == "rejected"
    harness.handle(1, Leave={"session": "other"})
    harness.handle(1, Lapse={})
    harness.handle(1, **harness.mailbox.pop())
    assert harness.handle(2, Join={"session": "s", "lease_ms": 3000}) == "ok"
    assert harness.sent == [("twins", "joined")]


@pytest.mark.parametrize("change", [{"session": ""}, {"lease_ms": 0}, {"lease_ms": 2**62}, {"data": "x" * 20_000}])
def test_an_invalid_join_is_rejected(change):
    harness = Harness()
    harness.handle(1, Leave={"session": "s"})
    assert harness.handle(2, Join={"session": "s", "lease_ms": 3000, **change}) == "rejected"


def test_a_renewal_applies_the_changes_of_the_deployments_once():
    harness = Harness("a")
    harness.deployments = ["b"]
    for message in ("Renew", "Renew", "Leave", "Leave"):
        harness.handle(1, **{message: {"session": "s"}})
    assert harness.sent == [("a", "joined"), ("a", "undeployed"), ("b", "joined"), ("b", "left")]


class Diary(Actor):
    events: list[str] = dataclasses.field(default_factory=list)

    @handler
    def joined(self, message: Joined) -> None:
        self.events.append(f"joined {message.data}")

    @handler
    def left(self, message: Left) -> None:
        self.events.append(message.reason)

    def on_message(self, type, body):
        return self.events


@pytest.mark.full
def test_a_name_has_one_session_at_a_time_and_a_deployment_sees_each(client, name):
    flock, diary = Flock(client, name), f"{name}_diary"
    with flock.host(partitions=1), deploy(flock, Diary, diary, partitions=1):
        with flock.join("ann", 1, lease=3600) as member:
            assert member.state == "held" and flock.members() == {"ann": 1}
            with pytest.raises(dlog.ConflictError, match="in use"):
                flock.join("ann", timeout=0)
        assert member.state == "lost"
        with flock.join("ann", 2, lease=3600):
            expected = ["joined 1", "left", "joined 2"]
            eventually(lambda: client.actor(diary, "ann").ask({"Events": {}}), equals=expected)
    with pytest.raises(dlog.UsageError, match="Joined and Left"):
        deploy(flock, Actor, diary)


@pytest.mark.full
def test_members_leave_while_a_deployed_type_is_forbidden_and_it_learns_of_that_later(own_node, monkeypatch):
    monkeypatch.setattr("dlog.actors.flocks._DEPLOYMENTS_AGE_MAX_S", 0)
    monkeypatch.setattr("dlog.actors.flocks._OWED_RETRY_S", 0.5)
    client = own_node.connect(timeout=PATIENCE_S)
    flock, admin = Flock(client, "fleet"), ["--bootstrap", f"unix:{own_node.directory}/data/dlog.sock"]
    everything = ["--topic=*", "--group=*", "--transactional-id=*", "--cluster"]
    run_dlog("acl", "add", *admin, "--allow=ANONYMOUS", "--operation=all", *everything)
    denial = [*admin, "--deny=ANONYMOUS", "--operation=write", "--topic=diary"]
    with flock.host(partitions=1), deploy(flock, Diary, "diary", partitions=1):
        with flock.join("ann", 1, lease=3600):
            run_dlog("acl", "add", *denial)
        eventually(flock.members, equals={})
        with flock.join("ann", 2, lease=3600):
            pass
        eventually(flock.members, equals={})
        run_dlog("acl", "delete", *denial)
        eventually(lambda: client.actor("diary", "ann").ask({"Events": {}}), equals=["joined 1", "left"])
        eventually(lambda: client._look_up("SELECT actor_id FROM fleet_state"), equals=[])
    assert dead_letters(client, "fleet") == []


@pytest.mark.full
def test_a_member_survives_an_outage_of_the_hosts_and_a_dead_one_does_not(node, client, name):
    flock, diary = Flock(client, name), f"{name}_diary"

    def events(member):
        return client.actor(diary, member).ask({"Events": {}})

    with node.connect(timeout=PATIENCE_S) as other:
        with flock.host(partitions=1):
            live, dead = flock.join("live", 1, lease=9), Flock(other, name).join("dead", 2, lease=9)
            diaries = deploy(flock, Diary, diary, partitions=1)
            eventually(lambda: events("live") + events("dead"), equals=["joined 1", "joined 2"])
        assert live.wait(PATIENCE_S) == dead.wait(PATIENCE_S) == "uncertain"
    overdue = f'SELECT max(expires_at) AS last FROM "{name}_state"'
    eventually(lambda: client.query_sql(overdue).rows()[0]["last"] < datetime.now(UTC) - timedelta(seconds=1))
    with diaries, flock.host(), flock.watch() as changes:
        eventually(lambda: events("dead"), equals=["joined 2", "expired"])
        eventually(lambda: live.state, equals="held")
        assert events("live") == ["joined 1"] and flock.members() == {"live": 1}
        undeploy(flock, diary)
        eventually(lambda: events("live"), equals=["joined 1", "undeployed"])
        client.actor(name, "live").tell({"Leave": {"session": live.session}})
        eventually(lambda: live.state, equals="lost")
        seen = []
        while ("delete", "live") not in seen:
            seen += [
                (change.kind, change.row["member"]) for change in changes.poll(PATIENCE_S) or pytest.fail(str(seen))
            ]
        assert seen.count(("upsert", "live")) == 1

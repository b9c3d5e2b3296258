"""Actors under an operator's hands: restores, DDL, rebalancing, and the failure of a node."""

import json
import subprocess
from datetime import UTC, datetime

import dlog
import pytest
from dlog.actors import Actor, Supervision, create_type
from host_test import GET, Account, Add, Pay, balances, dead_letters, error_of, run_dlog
from node import BINARY, NodeCluster, node_environment
from waiting import PATIENCE_S, eventually

pytestmark = pytest.mark.full


def pay_in_a_ring(client, name, keys):
    """Each actor gains 1 in total."""
    pairs = zip(keys, [*keys[1:], keys[0]], strict=True)
    return [client.actor(name, key).request(each) for key, to in pairs for each in (Add(1), Pay(1, to))]


def test_two_hosts_hand_over_shards_while_messages_arrive(node, client, name):
    keys, futures = list("abcdefgh"), []

    def traffic_until(condition):
        eventually(lambda: futures.extend(pay_in_a_ring(client, name, keys)) or condition(), interval_s=0.2)

    def owners():
        return sorted(row[0] for row in client._look_up(f"SELECT host FROM {name}_shards WHERE status = 'running'"))

    with node.connect(timeout=PATIENCE_S) as one, node.connect(timeout=PATIENCE_S) as two:
        first = one.host(Account, name, partitions=2, host_id="first")
        traffic_until(lambda: owners() == ["first", "first"])
        two.host(Account, name, host_id="second")
        traffic_until(lambda: owners() == ["first", "second"])
        first.close()
        traffic_until(lambda: owners() == ["second", "second"])
        assert [each.exception() for each in futures] == [None] * len(futures)
        eventually(lambda: balances(client, name), equals=dict.fromkeys(keys, len(futures) // 16))
    assert dead_letters(client, name) == []


def test_a_host_continues_while_one_of_three_nodes_stays_dead(tmp_path):
    keys = list("abcdefgh")
    settings = {"offsets-topic-num-partitions": "3", "transaction-state-log-num-partitions": "3"}
    with (
        NodeCluster(tmp_path, settings=settings) as cluster,
        dlog.connect(cluster.nodes[1].bootstrap, timeout=PATIENCE_S) as client,
        client.host(Account, "bank", partitions=3) as host,
    ):
        assert not any(each.exception() for each in pay_in_a_ring(client, "bank", keys))
        futures = pay_in_a_ring(client, "bank", keys)
        cluster.nodes[1].kill()
        futures += pay_in_a_ring(client, "bank", keys)
        assert [each.exception() for each in futures] == [None] * len(futures)
        eventually(lambda: balances(client, "bank"), equals=dict.fromkeys(keys, 3), ignoring=dlog.errors.Error)
        host.close()
        with client.host(Account, "bank"):
            assert [client.actor("bank", key).ask(GET) for key in keys] == [3] * 8
        assert dead_letters(client, "bank") == []


def test_failures_escalate_through_a_tree_of_two_types(client, name):
    policy = Supervision(strategy="one_for_all", intensity=1, attempts=1)

    class Member(Actor, supervision=policy):
        hooks: int = 0

        def on_restart(self, error):
            self.hooks += 1

        def on_message(self, type, body):
            if type == "Throw":
                raise RuntimeError("boom")
            for address in body:
                self.context.spawn(*address.split("/"))
            return self.hooks

    def runtime(type, member):
        return dict(client._look_up(f"SELECT actor_id, actor_runtime->>'{member}' FROM {type}_state"))

    leaves = f"{name}_leaves"
    root, ann, bob = client.actor(name, "root"), client.actor(leaves, "ann"), client.actor(leaves, "bob")
    with client.host(Member, name, partitions=1), client.host(Member, leaves, partitions=1):
        root.ask({"Spawn": [f"{name}/middle"]})
        client.actor(name, "middle").ask({"Spawn": [f"{leaves}/ann", f"{leaves}/bob"]})
        # Each second failure exceeds the intensity of the middle, which the root restarts once.
        for restarts in ("1", "2", "3"):
            assert error_of(ann, {"Throw": {}})[0] == "failed"
            eventually(lambda: runtime(leaves, "restarts")["bob"], equals=restarts)
        assert bob.ask(GET) == 1
        assert error_of(ann, {"Throw": {}})[0] == "failed"
        eventually(lambda: runtime(name, "stopped"), equals={"root": "true", "middle": "true"})
        assert error_of(bob, GET)[0] == "stopped"
        root.ask({"$Restart": {}})
        eventually(lambda: runtime(leaves, "stopped"), equals={"ann": None, "bob": None})
        assert bob.ask(GET) == 2


def failure_of(client, name):
    return eventually(lambda: client._look_up(f"SELECT error FROM {name}_shards WHERE status = 'failed'"))[0][0]


def back_up(node, client, name, folder):
    """The backup has the balance 10, and a waiting message that adds 100."""
    with client.host(Account, name, partitions=1):
        client.actor(name, "ann").ask(Add(10))
    client.actor(name, "ann").tell(Add(100))
    run_dlog("backup", "create", folder, "--pattern", f"{name}.*", "--bootstrap", node.address)


def restore(node, folder, *arguments):
    run_dlog("backup", "restore", folder, *arguments, "--bootstrap", node.address)


@pytest.mark.parametrize("prefix", ["", "copy_"])
def test_hosts_continue_after_a_restore_in_the_same_cluster(node, client, name, tmp_path, prefix):
    back_up(node, client, name, tmp_path)
    topics = [name, f"{name}_state", f"{name}_shards", f"{name}.dead"]
    for topic in topics:
        client.admin.delete_topic(topic)
    restore(node, tmp_path, *([name, "--as", prefix + name] if prefix else topics))
    with client.host(Account, prefix + name):
        assert client.actor(prefix + name, "ann").ask(GET) == 110


@pytest.mark.parametrize("older", ["", "_state", "_shards"])
def test_a_restore_does_not_mix_the_topics_of_two_backups(node, client, name, tmp_path, capfd, older):
    for folder in ("older", "newer"):
        back_up(node, client, name, tmp_path / folder)
    topics = {name + suffix for suffix in ("", "_state", "_shards")}
    for topic in topics:
        client.admin.delete_topic(topic)
    restore(node, tmp_path / "newer", *topics - {name + older})
    with pytest.raises(subprocess.CalledProcessError):
        restore(node, tmp_path / "older", name + older)
    assert "at one snapshot" in capfd.readouterr().err and name + older not in client.admin.topics()


def test_a_restore_resumes_after_it_has_promoted_only_the_mailbox(node, client, name, tmp_path):
    back_up(node, client, name, tmp_path)
    topics = [name + suffix for suffix in ("", "_state", "_shards")]
    for topic in topics:
        client.admin.delete_topic(topic)
    restore(node, tmp_path, *topics)
    (backup,) = backups_in(tmp_path)
    for table in topics[1:]:
        client.admin.alter_settings(table, {"mirror.source": f"{table} in backup {backup}"})
    restore(node, tmp_path, *topics)
    with client.host(Account, name):
        assert client.actor(name, "ann").ask(GET) == 110


def backups_in(folder):
    command = [BINARY, "backup", "list", folder, "--json"]
    return [backup["id"] for backup in json.loads(subprocess.check_output(command, env=node_environment()))]


def test_a_restore_rejects_an_actor_type_without_one_snapshot(node, client, name, tmp_path, capfd):
    first, second, copy = tmp_path / "first", tmp_path / "second", f"{name}_copy"
    for _ in range(2):
        back_up(node, client, name, first)
    before_the_copy = ["--to", datetime.now(UTC).strftime("%Y-%m-%dT%H:%M:%S.%f")[:-3] + "Z"]
    restore(node, first, name, "--as", copy)
    run_dlog("backup", "create", second, "--pattern", f"{copy}.*", "--bootstrap", node.address)
    several = [f"--backup={backup}" for backup in backups_in(first)]
    # The records of a copy have no commit timestamps from before it was made.
    by_record_time = [(second, copy, *before_the_copy, *option) for option in (["--record-time"], [])]
    for folder, *arguments in [(first, name, *several), *by_record_time]:
        with pytest.raises(subprocess.CalledProcessError):
            restore(node, folder, *arguments, "--as", f"{name}_mixed")
        assert "at one snapshot" in capfd.readouterr().err


def test_a_restore_does_not_take_an_ordinary_table_for_that_of_an_actor_type(node, client, name, tmp_path):
    client.admin.create_topic(name, partitions=1)
    client.execute(f"CREATE TABLE {name}_shards (mailbox_id INTEGER PRIMARY KEY, shard INTEGER)")
    run_dlog("backup", "create", tmp_path, f"{name}_shards", "--bootstrap", node.address)
    client.admin.delete_topic(f"{name}_shards")
    restore(node, tmp_path, f"{name}_shards")


def test_a_message_waits_while_its_host_may_write_nothing(own_node, caplog):
    client, admin = own_node.connect(timeout=PATIENCE_S), ["--bootstrap", f"unix:{own_node.directory}/data/dlog.sock"]
    everything = ["--topic=*", "--group=*", "--transactional-id=*", "--cluster"]
    run_dlog("acl", "add", *admin, "--allow=ANONYMOUS", "--operation=all", *everything)
    denial = [*admin, "--deny=ANONYMOUS", "--operation=write", "--topic=*"]
    create_type(client, "audit", 1)
    with client.host(Account, "bank", partitions=1):
        client.actor("bank", "ann").ask(Add(1))
        run_dlog("acl", "add", *denial)
        run_dlog("actor", "tell", "bank", "ann", "Tell", '"audit"', *admin)
        eventually(lambda: "restarts after" in caplog.text)
        run_dlog("acl", "delete", *denial)
        assert client.actor("bank", "ann").ask(GET) == 1001
    assert dead_letters(client, "bank") == []


@pytest.mark.parametrize("suffix", ["", "_state", ".replies", ".dead"])
def test_a_host_rejects_an_encrypted_topic_because_forget_would_miss_the_copies(client, name, suffix):
    settings = {"encryption": "per-key", "schema": '"$Spawn" JSON'}
    client.admin.create_topic(name + suffix, partitions=1, settings=settings)
    with pytest.raises(dlog.UsageError, match=f"'{name}{suffix}' is encrypted"):
        client.host(Account, name, partitions=1)


@pytest.mark.parametrize(
    ("deleted", "restored"),
    [(["_shards"], ["_shards"]), (["_state"], []), (["_shards"], []), (["", "_state", "_shards"], ["", "_shards"])],
)
def test_a_shard_fails_unless_its_topics_belong_together(node, client, name, tmp_path, deleted, restored):
    back_up(node, client, name, tmp_path)
    for suffix in deleted:
        client.admin.delete_topic(name + suffix)
    for suffix in restored:
        restore(node, tmp_path, name + suffix, "--partial")
    before = {} if "_state" in deleted else {"ann": 10}
    with client.host(Account, name):
        error = failure_of(client, name)
        assert balances(client, name) == before
        client.execute(error.partition("run: ")[2])
        skips = "is missing" in error
        assert client.actor(name, "ann").ask(GET) == before.get("ann", 0) + (0 if skips else 100)


def test_a_shard_reports_that_its_state_table_was_dropped(client, name):
    with client.host(Account, name, partitions=1):
        client.actor(name, "ann").ask(Add(1))
        assert balances(client, name) == {"ann": 1}  # Unlike the reply, a query waits for the table's commit marker.
        client.execute(f"DROP TABLE {name}_state")
        client.actor(name, "ann").tell(Add(1))
        assert f"{name}_state" in failure_of(client, name)
    assert dead_letters(client, name) == []


def test_a_shard_beyond_the_end_does_not_resume_when_the_mailbox_grows(client, name, caplog):
    create_type(client, name, 1)
    client.execute(f"INSERT INTO {name}_shards (shard, next_offset) VALUES (0, 1)")
    with client.host(Account, name):
        failure_of(client, name)
        for _ in range(2):
            client.actor(name, "ann").tell(Add(1))
        caplog.clear()
        eventually(lambda: caplog.text.count("has failed") >= 2 or balances(client, name))
    assert balances(client, name) == {}


def test_a_message_waits_while_its_output_topic_is_read_only(client, name):
    topic = f"{name}-out"
    client.admin.create_topic(topic, partitions=1, settings={"mirror.writer": "another"})
    with client.host(Account, name, partitions=1):
        future = client.actor(name, "ann").request({"Emit": {"topic": topic, "size": 1}})
        eventually(lambda: future.done() or client._look_up(f"SELECT 1 FROM {name}_shards WHERE status = 'failed'"))
        client.admin.alter_settings(topic, {"mirror.writer": ""})
        assert future.result() is None


def test_a_message_waits_while_a_column_has_another_type(client, name):
    with client.host(Account, name, partitions=1, actors_max=0):
        client.actor(name, "ann").ask(Add(10))
        eventually(lambda: client._look_up(f"SELECT active FROM {name}_shards"), equals=[(0,)])
        client.execute(f"ALTER TABLE {name}_state ALTER balance TYPE TEXT")
        future = client.actor(name, "ann").request(Add(1))
        eventually(lambda: future.done() or client._look_up(f"SELECT 1 FROM {name}_shards WHERE status = 'failed'"))
        client.execute(f"ALTER TABLE {name}_state ALTER balance TYPE BIGINT USING balance::BIGINT")
        assert future.result() == 11


def test_a_renamed_or_dropped_column_does_not_reset_a_field(client, name):
    class Renamed(Actor):
        funds: int = 0

    ann = client.actor(name, "ann")
    with client.host(Account, name, partitions=1):
        ann.ask(Add(10))
    client.execute(f"ALTER TABLE {name}_state RENAME balance TO funds")
    with pytest.raises(dlog.errors.UsageError, match="JSON member 'balance'"):
        client.host(Renamed, name)
    with client.host(Account, name):
        assert ann.ask(Add(1)) == 11
    assert client._look_up(f"SELECT funds FROM {name}_state") == [(11,)]
    client.execute(f"ALTER TABLE {name}_state DROP funds")
    with pytest.raises(dlog.errors.UsageError, match="was dropped"):
        client.host(Account, name)

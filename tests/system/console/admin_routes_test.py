"""The endpoints that page through records, write them, reset offsets, and change users and ACLs."""

import json
import random

import confluent_kafka
import pytest
from demo_shop import add_people
from waiting import PATIENCE_S, eventually
from web import Visitor, dlog, path, time_text


def consume(node, topic: str, count: int) -> list[tuple]:
    consumer = confluent_kafka.Consumer({"bootstrap.servers": node.bootstrap, "group.id": "unused"})
    consumer.assign([confluent_kafka.TopicPartition(topic, 0, 0)])
    records = consumer.consume(count, PATIENCE_S)
    consumer.close()
    return [(record.key(), record.value(), record.headers()) for record in records]


def audited(node, action: str) -> list[tuple]:
    events = [json.loads(line) for line in dlog(node, "consume", "__audit").splitlines()]
    return [(one["principal"], one["resources"], one["outcome"]) for one in events if one["action"] == action]


def committed(visitor: Visitor, group: str) -> list[int]:
    return [row["committed"] for row in visitor.get(f"/v1/groups/{group}")["partitions"]]


def test_pages_show_each_committed_record_once_in_both_directions(node):
    dlog(node, "topic", "create", "t", "-p", "3", "-c", "retention.ms=-1")
    chance = random.Random(1)
    producer = confluent_kafka.Producer({
        "bootstrap.servers": node.bootstrap, "transactional.id": "x", "batch.num.messages": 17,
    })
    producer.init_transactions()
    for word, end in (("a", producer.commit_transaction), ("b", producer.abort_transaction)) * 2:
        producer.begin_transaction()
        for number in range(100):
            headers = {"request": f"r-{number % 10}"}
            producer.produce("t", word, partition=number % 3, timestamp=chance.randint(1, 9999), headers=headers)
        producer.flush(PATIENCE_S)
        end()
    visitor = Visitor(node)
    eventually(lambda: len(visitor.get("/v1/topics/t/records?limit=300")["records"]), "the commit", equals=200)

    def walk(start: str, side: str, parameter: str, **query) -> list[tuple]:
        pages = [visitor.get(path("/v1/topics/t/records", limit=30, **query, **{"from": start}))]
        while pages[-1][f"{side}_offsets"]:
            pages.append(visitor.get(path("/v1/topics/t/records", limit=30, **query, **{parameter: pages[-1][side]})))
        return sorted((one["_partition"], one["_offset"], one["_value"]) for page in pages for one in page["records"])

    for query, count in (({}, 200), ({"find": "R-7"}, 20), ({"partition": 1}, 66), ({"find": "nothing"}, 0)):
        forward = walk("beginning", "newer", "after", **query)
        assert forward == walk("end", "older", "before", **query)
        assert len(set(forward)) == len(forward) == count and all(value == "a" for _, _, value in forward)
    assert walk("20", "newer", "after", partition=2)[0] == (2, 20, "a")
    assert walk("2999-01-01", "newer", "after") == []
    assert {one["_partition"] for one in visitor.newest("t", partition=1, find="request")} == {1}
    for wrong in ("from=soon", "after=x", "after=1.2.3.4", "partition=3", "from=1&after=1"):
        assert visitor.status(f"/v1/topics/t/records?{wrong}") == 400, wrong


def test_dead_letters_are_replayed_and_partitions_listed_with_the_privileges_of_the_user(node):
    for topic in ("cart", "cart_state", "cart_shards", "cart.dead"):
        dlog(node, "topic", "create", topic, "-p", "1")
    dlog(node, "produce", "cart.dead", "-K", ":", "--null-marker", "NULL", given="a:NULL\nb:1\n")
    add_people(node)
    dlog(node, "acl", "add", "--allow", "bob", "--operation", "read", "--topic", "cart")
    ann, bob = Visitor(node, "ann"), Visitor(node, "bob")
    partition = {"kind": "partition", "name": "cart:0", "status": "running", "leader": 1, "lag": None, "error": None}
    assert bob.get("/v1/node-actors") == [partition]
    assert "cart.dead:0" in [one["name"] for one in ann.get("/v1/node-actors")]
    assert ann.status("/v1/node-actors?at=-1s") == 400
    assert bob.ask("POST", "/v1/actors/cart/replay").status == 403
    for wrong, status in (("cart", 404), ("cart/replay?dry_run=true", 400), ("nothing/replay", 400)):
        assert ann.ask("POST", f"/v1/actors/{wrong}").status == status, wrong
    # If loading the coordinators takes the request's ten seconds, it fails before it has replayed anything.
    replayed = eventually(lambda: ann.ask("POST", "/v1/actors/cart/replay"), until=lambda got: got.status != 503).json
    assert (replayed["replayed"], replayed["left"], replayed["error"]) == (1, 1, None)
    assert [record[:2] for record in consume(node, "cart", 1)] == [(b"b", b"1")]
    outcomes = {(user, outcome) for user, names, outcome in audited(node, "Produce") if "cart.dead" in names}
    assert ("User:ann", "done") in outcomes and ("User:bob", "done") not in outcomes


def test_a_page_from_a_time_skips_older_records_after_a_transaction_marker(node):
    dlog(node, "topic", "create", "t", "-c", "retention.ms=-1")
    producer = confluent_kafka.Producer({"bootstrap.servers": node.bootstrap, "transactional.id": "x"})
    producer.init_transactions()
    for seconds in ((1, 2), (3, 4, 5)):
        producer.begin_transaction()
        for second in seconds:
            producer.produce("t", str(second), timestamp=second * 1000)
        producer.commit_transaction()
    address = path("/v1/topics/t/records", **{"from": time_text(4)})
    page = eventually(lambda: Visitor(node).get(address)["records"], "the commit")
    assert [record["_value"] for record in page] == ["4", "5"]


@pytest.mark.full
def test_a_record_is_produced_and_resent_byte_for_byte_with_the_users_privileges(node):
    for topic in ("orders", "old-letters", "salaries"):
        dlog(node, "topic", "create", topic)
    add_people(node)
    ann, bob = Visitor(node, "ann"), Visitor(node, "bob")
    # The console shows none of these in full.
    key, value = b"\xff" * 2000, random.Random(1).randbytes(100_000)
    headers = [{"name": "h", "value": "1"}, {"name": "h", "value": {"hex": "00FF"}}, {"name": "none", "value": None}]
    binary = {"key": {"hex": key.hex()}, "value": {"hex": value.hex()}, "headers": headers}
    for offset, body in enumerate([binary, {"key": "", "value": None}]):
        assert ann.ask("POST", "/v1/topics/orders/records", body).json == {"partition": 0, "offset": offset}
        source = {"topic": "orders", "partition": 0, "offset": offset}
        assert bob.ask("POST", "/v1/topics/old-letters/records", {"source": source}).status == 200
    expected = [(key, value, [("h", b"1"), ("h", b"\x00\xff"), ("none", None)]), (b"", None, None)]
    assert consume(node, "orders", 2) == consume(node, "old-letters", 2) == expected

    dlog(node, "topic", "create", "old-seats", "-c", "cleanup.policy=compact")
    dlog(node, "produce", "old-seats", "--key-separator", ":", "--header", "dlog-expect=-1", given="7:ann\n")
    conditional = {"source": {"topic": "old-seats", "partition": 0, "offset": 0}}
    assert bob.ask("POST", "/v1/topics/old-seats/records", conditional).status == 200

    dlog(node, "produce", "salaries", given="secret\n")
    dlog(node, "topic", "create", "old-people", "-c", "encryption=per-key")
    dlog(node, "produce", "old-people", "--key-separator", ":", given="k:secret\n")
    encrypted = {"source": {"topic": "old-people", "partition": 0, "offset": 0}}
    assert bob.ask("POST", "/v1/topics/old-people/records", encrypted).status == 200
    for status, topic, body in [
        (400, "old-letters", encrypted),
        (403, "orders", {"value": "x"}), (403, "old-letters", {"source": source | {"topic": "salaries", "offset": 0}}),
        (404, "old-missing", {"value": "x"}), (404, "old-letters", {"source": source | {"offset": 9}}),
        (404, "old-letters", {"source": source | {"offset": 2}}),
        (404, "old-letters", {"source": source | {"timestamp": time_text(1)}}),
        (400, "old-letters", {"valeu": "x"}), (400, "old-letters", {"value": {"total": 1}}),
        (400, "old-letters", {"value": {"hex": "0g"}}), (400, "old-letters", {"value": "", "headers": {"a": "b"}}),
        (400, "old-letters", '{"value": "", "headers": [{"name": ' + "[" * 400_000 + "]" * 400_000 + "}]}"),
    ]:
        assert bob.ask("POST", f"/v1/topics/{topic}/records", body).status == status, str(body)[:99]
    assert bob.ask("POST", "/v1/topics/old-letters/records", {"value": "", "partition": 1}).status in (400, 404)
    assert bob.ask("POST", "/v1/topics/old-letters/records?dry_run=true", {"value": "x"}).status == 400
    assert ann.ask("POST", "/v1/topics/__audit/records", {"value": "forged"}).status in (400, 403)
    assert bob.get("/v1/topics/old-letters")["partitions"][0]["next_offset"] == 2
    events = audited(node, "Produce")
    assert ("User:bob", "topic:old-letters, record:0@1", "done") in events
    assert ("User:bob", "topic:orders", "TOPIC_AUTHORIZATION_FAILED") in events


@pytest.mark.full
def test_a_reset_commits_exactly_its_preview_or_nothing(node):
    for topic in ("orders", "salaries"):
        dlog(node, "topic", "create", topic)
        dlog(node, "produce", topic, given="a\nb\nc\n")
        dlog(node, "group", "reset", "billing", "--topic", topic, "--to", "1")
    add_people(node)
    ann, bob = Visitor(node, "ann"), Visitor(node, "bob")

    def preview(visitor: Visitor, **target):
        return visitor.ask("PATCH", "/v1/groups/billing?dry_run=true", target)

    for target, offset in [({"to": "earliest"}, 0), ({"to": "-1h"}, 0), ({"to": "2"}, 2), ({"shift": "-9"}, 0)]:
        assert preview(bob, **target).json["offsets"] == [{"topic": "orders", "partition": 0, "from": 1, "to": offset}]
    latest = preview(bob, to="latest").json
    dlog(node, "produce", "orders", given="d\n")
    assert bob.ask("PATCH", "/v1/groups/billing", preview(ann, to="latest").json).status == 403
    assert bob.ask("PATCH", "/v1/groups/billing", {"to": "latest"}).status == 400
    assert committed(ann, "billing") == [1, 1]
    assert bob.ask("PATCH", "/v1/groups/billing", latest).status == 200
    assert committed(ann, "billing") == [3, 1]
    stale = bob.ask("PATCH", "/v1/groups/billing", latest)
    assert stale.status == 409 and "has changed since the dry run" in stale.text
    beyond = {"offsets": [{"topic": "orders", "partition": 0, "from": 3, "to": 99}]}
    assert bob.ask("PATCH", "/v1/groups/billing", beyond).status == 409
    assert ("User:bob", "group:billing, topic:orders", "done") in audited(node, "OffsetCommit")


def test_a_user_name_with_a_zero_byte_is_rejected(node):
    local = Visitor(node)
    edit = {"action": "create-user", "user": "a\0b", "password": "open sesame"}
    for option in ("force", "dry_run"):
        response = local.ask("PATCH", f"/v1/access?{option}=true", edit)
        assert response.status == 400 and "zero byte" in str(response.json)
    assert [user["name"] for user in local.get("/v1/access")["users"]] == ["ann"]


def test_access_is_changed_only_by_an_administrator_and_never_from_another_site(node):
    dlog(node, "topic", "create", "t")
    for method, route in (("PATCH", "access"), ("PATCH", "groups/g"), ("POST", "topics/t/records")):
        assert Visitor(node, Origin="https://example.org").ask(method, f"/v1/{route}", {"value": "x"}).status == 403
    local = Visitor(node)
    rule = {
        "permission": "allow", "principal": "User:bob", "operation": "read", "resource_type": "topic",
        "pattern_type": "literal", "resource_name": "t", "host": "*",
    }
    add = {"action": "add-acls", "rules": [rule]}
    assert local.ask("PATCH", "/v1/access?dry_run=true&force=true", add).json["locks_out"]
    assert local.ask("PATCH", "/v1/access", add).status == 409
    assert local.get("/v1/access")["is_open"]
    assert local.ask("PATCH", "/v1/access?force=true", add).status == 200
    for query in ("", "?dry_run=true", "?force=true"):
        assert local.ask("PATCH", f"/v1/access{query}", {"action": "delete-acls", "rules": [rule]}).status == 403
    assert json.loads(dlog(node, "acl", "list", "--json")) == [rule]
    assert audited(node, "DeleteAcls")[0] == ("User:ANONYMOUS", "cluster:kafka-cluster", "CLUSTER_AUTHORIZATION_FAILED")

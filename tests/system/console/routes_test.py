"""The console's routes on one node, as programs ask them."""

import gzip
import json
import random
import re
import time

import confluent_kafka
import pytest
from demo_shop import add_people
from waiting import PATIENCE_S, eventually
from web import ROWS, Visitor, add_user, dlog, now, password_of, path, time_text


def write(node, topic: str, records: list[dict], **settings) -> None:
    producer = confluent_kafka.Producer({"bootstrap.servers": node.bootstrap, **settings})
    for record in records:
        producer.produce(topic, **record)
    assert producer.flush(PATIENCE_S) == 0


def values_of(records: list[dict]) -> list:
    return [record["_value"] for record in records]


def test_the_files_are_open_to_all_and_kept_by_their_sums(node):
    visitor = Visitor(node, Origin="https://example.org")
    page = visitor.ask("GET", "/")
    assert (page.status, page.headers["Cache-Control"]) == (200, "no-cache")
    assert "default-src 'none'; script-src 'self';" in page.headers["Content-Security-Policy"]
    again = visitor.ask("GET", "/", If_None_Match=page.headers["ETag"])
    assert (again.status, again.body) == (304, b"")
    names = re.findall(r'"(assets/[^"]+)"', page.text)
    assert len(names) == 3
    for name in names:
        plain, packed = visitor.ask("GET", f"/{name}"), visitor.ask("GET", f"/{name}", Accept_Encoding="br, gzip")
        assert "immutable" in plain.headers["Cache-Control"]
        assert plain.body == (gzip.decompress(packed.body) if packed.headers["Content-Encoding"] else packed.body)
    for wrong in ("/assets/", "/assets/../../etc/passwd", "/assets/%2e%2e/lock", "/index.html"):
        assert visitor.status(wrong) == 404


def test_topics_groups_and_rules_are_told_as_the_command_tells_them(node):
    dlog(node, "topic", "create", "orders", "-p", "2", "-c", "retention.ms=5000000")
    dlog(node, "produce", "orders", given="a\nb\nc\n")
    dlog(node, "group", "reset", "a/b c", "--topic", "orders", "--to", "beginning")
    add_people(node)
    ann = Visitor(node, "ann")
    assert [ann.get("/v1/topics/orders")] == json.loads(dlog(node, "topic", "describe", "orders", "--json"))
    assert [ann.get("/v1/groups/a%2Fb%20c")] == json.loads(dlog(node, "group", "describe", "a/b c", "--json"))
    rules = json.loads(dlog(node, "acl", "list", "--json"))
    assert sorted(ann.get("/v1/access")["rules"], key=str) == sorted(rules, key=str)
    eventually(lambda: ann.get("/v1/cluster")["groups"], "the next look")
    top, cluster = json.loads(dlog(node, "top", "--json", "-n", "1", "--interval", "0.1")), ann.get("/v1/cluster")
    for part, names in {"nodes": ["id"], "topics": ["records", "size_bytes"], "groups": ["lag", "state"]}.items():
        assert set(top[part][0]) <= set(cluster[part][0])
        assert [top[part][0][name] for name in names] == [cluster[part][0][name] for name in names]
    assert (ann.status("/v1/topics/other"), ann.status("/v1/groups/other")) == (404, 404)


def test_an_event_leaves_out_the_lists_that_have_not_changed(node):
    events = Visitor(node).events("/v1/cluster")
    assert {"topics", "groups"} <= set(next(events))
    assert {"topics", "groups"}.isdisjoint(next(events))
    dlog(node, "topic", "create", "late")
    assert next(event for event in events if "topics" in event)["topics"][0]["name"] == "late"


def test_a_user_sees_and_does_only_what_the_rules_allow(node):
    for topic in ("orders", "salaries"):
        dlog(node, "topic", "create", topic, "-c", "verification=true")
        dlog(node, "produce", topic, given="a\nb\n")
        for group in ("billing", "payroll"):
            dlog(node, "group", "reset", group, "--topic", topic, "--to", "beginning")
    add_people(node)
    bob = Visitor(node, "bob")
    # Only the history has a look that is older than the newest.
    noted = lambda: Visitor(node).ask("GET", "/v1/cluster?at=-3s", Accept="application/json").json.get("groups", [])
    eventually(lambda: [group["lag"] for group in noted()], "a look in the history", equals=[4, 4])
    at = now()
    for query in ("", f"?at={at}"):
        told = [bob.get(f"/v1/{route}{query}") for route in ("cluster", "cluster/past", "groups/billing")]
        assert not re.search("salaries|payroll", json.dumps(told))
        cluster, past, _ = told
        assert [(group["id"], group["lag"]) for group in cluster["groups"]] == [("billing", 2)]
        assert past["lag"]["billing"][-1] == 2
        orders = bob.get(f"/v1/topics/orders{query}")
        assert (orders["partitions"][0]["next_offset"], orders["settings"]) == (2, None)
        assert (cluster["requests"], cluster["nodes"][0]["free_bytes"]) == ([], None)
        for route in (
            "topics/salaries", "topics/salaries/live", "topics/salaries/times", "topics/nothing/live", "groups/payroll",
            "topics/salaries/records", "topics/salaries/groups",
            "groups/nothing", "topics/__audit/live", "topics/__cluster_metadata/live", "access",
        ):
            assert bob.status(f"/v1/{route}{query}") == 403, route
        assert [group["id"] for group in bob.get(f"/v1/topics/orders/groups{query}")] == ["billing"]
        assert bob.status(f"/v1/proofs/salaries/0/receipt/0{query}") == 404
    assert set(bob.get("/v1/cluster/past?group=payroll")["lag"]["payroll"]) == {None}
    assert bob.status("/v1/access/test?user=ann&operation=read&topic=orders") == 403
    assert bob.lines("SELECT * FROM __audit")[0]["sqlstate"] == "42501"
    for query in ("", "?dry_run=true"):
        assert bob.ask("POST", f"/v1/topics{query}", {"name": "mine"}).status == 403
        assert bob.ask("PATCH", f"/v1/topics/orders{query}", {"config": ["retention.ms=1"]}).status == 403
        assert bob.ask("DELETE", f"/v1/topics/orders{query}").status == 403
    # Everybody else may describe the cluster here, but not read its audit.
    assert Visitor(node).status(f"/v1/access?at={at}") == 403

    # A right to a topic's successor opens nothing of its past.
    dlog(node, "topic", "delete", "salaries")
    dlog(node, "topic", "create", "salaries")
    dlog(node, "acl", "add", "--allow", "bob", "--operation", "all", "--topic", "salaries")
    assert bob.status(f"/v1/topics/salaries?at={at}") == 404
    assert bob.get(f"/v1/topics/salaries/groups?at={at}") == []
    assert "salaries" not in json.dumps([bob.get(f"/v1/{route}?at={at}") for route in ("cluster", "groups/billing")])
    dlog(node, "acl", "add", "--deny", "bob", "--operation", "all", "--topic", "salaries")

    records, cluster = bob.events("/v1/topics/orders/live"), bob.events("/v1/cluster")
    assert len(next(records)["records"]) == 2 and next(cluster)["topics"]
    dlog(node, "acl", "add", "--deny", "bob", "--operation", "all", "--topic", "orders")
    dlog(node, "produce", "orders", given="secret\n")
    # A poll that overlaps the new ACL reports a silent partition before the next one fails.
    *earlier, last = records
    assert list(last) == ["error"] and not any(event["records"] for event in earlier)
    assert next(event for event in cluster if "topics" in event)["topics"] == []


def test_a_cookie_is_good_until_the_password_changes_and_only_for_the_nodes_own_pages(node):
    add_user(node, "ann")
    stranger = Visitor(node, X_Requested_With="console")
    refused = stranger.ask("POST", "/v1/sign-in", {"user": "ann", "password": "a guess"})
    assert (refused.status, refused.headers["Set-Cookie"]) == (401, None)
    assert refused.headers["WWW-Authenticate"].startswith("Cookie ")
    credentials = {"user": "ann", "password": password_of("ann")}
    assert stranger.ask("POST", "/v1/sign-in", credentials, Origin="http://localhost:1").status == 403
    cookie, *attributes = stranger.ask("POST", "/v1/sign-in", credentials).headers["Set-Cookie"].split("; ")
    assert attributes == ["Path=/", "HttpOnly", "SameSite=Strict", "Max-Age=43200"]
    ann = Visitor(node, Cookie=f"other=1; {cookie}")
    assert ann.get("/v1/sign-in")["user"] == "ann"
    assert ann.ask("GET", "/v1/whoami", Sec_Fetch_Site="same-site").status == 403
    node.stop()
    node.start()
    assert ann.get("/v1/sign-in")["user"] == "ann"
    add_user(node, "ann", "another password")
    ended = ann.ask("GET", "/v1/whoami")
    assert ended.status == 401 and ended.headers["Set-Cookie"].endswith("Max-Age=0")


@pytest.mark.parametrize("compression", ["none", "zstd"])
def test_a_search_finds_the_newest_records_that_a_plain_reading_finds(node, compression):
    dlog(node, "topic", "create", "t", "-p", "3")
    chance, start = random.Random(1), int(time.time() * 1000) - 100_000
    records = [
        {"key": f"k{chance.randrange(900)}", "value": f"Value {number} " + "x" * chance.choice([0, 10, 3000]),
         "timestamp": start + number, "partition": chance.choice([0, 0, 0, 1, 2])}
        for number in range(8000)
    ]
    write(node, "t", records, **{"compression.type": compression, "batch.num.messages": 37})
    for find, finds in {
        "": lambda one: True,
        "vALUE 1": lambda one: "Value 1" in one["value"],
        "key:k7": lambda one: one["key"] == "k7",
        "value 0 ": lambda one: one["timestamp"] == start,
        "nothing": lambda one: False,
    }.items():
        for until in (8000, 4321):
            wanted = [one["value"] for one in reversed(records[:until]) if finds(one)][:300]
            at = {} if until == 8000 else {"at": time_text((start + until - 0.5) / 1000)}
            assert values_of(Visitor(node).newest("t", find=find, **at)) == wanted, (find, until)


def test_new_records_come_once_and_those_that_are_too_many_are_counted(node):
    dlog(node, "topic", "create", "t", "-p", "2")
    events = Visitor(node).events("/v1/topics/t/live")
    assert next(events)["records"] == []
    write(node, "t", [{"value": str(number), "partition": number % 2} for number in range(5000)])
    seen, passed_over = [], 0
    while len(seen) + passed_over < 5000:
        event = next(events)
        assert len(event["records"]) <= 100 and not event["begins"]
        seen += values_of(event["records"])
        passed_over += event["passed_over"]
    assert len(set(seen)) + passed_over == 5000

    producer = confluent_kafka.Producer({"bootstrap.servers": node.bootstrap, "transactional.id": "x"})
    producer.init_transactions()
    for value, end in (("aborted", producer.abort_transaction), ("committed", producer.commit_transaction)):
        producer.begin_transaction()
        producer.produce("t", value, partition=0)
        producer.flush()
        end()
    assert next(values_of(event["records"]) for event in events if event["records"]) == ["committed"]
    dlog(node, "topic", "delete", "t")
    assert "error" in list(events)[-1]


def test_records_are_counted_by_their_times_and_an_erased_past_is_gone(node):
    dlog(node, "topic", "create", "t", "-c", "verification=true")
    hour = int(time.time()) // 3600 * 3600
    write(node, "t", [{"value": "v", "timestamp": (hour - hours * 3600 + 1) * 1000} for hours in (9, 5, 5, 2)])
    visitor = Visitor(node)
    times = visitor.get(path("/v1/topics/t/times", hours=8, steps=8, at=time_text(hour + 1)))
    assert times == {"from_ms": (hour - 7 * 3600) * 1000, "step_ms": 3_600_000, "records": [0, 0, 2, 0, 0, 1, 0, 0]}
    earlier = f"at={time_text(hour - 6 * 3600)}"
    assert [visitor.status(f"/v1/proofs/t/0/receipt/{offset}?{earlier}") for offset in (0, 1)] == [200, 404]
    # SQL goes by commit time, and nothing had been committed then.
    assert visitor.rows("SELECT count(*) FROM t", f"/v1/sql?{earlier}") == [[0]]
    dlog(node, "topic", "erase", "t", "--before", "1")
    earliest = time_text(hour - 5 * 3600 + 1)
    gone = visitor.ask("GET", f"/v1/topics/t/live?{earlier}")
    assert (gone.status, gone.json["earliest"]) == (410, earliest)
    gone = visitor.ask("POST", f"/v1/sql?{earlier}", "SELECT count(*) FROM t")
    assert gone.status == 410 and earliest in gone.json["error"]
    gone = visitor.ask("GET", "/v1/cluster?at=-1h")
    assert gone.status == 410 and visitor.get(f"/v1/cluster?at={gone.json['earliest']}")["topics"] == []
    for wrong in ("cluster?at=noon", "cluster/past?minutes=61", "topics/t/times?steps=0", "topics/t/live?limit=-1"):
        assert visitor.status(f"/v1/{wrong}") == 400


def test_every_kind_of_statement_reads_the_past_and_none_changes_it(node):
    dlog(node, "sql", given="""
        CREATE TABLE t (id BIGINT PRIMARY KEY, n BIGINT); CREATE INDEX ON t (n); CREATE SEQUENCE s;
        INSERT INTO t SELECT i, i FROM range(20000) r(i); CREATE TABLE l (n BIGINT); INSERT INTO l VALUES (1);
        CREATE FACTS f; CALL sparql('f', 'INSERT DATA { <a> <p> 1 }'); CREATE GRAPH g;
        CALL cypher('g', 'UNWIND range(1, 4000) AS i CREATE (:A {i: i})-[:R]->(:B {i: -i})');""")
    dlog(node, "topic", "create", "v", "-c", "view=SELECT sum(n) FROM l")
    visitor = Visitor(node)
    questions = [("/v1/sql?", statement) for statement in (
        "SELECT * FROM t WHERE id = 7", "SELECT id FROM t WHERE n = 7", "SELECT * FROM t ORDER BY id LIMIT 2",
        "SELECT count(*), sum(n) FROM t", "SELECT count(*) FROM l", "SELECT * FROM v",
        "FROM sparql('f', 'SELECT ?p ?o { <a> ?p ?o }')", "FROM sparql('f', 'SELECT ?o { ?s <p> ?o }')",
    )] + [("/v1/cypher?graph=g&", query) for query in (
        "MATCH (a:A {i: 7})-->(b) RETURN b.i", "MATCH ()-[r]->() RETURN count(r)",
        "MATCH p = shortestPath((:A {i: 7})-[*]->(:B {i: -7})) RETURN length(p)",
    )]
    before = [visitor.rows(text, address) for address, text in questions]
    at = now()
    dlog(node, "sql", given="""
        UPDATE t SET n = -1 WHERE id < 10; INSERT INTO l VALUES (2);
        CALL sparql('f', 'DELETE DATA { <a> <p> 1 }'); CALL cypher('g', 'MATCH (a:A {i: 7}) DETACH DELETE a');""")
    for (address, text), rows in zip(questions, before):
        assert visitor.rows(text, address) != rows == visitor.rows(text, f"{address}at={at}"), text
    for statement in (
        "INSERT INTO l VALUES (3)", "UPDATE t SET n = 0 WHERE id = 1", "TRUNCATE l", "DROP TABLE l",
        "DROP INDEX t_n_idx", "CREATE TABLE c AS SELECT 1", "SELECT nextval('s')",
        "CALL sparql('f', 'INSERT DATA { <a> <p> 2 }')", "CALL cypher('g', 'CREATE ()')",
        "EXPLAIN ANALYZE DELETE FROM t",
    ):
        assert visitor.lines(statement, f"/v1/sql?at={at}")[-1].get("sqlstate") == "25006", statement


def test_rows_have_their_types_and_an_end(node):
    visitor = Visitor(node)
    assert visitor.lines("SELECT 1 AS n, '[1,\n2]'::JSON AS j, NULL::DATE AS d") == [
        {"columns": [{"name": "n", "type": "INTEGER"}, {"name": "j", "type": "JSON"}, {"name": "d", "type": "DATE"}]},
        [1, [1, 2], None], {"rows": 1, "command": "SELECT"},
    ]
    assert visitor.lines("CREATE TABLE t (n BIGINT)") == [{"columns": []}, {"rows": 0, "command": "CREATE TABLE"}]
    assert visitor.lines("SELECT n FROM t")[0] == {"columns": [{"name": "n", "type": "BIGINT"}]}
    assert visitor.lines("INSERT INTO t VALUES (1), (2)")[-1] == {"rows": 2, "command": "INSERT"}
    statement = "SELECT CASE WHEN i < 900000 THEN i ELSE error('late') END FROM range(1000000) t(i)"
    late = visitor.ask("POST", "/v1/sql", statement, Accept=ROWS)
    assert late.status == 200 and late.text.endswith(']\n{"error":"late","sqlstate":"22023"}\n')


def test_sql_over_http_has_the_dialect_of_postgresql(node):
    visitor = Visitor(node)
    visitor.rows("CREATE TABLE even (id INT PRIMARY KEY, n INT CHECK (n / 2 * 2 = n))")
    visitor.rows("INSERT INTO even VALUES (1, 13 / 3), (2, 6), (3, NULL)")
    assert "23514" in visitor.ask("POST", "/v1/sql", "INSERT INTO even VALUES (4, 7)").text
    assert visitor.rows("SELECT n / 4 FROM even ORDER BY n DESC") == [[None], [1], [1]]
    assert visitor.rows("SELECT pg_catalog.count(*) FROM even WHERE id = ANY ('{1,2}')") == [[2]]
    assert visitor.ask("POST", "/v1/sql", "SET integer_division = false").status >= 400


def test_earlier_rights_are_those_that_were_told_then(node):
    add_user(node, "ann")
    ann, chance = Visitor(node, "ann"), random.Random(1)
    told = {time_text(0): None, now(): ann.get("/v1/access")}
    roles = set()
    for _ in range(40):
        user, role = chance.choice(["bob", "cy"]), chance.choice(["reader", "writer"])
        who = chance.choice([user, *(f"Role:{one}" for one in sorted(roles))])
        rule = (chance.choice(["--allow", "--deny"]), who, "--operation", "read", "--topic", chance.choice(["a", "b*"]))
        known = ann.get("/v1/access")
        kind = chance.randrange(4)
        if kind == 0 and any(one["name"] == user and one["signs_in_by"] == "password" for one in known["users"]):
            dlog(node, "user", "delete", user)
        elif kind == 0:
            add_user(node, user)
        elif kind == 1:
            dlog(node, "role", "delete" if role in roles else "create", role)
            roles ^= {role}
        elif kind == 2 and role in roles:
            is_member = any(one["name"] == user and role in one["roles"] for one in known["users"])
            dlog(node, "role", "revoke" if is_member else "grant", role, user)
        elif known["rules"] and chance.random() < 0.3:
            dlog(node, "acl", "delete", f"--{known['rules'][0]['permission']}", known["rules"][0]["principal"])
        else:
            dlog(node, "acl", "add", *rule)
        told[now()] = ann.get("/v1/access")
    for at, access in told.items():
        earlier = ann.get(f"/v1/access?at={at}")
        assert earlier == access if access else (earlier["rules"], earlier["users"][0]["signs_in_by"]) == ([], "other")

    before = now()
    dlog(node, "acl", "add", "--allow", "dee", "--operation", "write", "--topic", "c")
    question = "/v1/access/test?user=dee&operation=write&topic=c"
    assert ann.get(question)["rule"]["principal"] == "User:dee"
    assert ann.get(f"{question}&at={before}")["rule"] is None
    assert ann.get("/v1/access/test?user=dee&operation=read&topic=__audit")["reason"] == "own topic"
    # An event has no room for so many.
    dlog(node, "acl", "add", "--allow", "dee", "--operation", "read", *(f"--topic=t{n}" for n in range(3000)))
    assert ann.status(f"/v1/access?at={before}") == 410


def test_a_dry_run_changes_nothing_and_leaves_no_trace(node):
    add_user(node, "ann")
    ann = Visitor(node, "ann")
    dlog(node, "topic", "create", "kept")
    dlog(node, "group", "reset", "billing", "--topic", "kept", "--to", "end")
    changes = ann.newest("__audit", find='"event":"change"')
    assert ann.ask("POST", "/v1/topics?dry_run=true", {"name": "new"}).json == {"name": "new", "is_dry_run": True}
    assert ann.ask("PATCH", "/v1/topics/kept?dry_run=true", {"config": ["retention.ms=1"]}).status == 200
    eventually(lambda: ann.ask("DELETE", "/v1/topics/kept?dry_run=true").json["groups"], "a look", equals=["billing"])
    assert dlog(node, "topic", "create", "--dry-run", "new") == "would create new\n"
    assert dlog(node, "topic", "alter", "--dry-run", "kept", "-c", "retention.ms=1") == "would alter kept\n"
    assert dlog(node, "topic", "delete", "--dry-run", "kept") == "would delete kept\n"
    for wrong in ("dry_run=1", "dryrun=true", "dry-run", "at=-1h", "id=other"):
        assert ann.ask("DELETE", f"/v1/topics/kept?{wrong}").status in (400, 409)
    for body in ("[]", "{", {"name": "a b"}, {"name": "a", "partitions": 1.5}, {"name": "a", "config": {"a": "b"}}):
        assert ann.ask("POST", "/v1/topics?dry_run=true", body).status == 400
    assert ann.newest("__audit", find='"event":"change"') == changes
    assert dlog(node, "topic", "list") == "kept\n"
    assert "all at their defaults" in dlog(node, "topic", "describe", "kept")

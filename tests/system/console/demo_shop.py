"""A made-up shop on real nodes: something for every page of the console to show."""

import json
import math
import random
import threading
import time

import confluent_kafka
from node import Node
from waiting import PATIENCE_S
from web import Visitor, add_user, dlog

# ann is a super user. bob may read orders, and do all to the topics that begin with "old-".
SETTINGS = {"super-users": "User:ann", "group-initial-rebalance-delay-ms": "0"}
MARKUP = '<img src=x onerror="window.isBroken=1"><script>window.isBroken=1</script>'
ITEMS = {"tea": 4.5, "pot": 39.0, "cup": 7.25, "honey": 6.8, "spoon": 2.1, "scale": 24.9}
CITIES = ["Oslo", "Rome", "Bern", "Lyon", "Graz"]

STATEMENTS = """
CREATE TABLE stock (item VARCHAR PRIMARY KEY, pieces BIGINT, price DECIMAL(8, 2));
INSERT INTO stock VALUES ('tea', 420, 4.50), ('pot', 35, 39.00), ('cup', 180, 7.25), ('honey', 96, 6.80);
CREATE GRAPH social;
CALL cypher('social', 'CREATE (a:Person {name: "Ada"})-[:KNOWS]->(b:Person {name: "Bo"}),
  (b)-[:KNOWS]->(c:Person {name: "Cy"}),
  (a)-[:BOUGHT]->(t:Item {name: "tea"})<-[:BOUGHT]-(c), (b)-[:BOUGHT]->(:Item {name: "pot"}),
  (a)-[:LIVES_IN]->(o:City {name: "Oslo"})<-[:LIVES_IN]-(b), (c)-[:LIVES_IN]->(:City {name: "Rome"})');
CREATE FACTS suppliers;
CALL sparql('suppliers', 'INSERT DATA { <leaf> a <Firm> ; <name> "Leaf & Co" ; <founded> 1921 ;
  <supplies> <tea>, <honey> .
  <kiln> a <Firm> ; <name> "The Kiln" ; <supplies> <pot>, <cup> ; <ownedBy> <leaf> .
  <tea> a <Item> . <honey> a <Item> . <pot> a <Item> . <cup> a <Item> }');
"""


def order(chance: random.Random) -> tuple[str, str]:
    item = chance.choice(list(ITEMS))
    value = {"item": item, "pieces": chance.randint(1, 5), "price": ITEMS[item], "city": chance.choice(CITIES)}
    return f"c-{chance.randint(1, 400)}", json.dumps(value)


def add_people(node: Node) -> None:
    for user in ("ann", "bob"):
        add_user(node, user)
    everything = ("--operation", "all", "--cluster", "--topic", "*", "--group", "*", "--transactional-id", "*")
    dlog(node, "acl", "add", "--allow", "ANONYMOUS", *everything)
    dlog(node, "acl", "add", "--allow", "bob", "--consume", "--topic", "orders", "--group", "billing")
    dlog(node, "acl", "add", "--allow", "bob", "--operation", "all", "--topic", "old-*")


def write_a_day(bootstrap: str) -> None:
    chance = random.Random(1)
    producer = confluent_kafka.Producer({"bootstrap.servers": bootstrap})
    for minutes in range(24 * 60, 0, -1):
        for _ in range(round(3 + 2.5 * math.sin(minutes / 200) + chance.random())):
            key, value = order(chance)
            producer.produce("orders", value, key, timestamp=int((time.time() - minutes * 60) * 1000))
    for number in range(40):
        producer.produce("payments", json.dumps({"order": 9007199254740993 + number, "amount": 12.5}), f"p-{number}")
    producer.produce("comments", MARKUP, MARKUP, headers={MARKUP: MARKUP})
    producer.produce("comments", b"\x00\xff\xfe", "bytes")
    producer.produce("comments", None, "gone")
    assert producer.flush(PATIENCE_S) == 0


def open_shop(node: Node) -> None:
    """Writes all that stays as it is."""
    add_people(node)
    ann, bob = Visitor(node, "ann"), Visitor(node, "bob")
    for name, partitions, config in [
        ("orders", 3, ["verification=true"]), ("payments", 1, ["verification=true", "retention.ms=-1"]),
        ("comments", 1, []), ("old-orders", 1, []),
    ]:
        assert ann.ask("POST", "/v1/topics", {"name": name, "partitions": partitions, "config": config}).status == 200
    write_a_day(node.bootstrap)
    dlog(node, "sql", given=STATEMENTS)
    dlog(node, "group", "reset", "reports-2025", "--topic", "orders", "--to", "100")
    dlog(node, "group", "reset", "billing", "--topic", "orders", "--to", "1500")
    assert bob.ask("DELETE", "/v1/topics/payments").status == 403
    assert bob.ask("DELETE", "/v1/topics/old-orders").status == 200


class Trade:
    """While it runs, orders come in. The group `shipping` reads them all, and `billing` every third."""

    def __init__(self, bootstrap: str):
        self.bootstrap, self.is_over = bootstrap, threading.Event()
        self.thread = threading.Thread(target=self.run, daemon=True)

    def consumer(self, group: str, start: str) -> confluent_kafka.Consumer:
        consumer = confluent_kafka.Consumer({
            "bootstrap.servers": self.bootstrap, "group.id": group, "client.id": f"{group}-1", "log_level": 0,
            "auto.offset.reset": start, "auto.commit.interval.ms": 500,
        })
        consumer.subscribe(["orders"])
        return consumer

    def run(self) -> None:
        chance = random.Random(2)
        producer = confluent_kafka.Producer({"bootstrap.servers": self.bootstrap, "log_level": 0})
        billing, shipping = self.consumer("billing", "earliest"), self.consumer("shipping", "latest")
        while not self.is_over.wait(0.1):
            for _ in range(3):
                key, value = order(chance)
                producer.produce("orders", value, key)
            billing.consume(1, 0)
            shipping.consume(100, 0)
        billing.close()
        shipping.close()

    def __enter__(self) -> "Trade":
        self.thread.start()
        return self

    def __exit__(self, *_) -> None:
        self.is_over.set()
        self.thread.join()

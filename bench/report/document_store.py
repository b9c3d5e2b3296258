"""JSON documents beside MongoDB."""

import csv
import functools
import json
import pathlib
import random
import string
import subprocess

import pymongo
from measuring import Comparison, Side, node_side
from node import ROOT, Node, answers, free_port
from resource_usage import bytes_in
from sql_clients import copy_csv
from waiting import eventually

MONGOD = ROOT / ".cache/mongodb/bin/mongod"
CITIES, SKUS = 50, 500
# Each scan in SQL, and as an aggregation pipeline. The filters get another value each time, as in an application.
SCANS = {
    "filter on a nested member": (
        "SELECT count(*) FROM orders WHERE doc->'customer'->>'city' = '$city_name'",
        [{"$match": {"customer.city": "$city_name"}}, {"$count": "orders"}],
    ),
    "group by a nested member": (
        "SELECT doc->'customer'->>'city', count(*), sum((doc->>'cents')::bigint) FROM orders GROUP BY 1 ORDER BY 1",
        [{"$group": {"_id": "$customer.city", "orders": {"$sum": 1}, "cents": {"$sum": "$cents"}}},
         {"$sort": {"_id": 1}}],
    ),
    "filter within an array": (
        """SELECT count(*) FROM orders WHERE doc @> '{"items": [{"sku": "$sku_name"}]}'""",
        [{"$match": {"items.sku": "$sku_name"}}, {"$count": "orders"}],
    ),
    "sum over arrays": (
        "SELECT sum((item->>'quantity')::bigint) FROM orders, jsonb_array_elements(doc->'items') AS item",
        [{"$group": {"_id": None, "quantity": {"$sum": {"$sum": "$items.quantity"}}}}, {"$project": {"_id": 0}}],
    ),
}


class MongoDb:
    """A standalone server with default settings."""

    def __init__(self, directory: pathlib.Path):
        self.data, self.port = directory, free_port()
        directory.mkdir()
        self.start()

    def start(self) -> None:
        command = [MONGOD, "--dbpath", self.data, "--port", str(self.port), "--nounixsocket"]
        self.process = subprocess.Popen(command, stdout=subprocess.DEVNULL)
        eventually(lambda: answers(self.port) or self.process.poll() is not None, "MongoDB listens")
        assert self.process.poll() is None, f"MongoDB exited with {self.process.returncode}"

    def connect(self) -> pymongo.MongoClient:
        return pymongo.MongoClient("127.0.0.1", self.port, journal=True)

    def stop(self) -> None:
        self.process.terminate()
        self.process.wait()

    close = stop


def order(number: int) -> dict:
    rng = random.Random(number)
    items = [{"sku": f"sku {rng.randrange(SKUS)}", "quantity": rng.randrange(1, 6), "cents": rng.randrange(100, 20_000)}
             for _ in range(rng.randrange(1, 6))]
    city = f"city {rng.randrange(CITIES)}"
    customer = {"name": f"user {number}", "email": f"user{number}@example.org", "city": city}
    return {
        "state": rng.choice(["new", "paid", "shipped", "returned"]),
        "customer": customer,
        "items": items,
        "cents": sum(item["quantity"] * item["cents"] for item in items),
        "note": rng.randbytes(24).hex(),
    }


def fill_in(text: str, seed: int) -> str:
    rng = random.Random(seed)
    values = {"city_name": f"city {rng.randrange(CITIES)}", "sku_name": f"sku {rng.randrange(SKUS)}"}
    return string.Template(text).safe_substitute(values)


def scan_ours(query: str, side: Side, seed: int) -> list:
    return side.client.execute(fill_in(query, seed), prepare=False).fetchall()


def scan_theirs(pipeline: list, side: Side, seed: int) -> list:
    stages = json.loads(fill_in(json.dumps(pipeline), seed))
    return [list(row.values()) for row in side.client.shop.orders.aggregate(stages)]


def documents(run: Comparison, count: int) -> None:
    orders, file = list(map(order, range(count))), run.directory / "orders.csv"
    with file.open("w", newline="") as opened:
        csv.writer(opened).writerows(enumerate(json.dumps(each, separators=(",", ":")) for each in orders))
    ours = run.add(node_side(Node(run.directory / "dlog")))
    server = MongoDb(run.directory / "mongodb")
    theirs = run.add(Side(server, server.data, server.connect, disk_bytes=lambda: bytes_in(server.data, "*.wt")))
    run.peer_version = theirs.client.server_info()["version"]

    def load_ours() -> None:
        ours.client.execute("CREATE DOCUMENTS orders")
        copy_csv(ours.client, "orders", file)
        ours.client.execute("CREATE INDEX by_email ON orders ((doc->'customer'->>'email'))")

    def load_theirs() -> None:
        theirs.client.shop.orders.insert_many({"_id": str(number), **each} for number, each in enumerate(orders))
        theirs.client.shop.orders.create_index("customer.email")
        theirs.client.admin.command("fsync")

    def email(seed: int) -> str:
        return random.Random(seed).choice(orders)["customer"]["email"]

    def find_ours(side: Side, seed: int) -> list:
        query = "SELECT id, doc FROM orders WHERE doc->'customer'->>'email' = %s"
        rows = side.client.execute(query, (email(seed),), prepare=True)
        return [json.dumps({"_id": key, **document}, sort_keys=True) for key, document in rows]

    def find_theirs(side: Side, seed: int) -> list:
        found = side.client.shop.orders.find({"customer.email": email(seed)})
        return [json.dumps(document, sort_keys=True) for document in found]

    run.load(load_ours, load_theirs)
    run.measure("document by an indexed member", find_ours, find_theirs)
    for case, (query, pipeline) in SCANS.items():
        run.measure(case, functools.partial(scan_ours, query), functools.partial(scan_theirs, pipeline))

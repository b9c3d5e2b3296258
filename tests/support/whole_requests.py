"""Requests of every kind to every door of a node, made of a seed. About half of them are spoilt afterwards."""

import itertools
import random
import re
import struct
import urllib.error
import urllib.parse
import urllib.request
import uuid

from messages import NUMBERS, Codec, apis, has
from waiting import PATIENCE_S
from wire import Batch, text

# Kafka's versions differ in their fields, so each is a request of its own. One that the node does not serve ends the
# connection.
VERSIONS = [(api.name, version) for api in apis() for version in api.versions.versions()]

# A topic is named t. The rest is what requests have names for: groups, settings, users, members and so on.
NAMES = [
    "t", "t", "g", "", "*", "1", "__consumer_offsets", "__audit", "__cluster_metadata", "no.such", "a/b", "\u202eé",
    "x" * 300, "consumer", "range", "retention.ms", "cleanup.policy", "User:ann", "SCRAM-SHA-256", "PLAIN", "0", "tx",
]


def nested(before: str, opening: str, inside: str, closing: str, after: str = "") -> str:
    """Deeper than any parser that calls itself can go."""
    return before + opening * 3000 + inside + closing * 3000 + after


# A statement a line, of every kind.
SQL = """

;
--
/*
'
SELECT
SELECT 1
SELECT 1; SELECT 2
SELECT NULL AS a, '' AS a
SELECT $1::INT, $2
SELECT * FROM t
SELECT * FROM t WHERE 1 = 0
SELECT [1, NULL], {'a': 1}, MAP {1: 2}, 'x'::BLOB, DATE 'infinity', 1e300::DOUBLE, 1::DECIMAL(38, 37)
SELECT regexp_matches('a', '(' || repeat('a?', 500) || ')')
SELECT json_extract('{}', '$' || repeat('.a', 2000))
PIVOT t ON key
CREATE TABLE IF NOT EXISTS kept (a BIGINT PRIMARY KEY, b TEXT)
CREATE TABLE IF NOT EXISTS plain (a BIGINT)
CREATE OR REPLACE VIEW seen AS SELECT * FROM t
DROP VIEW IF EXISTS seen
ALTER TABLE plain ADD COLUMN b INT
INSERT INTO plain (a) VALUES (1)
INSERT INTO kept VALUES (1, 'x') ON CONFLICT (a) DO UPDATE SET b = excluded.b
INSERT INTO kept VALUES (2, 'y') ON CONFLICT DO NOTHING RETURNING *
UPDATE kept SET b = NULL
DELETE FROM kept
SET timezone = 'UTC'
SET no_such = 1
SHOW ALL
RESET ALL
BEGIN
COMMIT
ROLLBACK
SAVEPOINT a
EXPLAIN SELECT * FROM t
EXPLAIN ANALYZE SELECT 1
PREPARE p AS SELECT $1
PREPARE p AS EXECUTE p
EXECUTE p (1)
DEALLOCATE ALL
DECLARE c CURSOR FOR SELECT * FROM range(10)
FETCH 1 FROM c
FETCH ALL FROM p
CLOSE ALL
DISCARD ALL
PRAGMA version
COPY t TO STDOUT
COPY (SELECT 1) TO STDOUT (FORMAT parquet)
COPY (SELECT 1) TO STDOUT (FORMAT csv, HEADER)
COPY plain FROM STDIN
COPY plain FROM STDIN (FORMAT csv, DELIMITER ';', QUOTE ';')
CALL cypher('g', 'CREATE (:A)')
FROM sparql('kb', 'ASK {}')
""".splitlines()[1:] + [
    nested("SELECT ", "(", "1", ")"), nested("SELECT ", "- ", "1", ""), nested("SELECT ", "[", "", "]"),
    "SELECT 1" + " UNION ALL SELECT 1" * 300,
]
CYPHER = """

CREATE (:Page {url: 'a'})-[:LINKS]->(:Page)
MATCH (n) RETURN n
MATCH (a)-[r*1..3]->(b) RETURN a, r, b LIMIT 3
MATCH (n) RETURN count(*) AS pages
MATCH (n) DETACH DELETE n
UNWIND [1, null, 'a'] AS x RETURN x, x AS y
MERGE (n:A) RETURN n.none
RETURN $a
""".splitlines()[1:] + [
    nested("RETURN ", "(", "1", ")"), nested("RETURN ", "[", "", "]"), nested("RETURN ", "- ", "1", ""),
]
SPARQL = """

SELECT * {}
SELECT * { ?s ?p ?o }
SELECT ?a ?a { ?a ?b ?c }
SELECT (1 AS ?x) {}
SELECT (COUNT(*) AS ?n) { ?s <p>* ?o }
ASK {}
ASK { ?s ?p 1 }
CONSTRUCT WHERE { ?s ?p ?o }
CONSTRUCT { } WHERE { }
DESCRIBE <a>
INSERT DATA { <a> <b> 1 }
DELETE WHERE { ?s ?p ?o }
""".splitlines()[1:] + [nested("SELECT * ", "{", "", "}"), nested("SELECT * { BIND(", "(", "1", ")", " AS ?x) }")]
TYPES = [
    None, "*/*", "text/html;q=x, ,;q=9", "text/csv", "text/tab-separated-values", "text/turtle", "application/json",
    "application/x-ndjson", "application/vnd.apache.parquet", "application/vnd.apache.arrow.stream",
    "application/sparql-results+json", "application/sparql-results+xml",
]


def spoilt(chance: random.Random, data: bytes) -> bytes:
    """Some bytes are changed, left out or said twice."""
    changed = bytearray(data)
    for _ in range(chance.choice([0, 0, 1, 1, 2, 5])):
        at = chance.randrange(len(changed) + 1)
        end = min(len(changed), at + chance.choice([1, 2, 4, 50]))
        changed[at:end] = chance.choice(
            [b"", b"\0", b"\xff" * (end - at), b"\x7f\xff\xff\xff", changed[at:end] * 2, chance.randbytes(end - at)]
        )
    return bytes(changed)


class Values:
    """Fills the fields of Kafka's messages."""

    def __init__(self, chance: random.Random):
        self.chance = chance

    def struct(self, codec: Codec, fields: list[dict]) -> dict:
        return {field["name"]: self.value(codec, field) for field in codec.fields(fields)}

    def number(self, kind: str):
        if kind == "float64":
            return self.chance.choice([0.0, -1.5, float("nan"), float("inf")])
        if kind == "bool":
            return self.chance.random() < 0.5
        bits = struct.calcsize(NUMBERS[kind]) * 8
        low, high = (0, (1 << bits) - 1) if kind[0] == "u" else (-(1 << bits - 1), (1 << bits - 1) - 1)
        number = self.chance.choice([0, 0, 1, 1, 2, 3, -1, 10, 1000, low, high, self.chance.randint(low, high)])
        return min(high, max(low, number))

    def records(self) -> bytes:
        codec = self.chance.choice(["none", "gzip", "lz4", "zstd"])
        return spoilt(self.chance, Batch([b"a", b"", b"c"][:self.chance.randrange(4)], codec=codec).encode())

    def value(self, codec: Codec, field: dict):
        kind = field["type"]
        if kind in NUMBERS:
            return self.number(kind)
        if kind == "uuid":
            return uuid.UUID(int=self.chance.choice([0, 1, self.chance.getrandbits(128)]))
        if has(field.get("nullableVersions"), codec.version) and self.chance.random() < 0.1:
            return None
        if kind.startswith("[]"):
            return [self.value(codec, codec.item(field)) for _ in range(self.chance.choice([0, 1, 1, 2]))]
        if kind == "string":
            return self.chance.choice(NAMES)
        if kind == "records":
            return self.records()
        if kind == "bytes":
            return self.chance.randbytes(self.chance.randrange(40))
        return self.struct(codec, codec.parts(field))


def kafka(chance: random.Random) -> list[bytes]:
    """Each version of each API."""
    requests = []
    for name, version in VERSIONS:
        codec = Codec(f"{name}Request", version)
        body = codec.write(Values(chance).struct(codec, codec.message["fields"]))
        head = struct.pack(">hhi", codec.message["apiKey"], version, 7) + text("whole") + b"\0" * codec.is_flexible
        frame = spoilt(chance, head + body)
        requests.append(struct.pack(">i", len(frame)) + frame)
    return requests


def paths(port: int) -> list[str]:
    """As the node names them where a path is unknown."""
    try:
        urllib.request.urlopen(f"http://127.0.0.1:{port}/no/such", timeout=PATIENCE_S)
    except urllib.error.HTTPError as refusal:
        return re.findall(r"/[\w/]+", refusal.read().decode())
    raise AssertionError("every path is known")


PARTS = ["kb", "t/0/checkpoint", "t/0/tile/0/000", "__audit/0/receipt/-1", "t/9999999999/key", "%ff", "a/b"]


LANGUAGES = {"/v1/sql": SQL, "/v1/cypher": CYPHER, "/v1/sparql/kb": SPARQL}
# What the statements are about.
TABLES = ["CREATE GRAPH g", "CREATE FACTS kb"]


def http_request(chance: random.Random, path: str, method: str, accepted: str | None, said: str) -> bytes:
    parameters = {"graph": "g", "params": chance.choice(["{}", "[", '{"a": 1}'])}
    if method == "GET":
        parameters["query"] = said[:4000]
    body = said.encode() if method == "POST" else b""
    lines = [
        f"{method} {path}?{urllib.parse.urlencode(parameters)} HTTP/1.1",
        "Host: localhost", "Connection: close", f"Content-Length: {len(body)}",
        f"Content-Type: application/sparql-{'update' if said.startswith(('INSERT', 'DELETE')) else 'query'}",
    ]
    head = "\r\n".join(lines + [f"Accept: {accepted}"] * (accepted is not None)).encode()
    return (spoilt(chance, head) if chance.random() < 0.1 else head) + b"\r\n\r\n" + body


def http(chance: random.Random, port: int) -> list[bytes]:
    """Each path with each method and each type of answer, and each statement of each language for several types."""
    kinds = [(*kind, "") for kind in itertools.product(paths(port), ["GET", "POST", "HEAD", "PUT"], TYPES)]
    for path, language in LANGUAGES.items():
        kinds += [(path, "POST", accepted, said) for said in language for accepted in chance.sample(TYPES, 6)]
    return [
        http_request(chance, path + chance.choice(PARTS) * path.endswith("/"), *more) for path, *more in kinds
    ]


def c_string(value: str) -> bytes:
    return value.encode() + b"\0"


def message(kind: str, body: bytes) -> bytes:
    return kind.encode() + struct.pack(">i", len(body) + 4) + body


def postgres_message(chance: random.Random, kind: str) -> bytes:
    """A client's message, which may not fit to those before it."""
    name, portal = (c_string(chance.choice(["", "p", "c"])) for _ in range(2))
    numbers = struct.pack(f">h{(count := chance.randrange(3))}h", count, *[chance.randrange(2) for _ in range(count)])
    match kind:
        case "Q":
            body = c_string(chance.choice(SQL))
        case "P":
            types = [chance.choice([0, 20, 23, 25, 1007, 1184, 1700, 2950, 3802, 99]) for _ in range(count)]
            body = name + c_string(chance.choice(SQL)) + struct.pack(f">h{count}i", count, *types)
        case "B":
            values = chance.choices([b"1", b"", b"\0" * 4, b"\0" * 8, b"\xff" * 16, b"{1,2}", bytes(20)], k=count)
            sized = b"".join(struct.pack(">i", len(value)) + value for value in values)
            body = portal + name + numbers + struct.pack(">h", count) + sized + numbers
        case "D" | "C":
            body = chance.choice([b"S", b"P"]) + name
        case "E":
            body = portal + struct.pack(">i", chance.choice([0, 1, -1, 0x7FFFFFFF]))
        case "d":
            body = chance.choice([b"1\n", b"1\t2\n\\.\n", b'"', b"\\", b"\n" * 3])
        case "f" | "p":
            body = c_string("why")
        case _:
            body = b""
    return message(kind, spoilt(chance, body) if chance.random() < 0.2 else body)


def postgres(chance: random.Random) -> list[bytes]:
    """Each kind of message after each other one, and some more behind them."""
    kinds = "QPBDECSHFdcfp"
    startup = struct.pack(">i", 3 << 16) + b"".join(map(c_string, ["user", "ann", "database", "dlog", ""]))
    start = struct.pack(">i", len(startup) + 4) + startup
    requests = []
    for pair in itertools.product(kinds, kinds):
        more = chance.choices(kinds, k=chance.randrange(6))
        whole = start + b"".join(postgres_message(chance, kind) for kind in [*pair, *more, "S", "X"])
        requests.append(spoilt(chance, whole) if chance.random() < 0.2 else whole)
    return requests

"""LogQL returns the same lines with a fulltext index as a substring search in Python."""

import json
import random
import time
import urllib.parse
import urllib.request

import pytest
from node import Node
from sql_clients import connect
from waiting import PATIENCE_S

WORDS = ["route", "Route", "reroute", "routes", "to", "AND", "NOT", "café", "cafe\u0301", "cafe", "straße", "日本",
         "500", "x" * 300, "İ", "😀"]
SEPARATORS = [" ", " ", "_", "=", '"', "'", "*", "(", "\u00a0", "\u2014", "\u0301", "\t", ""]


def request(node: Node, path: str, body: bytes, content_type: str) -> dict:
    message = urllib.request.Request(f"http://127.0.0.1:{node.http_port}{path}", body, {"Content-Type": content_type})
    with urllib.request.urlopen(message, timeout=PATIENCE_S) as response:
        return json.load(response)


def send_lines(node: Node, lines: list[str], start_ns: int) -> None:
    records = [{"timeUnixNano": str(start_ns + i), "body": {"stringValue": line}} for i, line in enumerate(lines)]
    body = json.dumps({"resourceLogs": [{"scopeLogs": [{"logRecords": records}]}]})
    request(node, "/v1/logs", body.encode(), "application/json")


def loki(node: Node, endpoint: str, query: str) -> list:
    form = urllib.parse.urlencode({"query": query, "limit": 5000}).encode()
    return request(node, f"/loki/api/v1/{endpoint}", form, "application/x-www-form-urlencoded")["data"]["result"]


@pytest.mark.full
def test_random_substring_filters_find_the_same_lines_with_an_index():
    rng = random.Random(62)
    lines = ["".join(rng.choice(WORDS) + rng.choice(SEPARATORS) for _ in range(5)) for _ in range(600)]
    start_ns = time.time_ns() - 60 * 10**9

    def substring() -> str:
        line = rng.choice(lines)
        return line[rng.randrange(8) : len(line) - rng.randrange(8)][: rng.choice([12, 30, 1000])]

    with Node() as node, connect(node) as sql:
        send_lines(node, lines[:500], start_ns)
        sql.execute("CREATE INDEX ON dlog_logs USING fulltext (message)")
        send_lines(node, lines[500:], start_ns + 500)
        for _ in range(60):
            texts = [substring() for _ in range(rng.choice([1, 1, 2, 40]))]
            query = '{service_name=~".+"} |= ' + " or ".join(f"`{text}`" for text in texts)
            expected = sorted(line for line in lines if any(text in line for text in texts))
            # A regular expression selects the scan in time windows.
            streams = loki(node, "query_range", query + rng.choice(["", " |~ `.`"]))
            assert sorted(line for stream in streams for _, line in stream["values"]) == expected, query
            counted = loki(node, "query", f"sum(count_over_time({query} [1h]))")
            assert [int(series["value"][1]) for series in counted] == [len(expected)], query

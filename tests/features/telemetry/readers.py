"""A table with rows, and a client, for the tests of Jaeger's and Loki's APIs."""

import base64
import dataclasses
import datetime
import http.client
import json
import urllib.parse

from dlog_command import dlog_at
from node import Node
from waiting import PATIENCE_S

PASSWORD = "a password for tests"


def dlog(node: Node, *words: str, given: str = "") -> str:
    """Runs a command as the node's owner."""
    return dlog_at(f"unix:{node.data}/dlog.sock", *words, text=given)


def time_text(time_us: int) -> str:
    return (datetime.datetime.fromtimestamp(0, datetime.UTC) + datetime.timedelta(microseconds=time_us)).isoformat()


def fill(node: Node, table: str, columns: str, rows: list[dict]) -> None:
    """Makes the table with two partitions. The `timestamp` of a row is given in microseconds."""
    dlog(node, "sql", "-c", f"CREATE TABLE {table} ({columns}) WITH (partitions = 2)")
    lines = [json.dumps(row | {"timestamp": time_text(row["timestamp"])}) for row in rows]
    dlog(node, "produce", table, given="\n".join(lines) + "\n")


def add_readers(node: Node, topic: str) -> None:
    """ann may read the topic, and bob only another. Clients without a name keep all rights."""
    (node.folder / "password").write_text(PASSWORD)
    everything = ("--operation", "all", "--cluster", "--topic", "*")
    dlog(node, "acl", "add", "--allow", "ANONYMOUS", *everything)
    for user, readable in ("ann", topic), ("bob", "orders"):
        dlog(node, "user", "add", user, "--password-file", str(node.folder / "password"))
        dlog(node, "acl", "add", "--allow", user, "--operation", "read", "--topic", readable)


@dataclasses.dataclass
class Answer:
    status: int
    content_type: str
    text: str


@dataclasses.dataclass
class Client:
    port: int
    user: str = ""

    def ask(self, path: str, parameters: dict | None = None, method: str = "GET") -> Answer:
        """A POST has the parameters as a form."""
        form, headers = urllib.parse.urlencode(parameters or {}, doseq=True), {}
        if self.user:
            headers["Authorization"] = "Basic " + base64.b64encode(f"{self.user}:{PASSWORD}".encode()).decode()
        connection = http.client.HTTPConnection("127.0.0.1", self.port, timeout=PATIENCE_S)
        try:
            if method == "POST":
                connection.request(method, path, form, headers | {"Content-Type": "application/x-www-form-urlencoded"})
            else:
                connection.request(method, f"{path}?{form}", headers=headers)
            answer = connection.getresponse()
            return Answer(answer.status, answer.headers["Content-Type"], answer.read().decode())
        finally:
            connection.close()

    def get(self, path: str, parameters: dict | None = None, method: str = "GET"):
        answer = self.ask(path, parameters, method)
        assert (answer.status, answer.content_type) == (200, "application/json"), answer.text
        return json.loads(answer.text)

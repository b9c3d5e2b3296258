"""A node's HTTP port as programs ask it."""

import base64
import dataclasses
import http.client
import json
import subprocess
import time
import urllib.parse
from collections.abc import Iterator
from datetime import UTC, datetime

from node import BINARY, Node
from waiting import PATIENCE_S

ROWS = "application/vnd.dlog.rows"


def dlog(node: Node, *words: str, given: str | bytes = "") -> str:
    """Runs a command as the node's owner, and returns what it prints."""
    command = [BINARY, *words, "--bootstrap", f"unix:{node.data}/dlog.sock"]
    done = subprocess.run(command, input=given.encode() if isinstance(given, str) else given, capture_output=True)
    assert done.returncode == 0, done.stderr.decode()
    return done.stdout.decode()


def password_of(user: str) -> str:
    return f"password of {user}"


def add_user(node: Node, user: str, password: str = "") -> None:
    file = node.folder / "password"
    file.write_text(password or password_of(user))
    dlog(node, "user", "add", user, "--password-file", str(file))


def time_text(seconds: float) -> str:
    return datetime.fromtimestamp(seconds, UTC).isoformat(timespec="milliseconds").replace("+00:00", "Z")


def now() -> str:
    """A time that lies after all that was written, and before all that will be."""
    time.sleep(0.005)
    moment = time_text(time.time())
    time.sleep(0.005)
    return moment


def path(base: str, **parameters) -> str:
    return f"{base}?{urllib.parse.urlencode(parameters)}"


@dataclasses.dataclass
class Answer:
    status: int
    headers: http.client.HTTPMessage
    body: bytes

    @property
    def text(self) -> str:
        return self.body.decode()

    @property
    def json(self):
        return json.loads(self.body)


class Visitor:
    """Asks as `user`, or without a name."""

    def __init__(self, node: Node, user: str = "", **headers: str):
        self.node, self.headers = node, {name.replace("_", "-"): value for name, value in headers.items()}
        if user:
            self.headers["Authorization"] = "Basic " + base64.b64encode(f"{user}:{password_of(user)}".encode()).decode()

    def open(self, method: str, address: str, body=None, **headers: str) -> http.client.HTTPResponse:
        connection = http.client.HTTPConnection(self.node.host, self.node.http_port, timeout=PATIENCE_S)
        more = {name.replace("_", "-"): value for name, value in headers.items()}
        text = json.dumps(body) if isinstance(body, dict) else body
        # So the answer owns the socket.
        connection.request(method, address, text and text.encode(), {"Connection": "close"} | self.headers | more)
        return connection.getresponse()

    def ask(self, method: str, address: str, body=None, **headers: str) -> Answer:
        with self.open(method, address, body, **headers) as answer:
            return Answer(answer.status, answer.headers, answer.read())

    def status(self, address: str) -> int:
        with self.open("GET", address) as answer:
            return answer.status

    def get(self, address: str):
        answer = self.ask("GET", address, Accept="application/json")
        assert answer.status == 200, answer.text
        return answer.json

    def lines(self, statement: str, address: str = "/v1/sql") -> list:
        """The lines of a statement's answer, or its error alone."""
        return [json.loads(line) for line in self.ask("POST", address, statement, Accept=ROWS).text.splitlines()]

    def rows(self, statement: str, address: str = "/v1/sql") -> list[list]:
        lines = self.lines(statement, address)
        assert "rows" in lines[-1], lines[-1]
        return lines[1:-1]

    def events(self, address: str) -> Iterator[dict]:
        """The stream is open from the first `next` until the iterator is closed or dropped."""
        with self.open("GET", address) as answer:
            assert answer.status == 200, answer.read()
            for line in answer:
                if line.startswith(b"data: "):
                    yield json.loads(line[6:])

    def newest(self, topic: str, **parameters) -> list[dict]:
        """The records with which the topic's stream begins, once its search is done."""
        records = []
        for event in self.events(path(f"/v1/topics/{topic}/live", **parameters)):
            records = event["records"] if event["begins"] else records
            if event["unsearched"] == 0:
                break
        return records

"""For tests of alerts: a webhook, a node with rules, and samples that go in by OTLP."""

import http.server
import json
import pathlib
import ssl
import threading
import time
import urllib.error
import urllib.parse
import urllib.request

from node import Node
from waiting import PATIENCE_S, eventually


class Webhook:
    """Keeps the messages that it takes. It first answers with `statuses`, one after the other."""

    def __init__(self, statuses: tuple[int, ...] = (), tls: ssl.SSLContext | None = None):
        self.messages, self.requests, self.statuses = [], [], list(statuses)
        hook = self

        class Handler(http.server.BaseHTTPRequestHandler):
            def do_POST(self):
                body = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
                status = hook.statuses.pop(0) if hook.statuses else 200
                hook.requests.append((self.path, self.headers))
                if status == 200:
                    hook.messages.append(body)
                self.send_response(status)
                self.end_headers()

            def log_message(self, *_):
                pass

        self.server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        if tls:
            self.server.socket = tls.wrap_socket(self.server.socket, server_side=True)
        self.place = f"127.0.0.1:{self.server.server_port}"
        self.url = f"{'https' if tls else 'http'}://{self.place}/hook"
        threading.Thread(target=self.server.serve_forever, args=(0.02,), daemon=True).start()

    def heard(self, status: str, **labels: str) -> list[dict]:
        alerts = [alert for message in list(self.messages) for alert in message["alerts"]]
        return [one for one in alerts if one["status"] == status and labels.items() <= one["labels"].items()]

    def wait_for(self, status: str, **labels: str) -> dict:
        eventually(lambda: self.heard(status, **labels), f"the webhook hears {status} of {labels}")
        return self.heard(status, **labels)[0]

    def __enter__(self) -> "Webhook":
        return self

    def __exit__(self, *_) -> None:
        self.server.shutdown()
        self.server.server_close()


def write_rules(file: pathlib.Path, *rules: dict, interval: str = "200ms") -> str:
    """JSON is YAML too."""
    file.write_text(json.dumps({"groups": [{"name": "g", "interval": interval, "rules": rules}]}, indent=1))
    return str(file)


def ask(port: int, path: str, **parameters) -> tuple[int, dict | str]:
    url = f"http://127.0.0.1:{port}{path}?{urllib.parse.urlencode(parameters)}"
    try:
        answer = urllib.request.urlopen(url, timeout=PATIENCE_S)
    except urllib.error.HTTPError as refusal:
        answer = refusal
    with answer:
        text = answer.read().decode()
        return answer.status, json.loads(text) if "json" in answer.headers["Content-Type"] else text


def data_of(port: int, path: str, **parameters) -> dict:
    """Waits while no node evaluates."""
    status, body = eventually(lambda: ask(port, path, **parameters), f"{path} answers", until=lambda got: got[0] != 503)
    assert status == 200, (parameters, body)
    return body["data"]


def alerts_of(port: int) -> list[dict]:
    return data_of(port, "/api/v1/alerts")["alerts"]


def rules_of(port: int, **parameters) -> list[dict]:
    return [rule for group in data_of(port, "/api/v1/rules", **parameters)["groups"] for rule in group["rules"]]


def query(port: int, text: str) -> list[dict]:
    return data_of(port, "/api/v1/query", query=text)["result"]


def set_gauge(node: Node, name: str, value: float, age_s: int = 0, **labels: str) -> None:
    attributes = [{"key": key, "value": {"stringValue": text}} for key, text in labels.items()]
    point = {"timeUnixNano": str(time.time_ns() - age_s * 10**9), "asDouble": value, "attributes": attributes}
    body = {"resourceMetrics": [{"scopeMetrics": [{"metrics": [{"name": name, "gauge": {"dataPoints": [point]}}]}]}]}
    url = f"http://127.0.0.1:{node.http_port}/v1/metrics"
    request = urllib.request.Request(url, json.dumps(body).encode(), {"Content-Type": "application/json"})
    urllib.request.urlopen(request, timeout=PATIENCE_S).close()

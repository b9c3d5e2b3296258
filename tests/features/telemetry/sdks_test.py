"""OpenTelemetry's SDKs for Python, Go and JavaScript send a checkout to a node, set up by their standard variables."""

import base64
import os
import subprocess
import urllib.parse

import pytest
from certificates import Authority
from node import BINARY, Node, free_port
from shop_rows import check_checkout, logs_of, run_shop, samples_of, spans_of
from sql_clients import connect

PASSWORD = "a long password of the till"
SENDERS = [
    pytest.param(language, protocol, marks=() if language == "python" else pytest.mark.full)
    for language, protocols in {
        "python": ["grpc", "http/protobuf"], "go": ["grpc", "http/protobuf"], "nodejs": ["http/json"],
    }.items()
    for protocol in protocols
]


def otlp_settings(scheme: str = "") -> dict[str, str]:
    return {name: f"{scheme}127.0.0.1:{free_port()}" for name in ("otlp-grpc", "otlp-http")}


def address(node: Node, protocol: str) -> str:
    return node.settings["otlp-grpc" if protocol == "grpc" else "otlp-http"].rpartition("/")[2]


@pytest.fixture(scope="module")
def open_node():
    with Node(settings=otlp_settings()) as node:
        yield node
        assert node.stop() == 0, node.log[-3000:]


@pytest.fixture(scope="module")
def guarded(tmp_path_factory):
    """A node whose OTLP ports ask for TLS and a name, and its authority. The user till may write, and guest may not."""
    folder = tmp_path_factory.mktemp("guarded")
    authority = Authority(folder)
    (folder / "password").write_text(PASSWORD)
    settings = {"ssl-keystore-location": str(authority.issue("node")), "super-users": "User:ANONYMOUS"}
    with Node(settings=settings | otlp_settings("sasl+tls://")) as node:
        for words in (
            *(["user", "add", user, "--password-file", folder / "password"] for user in ("till", "guest")),
            ["acl", "add", "--allow", "till", "--produce", "--topic", "dlog_*"],
        ):
            environment = os.environ | {"DLOG_BOOTSTRAP": node.bootstrap}
            subprocess.run([BINARY, *words], env=environment, check=True, capture_output=True)
        yield node, authority


def run_as(user: str, password: str, guarded, language: str, protocol: str):
    node, authority = guarded
    credentials = urllib.parse.quote("Basic " + base64.b64encode(f"{user}:{password}".encode()).decode())
    endpoint, certificate = f"https://{address(node, protocol)}", str(authority.certificate)
    return run_shop(language, endpoint, protocol, certificate=certificate, headers=f"authorization={credentials}")


@pytest.mark.parametrize("compression", ["gzip", pytest.param("none", marks=pytest.mark.full)])
@pytest.mark.parametrize(("language", "protocol"), SENDERS)
def test_every_span_sample_and_log_line_is_a_row(open_node, language, protocol, compression):
    # No compression is the default, and Python's gRPC exporter rejects the value "none".
    options = {} if compression == "none" else {"compression": compression}
    sent = run_shop(language, f"http://{address(open_node, protocol)}", protocol, **options)
    assert sent.complaints == ""
    with connect(open_node) as sql:
        check_checkout(sql, sent)


@pytest.mark.parametrize(("language", "protocol"), SENDERS)
def test_an_sdk_signs_in_over_tls(guarded, language, protocol):
    sent = run_as("till", PASSWORD, guarded, language, protocol)
    assert sent.complaints == ""
    with connect(guarded[0]) as sql:
        check_checkout(sql, sent)


@pytest.mark.full
@pytest.mark.parametrize(
    ("user", "password", "protocol", "told"),
    [
        ("till", "wrong", "grpc", "UNAUTHENTICATED"), ("guest", PASSWORD, "grpc", "PERMISSION_DENIED"),
        ("till", "wrong", "http/protobuf", "401"), ("guest", PASSWORD, "http/protobuf", "403"),
    ],
)
def test_an_sdk_that_may_not_write_is_told_so_and_does_not_retry(guarded, user, password, protocol, told):
    sent = run_as(user, password, guarded, "python", protocol)
    assert told in sent.complaints and "retrying" not in sent.complaints
    with connect(guarded[0]) as sql:
        assert spans_of(sql, sent) + samples_of(sql, sent) + logs_of(sql, sent) == []

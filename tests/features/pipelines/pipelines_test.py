"""Functions and triggers on real nodes: the commands, webhooks, restores and mirrors."""

import http.server
import json
import subprocess
import threading
import urllib.request

import confluent_kafka
import pytest
import wasm
from dlog_command import BINARY, dlog, dlog_at
from node import Node, NodeCluster
from waiting import PATIENCE_S, eventually


class Hook(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_POST(self):
        body = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        status = self.server.status
        self.server.calls.append({"status": status, "id": self.headers["Idempotency-Key"], "path": self.path, **body})
        self.send_response(status)
        self.send_header("Location", "/elsewhere")
        self.send_header("Content-Length", "0")
        self.end_headers()

    def log_message(self, *_):
        pass


@pytest.fixture
def hook():
    server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Hook)
    server.calls, server.status, server.place = [], 200, f"127.0.0.1:{server.server_port}"
    server.accepted = lambda: [call["value"] for call in server.calls if call["status"] == 200]
    threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
    yield server
    server.shutdown()
    server.server_close()


def create(node, *topics: str) -> None:
    for topic in topics:
        dlog(node, "topic", "create", topic, "--partitions", "1")


def values(node, topic: str) -> list[str]:
    return dlog(node, "consume", topic, "--isolation", "read_committed").splitlines()


def described(node, kind: str, name: str) -> dict:
    return next(one for one in json.loads(dlog(node, kind, "list", "--json")) if one["name"] == name)


def test_a_webhook_gets_each_matching_record_after_failures_and_only_on_an_allowed_host(hook):
    with Node(settings={"cores": "1", "webhooks-allowed-hosts": hook.place}) as node:
        create(node, "orders")
        words = ("trigger", "create", "large", "--from", "orders", "--if", "value.n > 1", "--webhook")
        assert "webhooks.allowed.hosts" in dlog(node, *words, f"http://127.0.0.1:{node.http_port}/v1/sql", code=1)
        assert dlog(node, "trigger", "list", "--json") == "[]\n"
        assert "secret" not in dlog(node, *words, f"http://{hook.place}/secret")
        assert "--replace" in dlog(node, *words, f"http://{hook.place}/other", code=1)
        hook.status = 307
        dlog(node, "produce", "orders", text='{"n":1}\n{"n":2}\n{"n":3}\n')
        eventually(lambda: "status 307" in dlog(node, "trigger", "logs", "large"), "the failure is logged")
        hook.status = 200
        eventually(hook.accepted, "both records arrive", equals=[{"n": 2}, {"n": 3}])
        assert {call["path"] for call in hook.calls} == {"/secret"}
        assert {(call["topic"], call["offset"]) for call in hook.calls} == {("orders", 1), ("orders", 2)}
        assert len({call["id"] for call in hook.calls}) == 2
        eventually(lambda: node.metric("dlog_pipeline_records_delivered_total"), "they are committed", equals=2)
        with urllib.request.urlopen(f"http://127.0.0.1:{node.http_port}/v1/pipelines", timeout=PATIENCE_S) as page:
            assert [(one["name"], one["target"]) for one in json.load(page)] == [("large", f"http://{hook.place}")]
        assert "no trigger named small" in dlog(node, "trigger", "delete", "small", code=1)
        dlog(node, "trigger", "delete", "large")
        assert node.stop() == 0


def test_a_function_transforms_records_and_a_failing_one_stops_no_other(tmp_path):
    for name, text in {"copy": wasm.IDENTITY, "traps": wasm.TRAPS}.items():
        (tmp_path / f"{name}.wasm").write_bytes(wasm.wat(text))
    (tmp_path / "junk.wasm").write_bytes(b"\0asm junk")
    with Node(settings={"cores": "1"}) as node:
        create(node, "in", "out", "never")
        junk = ("function", "deploy", tmp_path / "junk.wasm", "--from", "in", "--to", "out")
        assert "rejected" in dlog(node, *junk, code=1)
        dlog(node, "function", "deploy", tmp_path / "traps.wasm", "--from", "in", "--to", "never")
        dlog(node, "function", "deploy", tmp_path / "copy.wasm", "--from", "in", "--to", "out")
        dlog(node, "produce", "in", text="a\nb\n")
        eventually(lambda: values(node, "out"), "the records are copied", equals=["a", "b"])
        eventually(lambda: "in:0@0" in (described(node, "function", "traps")["error"] or ""), "the trap is reported")
        assert "cycle" in dlog(node, "trigger", "create", "back", "--from", "out", "--to", "in", code=1)
        assert node.stop() == 0


def restore(first, second, directory, trusts: bool) -> str:
    if not directory.exists():
        dlog_at(socket_of(first), "backup", "create", directory)
    words = ("backup", "restore", directory, "in", "out", "copy.trigger", "hook.trigger")
    return dlog_at(socket_of(second), *words, *["--trust-view-owners"] * trusts, code=int(not trusts))


def fail_over(first, second, _directory, trusts: bool) -> str:
    sites = ("--from", socket_of(first), "--to", socket_of(second))
    printed = dlog_at(None, "mirror", *sites, "--once", *["--trust-view-owners"] * trusts, code=int(not trusts))
    if trusts:
        assert described(second, "trigger", "hook")["state"] == "mirrored"
        dlog_at(None, "mirror", "failover", *sites)
    return printed


def socket_of(node) -> str:
    return f"unix:{node.data}/dlog.sock"


@pytest.mark.full
@pytest.mark.parametrize("copy", [restore, fail_over])
def test_a_copy_needs_trust_starts_paused_and_resumes_without_duplicates(hook, tmp_path, copy):
    settings = {"cores": "1", "webhooks-allowed-hosts": hook.place}
    with Node(settings=settings) as first, Node(settings=settings) as second:
        create(first, "in", "out")
        dlog_at(socket_of(first), "trigger", "create", "copy", "--from", "in", "--to", "out")
        dlog_at(socket_of(first), "trigger", "create", "hook", "--from", "in", "--webhook", f"http://{hook.place}")
        dlog(first, "produce", "in", text="1\n")
        for name in ("copy", "hook"):
            eventually(lambda name=name: described(first, "trigger", name)["delivered"], "it is committed", equals=1)
        assert "--trust-view-owners" in copy(first, second, tmp_path / "backup", trusts=False)
        copy(first, second, tmp_path / "backup", trusts=True)
        dlog(second, "produce", "in", text="2\n")
        assert [described(second, "trigger", name)["state"] for name in ("copy", "hook")] == ["paused"] * 2
        assert second.metric("dlog_pipelines") == 0
        for name in ("copy", "hook"):
            assert "as the node's owner" in dlog(second, "trigger", "resume", name)
        eventually(lambda: values(second, "out"), "the copy continues", equals=["1", "2"])
        eventually(hook.accepted, "the webhook continues", equals=[1, 2])
        if copy is fail_over:
            eventually(lambda: described(second, "trigger", "hook")["delivered"], "it is committed", equals=2)
            sites = ("--from", socket_of(second), "--to", socket_of(first))
            dlog_at(None, "mirror", "failback", *sites, "--once")
            dlog_at(None, "mirror", "failover", *sites)
            assert [described(first, "trigger", name)["state"] for name in ("copy", "hook")] == ["paused"] * 2
            dlog(first, "trigger", "resume", "copy")
            dlog(first, "produce", "in", text="3\n")
            eventually(lambda: values(first, "out"), "the original continues", equals=["1", "2", "3"])


@pytest.mark.full
def test_an_input_that_is_restored_alone_stops_its_trigger_although_it_has_grown_again(tmp_path):
    with Node(settings={"cores": "1"}) as node:
        create(node, "in", "out")
        dlog(node, "produce", "in", text="1\n")
        dlog_at(socket_of(node), "backup", "create", tmp_path / "backup")
        dlog(node, "produce", "in", text="2\n")
        dlog(node, "trigger", "create", "copy", "--from", "in", "--to", "out")
        dlog(node, "trigger", "pause", "copy")
        dlog(node, "topic", "delete", "in")
        dlog_at(socket_of(node), "backup", "restore", tmp_path / "backup", "in")
        dlog(node, "produce", "in", text="3\n4\n")
        assert "do not fit" in dlog(node, "trigger", "resume", "copy", code=1)


def notes_of(*words: object) -> str:
    return subprocess.run([BINARY, *map(str, words)], capture_output=True, text=True, check=True).stderr


@pytest.mark.full
def test_a_trigger_that_is_restored_without_its_topics_resumes_only_by_force(tmp_path):
    with Node(settings={"cores": "1"}) as node:
        create(node, "in", "out")
        dlog(node, "trigger", "create", "copy", "--from", "in", "--to", "out")
        dlog(node, "trigger", "pause", "copy")
        dlog_at(socket_of(node), "backup", "create", tmp_path / "backup")
        words = ("backup", "restore", tmp_path / "backup", "--trust-view-owners", "--bootstrap", socket_of(node))
        dlog(node, "topic", "delete", "out")
        assert "out is restored without copy.trigger" in notes_of(*words, "out")
        dlog(node, "trigger", "delete", "copy")
        assert "copy.trigger is not at one snapshot" in notes_of(*words, "copy.trigger")
        assert "dlog trigger resume copy --force" in dlog(node, "trigger", "resume", "copy", code=1)
        dlog_at(socket_of(node), "backup", "create", tmp_path / "unaligned")
        dlog(node, "topic", "delete", "in", "out", "copy.trigger")
        assert "--force" not in notes_of(*words, "in", "out", "copy.trigger")
        dlog(node, "trigger", "resume", "copy")
        # A complete copy of the unaligned state is no better.
        dlog(node, "topic", "delete", "in", "out", "copy.trigger")
        notes_of(*words[:2], tmp_path / "unaligned", *words[3:], "in", "out", "copy.trigger")
        dlog(node, "trigger", "resume", "copy", code=1)
        dlog(node, "trigger", "resume", "copy", "--force")
        dlog(node, "produce", "in", text="1\n")
        eventually(lambda: values(node, "out"), "the trigger runs", equals=["1"])


@pytest.mark.full
@pytest.mark.parametrize(
    "mirror_options, failover_options, is_aligned",
    [
        ([], ["--force", "--yes"], True),
        (["--no-snapshots"], ["--no-snapshots"], True),
        (["--no-snapshots"], ["--force", "--yes"], False),
        ([], ["--force", "--yes", "--no-snapshots"], False),
        ([], ["--exclude", "in"], False),
    ],
)
def test_a_failover_says_whether_a_trigger_can_resume_exactly_once(mirror_options, failover_options, is_aligned):
    with Node(settings={"cores": "1"}) as first, Node(settings={"cores": "1"}) as second:
        create(first, "in", "out")
        dlog_at(socket_of(first), "trigger", "create", "copy", "--from", "in", "--to", "out")
        sites = ("--from", socket_of(first), "--to", socket_of(second))
        notes = notes_of("mirror", *sites, "--trust-view-owners", "--once", *mirror_options)
        assert ("copy.trigger is copied without snapshots" in notes) == bool(mirror_options)
        notes = notes_of("mirror", "failover", *sites[2 if "--force" in failover_options else 0 :], *failover_options)
        assert ("copy.trigger is not at one snapshot" in notes) != is_aligned
        if not is_aligned:
            assert "--force" in dlog(second, "trigger", "resume", "copy", code=1)
        dlog(second, "trigger", "resume", "copy", *["--force"] * (not is_aligned))


@pytest.mark.full
def test_a_rule_and_a_webhook_get_avro_records_decoded(hook):
    with Node(settings={"cores": "1", "webhooks-allowed-hosts": hook.place}) as node:
        create(node, "in")
        dlog(node, "trigger", "create", "t", "--from", "in", "--if", "value.n > 1", "--webhook", f"http://{hook.place}")
        schema = json.dumps({"type": "record", "name": "R", "fields": [{"name": "n", "type": "int"}]})
        request = urllib.request.Request(
            f"http://127.0.0.1:{node.http_port}/subjects/in-value/versions", json.dumps({"schema": schema}).encode(),
            {"Content-Type": "application/json"},
        )
        with urllib.request.urlopen(request, timeout=PATIENCE_S) as response:
            frame = b"\0" + json.load(response)["id"].to_bytes(4, "big")
        producer = confluent_kafka.Producer({"bootstrap.servers": node.bootstrap})
        for n in (1, 2):
            producer.produce("in", frame + bytes([2 * n]))
        assert producer.flush(PATIENCE_S) == 0
        eventually(hook.accepted, "the second record arrives", equals=[{"n": 2}])


@pytest.mark.full
def test_a_function_commits_each_record_once_while_nodes_are_killed(tmp_path):
    (tmp_path / "copy.wasm").write_bytes(wasm.wat(wasm.IDENTITY))
    with NodeCluster(tmp_path / "nodes") as cluster:
        create(cluster, "in", "out")
        dlog(cluster, "function", "deploy", tmp_path / "copy.wasm", "--from", "in", "--to", "out")
        written = []
        for node in cluster.nodes.values():
            lines = [str(len(written) + i) for i in range(5000)]
            dlog(cluster, "produce", "in", text="\n".join(lines) + "\n")
            written += lines
            node.kill()
            node.start()
        eventually(lambda: described(cluster, "function", "copy")["delivered"], "it catches up", equals=len(written))
        eventually(lambda: values(cluster, "out") == written, "the output equals the input")

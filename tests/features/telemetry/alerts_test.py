"""Rules on real nodes: alerts fire, are resolved, and outlive a reload, a restart and a failover."""

import base64
import datetime
import json
import re
import socket
import ssl
import subprocess
import time

import pytest
from alert_tools import Webhook, alerts_of, ask, query, rules_of, set_gauge, write_rules
from certificates import Authority
from machines import SkewedCluster
from node import BINARY, ROOT, Node, NodeCluster
from waiting import PATIENCE_S, eventually

HOT = {
    "alert": "Hot", "expr": "heat > 50", "for": "400ms", "labels": {"severity": "page"},
    "annotations": {"summary": "{{ $labels.room }} has {{ $value }} in {{ $externalLabels.site }}"},
}
PATIENT = {"alert": "Patient", "expr": "heat > 50", "for": "1h"}
ALWAYS = {"alert": "Always", "expr": "vector(1)"}


def dlog(*words: object) -> subprocess.CompletedProcess:
    return subprocess.run([BINARY, *map(str, words)], capture_output=True, text=True, timeout=PATIENCE_S)


def wait_for_evaluations(node: Node, count: int) -> None:
    goal = node.metric("dlog_alerts_evaluations_total") + count
    eventually(lambda: node.metric("dlog_alerts_evaluations_total") >= goal, "rules are evaluated")


def states(node: Node) -> set[tuple[str, str, str]]:
    return {(one["labels"]["alertname"], one["labels"].get("room"), one["state"]) for one in alerts_of(node.http_port)}


def test_an_alert_fires_and_is_resolved_while_another_receiver_hangs(tmp_path):
    recorded = {"record": "heat:max", "expr": "max(heat)", "labels": {"unit": "celsius"}}
    broken = {"alert": "Broken", "expr": 'label_replace(vector(1), "a", "", "b", "(")'}
    with Webhook(statuses=(503,)) as hook, socket.create_server(("127.0.0.1", 0)) as hanging:
        urls = f"http://ann:secret@127.0.0.1:{hanging.getsockname()[1]},http://ann:se%63ret@{hook.place}/secret"
        settings = {
            "alerts-rules": write_rules(tmp_path / "rules.yml", recorded, HOT, broken), "alerts-webhook": urls,
            "alerts-external-labels": "site=east",
        }
        with Node(tmp_path / "node", settings) as node:
            set_gauge(node, "heat", 20, room="cellar")
            set_gauge(node, "heat", 70, room="attic")
            fired = hook.wait_for("firing")
            assert fired["labels"] == {"alertname": "Hot", "room": "attic", "severity": "page", "site": "east"}
            assert fired["annotations"] == {"summary": "attic has 70 in east"}
            path, headers = hook.requests[-1]
            assert (path, headers["Authorization"]) == ("/secret", "Basic " + base64.b64encode(b"ann:secret").decode())
            assert states(node) == {("Hot", "attic", "firing")}
            eventually(lambda: query(node.http_port, 'ALERTS{alertstate="firing"}'), "ALERTS is written")
            eventually(lambda: query(node.http_port, 'heat:max{unit="celsius"} == 70'), "the rule is recorded")
            hot, failing = rules_of(node.http_port, type="alert")
            assert (hot["state"], hot["health"], hot["duration"]) == ("firing", "ok", 0.4)
            assert failing["health"] == "err" and failing["lastError"]
            assert [rule["type"] for rule in rules_of(node.http_port, **{"rule_name[]": "heat:max"})] == ["recording"]
            assert ask(node.http_port, "/api/v1/rules", type="other")[0] == 400

            set_gauge(node, "heat", 30, room="attic")
            assert hook.wait_for("resolved")["startsAt"] == fired["startsAt"]
            eventually(lambda: not query(node.http_port, "ALERTS or ALERTS_FOR_STATE"), "the series end")
            wait_for_evaluations(node, 6)
            assert [message["status"] for message in hook.messages] == ["firing", "resolved"]
            eventually(lambda: node.metric("dlog_alerts_messages_waiting"), "only the hanging receiver's", equals=2)
            assert node.metric("dlog_alerts_send_failures_total") >= 1
            assert node.stop() == 0
            assert "HTTP status 503" in node.log and "secret" not in node.log


def test_alerts_outlive_a_restart(tmp_path):
    with Webhook() as hook:
        settings = {"alerts-rules": write_rules(tmp_path / "rules.yml", HOT, PATIENT), "alerts-webhook": hook.url}
        with Node(tmp_path / "node", settings) as node:
            for room in ("attic", "kitchen"):
                set_gauge(node, "heat", 70, room=room)
            eventually(lambda: len(query(node.http_port, 'ALERTS{alertstate="firing"}')), "both fire", equals=2)
            wait_for_evaluations(node, 2)
            before = {(one["labels"]["alertname"], one["labels"]["room"]): one for one in alerts_of(node.http_port)}
            # The kitchen cools while no rule is evaluated.
            node.kill()
            node.settings = {}
            node.start()
            set_gauge(node, "heat", 20, room="kitchen")
            node.kill()
            node.settings = settings
            node.start()
            hook.wait_for("resolved", room="kitchen")
            expected = {("Hot", "attic", "firing"), ("Patient", "attic", "pending")}
            eventually(lambda: states(node) == expected, "the kitchen's alerts end")
            after = next(one for one in alerts_of(node.http_port) if one["state"] == "firing")
            # ALERTS_FOR_STATE has whole seconds.
            assert after["activeAt"] == before["Hot", "attic"]["activeAt"][:19] + ".000Z"
            assert not hook.heard("resolved", room="attic")


def test_a_resolution_that_waits_in_the_queue_outlives_a_crash(tmp_path):
    with Webhook() as hook:
        settings = {"alerts-rules": write_rules(tmp_path / "rules.yml", HOT), "alerts-webhook": hook.url}
        with Node(tmp_path / "node", settings) as node:
            set_gauge(node, "heat", 70, room="attic")
            hook.wait_for("firing", room="attic")
            hook.statuses = [503] * 1000
            set_gauge(node, "heat", 20, room="attic")
            eventually(lambda: not states(node) and not query(node.http_port, "ALERTS"), "it is resolved")
            node.kill()
            hook.statuses = []
            node.start()
            hook.wait_for("resolved", room="attic")


def test_alerts_are_restored_after_half_an_hour_but_not_older_ones(tmp_path):
    with Node(tmp_path / "node") as node:
        began = int(time.time()) - 3000
        for room, age_s in (("attic", 1800), ("cellar", 2400)):
            set_gauge(node, "ALERTS", 1, age_s, alertname="Patient", alertstate="pending", room=room)
            set_gauge(node, "ALERTS_FOR_STATE", began, age_s, alertname="Patient", room=room)
        node.kill()
        node.settings = {"alerts-rules": write_rules(tmp_path / "rules.yml", PATIENT)}
        node.start()
        [alert] = alerts_of(node.http_port)
        assert alert["labels"] == {"alertname": "Patient", "room": "attic"}
        # It had waited for 1,200 s when it was seen last.
        waited_s = time.time() - datetime.datetime.fromisoformat(alert["activeAt"]).timestamp()
        assert 1200 <= waited_s < 1800


def test_a_changed_file_is_loaded_and_a_wrong_one_keeps_the_old_rules(tmp_path):
    file, authority = tmp_path / "rules.yml", Authority(tmp_path)
    tls, other_tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER), ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(authority.issue("hook"))
    other_tls.load_cert_chain(authority.issue("other", host="DNS:example.org"))
    with Webhook(tls=tls) as hook, Webhook(tls=other_tls) as impostor:
        settings = {
            "alerts-rules": write_rules(file, ALWAYS, ALWAYS | {"alert": "Removed"}),
            "alerts-webhook": f"{hook.url},{impostor.url}",
        }
        with Node(tmp_path / "node", settings, within=["env", f"SSL_CERT_FILE={authority.certificate}"]) as node:
            hook.wait_for("firing", alertname="Removed")
            file.write_text("groups:\n- name: g\n  rules:\n  - alert: A\n    expr: sum(\n")
            eventually(lambda: f"{file}:5: expr" in node.log, "the log names the line")
            assert node.metric("dlog_alerts_files_refused") == 1
            assert [rule["name"] for rule in rules_of(node.http_port)] == ["Always", "Removed"]
            refused = dlog("serve", "--data-dir", tmp_path / "other", "--alerts-rules", file)
            assert refused.returncode == 1 and f"{file}:5: expr" in refused.stderr

            write_rules(file, ALWAYS, ALWAYS | {"alert": "Added"})
            hook.wait_for("resolved", alertname="Removed")
            hook.wait_for("firing", alertname="Added")
            assert len(hook.heard("firing", alertname="Always")) == 1
            assert node.metric("dlog_alerts_files_refused") == 0
            assert impostor.requests == []


def test_only_readers_of_the_metrics_see_rules_and_alerts(tmp_path):
    with Node(tmp_path) as node:
        assert alerts_of(node.http_port) == [] and rules_of(node.http_port) == []
        assert node.engines == [] and "dlog_alerts" not in ask(node.http_port, "/metrics")[1]
        rule = ["--allow", "ann", "--operation", "read", "--topic", "dlog_metrics", "-b", node.bootstrap]
        assert dlog("acl", "add", *rule).returncode == 0
        for path in ("/api/v1/rules", "/api/v1/alerts"):
            eventually(lambda: ask(node.http_port, path)[0], f"{path} is refused", equals=403)


def test_a_wrong_receiver_is_refused_without_its_password(tmp_path):
    refused = dlog("serve", "--data-dir", tmp_path, "--alerts-rules", "builtin", "--alerts-webhook", "ann:secret@host")
    assert refused.returncode == 2 and "alerts.webhook" in refused.stderr and "secret" not in refused.stderr


def names_in(expression: str) -> tuple[set[str], set[str]]:
    """The metrics of a node, and the labels that the expression selects or groups by."""
    lists = re.findall(r"\b(?:by|on) \(([^)]*)\)", expression)
    labels = {name for one in lists for name in one.split(", ")} | set(re.findall(r'(\w+)=~?"', expression))
    return set(re.findall(r"\b(?:dlog|process)_\w+", expression)), labels


def test_the_shipped_rules_and_the_dashboard_name_only_what_nodes_write(tmp_path):
    settings = {"observe": "true", "observe-interval-ms": "1000", "alerts-rules": "builtin"}
    (tmp_path / "tier").mkdir()
    settings["tier"] = (tmp_path / "tier").as_uri()
    settings["backup-url"] = str(tmp_path / "backups")
    with NodeCluster(tmp_path, settings=settings) as cluster:
        node = cluster.nodes[1]
        port, there = node.http_port, ["-b", node.bootstrap]
        assert dlog("topic", "create", "orders", *there).returncode == 0
        set_gauge(node, "heat", 20)
        subprocess.run([BINARY, "produce", "orders", *there], input=b"one\n", check=True, timeout=PATIENCE_S)
        assert dlog("consume", "orders", "--group", "billing", "--count", 1, *there).returncode == 0

        # Each is an expression, and the texts that name labels of its result.
        uses = [(rule["query"], str(rule["annotations"])) for rule in rules_of(port)]
        assert len(uses) == (ROOT / "deploy/alerts.yml").read_text().count("- alert:")
        for panel in json.loads((ROOT / "deploy/grafana-dashboard.json").read_text())["panels"]:
            for target in panel.get("targets", []):
                expression = target["expr"].replace("$instance", ".*").replace("$__rate_interval", "1m")
                uses.append((expression, target.get("legendFormat", "")))
        known = {"ALERTS": {"alertname", "alertstate"}}

        def is_written(metric: str) -> bool:
            if metric not in known and (series := query(port, metric)):
                known[metric] = {label for one in series for label in one["metric"]}
            return metric in known

        for expression, texts in uses:
            metrics, labels = names_in(expression)
            labels |= set(re.findall(r"(?:\$labels\.|\{\{)(\w+)", texts))
            for metric in metrics:
                eventually(lambda: is_written(metric), f"a node writes {metric}")
            for metric in metrics or {"ALERTS"}:
                assert labels <= known[metric], expression
            query(port, expression)
        eventually(lambda: {rule["health"] for rule in rules_of(port)}, "all rules are evaluated", equals={"ok"})
        page = (ROOT / "docs/guides/telemetry/alerting.md").read_text()
        told = re.findall(r"^dlog_alerts_\w+", ask(port, "/metrics")[1], re.MULTILINE)
        assert set(re.findall(r"dlog_alerts_\w+", page)) == set(told)


@pytest.mark.full
def test_one_node_of_a_cluster_evaluates_and_another_takes_over(tmp_path):
    with Webhook() as hook:
        rules = write_rules(tmp_path / "rules.yml", ALWAYS, HOT, PATIENT)
        settings = {"alerts-rules": rules, "alerts-webhook": hook.url, "cores": "2"}
        with NodeCluster(tmp_path, settings=settings) as cluster:
            nodes = list(cluster.nodes.values())
            # Nobody has written a sample yet, so the nodes have to make the topic.
            hook.wait_for("firing", alertname="Always")
            set_gauge(nodes[0], "heat", 70, room="attic")
            hook.wait_for("firing", alertname="Hot")
            [first] = [node for node in nodes if node.metric("dlog_alerts_evaluating")]
            wait_for_evaluations(first, 15)
            expected = {("Always", None, "firing"), ("Hot", "attic", "firing"), ("Patient", "attic", "pending")}
            assert [states(node) for node in nodes] == [expected] * 3
            assert len(hook.heard("firing", alertname="Hot")) == 1
            assert sum(node.metric("dlog_alerts_evaluations_total") > 0 for node in nodes) == 1

            killed_at = time.strftime("%Y-%m-%dT%H:%M:%S", time.gmtime())
            first.kill()
            others = [node for node in nodes if node is not first]
            eventually(lambda: len(hook.heard("firing", alertname="Hot")), "another node goes on", equals=2)
            assert [states(node) for node in others] == [expected] * 2
            firing = [one for one in alerts_of(others[0].http_port) if one["state"] == "firing"]
            assert firing and all(one["activeAt"] < killed_at for one in firing)
            first.start()
            eventually(lambda: sum(node.metric("dlog_alerts_evaluating") for node in nodes), "one evaluates", equals=1)
            assert states(first) == expected and not hook.heard("resolved")
            set_gauge(others[0], "heat", 20, room="attic")
            hook.wait_for("resolved", alertname="Hot")
            assert [node.stop() for node in nodes] == [0, 0, 0]


@pytest.mark.full
def test_a_wrong_clock_of_the_evaluating_node_resolves_no_alert(tmp_path):
    with Webhook() as hook:
        settings = {"alerts-rules": write_rules(tmp_path / "rules.yml", ALWAYS, HOT), "alerts-webhook": hook.url}
        with SkewedCluster(tmp_path, settings=settings) as cluster:
            set_gauge(cluster.nodes[1], "heat", 70, room="attic")
            hook.wait_for("firing", alertname="Hot")
            [number] = [number for number, node in cluster.nodes.items() if node.metric("dlog_alerts_evaluating")]
            for days in 8, -8:
                cluster.shift_clock(number, days * 86_400)
                wait_for_evaluations(cluster.nodes[number], 15)
                assert not hook.heard("resolved")

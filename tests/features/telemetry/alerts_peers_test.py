"""Alerts beside the real Prometheus, Alertmanager and promtool."""

import http.server
import json
import re
import subprocess
import threading

import pytest
from alert_tools import Webhook, alerts_of, ask, data_of, query, set_gauge, write_rules
from node import ROOT, Node, free_port
from telemetry_peers import Peer, debian, start_prometheus
from waiting import PATIENCE_S, eventually

pytestmark = pytest.mark.full

EXTERNAL_URL = "http://dlog.example.org"


# For each series, its 40 minutes on a healthy node and on a troubled one, in promtool's notation.
CALM, RISING, ONE = "0+0x40", "0+600x40", "1+0x40"
COURSES = {
    'dlog_peer_up{node="2"}': (ONE, CALM),
    "dlog_partitions{}": (ONE, "1+0x10"),
    "dlog_disk_size_bytes{}": ("1000+0x40", "1000+0x40"),
    "dlog_disk_free_bytes{}": ("200+0x40", "200-5x40"),
    "dlog_log_write_failures_total{}": (ONE, RISING),
    "dlog_log_damaged_ranges{}": (CALM, ONE),
    "dlog_partitions_leaderless{}": (CALM, ONE),
    "dlog_partitions_under_replicated{}": (CALM, ONE),
    "dlog_produce_batches_total{}": (RISING, CALM),
    "dlog_produce_errors_total{}": ("0+1x40", RISING),
    'dlog_request_latency_seconds_bucket{api="Produce",le="0.1"}': (RISING, CALM),
    'dlog_request_latency_seconds_bucket{api="Produce",le="2"}': (RISING, RISING),
    'dlog_request_latency_seconds_bucket{api="Produce",le="+Inf"}': (RISING, RISING),
    'dlog_group_lag_records{group="g",topic="t"}': ("90000-10x40", "20000+600x40"),
    "dlog_tier_upload_lag_seconds{}": ("600+0x40", "600+60x40"),
    "dlog_backup_overdue{}": (CALM, ONE),
    "dlog_node_unhealthy{}": (CALM, ONE),
    "dlog_site_lease_expired{}": (CALM, ONE),
    "dlog_live_views_broken{}": (CALM, ONE),
    "dlog_autopilot_problems{}": (CALM, ONE),
    "dlog_pipelines_failing{}": (CALM, ONE),
    'dlog_telemetry_dropped_total{signal="logs",reason="a"}': (ONE, RISING),
    'dlog_telemetry_refused_requests_total{reason="a"}': (ONE, RISING),
    "dlog_alerts_evaluation_failures_total{}": (ONE, RISING),
    "dlog_alerts_files_refused{}": (CALM, ONE),
    "dlog_alerts_send_failures_total{}": (ONE, RISING),
}


def test_each_shipped_rule_fires_for_a_troubled_node_and_none_for_a_healthy_one(tmp_path):
    file = ROOT / "deploy/alerts.yml"
    subprocess.run([*debian("promtool"), "check", "rules", file], check=True, timeout=PATIENCE_S)
    tests = []
    for course, names in enumerate([[], re.findall(r"- alert: (\w+)", file.read_text())]):
        series = [
            {"series": name.replace("{", '{job="dlog",instance="node-1",'), "values": values[course]}
            for name, values in COURSES.items()
        ]
        expected = [{"labels": f'{{alertname="{name}"}}', "value": 1} for name in names]
        firing = {"expr": 'count by (alertname) (ALERTS{alertstate="firing"})', "eval_time": "40m"}
        firing["exp_samples"] = expected
        tests.append({"interval": "1m", "input_series": series, "promql_expr_test": [firing]})
    (tmp_path / "test.yml").write_text(json.dumps({"rule_files": [str(file)], "tests": tests}))
    subprocess.run([*debian("promtool"), "test", "rules", tmp_path / "test.yml"], check=True, timeout=PATIENCE_S)


def test_alertmanager_takes_alerts_and_sends_its_webhook_what_a_node_does(tmp_path):
    rule = {"alert": "Hot", "expr": "heat > 50", "annotations": {"summary": "{{ $labels.room }} is hot"}}
    port = free_port()
    with Webhook() as direct, Webhook() as relayed:
        route = {"receiver": "dlog", "group_by": ["alertname"], "group_wait": "0s", "group_interval": "1s"}
        config = {"route": route, "receivers": [{"name": "dlog", "webhook_configs": [{"url": relayed.url}]}]}
        (tmp_path / "alertmanager.yml").write_text(json.dumps(config))
        command = [
            *debian("prometheus-alertmanager"), f"--config.file={tmp_path}/alertmanager.yml", "--storage.path=data",
            f"--web.listen-address=127.0.0.1:{port}", "--cluster.listen-address=", f"--web.external-url={EXTERNAL_URL}",
        ]
        settings = {
            "alerts-rules": write_rules(tmp_path / "rules.yml", rule), "alerts-webhook": direct.url,
            "alerts-alertmanager": f"http://127.0.0.1:{port}", "alerts-external-url": EXTERNAL_URL,
        }
        with Node(tmp_path / "node", settings) as node:
            set_gauge(node, "heat", 70, room="attic")
            eventually(lambda: node.metric("dlog_alerts_send_failures_total") > 0, "Alertmanager is missed")
            with Peer(tmp_path / "alertmanager", command, f"http://127.0.0.1:{port}/-/ready"):
                relayed.wait_for("firing")
                assert [one["status"]["state"] for one in ask(port, "/api/v2/alerts")[1]] == ["active"]
                set_gauge(node, "heat", 20, room="attic")
                relayed.wait_for("resolved")
                direct.wait_for("resolved")
    for message in [*direct.messages, *relayed.messages]:
        # Go leaves out zeros at the end of a time.
        for alert in message["alerts"]:
            for time in ("startsAt", "endsAt"):
                alert[time] = alert[time].rstrip("Z0.")
    assert direct.messages == relayed.messages


class Exporter(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(200)
        self.send_header("Content-Type", "text/plain; version=0.0.4")
        self.end_headers()
        self.wfile.write(self.server.text.encode())

    def log_message(self, *_):
        pass


def test_prometheus_has_the_same_alerts_for_the_same_rules_and_samples(tmp_path):
    lines = (ROOT / "src/features/telemetry/promql/template/testdata/templates.txt").read_text().splitlines()
    templates = {f"t{n}": line.split(" => ")[0] for n, line in enumerate(lines) if not line.startswith("#")}
    rules = write_rules(
        tmp_path / "rules.yml",
        {"alert": "Templates", "expr": "disk", "annotations": templates},
        {"record": "heat:sum", "expr": "sum by (job) (heat)", "labels": {"unit": "celsius"}},
        {"alert": "Sum", "expr": "heat:sum > 100", "labels": {"is_high": "{{ gt $value 120.0 }}"}},
        {"alert": "Hot", "expr": "heat > 50", "for": "1s", "labels": {"room": "the {{ $labels.room }}"}},
        {"alert": "Patient", "expr": "heat > 50", "for": "1h"},
        {"alert": "Lasting", "expr": "heat > 50", "keep_firing_for": "1h"},
        {"alert": "Absent", "expr": 'absent(heat{room="attic"})'},
        {"alert": "Scalar", "expr": "1 + 1"},
        interval="500ms",
    )
    exporter = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Exporter)
    disk = 'disk{instance="db1.example.org:9644",job="dlog",size="2048"} 1234567.891\n'
    exporter.text = disk
    threading.Thread(target=exporter.serve_forever, daemon=True).start()
    port = free_port()
    settings = {"alerts-rules": rules, "alerts-external-labels": "cluster=east", "alerts-external-url": EXTERNAL_URL}
    with exporter, Node(tmp_path / "node", settings) as node:
        # The node gets the scraped samples as they are, and nothing that Prometheus' rules make.
        only_scraped = [
            {"source_labels": ["__name__"], "regex": "disk|heat", "action": "keep"},
            {"regex": "cluster", "action": "labeldrop"},
        ]
        targets = [{"targets": [f"127.0.0.1:{exporter.server_port}"]}]
        configuration = {
            "global": {"scrape_interval": "500ms", "external_labels": {"cluster": "east"}},
            "rule_files": [rules],
            "scrape_configs": [{"job_name": "house", "honor_labels": True, "static_configs": targets}],
            "remote_write": [{
                "url": f"http://127.0.0.1:{node.http_port}/api/v1/write", "write_relabel_configs": only_scraped,
                "queue_config": {"batch_send_deadline": "100ms"},
            }],
        }
        command = [*debian("prometheus"), f"--web.external-url={EXTERNAL_URL}"]

        def view(of: int) -> list[str]:
            alerts = [{key: one[key] for key in ("labels", "annotations", "state", "value")} for one in alerts_of(of)]
            series = [one["metric"] for one in query(of, '{__name__=~"ALERTS.*|heat:sum"}')]
            return sorted(json.dumps(one, sort_keys=True) for one in alerts + series)

        def firing() -> list[str]:
            return sorted(one["labels"]["alertname"] for one in alerts_of(port) if one["state"] == "firing")

        with start_prometheus(tmp_path / "prometheus", command, port, configuration):
            for heat, expected in [
                ({"attic": 70, "cellar": 60}, "Hot Hot Lasting Lasting Scalar Sum Templates"),
                ({"attic": 70, "cellar": 40}, "Hot Lasting Lasting Scalar Sum Templates"),
                ({"cellar": 40}, "Absent Lasting Lasting Scalar Templates"),
            ]:
                exporter.text = disk + "".join(f'heat{{room="{room}"}} {value}\n' for room, value in heat.items())
                eventually(lambda: firing() == expected.split(), f"Prometheus fires {expected}")
                eventually(lambda: (view(node.http_port), view(port)), "both agree", until=lambda two: two[0] == two[1])
            ours, theirs = (data_of(of, "/api/v1/rules")["groups"][0] for of in (node.http_port, port))
            assert ours.keys() == theirs.keys()
            assert [rule.keys() for rule in ours["rules"]] == [rule.keys() for rule in theirs["rules"]]
        exporter.shutdown()

"""Prometheus' HTTP API on a real node. The cases of the language are in src/features/telemetry/promql/testdata."""

import concurrent.futures
import json
import os
import pathlib
import re
import subprocess
import time

import pytest
from node import BINARY, ROOT, Node
from readers import Client, add_readers, dlog, time_text
from sql_clients import connect

COLUMNS = "timestamp TIMESTAMPTZ, name TEXT, labels JSON, value DOUBLE, is_stale BOOLEAN, exemplars JSON"
CREATE = f"CREATE TABLE dlog_metrics ({COLUMNS}) WITH (partitions = 2)"
NOW = int(time.time()) // 60 * 60
HOUR, DAY = 3600, 86400
TRACE = "a" * 32


def insert(sql, name: str, labels: dict, first: int, last: int, step: int, value: str) -> None:
    """Samples from `first` to `last` in both partitions. `value` is SQL, in which i counts them from 0."""
    sql.execute(
        f"""INSERT INTO dlog_metrics (_partition, _timestamp, timestamp, name, labels, value)
        SELECT i %% 2, t, t, %s, %s, {value} FROM (
            SELECT i, to_timestamp({first} + i * {step}) AS t FROM generate_series(0, {(last - first) // step}) AS r(i)
        ) AS times""",
        [name, json.dumps(labels)],
    )


def produce(node: Node, *rows: dict) -> None:
    lines = [json.dumps(row | {"timestamp": time_text(row["timestamp"] * 10**6)}) for row in rows]
    dlog(node, "produce", "dlog_metrics", given="\n".join(lines) + "\n")


class Prometheus(Client):
    def data(self, path: str, method: str = "GET", **parameters):
        if "match" in parameters:
            parameters["match[]"] = parameters.pop("match")
        return self.get(f"/api/v1/{path}", parameters, method)["data"]

    def values(self, query: str, at: int = NOW, **parameters) -> list[str]:
        return [series["value"][1] for series in self.data("query", query=query, time=at, **parameters)["result"]]

    def error(self, path: str, **parameters) -> tuple[int, str, str]:
        answer = self.ask(f"/api/v1/{path}", parameters, "POST")
        body = json.loads(answer.text)
        assert body["status"] == "error"
        return answer.status, body["errorType"], body["error"]


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with Node(tmp_path_factory.mktemp("promql")) as running, connect(running) as sql:
        sql.execute(CREATE)
        insert(sql, "rain_total", {}, NOW - 365 * DAY, NOW, HOUR, "i")
        for job, factor in ("api", 30), ("web", 60):
            insert(sql, "requests_total", {"job": job, "k8s.pod": "a_1"}, NOW - 4 * HOUR, NOW, 30, f"i * {factor}")
        for bound, factor in ("0.1", 1), ("0.5", 3), ("+Inf", 4):
            insert(sql, "took_seconds_bucket", {"job": "api", "le": bound}, NOW - HOUR, NOW, 60, f"i * {factor}")
        insert(sql, "requests_total", {"job": "api", "k8s.pod": "a_1"}, NOW - 60, NOW, 30, "(478 + i) * 30")  # again
        exemplar = {"timestamp": time_text((NOW - 70) * 10**6 + 250_000), "value": 0.3, "labels": {"trace_id": TRACE}}
        produce(
            running,
            {"timestamp": NOW - 65, "name": "took_seconds_bucket", "labels": {"job": "api", "le": "0.5"},
             "exemplars": [exemplar]},
            {"timestamp": NOW - 90, "name": "odd", "labels": {"text": "it's \"é\"\n"}, "value": "NaN"},
            {"timestamp": NOW - 60, "name": "odd", "labels": {"text": "it's \"é\"\n"}, "value": "-Infinity"},
            {"timestamp": NOW - 30, "name": "odd", "labels": {"text": "it's \"é\"\n"}, "is_stale": True},
            {"timestamp": NOW - 30, "name": "broken", "labels": [1], "value": 1},
            {"timestamp": NOW - 30, "value": 1},
        )
        sql.execute("CREATE TABLE dlog_metrics_metadata (name TEXT PRIMARY KEY, type TEXT, unit TEXT, help TEXT)")
        sql.execute("INSERT INTO dlog_metrics_metadata VALUES ('requests_total', 'counter', NULL, 'Served.')")
        add_readers(running, "dlog_metrics")
        yield running


@pytest.fixture
def api(node):
    return Prometheus(node.http_port)


@pytest.mark.parametrize("method", ["GET", "POST"])
def test_a_panel_of_grafana_gets_its_graph_and_its_table(api, method):
    query = 'sum by (job) (rate(requests_total{job=~"(api|web)"}[1m30s]))'
    assert api.data("query_range", method, query=query, start=NOW - 60, end=time_text(NOW * 10**6), step="1m") == {
        "resultType": "matrix",
        "result": [
            {"metric": {"job": "api"}, "values": [[NOW - 60, "1"], [NOW, "1"]]},
            {"metric": {"job": "web"}, "values": [[NOW - 60, "2"], [NOW, "2"]]},
        ],
    }
    assert api.data("query", method, query='requests_total{job="web"}', time=NOW + 0.25) == {
        "resultType": "vector",
        "result": [
            {"metric": {"__name__": "requests_total", "job": "web", "k8s.pod": "a_1"}, "value": [NOW + 0.25, "28800"]}
        ],
    }
    [median] = api.values("histogram_quantile(0.5, sum by (le) (rate(took_seconds_bucket[5m])))")
    assert float(median) == pytest.approx(0.3)


def test_the_variables_and_the_query_editor_of_grafana_get_their_lists(api):
    """https://grafana.com/docs/grafana/latest/datasources/prometheus/template-variables/"""
    span = {"start": NOW - HOUR, "end": NOW}
    assert api.data("query", "POST", query="1+1", time=4) == {"resultType": "scalar", "result": [4, "2"]}
    assert api.data("status/buildinfo")["version"].startswith("3.")
    assert api.data("labels", "POST", **span) == ["__name__", "job", "k8s.pod", "le", "text"]
    assert api.data("labels", match="took_seconds_bucket") == ["__name__", "job", "le"]
    names = ["odd", "rain_total", "requests_total", "took_seconds_bucket"]
    assert api.data("label/__name__/values", limit=40000, **span) == names
    assert api.data("label/__name__/values", end=NOW - DAY) == ["rain_total"]
    assert api.data("label/job/values", match=['{le="0.1"}', "odd"], **span) == ["api"]
    assert api.data("label/U__k8s_2e_pod/values") == api.data("label/k8s.pod/values") == ["a_1"]
    assert api.data("series", "POST", match='{__name__=~"req.*", job!="api"}') == [
        {"__name__": "requests_total", "job": "web", "k8s.pod": "a_1"}
    ]
    assert api.data("metadata") == {"requests_total": [{"type": "counter", "unit": "", "help": "Served."}]}
    assert api.data("metadata", metric="it's") == {}
    query = "histogram_quantile(0.9, rate(took_seconds_bucket[5m]))"
    assert api.data("query_exemplars", "POST", query=query, **span) == [
        {
            "seriesLabels": {"__name__": "took_seconds_bucket", "job": "api", "le": "0.5"},
            "exemplars": [{"labels": {"trace_id": TRACE}, "value": "0.3", "timestamp": NOW - 69.75}],
        }
    ]


def test_limits_and_notes_are_in_the_response(api):
    cut = api.get("/api/v1/label/job/values", {"limit": 1})
    assert (cut["data"], cut["warnings"]) == (["api"], ["results truncated due to limit"])
    assert "warnings" not in api.get("/api/v1/label/job/values", {"limit": 2})
    cut = api.get("/api/v1/query", {"query": "sort_desc(requests_total)", "time": NOW, "limit": 1})
    assert [series["metric"]["job"] for series in cut["data"]["result"]] == ["web"] and cut["warnings"]
    assert "not be a counter" in api.get("/api/v1/query", {"query": "rate(odd[5m])", "time": NOW})["infos"][0]


@pytest.mark.parametrize("nocache", [0, 1])
def test_odd_values_and_labels_come_back(api, nocache):
    [series] = api.data("query", query="""odd{text="it's \\"é\\"\\n"}[5m]""", time=NOW, nocache=nocache)["result"]
    assert series["metric"]["text"] == "it's \"é\"\n"
    assert series["values"] == [[NOW - 90, "NaN"], [NOW - 60, "-Inf"]]
    assert api.values("odd", NOW - 31, nocache=nocache) == ["-Inf"]
    assert api.values("odd", nocache=nocache) == []
    assert api.values("""{"x') OR true --\\x00"}""", nocache=nocache) == []
    assert api.values("rain_total", NOW - 600, nocache=nocache, lookback_delta="1h") == ["8759"]


def test_errors_have_the_words_of_prometheus(api):
    assert api.error("query", query="sum(") == (
        400, "bad_data", 'invalid parameter "query": 1:5: parse error: unclosed left parenthesis'
    )
    assert "to a valid timestamp" in api.error("query", query="1", time="noon")[2]
    assert "zero or negative" in api.error("query_range", query="1", start=0, end=1, step=0)[2]
    assert "must not be before" in api.error("query_range", query="1", start=1, end=0, step=1)[2]
    assert "for range query" in api.error("query_range", query="up[1m]", start=0, end=1, step=1)[2]
    assert "no match[]" in api.error("series")[2]
    assert "non-empty matcher" in api.error("series", **{"match[]": "{}"})[2]
    assert api.error("query", query="requests_total / on () requests_total", time=NOW)[:2] == (422, "execution")
    assert api.error("no_such_path")[:2] == (404, "not_found")
    endless = "max_over_time(quantile_over_time(0.5, vector(time())[5d:1s])[5d:1s])"
    assert api.error("query", query=endless, timeout="200ms")[:2] == (503, "timeout")


def test_a_query_over_a_year_is_answered_or_refused_in_words(api):
    year = {"start": NOW - 364 * DAY, "end": NOW}
    [series] = api.data("query_range", query="increase(rain_total[1d])", step="1d", **year)["result"]
    assert [float(value) for _, value in series["values"]] == pytest.approx([24] * 365)
    sparse = api.data("query_range", query="rain_total", step="1w", stats="all", nocache=1, **year)
    assert len(sparse["result"][0]["values"]) == sparse["stats"]["samples"]["fromSql"] == 53
    assert "11,000 points" in api.error("query_range", query="rain_total", step=15, **year)[2]
    status, _, message = api.error("query", query="max_over_time(rain_total[1y:1s])")
    assert status == 422 and "too many samples" in message


@pytest.mark.parametrize(
    "query", ["rate(requests_total[5m])", '{job="api"}', 'count_over_time({__name__=~".+_total"}[1m] offset 7s)']
)
@pytest.mark.parametrize("hours, step", [(1, 15), (4, 60), (4, 420)])
def test_answers_are_the_same_with_and_without_the_view(api, query, hours, step):
    asked = {"query": query, "start": NOW - hours * HOUR, "end": NOW, "step": step, "stats": "all"}
    viewed, plain = api.data("query_range", **asked), api.data("query_range", nocache=1, **asked)
    assert viewed["result"] == plain["result"] != []
    assert viewed["stats"]["samples"]["fromView"] > 0 == plain["stats"]["samples"]["fromView"]
    assert viewed["stats"]["samples"]["fromSql"] == 0


def test_only_readers_of_the_topic_get_samples(node):
    ann, bob = Prometheus(node.http_port, "ann"), Prometheus(node.http_port, "bob")
    assert ann.values("count(requests_total)") == ["2"]
    for path in "query", "series", "labels", "label/job/values", "query_exemplars", "metadata":
        assert bob.error(path, query="requests_total", **{"match[]": "requests_total"})[0] == 403
    dlog(node, "acl", "add", "--deny", "ann", "--operation", "read", "--topic", "dlog_metrics")
    assert ann.error("query", query="requests_total")[0] == 403


def test_the_view_follows_the_log():
    with Node() as node, connect(node) as sql:
        api = Prometheus(node.http_port)

        def seen() -> tuple[list[str], int]:
            """The sum of all samples, and how many the view had to read for it."""
            data = api.data("query", query="sum_over_time(up[1h])", time=NOW, stats="all")
            assert data["stats"]["samples"]["fromSql"] == 0
            return [series["value"][1] for series in data["result"]], data["stats"]["samples"]["intoView"]

        assert seen() == ([], 0) and api.data("labels") == [] and api.data("metadata") == {}
        sql.execute(CREATE)
        insert(sql, "up", {}, NOW - 99, NOW - 90, 1, "1")
        assert [seen(), seen()] == [(["10"], 10), (["10"], 0)]
        insert(sql, "up", {}, NOW - 200, NOW - 199, 1, "100")  # late
        assert seen() == (["210"], 2)
        dlog(node, "topic", "erase", "dlog_metrics", "--partition", "0", "--before", "3")
        assert seen()[0] == ["207"]
        sql.execute("DROP TABLE dlog_metrics")
        sql.execute(CREATE)
        insert(sql, "up", {}, NOW - 99, NOW - 70, 1, "2")
        assert seen() == (["60"], 30)

        def write_and_read(number: int) -> None:
            with connect(node) as own:
                for count in range(1, 6):
                    insert(own, f"own_{number}", {}, NOW - count, NOW - count, 1, "1")
                    assert api.values(f"count_over_time(own_{number}[1m])") == [str(count)]

        with concurrent.futures.ThreadPoolExecutor() as pool:
            list(pool.map(write_and_read, range(4)))


@pytest.mark.full
def test_the_scripts_of_prometheus_pass():
    """The Go module in tests/features/telemetry/prometheus pins their version and checksum."""
    download = ["go", "mod", "download", "-json", "github.com/prometheus/prometheus"]
    pinned = ROOT / "tests/features/telemetry/prometheus"
    module = json.loads(subprocess.check_output(download, cwd=pinned, timeout=600))
    scripts = pathlib.Path(module["Dir"]) / "promql/promqltest/testdata"
    command = [BINARY.parent / "src/test_telemetry_promql", "--test-case=Prometheus' scripts pass"]
    environment = os.environ | {"DLOG_PROMQL_SCRIPTS": str(scripts)}
    done = subprocess.run(command, env=environment, cwd=ROOT, capture_output=True, text=True, timeout=600)
    assert done.returncode == 0, done.stdout
    counts = {outcome: int(count) for outcome, count in re.findall(r"^cases (.+) = (\d+)$", done.stdout, re.MULTILINE)}
    written = sum(len(re.findall(r"^\s*eval", file.read_text(), re.MULTILINE)) for file in scripts.glob("*.test"))
    assert sum(counts.values()) == written, counts
    assert counts["passed"] >= 2037, counts

"""The pages Traces, Logs and Metrics in a real browser, on what came by OTLP."""

import re
import urllib.parse

import pytest
import signals
from demo_shop import MARKUP, SETTINGS, add_people
from node import Node
from playwright.sync_api import expect
from signals import attributes, gauge, log_line, point, send, span, span_id, trace_id
from sql_clients import connect
from waiting import eventually
from web import path, time_text

RULES = """
groups:
  - name: shop
    interval: 1s
    rules:
      - alert: LongQueue
        expr: last_over_time(shop_waiting{till="7"}[1h]) > 5
        labels: {severity: critical}
        annotations: {summary: "Customers wait at till {{ $labels.till }}."}
      - alert: NotYet
        expr: shop_waiting > 0
        for: 1h
"""
# The rows that tests add are older than an hour, so that the pages' first views have only the shop's own.
EARLIER_S = 2 * 3600
HOSTILE = f"'); DROP TABLE dlog_logs; --\\ {MARKUP}"


@pytest.fixture(scope="module")
def observed(tmp_path_factory):
    folder = tmp_path_factory.mktemp("observed")
    (folder / "rules.yml").write_text(RULES)
    with Node(folder, {**SETTINGS, "alerts-rules": str(folder / "rules.yml")}) as node:
        node.now = signals.send_an_hour(node)
        yield node
        assert node.stop() == 0


def find(window, text: str) -> None:
    window.page.get_by_role("searchbox").fill(text)
    window.page.keyboard.press("Enter")


def choose(window, name: str, label: str) -> None:
    window.page.get_by_role("combobox", name=name).select_option(label=label)


def counts(window, text: str) -> None:
    expect(window.page.get_by_role("status")).to_have_text(text)


def test_a_failed_trace_is_found_and_leads_to_its_logs_and_back(visit, observed):
    window = visit(observed, "")
    page = window.page
    statements = []
    page.on("request", lambda request: request.url.endswith("/v1/sql") and statements.append(request.post_data))
    page.get_by_role("link", name="Traces").click()
    counts(window, "40 traces")
    # The span that failed is neither the root nor of this service.
    choose(window, "Service", "mailer")
    page.get_by_label("Only with errors").check()
    expect(window.rows("Traces")).to_have_text([re.compile("POST /ordersshop10.*1 error")] * 2)
    for key in ("ArrowDown", "Enter"):
        page.get_by_role("grid", name="Traces").press(key)
    window.shows("63 ms, 10 spans, 6 services")

    spans = page.get_by_role("grid", name="Spans")
    for key in ("ArrowDown", "ArrowDown", "ArrowLeft"):
        spans.press(key)
    expect(window.rows("Spans")).to_have_count(9)
    choose(window, "Levels", "2 levels")
    expect(window.rows("Spans")).to_have_count(5)
    window.button("Critical path").click()
    expect(window.rows("Spans")).to_have_count(8)
    expect(spans).not_to_contain_text("reserve")
    window.button("Errors").click()
    expect(window.rows("Spans")).to_have_text([re.compile("bank.authorise")])

    page.get_by_role("link", name="View logs").click()
    expect(window.rows("Log lines")).to_contain_text(["errorpaymentsorder 7 is not 100% paid", "order 7 has come"])
    counts(window, "2 lines")
    window.rows("Log lines").first.click()
    window.shows("attempt")
    page.get_by_role("link", name="View trace").click()
    detail = page.get_by_role("region", name="Span")
    for text in ("the bank does not answer", "client", "order.id9007199254740993", "bank.py:88", "till-1"):
        expect(detail).to_contain_text(text)
    detail.get_by_role("link", name=trace_id(8)).click()
    expect(detail.get_by_role("heading").first).to_have_text("POST /charge")
    assert len(statements) > 5
    for statement in statements:
        assert statement.count("FROM dlog_") == len(re.findall("WHERE (_timestamp >=|_partition =)", statement))


@pytest.mark.full
def test_searches_keep_to_their_words_their_range_and_the_moment_in_the_past(visit, observed):
    window = visit(observed, f"traces?minutes=15&until={time_text(observed.now)}")
    counts(window, "15 traces")
    window.page.get_by_label("Minimum span duration").fill("500")
    window.page.keyboard.press("Enter")
    expect(window.rows("Traces")).to_have_text([re.compile("1.26 s")])
    find(window, "SMTP")
    window.shows("No matching traces from")
    window.page.get_by_label("Minimum span duration").fill("100")
    window.page.keyboard.press("Enter")
    counts(window, "1 trace")
    find(window, trace_id(30).upper())
    window.shows("42 ms, 10 spans")
    window.page.keyboard.press("Control+k")
    window.page.get_by_role("combobox", name="Go to").fill(trace_id(12))
    window.page.keyboard.press("Enter")
    window.shows("1.26 s, 10 spans")

    window.go("logs?severity=warn")
    counts(window, "2 lines")
    window.go("logs?find=%25")
    counts(window, "2 lines")
    find(window, "payments ORDER 23")
    counts(window, "1 line")
    # The topics begin with records that are younger than this moment.
    at = time_text(observed.now - 20 * 60)
    window.go(f"logs?at={at}")
    counts(window, "21 lines")
    expect(window.rows("Log lines").first).to_contain_text("order 20 has come")
    window.page.get_by_role("link", name="Traces").click()
    counts(window, "20 traces")
    window.go(f"traces/{trace_id(3)}?at={at}")
    window.shows("This trace has no spans from")


def test_attributes_are_searched_and_the_overview_tells_of_alerts(visit, observed):
    window = visit(observed, "")
    window.shows("Degraded, 1 critical issue")
    window.shows("Customers wait at till 7")
    for name, words, found in [("Traces", "order.id=9007199254740993", "2 traces"), ("Logs", "attempt", "2 lines")]:
        link = window.page.get_by_role("link", name=name)
        link.click()
        expect(link).to_have_attribute("aria-current", "page")  # The previous page has a search box too.
        find(window, words)
        counts(window, found)


@pytest.mark.full
def test_traces_that_are_deep_wide_old_or_broken_are_shown(visit, observed):
    start = observed.now - EARLIER_S
    deep = [span(100, n, n - 1 if n else None, f"step {n}", start + n / 1e5, 200 - n / 50) for n in range(5000)]
    broken = [
        span(101, index, parent, name, start + index / 1000, 10)
        for index, (parent, name) in enumerate(
            [(3, "below the cycle"), (77, "orphan"), (3, "hen"), (2, "egg"), (4, "own parent"), (None, "root")])
    ]
    send(observed, "traces", {"odd": deep + broken + broken + [span(102, 0, None, "old", start - 86_400, 0)]})
    window = visit(observed, f"traces/{trace_id(100)}?span={span_id(4000)}")
    window.shows("200 ms, 5,000 spans")
    expect(window.page.get_by_role("row", selected=True)).to_be_in_viewport()
    window.page.get_by_role("grid", name="Spans").press("End")
    expect(window.rows("Spans").last).to_contain_text("step 4999 odd, level 5,000")
    assert window.rows("Spans").count() < 100

    window.go(f"traces/{trace_id(101)}")
    names = ["root", "orphan odd, parent missing", "egg odd, parent cycle", "below the", "hen", "own parent"]
    expect(window.rows("Spans")).to_contain_text(names)
    expect(window.rows("Spans")).to_have_count(6)
    window.go("traces?find=orphan&minutes=360")
    expect(window.rows("Traces")).to_have_text([re.compile("rootodd615 ms")])
    window.go(f"traces/{trace_id(102)}")
    window.shows("This trace has no spans in the last 1 day")
    window.button("Search all retained data").click()
    window.shows("0 µs, 1 span")

    send(observed, "logs", {"chatty": [log_line(start - n, 5, f"line {n}") for n in range(1200)]})
    window.go("logs?service=chatty&minutes=360")
    counts(window, "latest 1,000 lines")
    window.button("Show older").click()
    counts(window, "201 lines")


def test_hostile_text_is_neither_markup_nor_sql(visit, observed):
    start, members = observed.now - EARLIER_S, attributes({HOSTILE: HOSTILE})
    send(observed, "traces", {HOSTILE: [span(103, 0, None, HOSTILE, start, 1, attributes=members)]})
    send(observed, "logs", {HOSTILE: [log_line(start, 0, HOSTILE + "x" * 100_000, attributes=members)]})
    window = visit(observed, path("traces", find=HOSTILE, service=HOSTILE, minutes=360))
    window.rows("Traces").get_by_role("link", name=HOSTILE).click()
    window.rows("Spans").click()
    expect(window.page.locator(".attributes").first).to_have_text(HOSTILE * 2)
    window.go(path("logs", find=HOSTILE, service=HOSTILE, minutes=360))
    window.rows("Log lines").click()
    window.shows("more characters")
    assert window.page.evaluate("[window.isBroken, document.querySelector('img')]") == [None, None]
    window.go(path("logs", trace="' OR true --\0", severity="'", minutes="1 OR", until="'"))
    window.shows("No matching lines in the last 1 h")
    window.go("traces/" + urllib.parse.quote("' OR true --"))
    window.shows("This trace has no spans")


def test_metrics_are_listed_completed_and_drawn_and_alerts_lead_to_their_queries(visit, observed):
    window = visit(observed, "metrics")
    page, box = window.page, window.page.get_by_role("combobox", name="PromQL")
    window.rows("Metrics").filter(has_text="shop_orders_totalcounterOrders that were taken.").click()
    expect(box).to_have_value("rate(shop_orders_total[5m])")
    expect(window.rows("Series")).to_contain_text(['{city="Rome"}', '{city="Oslo"}'])
    expect(window.rows("Series").locator("> :nth-child(3)")).to_have_text(["5", "2"])
    box.fill("max by (till) ()")
    box.press("ArrowLeft")
    box.press_sequentially("wait")
    for key in ("ArrowDown", "Enter", "Enter"):
        box.press(key)
    expect(box).to_have_value("max by (till) (shop_waiting)")
    window.shows("8 series.")
    alerts = page.get_by_role("region", name="Alerts")
    expect(alerts.get_by_role("listitem")).to_have_text([re.compile("^criticalLongQueue Customers wait at till 7.")])
    alerts.get_by_role("link").click()
    window.shows("1 series.")
    box.fill("sum(")
    box.press("Enter")
    expect(page.get_by_role("alert")).to_contain_text("parse error")

    start = observed.now - EARLIER_S
    odd = {"nan": "NaN", "up": "Infinity", "down": "-Infinity", "huge": 1.7e308, MARKUP: 5e-324}
    send(observed, "metrics", {"odd": [
        gauge("odd", [point(start, value, kind=kind) for kind, value in odd.items()]),
        gauge("many", [point(start - n, n, n=str(n)) for n in range(300)]),
        gauge("shifts", [point(start - 1800, 1, shift="early"), point(start - 60, 2, shift="late")]),
    ]})
    at = time_text(start + 60)
    window.go(path("metrics", query="odd", at=at))
    expect(window.rows("Series")).to_contain_text(["+Inf+Inf+Inf", "1.7e+308", "<img src=x", "-Inf"])
    expect(window.rows("Series").filter(has_text="NaNNaNNaN")).to_have_count(1)
    expect(alerts).to_have_count(0)
    window.go(path("metrics", query="many", at=at))
    window.shows(re.compile('300 series. Common labels: many{job="odd".* The chart shows the top 100.'))
    assert window.rows("Series").count() < 100
    window.rows("Series").nth(4).click()
    expect(page.locator(".chart .state")).to_have_text([re.compile('^{n="295"}')])
    # Each series has its values at its own times: at the right edge, only the late one has any.
    window.go(path("metrics", query="shifts", at=at))
    window.shows("2 series.")
    plot = page.locator(".u-over")

    def legend_at_right_edge() -> str:
        """The chart is recreated after its series change, which detaches the element and discards the cursor."""
        if bounds := plot.bounding_box():
            plot.hover(position={"x": bounds["width"] - 2, "y": 50})
        return "\n".join(text.strip() for text in page.locator(".chart .state").all_text_contents())

    eventually(
        legend_at_right_edge, "only one series has a value", until=re.compile('.*"late"}2\n.*"early"}').fullmatch
    )


@pytest.mark.full
def test_the_pages_can_be_read_in_the_dark_and_on_a_phone(visit, observed):
    window = visit(observed, "traces")
    counts(window, "40 traces")
    window.review("traces")
    window.go(f"traces/{trace_id(7)}?span={span_id(signals.BANK)}")
    window.shows("bank.py:88")
    window.review("trace")
    window.go(f"logs?trace={trace_id(7)}")
    window.rows("Log lines").first.click()
    window.shows("attempt")
    window.review("logs")
    window.go("metrics?query=shop_waiting")
    window.shows("8 series.")
    window.shows("1 alert firing")
    window.page.get_by_role("combobox", name="PromQL").fill("shop")
    window.shows("shop_orders_total")
    window.review("metrics")


@pytest.mark.full
def test_the_pages_say_what_fills_them_and_who_may_read_them(visit, node):
    window = visit(node, "metrics")
    for page, when in {"metrics": "in the last 1 h", "logs": "yet", "traces": "yet"}.items():
        window.go(page)
        window.shows(f"No {page} {when}")
        window.shows("dlog serve --otlp")
    signals.send_an_hour(node)
    window.button("Refresh").click()
    counts(window, "40 traces")
    add_people(node)
    window = visit(node, "traces", "bob")
    for page in ("traces", "logs", "metrics"):
        window.go(page)
        window.shows(f"dlog acl add --allow bob --operation read --topic dlog_{page}")


@pytest.mark.full
def test_an_indexed_column_offers_a_full_text_search(visit, tmp_path):
    with Node(tmp_path, SETTINGS) as node, connect(node) as sql:
        now = signals.send_an_hour(node)
        texts = ["disks are full", "a full disk", "ramdisk full"]
        send(node, "logs", {"storage": [log_line(now - 60, 9, text) for text in texts]})
        sql.execute("CREATE INDEX ON dlog_logs USING fulltext (message) WITH (analyzer = 'english')")
        window = visit(node)
        window.go("logs?find=disk")
        counts(window, "3 lines")
        choose(window, "Search mode", "Full text in message (english)")
        counts(window, "2 lines")
        find(window, '"full disks" OR nothing')
        counts(window, "1 line")
        window.go("topics/dlog_logs?tab=rows&find=disk")
        window.shows("3 rows")
        choose(window, "Search mode", "Full text in message (english)")
        window.shows("2 rows")

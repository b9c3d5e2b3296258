"""What viewers cost a large node, and what hours of records cost a page."""

import collections
import json
import re
import statistics
import threading
import time

import confluent_kafka
import pytest
from confluent_kafka.admin import AdminClient, NewTopic
from node import Node, cpu_s
from playwright.sync_api import expect
from web import Visitor, add_user, dlog, password_of

pytestmark = pytest.mark.full
TOPICS = 10_000
ROUND_S = 60


def fill(node: Node) -> confluent_kafka.Producer:
    admin = AdminClient({"bootstrap.servers": node.bootstrap})
    for first in range(0, TOPICS, 1000):
        for made in admin.create_topics([NewTopic(f"topic-{n}", 1) for n in range(first, first + 1000)]).values():
            made.result()
    for user in range(10):
        add_user(node, f"user-{user}")
    dlog(node, "acl", "add", "--allow", "*", "--operation", "all", "--topic", "topic-*", "--group", "*", "--cluster")
    for group in range(100):
        dlog(node, "group", "reset", f"group-{group}", "--topic", f"topic-{group}", "--to", "end")
    return confluent_kafka.Producer({"bootstrap.servers": node.bootstrap})


def browser_of(node: Node, user: str) -> Visitor:
    """A browser sends its password only once."""
    answer = Visitor(node).ask("POST", "/v1/sign-in", {"user": user, "password": password_of(user)})
    return Visitor(node, Cookie=answer.headers["Set-Cookie"].split(";")[0])


def look(visitor: Visitor, end: float) -> None:
    """As the first screen does."""
    past_at = 0
    for _ in visitor.events("/v1/cluster"):
        if time.monotonic() > end:
            return
        if time.monotonic() > past_at:
            past_at = time.monotonic() + visitor.get("/v1/cluster/past?minutes=30")["step_ms"] / 1000


def test_ten_viewers_of_10000_topics_take_less_than_a_hundredth_of_a_core(tmp_path):
    """Compares with a node that has no console. Each viewer is another user, and the numbers keep changing."""
    with Node(tmp_path / "with") as node, Node(tmp_path / "without", {"http": "off"}) as other:
        producers = [fill(node), fill(other)]
        browsers = [browser_of(node, f"user-{n}") for n in range(10)]
        shares = collections.defaultdict(list)
        for count in (0, 10) * 3:
            end = time.monotonic() + ROUND_S
            viewers = [threading.Thread(target=look, args=(browser, end)) for browser in browsers[:count]]
            before = cpu_s(node.pid) - cpu_s(other.pid)
            for viewer in viewers:
                viewer.start()
            while time.monotonic() < end:
                for producer in producers:
                    producer.produce("topic-7", "a record")
                time.sleep(1)
            shares[count].append(round((cpu_s(node.pid) - cpu_s(other.pid) - before) / ROUND_S * 100, 3))
            for viewer in viewers:
                viewer.join()
        for producer in producers:
            producer.flush()
        print(f"percent of a core, by viewers: {dict(shares)}")
        print(f"resident bytes: {node.resident_bytes()} with a console, {other.resident_bytes()} without")
        assert statistics.median(shares[10]) < 1 and statistics.median(shares[0]) < 0.2


def test_a_page_that_follows_for_hours_does_not_grow(visit, node):
    """Replays the node's own events at full speed: 4 hours of 100 records a second, one connection a minute."""
    dlog(node, "topic", "create", "t")
    events = Visitor(node).events("/v1/topics/t/live")
    next(events)
    dlog(node, "produce", "t", given="".join(f"{number} {'x' * 200}\n" for number in range(100)))
    minute = f"data: {json.dumps(next(events))}\n\n" * 60
    window = visit(node, "")
    served = []
    window.page.route(re.compile("/t/live"), lambda route: served.append(route.fulfill(body=minute)))
    window.go("topics/t")
    tools = window.context.new_cdp_session(window.page)
    sizes = []
    for minutes in (20, 240):
        while len(served) < minutes:
            window.page.wait_for_timeout(200)
        tools.send("HeapProfiler.collectGarbage")
        sizes.append((tools.send("Runtime.getHeapUsage")["usedSize"], tools.send("Memory.getDOMCounters")["nodes"]))
    print(f"bytes and elements after 20 and 240 minutes: {sizes}")
    expect(window.page.get_by_role("grid")).to_have_attribute("aria-rowcount", "1001")
    assert all(last < 1.5 * first for first, last in zip(*sizes))

"""What viewers cost a large node, and what hours of records cost a page. bench/console measures the CPU time."""

import concurrent.futures
import itertools
import json
import re

import pytest
from large_node import TOPICS, browser_of, fill
from node import Node
from playwright.sync_api import expect
from waiting import eventually
from web import Visitor, dlog

pytestmark = pytest.mark.full


def test_ten_viewers_of_10000_topics_share_one_snapshot_in_ten_seconds(tmp_path):
    """A snapshot is identified by its time. A slow machine can only make the snapshots rarer."""
    with Node(tmp_path) as node:
        fill(node)
        browsers = [browser_of(node, f"user-{n}") for n in range(10)]
        eventually(lambda: len(next(browsers[0].events("/v1/cluster"))["topics"]), equals=TOPICS, interval_s=1)

        def first_events(browser: Visitor) -> list[dict]:
            return list(itertools.islice(browser.events("/v1/cluster"), 3))

        with concurrent.futures.ThreadPoolExecutor(len(browsers)) as pool:
            streams = list(pool.map(first_events, browsers))
    times = sorted({event["time_ms"] for events in streams for event in events})
    assert len(times) >= 3 and all(later - earlier >= 9900 for earlier, later in itertools.pairwise(times)), times
    # The topics have not changed, so each viewer gets their list once.
    assert [["topics" in event for event in events] for events in streams] == [[True, False, False]] * len(browsers)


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

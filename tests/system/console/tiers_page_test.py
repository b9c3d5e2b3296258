"""A tiered topic in the list of topics and on its own page."""

import pytest
from node import Node
from playwright.sync_api import expect
from tiering import create_tiered, tier_settings, wait_until_remote_only
from web import dlog

pytestmark = pytest.mark.full


def test_a_tiered_topic_shows_its_remote_size_and_its_errors(visit, tmp_path):
    store = tmp_path / "store"
    with Node(tmp_path / "node", tier_settings(store)) as node:
        create_tiered(node, "events")
        dlog(node, "produce", "events", given="one\n")
        size = wait_until_remote_only(node, "events", 1)["remote_bytes"]
        window = visit(node, "topics")
        expect(window.rows("Topics").first).to_contain_text(f"{size} B")
        window.go("topics/events?tab=records")
        window.page.get_by_role("button", name="Show the timeline").click()
        expect(window.page.get_by_role("group", name="Records by time")).to_be_visible()
        window.go("topics/events?tab=settings")
        window.shows(f"{size} B in 1 segment")
        store.rename(tmp_path / "away")
        dlog(node, "produce", "events", given="two\n")
        expect(window.page.get_by_role("alert")).to_contain_text(str(store))
        window.review("tiered-topic")

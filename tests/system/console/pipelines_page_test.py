"""The page of functions and triggers, in a real browser."""

import pytest
from web import dlog

pytestmark = pytest.mark.full


def test_a_trigger_shows_its_rule_its_skipped_records_and_its_log(node, visit):
    for topic in ("orders", "review"):
        dlog(node, "topic", "create", topic)
    dlog(node, "trigger", "create", "large", "--from", "orders", "--if", "value.amount > 1000", "--to", "review")
    dlog(node, "trigger", "create", "idle", "--from", "orders", "--to", "review")
    dlog(node, "trigger", "pause", "idle")
    dlog(node, "produce", "orders", given="{}\n")
    window = visit(node, "pipelines")
    window.shows("Paused")
    window.review("pipelines")
    window.page.get_by_text("large", exact=True).click()
    for text in ("value.amount > 1000", "1 record skipped after a rule error", "the rule fails for 1 record"):
        window.shows(text)
    window.review("pipeline")

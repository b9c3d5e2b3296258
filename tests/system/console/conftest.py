"""A shop on one node, and a browser.

Both have module scope: the shop's traffic and Playwright's event loop must stop before a worker runs its next file.
"""

import demo_shop as made_up
import pytest
from chromium import launch_chromium
from node import Node, free_port
from playwright.sync_api import expect, sync_playwright
from window import PATIENCE_MS, Window

expect.set_options(timeout=PATIENCE_MS)


@pytest.fixture(scope="module")
def shop(tmp_path_factory):
    """Everybody has to sign in to its HTTP port."""
    port = free_port()
    with Node(tmp_path_factory.mktemp("shop"), {**made_up.SETTINGS, "http": f"sasl://127.0.0.1:{port}"}) as node:
        node.http_port = port
        made_up.open_shop(node)
        with made_up.Trade(node.bootstrap):
            yield node
        assert node.stop() == 0


@pytest.fixture
def node(tmp_path):
    """A node of the test's own, without users. It has to outlive the test, and to stop in order."""
    with Node(tmp_path, {"super-users": "User:ann"}) as own:
        yield own
        assert own.is_running() and own.stop() == 0, own.log[-3000:]


@pytest.fixture(scope="module")
def browser():
    with sync_playwright() as playwright:
        yield launch_chromium(playwright)


@pytest.fixture
def visit(browser):
    """Opens windows. The test fails if a script of theirs does, or breaks the page's policy."""
    windows = []

    def open_window(*arguments, **options) -> Window:
        windows.append(Window(browser, *arguments, **options))
        return windows[-1]

    yield open_window
    faults = [fault for window in windows for fault in window.close()]
    assert faults == []

"""A shop on one node, and a browser, for all tests of a run."""

import os
import pathlib
import shutil
import sys

import pytest
from playwright.sync_api import expect, sync_playwright

HERE = pathlib.Path(__file__).parent
sys.path.insert(0, str(HERE.parent / "support"))
sys.path.insert(0, str(HERE))

import shop as made_up  # noqa: E402
from nightly import pytest_configure  # noqa: E402, F401
from node import Node, free_port  # noqa: E402
from window import PATIENCE_MS, Window  # noqa: E402

expect.set_options(timeout=PATIENCE_MS)


@pytest.fixture(scope="session")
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


@pytest.fixture(scope="session")
def browser():
    with sync_playwright() as playwright:
        yield playwright.chromium.launch(executable_path=os.environ.get("CHROMIUM") or shutil.which("chromium"))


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

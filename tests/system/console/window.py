"""The console in a real browser."""

import os
import pathlib

from node import ROOT, Node
from playwright.sync_api import Browser, Locator, expect
from waiting import PATIENCE_S
from web import password_of

PATIENCE_MS = PATIENCE_S * 1000
SCREENSHOTS = os.environ.get("DLOG_SHOTS")
AXE = ROOT / ".cache/console/node_modules/axe-core/axe.min.js"
LOOKS = {"light": (1360, 850), "dark": (1360, 850), "phone": (390, 844)}
FIND_VIOLATIONS = "(rules) => axe.run({...rules, resultTypes: ['violations']}).then((all) => all.violations)"
IS_TOO_WIDE = "[...document.querySelectorAll('html, main')].some((one) => one.scrollWidth > one.clientWidth)"


class Window:
    """A browser's profile of its own, with one page. `user` is signed in. `host` is another name of the node."""

    def __init__(self, browser: Browser, node: Node, address: str = "", user: str = "", host: str = ""):
        self.base = f"http://{host or node.host}:{node.http_port}/"
        self.context = browser.new_context(viewport={"width": 1360, "height": 850})
        self.context.set_default_timeout(PATIENCE_MS)
        if user:
            credentials = {"user": user, "password": password_of(user)}
            origin = {"Origin": self.base.rstrip("/")}  # Playwright sends only the browser's User-Agent.
            assert self.context.request.post(self.base + "v1/sign-in", data=credentials, headers=origin).ok
        self.page = self.context.new_page()
        self.faults: list[str] = []
        self.page.on("pageerror", lambda error: self.faults.append(error.stack or error.message))
        self.page.on("console", lambda line: "Content Security Policy" in line.text and self.faults.append(line.text))
        self.go(address)

    def go(self, address: str) -> None:
        self.page.goto(f"{self.base}#/{address}")
        self.wait_for_paint()

    def wait_for_paint(self) -> None:
        """After a change of the address, the previous page and its fields remain until the browser's next turn."""
        self.page.evaluate("new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(done)))")

    def close(self) -> list[str]:
        self.context.close()
        return self.faults

    def shows(self, text) -> Locator:
        found = self.page.get_by_text(text).first
        expect(found).to_be_visible()
        return found

    def button(self, name: str) -> Locator:
        return self.page.get_by_role("button", name=name, exact=True)

    def rows(self, table: str) -> Locator:
        return self.page.get_by_role("grid", name=table, exact=True).locator("[role=rowgroup] [role=row]")

    def run(self, statement: str, editor: str = "Statement") -> None:
        # `fill` selects by the browser. The editor may put its own selection back before it has noticed that.
        self.page.get_by_role("textbox", name=editor).press("Control+a")
        self.page.keyboard.insert_text(statement)
        self.page.keyboard.press("Control+Enter")

    def review(self, name: str) -> None:
        """In each look: nothing that axe-core objects to, and nothing wider than the screen.

        If DLOG_SHOTS names a folder, it gets the pictures. Look at them after any change of a page.
        """
        if not self.page.evaluate("'axe' in window"):
            self.page.evaluate(AXE.read_text())
        for look, (width, height) in LOOKS.items():
            self.page.emulate_media(color_scheme="dark" if look == "dark" else "light")
            self.page.set_viewport_size({"width": width, "height": height})
            self.wait_for_paint()
            if SCREENSHOTS:
                self.page.wait_for_timeout(200)
                self.page.screenshot(path=pathlib.Path(SCREENSHOTS, f"{name}-{look}.png"))
            # Only the colours differ in the dark.
            rules = {"runOnly": ["color-contrast"]} if look == "dark" else {}
            found = self.page.evaluate(FIND_VIOLATIONS, rules)
            self.faults += [f"{name}, {look}: {one['id']} at {one['nodes'][0]['html'][:200]}" for one in found]
            if self.page.evaluate(IS_TOO_WIDE):
                self.faults.append(f"{name}, {look}: wider than the screen")
        self.page.emulate_media(color_scheme="light")
        self.page.set_viewport_size(dict(zip(("width", "height"), LOOKS["light"])))

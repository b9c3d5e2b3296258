"""The browser of the console's tests."""

import os
import shutil

from playwright.sync_api import Browser, Playwright


def launch_chromium(playwright: Playwright) -> Browser:
    """Starts the program that the variable CHROMIUM names, or else Chromium without its user interface."""
    program = os.environ.get("CHROMIUM") or shutil.which("chromium-headless-shell")
    # It would otherwise emulate a GPU.
    return playwright.chromium.launch(executable_path=program, args=["--disable-gpu", "--disable-software-rasterizer"])

"""The commands of docs/kubernetes.md."""

import re

import console
from node import ROOT


def test_the_commands_of_the_guide_do_what_it_says(site):
    page = (ROOT / "docs/kubernetes.md").read_text()
    page = re.sub(r"\b(minReady|canary|settle)Seconds: \d+", r"\1Seconds: 2", page)
    # Nodes that share a busy machine would otherwise hold elections all the time.
    page = page.replace("  cores: 1\n", "  cores: 1\n  failure.detection.ms: 2000\n")
    page = page.replace("{cores: 1}", "{cores: 1, failure.detection.ms: 2000}")
    for command, expected in console.steps(page):
        printed = site.shell(command)
        assert console.matches(expected, printed), f"$ {command}\nprinted:\n{printed}\nexpected:\n{expected}"

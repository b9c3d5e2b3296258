"""The examples of docs/guides/sql/hybrid-search.md, with the real model."""

import doctest
import re

import pytest
from node import ROOT, Node
from selection import require_installed

MODELS = ROOT / ".cache/models"


@pytest.mark.full
def test_the_hybrid_search_tutorial_prints_what_it_shows(monkeypatch):
    require_installed(MODELS / "models--Xenova--all-MiniLM-L6-v2")
    for name, value in {"HF_HUB_CACHE": str(MODELS), "HF_HUB_OFFLINE": "1", "ORT_DISABLE_TELEMETRY": "1"}.items():
        monkeypatch.setenv(name, value)
    guide = (ROOT / "docs/guides/sql/hybrid-search.md").read_text()
    with Node() as node:
        text = re.sub(r"(?m)^```.*", "", guide.replace("127.0.0.1:5432", f"127.0.0.1:{node.postgres_port}"))
        examples = doctest.DocTestParser().get_doctest(text, {}, "guide", "hybrid-search.md", 0)
        result = doctest.DocTestRunner(verbose=False, optionflags=doctest.ELLIPSIS).run(examples)
    assert (result.failed, result.attempted) == (0, guide.count("\n>>> "))

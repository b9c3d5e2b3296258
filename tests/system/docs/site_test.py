"""The manual builds with MkDocs, and its search finds the guides by the standard terms."""

import json
import pathlib
import re
import subprocess
import sys

ROOT = pathlib.Path(__file__).resolve().parents[3]
TERMS = ["time travel", "disaster recovery", "RBAC", "mTLS", "high availability", "rolling upgrade"]
EXTERNAL_RESOURCE = re.compile(r"""<(?:script|link|img)\b[^>]*\b(?:src|href)=["']?(?:https?:)?//""")


def test_the_site_builds_without_warnings_and_its_search_finds_the_standard_terms(tmp_path):
    """A strict build fails for a page that is missing from the navigation, and for a broken link or anchor."""
    command = [sys.executable, "-B", "-m", "mkdocs", "build", "--strict", "--site-dir", str(tmp_path)]
    built = subprocess.run(command, cwd=ROOT, capture_output=True, text=True)
    assert built.returncode == 0, built.stdout + built.stderr
    assert [page for page in tmp_path.rglob("*.html") if EXTERNAL_RESOURCE.search(page.read_text())] == []

    sections = json.loads((tmp_path / "search/search_index.json").read_text())["docs"]
    # Overviews name every feature, so a match in them does not show that the feature's guide is found.
    guides = [section for section in sections if section["location"].startswith("guides/")]
    text = " ".join(" ".join(f"{section['title']} {section['text']}".lower().split()) for section in guides)
    assert [term for term in TERMS if term.lower() not in text] == []

"""Every link between the pages of the tree leads to a page, and to a heading if it names one."""

import pathlib
import re

ROOT = pathlib.Path(__file__).resolve().parents[3]
PAGES = [*ROOT.glob("*.md"),
         *(page for folder in ("docs", "src", "sdk/cpp", "tests") for page in (ROOT / folder).rglob("*.md"))]
LINK = re.compile(r"\]\((?!https?:)([^)\s]+)\)")


def text_of(page: pathlib.Path) -> str:
    """Without code, in which brackets mean other things."""
    return re.sub(r"^```.*?^```", "", page.read_text(), flags=re.MULTILINE | re.DOTALL)


def anchors(text: str) -> set[str]:
    """The names that GitHub gives to the headings."""
    headings = re.findall(r"^#+ (.*)$", text, re.MULTILINE)
    return {re.sub(r"[^\w\- ]", "", heading.lower()).replace(" ", "-") for heading in headings}


def broken(page: pathlib.Path) -> list[str]:
    found = []
    for link in LINK.findall(text_of(page)):
        name, _, anchor = link.partition("#")
        target = (page.parent / name).resolve() if name else page
        if not target.exists() or (anchor and anchor not in anchors(text_of(target))):
            found.append(link)
    return found


def test_every_link_leads_somewhere():
    assert any(LINK.search(text_of(page)) for page in PAGES)
    assert {str(page.relative_to(ROOT)): broken(page) for page in PAGES if broken(page)} == {}


def test_a_link_to_nowhere_is_noticed(tmp_path):
    page = tmp_path / "page.md"
    links = "[1](page.md) [2](#the-a-of-b) [3](other.md) [4](page.md#c) [5](https://example.org)"
    page.write_text(f"## The `a` of b\n{links}\n")
    assert broken(page) == ["other.md", "page.md#c"]

"""Checks that each page of the manual is named after its title, and that every page that a file names exists."""

import pathlib
import re

import tree

# Formats are named after the files that they describe, and decisions by their numbers.
EXEMPT = ("docs/index.md", "docs/plan.md", "docs/formats/", "docs/decisions/")
TITLE = re.compile(r"^# (.*)", re.MULTILINE)
# A URL is matched first, so that the pages of other projects are not taken for ours.
URL_OR_PAGE = re.compile(rb"://\S+|\b(docs/[\w/-]+\.md)\b")


def name_problems(root: pathlib.Path, page: pathlib.Path) -> list[str]:
    title = TITLE.search((root / page).read_text())
    if not title:
        return [f"{page}: has no title"]
    name = "-".join(re.findall(r"[a-z0-9]+", title[1].lower().replace("c++", "cpp")))
    if f"{name}-".startswith(f"{page.stem}-"):
        return []
    return [f"{page}: name it after its title, {name}.md, or after the title's first words"]


def check(root: pathlib.Path) -> list[str]:
    problems = []
    for page in tree.files(root, ".md", under="docs"):
        if not str(page).startswith(EXEMPT):
            problems += name_problems(root, page)
    for file in tree.files(root):
        text = (root / file).read_bytes()
        if b"docs/" in text and file.name != "check_test.py":
            named = sorted({page.decode() for page in URL_OR_PAGE.findall(text) if page})
            problems += [f"{file}: names {page}, which does not exist" for page in named if not (root / page).exists()]
    return problems

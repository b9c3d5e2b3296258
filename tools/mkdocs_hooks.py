"""MkDocs hooks that make the pages of docs/, which are written for GitHub, work unchanged in the site (mkdocs.yml)."""

import logging
import os
import pathlib
import re

from mkdocs.structure.files import File, InclusionLevel

ROOT = pathlib.Path(__file__).resolve().parents[1]
DOCS = ROOT / "docs"
# Code is matched first, so that brackets inside it are not taken for links.
CODE_OR_LINK = re.compile(
    r"^ *```.*?^ *```|`[^`\n]*`|\[(?P<text>[^\[\]]*)\]\((?!\w+:)(?P<path>[^)#\s]+)(?:#[^)\s]*)?\)",
    re.MULTILINE | re.DOTALL,
)
# GitHub lets a list follow a paragraph directly. Python-Markdown needs a blank line between them.
CODE_OR_LIST_LEAD = re.compile(
    r"^ *```.*?^ *```|^(?P<lead>(?!- |\d+\. )\S[^\n]*\n)(?=- |1\. )",
    re.MULTILINE | re.DOTALL,
)
log = logging.getLogger("mkdocs.hooks")


def github_anchor(heading: str, separator: str) -> str:
    return re.sub(r"[^\w\- ]", "", heading.lower()).replace(" ", separator)


def on_config(config):
    config.mdx_configs["toc"]["slugify"] = github_anchor


def on_files(files, config):
    """Adds formats/index.md, which describes the offset index, beside the directory's README.md."""
    name = "formats/index.md"
    if excluded := files.get_file_from_path(name):
        files.remove(excluded)
    files.append(File(name, config.docs_dir, config.site_dir, config.use_directory_urls,
                      dest_uri="formats/offset-index/index.html", inclusion=InclusionLevel.INCLUDED))


def on_page_markdown(markdown, page, **_):
    """Replaces a link that leaves docs/ by its path, and points a link to a directory at the directory's first page."""
    directory = (DOCS / page.file.src_uri).parent

    def rewrite(match: re.Match) -> str:
        if not match["path"]:
            return match[0]
        target = (directory / match["path"]).resolve()
        if not target.exists():
            log.warning("%s links to %s, which does not exist", page.file.src_uri, match["path"])
        elif not target.is_relative_to(DOCS):
            path = str(target.relative_to(ROOT))
            return f"`{path}`" if match["text"].strip("`") == path else f"{match['text']} (`{path}` in the source tree)"
        elif target.is_dir():
            first = min(target.glob("*.md"), key=lambda file: (file.name != "README.md", file.name))
            return f"[{match['text']}]({os.path.relpath(first, directory)})"
        return match[0]

    markdown = CODE_OR_LIST_LEAD.sub(lambda match: match[0] + "\n" if match["lead"] else match[0], markdown)
    return CODE_OR_LINK.sub(rewrite, markdown)

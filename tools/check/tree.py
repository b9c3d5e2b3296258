"""Shared helpers for listing and reading the files of the source tree."""

import pathlib
import subprocess


class NothingToCheck(Exception):
    """A check had no file to examine. It is reported as skipped, never as passed."""


def git_paths(root: pathlib.Path, command: str, *arguments: str) -> set[pathlib.Path]:
    listed = subprocess.run(["git", command, "-z", *arguments], cwd=root, check=True, stdout=subprocess.PIPE, text=True)
    return {pathlib.Path(name) for name in listed.stdout.split("\0") if name}


def files(root: pathlib.Path, *suffixes: str, under: str = "") -> list[pathlib.Path]:
    """The files that git tracks or would track, as paths below the root, sorted."""
    found = sorted(git_paths(root, "ls-files", "--cached", "--others", "--exclude-standard", under or "."))
    return [f for f in found if (not suffixes or f.suffix in suffixes) and (root / f).is_file()]


def changed_since(root: pathlib.Path, commit: str) -> set[pathlib.Path]:
    """The files that differ from the commit, and new ones."""
    return git_paths(root, "diff", "--name-only", commit) | git_paths(root, "ls-files", "-o", "--exclude-standard")


def lines(root: pathlib.Path, file: pathlib.Path) -> list[str]:
    return (root / file).read_text(encoding="utf-8", errors="replace").split("\n")

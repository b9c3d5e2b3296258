"""Memory, disk space and page cache of a server and its child processes. node.py has their CPU time."""

import contextlib
import os
import pathlib
import re
from collections.abc import Iterable

from node import children_of, files_below


def tree_mb(pid: int, file: str, field: str) -> float:
    with contextlib.suppress(OSError, TypeError):  # The process has just ended.
        own_kib = re.search(rf"^{field}:\s*(\d+)", pathlib.Path(f"/proc/{pid}/{file}").read_text(), re.MULTILINE)[1]
        return int(own_kib) * 1024 / 1e6 + sum(tree_mb(child, file, field) for child in children_of(pid))
    return 0


def peak_mb(pid: int) -> float:
    """The sum of the highest resident sizes of a process and its children, even if they were not simultaneous."""
    return tree_mb(pid, "status", "VmHWM")


def proportional_mb(pid: int) -> float:
    """The current resident size of a process and its children, in which a page that they share counts once."""
    return tree_mb(pid, "smaps_rollup", "Pss")


def bytes_in(directory: pathlib.Path, pattern: str = "*") -> int:
    """Does not count the holes of sparse files."""
    total = 0
    for file in files_below(directory, pattern):
        with contextlib.suppress(FileNotFoundError):
            status = file.stat()
            total += min(status.st_size, status.st_blocks * 512)
    return total


def evict_from_page_cache(files: Iterable[pathlib.Path]) -> None:
    """Syncs each file first, because the kernel keeps dirty pages."""
    for file in filter(pathlib.Path.is_file, files):
        with file.open("rb") as opened:
            os.fdatasync(opened)
            os.posix_fadvise(opened.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)

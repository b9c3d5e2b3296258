"""Forges a backup of another format, and shows that a directory has not changed."""

import blake3
from node import FORMAT_VERSION


def with_format_1(manifest: str) -> str:
    body = manifest.split("\n", 2)[2].replace(f'"dlog_backup": {FORMAT_VERSION}', '"dlog_backup": 1')
    return f'{{\n"blake3": "{blake3.blake3(body.encode()).hexdigest()}",\n{body}'


def state_of(directory) -> dict:
    return {path: (path.stat().st_mtime_ns, path.read_bytes()) for path in directory.rglob("*") if path.is_file()}

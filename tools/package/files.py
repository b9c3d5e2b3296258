"""The files of a package, and reproducible archives of them."""

import dataclasses
import gzip
import io
import pathlib
import tarfile

PROGRAM = 0o755


@dataclasses.dataclass(frozen=True)
class Entry:
    kind: bytes  # one of tarfile's types
    mode: int
    content: bytes = b""
    target: str = ""  # of a link
    owner: int = 0  # the number of both the user and the group


class Files:
    """Entries by relative path. Parent directories are added automatically."""

    def __init__(self):
        self.entries: dict[str, Entry] = {}

    def add(self, path: str, content: bytes | str | pathlib.Path, mode: int = 0o644) -> None:
        if isinstance(content, pathlib.Path):
            content = content.read_bytes()
        self.put(path, Entry(tarfile.REGTYPE, mode, content.encode() if isinstance(content, str) else content))

    def link(self, path: str, target: str) -> None:
        self.put(path, Entry(tarfile.SYMTYPE, 0o777, target=target))

    def folder(self, path: str, mode: int = 0o755, owner: int = 0) -> None:
        self.put(path, Entry(tarfile.DIRTYPE, mode, owner=owner))

    def put(self, path: str, entry: Entry) -> None:
        assert path not in self.entries and not path.startswith("/"), path
        above = path.rpartition("/")[0]
        if above and above not in self.entries:
            self.folder(above)
        self.entries[path] = entry

    def contents(self) -> dict[str, bytes]:
        """The regular files, in the order of their paths."""
        return {path: one.content for path, one in sorted(self.entries.items()) if one.kind == tarfile.REGTYPE}

    def tar(self, time: int, top: str = "") -> bytes:
        """All entries get `time`, and are placed under the directory `top` if it is given."""
        named = {f"{top}/{path}" if top else path: entry for path, entry in self.entries.items()}
        if top:
            named[top] = Entry(tarfile.DIRTYPE, 0o755)
        out = io.BytesIO()
        with tarfile.open(fileobj=out, mode="w", format=tarfile.GNU_FORMAT) as archive:
            for path, entry in sorted(named.items()):
                head = tarfile.TarInfo(path)
                head.type, head.mode, head.mtime, head.linkname = entry.kind, entry.mode, time, entry.target
                head.size, head.uid, head.gid = len(entry.content), entry.owner, entry.owner
                head.uname = head.gname = "root" if entry.owner == 0 else ""
                archive.addfile(head, io.BytesIO(entry.content))
        return out.getvalue()


def gzipped(content: bytes, level: int = 9) -> bytes:
    return gzip.compress(content, level, mtime=0)

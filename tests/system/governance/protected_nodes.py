"""Nodes with master keys and users, and a search for plaintext in their files."""

import base64
import json
import os
import pathlib

from dlog_command import dlog_at
from node import Node, files_below, free_port

MARKER = "marker4711secret"
PASSWORD = "pw-0123456789"


def private_file(path: pathlib.Path, text: str) -> pathlib.Path:
    path.touch(0o600)
    path.write_text(text)
    return path


def new_key(path: pathlib.Path) -> str:
    """Returns the URI of a key file. A new first key is added to an existing file."""
    earlier = path.read_text() if path.exists() else ""
    return f"file:{private_file(path, base64.b64encode(os.urandom(32)).decode() + os.linesep + earlier)}"


def files_with_marker(folder: pathlib.Path) -> list[str]:
    files = [path for path in files_below(folder) if path.is_file()]
    return [str(path.relative_to(folder)) for path in files if MARKER.encode() in path.read_bytes()]


def files_without_key_id(node: Node) -> list[str]:
    """Names the unencrypted files of a node with one data key, even if they are compressed or contain no marker."""
    status = dlog_at(
        None, "encryption", "status", node.data, "--json", "--encryption-key", node.settings["encryption-key"]
    )
    key_id = json.loads(status)[0]["id"]
    files = [path for path in files_below(node.data) if path.is_file() and path.parent.name != "encryption-keys"]
    return [path.name for path in files if path.read_bytes()[:4][::-1].hex() not in (key_id, "")]


def as_owner(node: Node, *words: object, **options) -> str:
    return dlog_at(f"unix:{node.data}/dlog.sock", *words, **options)


class AuthenticatingNode(Node):
    """`root` is a super user, and `ann` has all privileges on the topics that start with her name."""

    def __init__(self, folder: pathlib.Path, settings: dict[str, str] | None = None):
        port = free_port()
        super().__init__(
            folder, {"listen": f"sasl://127.0.0.1:{port}", "super-users": "User:root"} | (settings or {}), port
        )
        self.password_file = private_file(folder / "password", PASSWORD)
        for user in ("root", "ann"):
            as_owner(self, "user", "add", user, "--password-file", self.password_file)
        as_owner(self, "acl", "add", "--allow", "ann", "--operation", "all", "--topic", "ann*")

    def run(self, user: str, *words: object, **options) -> str:
        login = ("-X", f"sasl.username={user}", "-X", f"sasl.password.file={self.password_file}")
        return dlog_at(self.bootstrap, *words, *login, **options)

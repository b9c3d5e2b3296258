"""A data directory or a backup of another format is rejected with the remedy, and stays as it is."""

import crc32c
import pytest
from dlog_command import dlog, dlog_at
from node import FORMAT_VERSION, Node
from other_format import state_of, with_format_1


@pytest.mark.parametrize("other", [FORMAT_VERSION - 1, FORMAT_VERSION + 1])
def test_a_node_changes_nothing_in_a_data_directory_of_another_format(other):
    with Node() as node:
        assert node.stop() == 0
        meta = node.data / "meta"
        own = meta.read_text()
        _, *others, _ = own.splitlines(keepends=True)
        text = "".join([f"dlog meta {other}\n", *others])
        meta.write_text(f"{text}crc32c {crc32c.crc32c(text.encode()):08x}\n")
        before = state_of(node.data)
        with pytest.raises(RuntimeError, match=f"has format {other}, .*Move data between formats"):
            node.start()
        for command in (["log", "check"], ["audit"], ["encryption", "rotate"]):
            assert "Move data between formats" in dlog_at(None, *command, node.data, code=1)
        assert state_of(node.data) == before
        meta.write_text(own)
        node.start()


def test_no_command_changes_a_backup_of_another_format(tmp_path):
    with Node() as node:
        dlog(node, "topic", "create", "orders")
        dlog(node, "backup", "create", tmp_path)
        (manifest,) = [path for path in tmp_path.rglob("*.json") if '"dlog_backup"' in path.read_text()]
        manifest.write_text(with_format_1(manifest.read_text()))
        before = state_of(tmp_path)
        assert "another destination" in dlog(node, "backup", "create", tmp_path, code=1)
        assert "Move data between formats" in dlog(node, "backup", "restore", tmp_path, code=1)
        assert "Move data between formats" in dlog_at(None, "backup", "prune", tmp_path, "--keep", 1, code=1)
    with Node() as empty:
        assert "another destination" in dlog(empty, "backup", "create", tmp_path, code=1)
    assert state_of(tmp_path) == before

"""A data directory of another format is rejected with the remedy, and stays as it is."""

import crc32c
import pytest
from node import Node


def state_of(directory) -> dict:
    return {path: (path.stat().st_mtime_ns, path.is_file() and path.read_bytes()) for path in directory.rglob("*")}


@pytest.mark.parametrize("step", [-1, 1])
def test_a_node_changes_nothing_in_a_data_directory_of_another_format(step):
    with Node() as node:
        assert node.stop() == 0
        meta = node.data / "meta"
        own = meta.read_text()
        first, *others, _ = own.splitlines(keepends=True)
        other = int(first.split()[-1]) + step
        text = "".join([f"dlog meta {other}\n", *others])
        meta.write_text(f"{text}crc32c {crc32c.crc32c(text.encode()):08x}\n")
        before = state_of(node.data)
        with pytest.raises(RuntimeError, match=f"has format {other}, .*Move data between formats"):
            node.start()
        assert state_of(node.data) == before
        meta.write_text(own)
        node.start()

"""Small disks for nodes, so that one can be full. Needs root."""

import pathlib
import subprocess

from node import NodeCluster


def mount_small(data: pathlib.Path, size_mb: int) -> None:
    """What is under `data` from now on lies in a file system of its own."""
    data.mkdir(parents=True)
    subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={size_mb}m", "tmpfs", data], check=True, capture_output=True)


def unmount(data: pathlib.Path) -> None:
    subprocess.run(["umount", data], capture_output=True)


class SmallDiskCluster(NodeCluster):
    """The data of each node lies in a file system of `SIZE_MB`."""

    SIZE_MB = 256

    def start(self, number: int, known: list[int]) -> None:
        mount_small(self.folder / str(number) / "data", self.SIZE_MB)
        super().start(number, known)

    def fill(self, number: int) -> None:
        """Not a byte is left."""
        with (self.nodes[number].data / "ballast").open("wb", buffering=0) as ballast:
            try:
                while True:
                    ballast.write(bytes(1 << 20))
            except OSError:
                return

    def make_room(self, number: int) -> None:
        (self.nodes[number].data / "ballast").unlink()

    def close(self) -> None:
        try:
            super().close()
        finally:
            for node in self.nodes.values():
                unmount(node.data)

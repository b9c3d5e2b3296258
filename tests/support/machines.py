"""Clusters whose nodes share less of this machine than plain processes do."""

import contextlib
import os
import pathlib
import struct
import subprocess

from disks import Disk
from networks import SeparateCluster
from node import NodeCluster

CLOCK_SOURCE = pathlib.Path(__file__).with_name("shifted_clock.c")


class SkewedCluster(NodeCluster):
    """Each node has its own wall clock."""

    def __init__(self, folder: pathlib.Path, count: int = 3, settings: dict[str, str] | None = None):
        folder.mkdir(parents=True, exist_ok=True)
        subprocess.run(["gcc", "-shared", "-fPIC", "-O2", CLOCK_SOURCE, "-o", folder / "clock.so"], check=True)
        super().__init__(folder, count, settings)

    def start(self, number: int, known: list[int]) -> None:
        self.clock_file(number).write_bytes(bytes(8))
        super().start(number, known)

    def place(self, number: int) -> dict:
        place = super().place(number)
        return place | {"within": place.get("within", []) + self.on_clock_of(number)}

    def on_clock_of(self, number: int) -> list[str]:
        """Returns the prefix for a command that is to run on that node's clock."""
        return ["env", f"LD_PRELOAD={self.folder / 'clock.so'}", f"CLOCK_OFFSET_FILE={self.clock_file(number)}"]

    def clock_file(self, number: int) -> pathlib.Path:
        return self.folder / f"clock-{number}"

    def shift_clock(self, number: int, offset_s: int) -> None:
        # The node has mapped the file, so it must not be truncated.
        with self.clock_file(number).open("r+b") as file:
            os.pwrite(file.fileno(), struct.pack("q", offset_s), 0)


class MachineCluster(SkewedCluster, SeparateCluster):
    """Each node also has its own network and disk, so that every fault applies. Needs root."""

    DISK_MB = 512

    def __init__(self, folder: pathlib.Path, count: int = 3, settings: dict[str, str] | None = None):
        self.disks: dict[int, Disk] = {}
        super().__init__(folder, count, settings)

    def start(self, number: int, known: list[int]) -> None:
        self.disks[number] = Disk(self.folder / str(number) / "data", self.DISK_MB)
        super().start(number, known)

    def close(self) -> None:
        with contextlib.ExitStack() as closing:
            for disk in self.disks.values():
                disk.thaw()  # Even SIGKILL does not end a process that waits for a frozen file system.
                closing.callback(disk.close)
            super().close()

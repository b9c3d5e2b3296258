"""Small disks for nodes, so that one can fill up, stall or fail. Needs root."""

import contextlib
import fcntl
import os
import pathlib
import struct
import subprocess

from waiting import eventually

# From linux/fs.h and linux/ext4.h.
FIFREEZE, FITHAW, EXT4_IOC_SHUTDOWN, EXT4_GOING_FLAGS_NOLOGFLUSH = 0xC0045877, 0xC0045878, 0x8004587D, 2


def mount_small(data: pathlib.Path, size_mb: int) -> None:
    """What is under `data` from now on lies in a file system of its own."""
    data.mkdir(parents=True)
    subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={size_mb}m", "tmpfs", data], check=True, capture_output=True)


def unmount(data: pathlib.Path) -> None:
    subprocess.run(["umount", data], capture_output=True)


class Disk:
    """An ext4 file system on a loop device. Its image is in memory, so the machine's disk adds no latency."""

    def __init__(self, directory: pathlib.Path, size_mb: int):
        self.directory, self.ballast = directory, directory / "ballast"
        self.memory = os.memfd_create("disk")
        self.image = f"/proc/{os.getpid()}/fd/{self.memory}"
        os.ftruncate(self.memory, size_mb << 20)
        subprocess.run(["mkfs.ext4", "-q", "-m0", "-b4096", self.image], check=True)
        directory.mkdir(parents=True)
        self.mount()
        (directory / "lost+found").rmdir()

    def mount(self) -> None:
        # mount(8) would resolve the image's name, which a file in memory does not have.
        attach = ["losetup", "--find", "--show", self.image]
        device = subprocess.run(attach, check=True, stdout=subprocess.PIPE, text=True).stdout.strip()
        try:
            subprocess.run(["mount", "-o", "noatime,noinit_itable", device, self.directory], check=True)
        finally:
            subprocess.run(["losetup", "--detach", device], check=True)  # It takes effect at the unmount.

    def unmount(self) -> None:
        """A killed node's SQL engines keep files open for a moment."""
        eventually(lambda: unmount(self.directory) or not self.directory.is_mount(), f"{self.directory} is unmounted")

    def remount(self) -> None:
        self.unmount()
        self.mount()

    def control(self, request: int, argument: int = 0) -> None:
        assert self.directory.is_mount(), "the request would hit the machine's own file system"
        descriptor = os.open(self.directory, os.O_RDONLY)
        try:
            fcntl.ioctl(descriptor, request, struct.pack("I", argument))
        finally:
            os.close(descriptor)

    def freeze(self) -> None:
        """Writes block until `thaw`."""
        self.control(FIFREEZE)

    def thaw(self) -> None:
        with contextlib.suppress(OSError, AssertionError):  # It is not frozen, or not mounted.
            self.control(FITHAW)

    def fail(self) -> None:
        """Stops the file system without writing its cache or journal, so all that was not synced is lost."""
        self.control(EXT4_IOC_SHUTDOWN, EXT4_GOING_FLAGS_NOLOGFLUSH)

    def fill(self) -> None:
        """Extends `ballast` until no block is left."""
        assert self.directory.is_mount(), "this would fill the machine's own file system"
        with self.ballast.open("ab") as ballast:
            for size in (1 << 24, 1 << 18, 1 << 12):
                with contextlib.suppress(OSError):
                    while True:
                        os.posix_fallocate(ballast.fileno(), os.fstat(ballast.fileno()).st_size, size)

    def close(self) -> None:
        self.unmount()
        os.close(self.memory)

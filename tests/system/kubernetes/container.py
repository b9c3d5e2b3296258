"""container.py FILE: runs a process as a container runtime would, with its own root, network and user."""

import ctypes
import json
import os
import pathlib
import signal
import sys

CLONE_NEWNS, CLONE_NEWNET = 0x20000, 0x40000000
MS_RDONLY, MS_REMOUNT, MS_BIND, MS_REC, MS_PRIVATE = 1, 32, 4096, 16384, 1 << 18
PR_SET_PDEATHSIG, PR_SET_NO_NEW_PRIVS = 1, 38
libc = ctypes.CDLL(None, use_errno=True)


def call(name: str, *arguments) -> None:
    if getattr(libc, name)(*(value.encode() if isinstance(value, str) else value for value in arguments)):
        raise OSError(ctypes.get_errno(), f"{name}{arguments}: {os.strerror(ctypes.get_errno())}")


def unshare_mounts() -> None:
    call("unshare", CLONE_NEWNS)
    call("mount", None, "/", None, MS_REC | MS_PRIVATE, None)


def run(spec: dict) -> None:
    call("setns", os.open(spec["network"], os.O_RDONLY), CLONE_NEWNET)
    unshare_mounts()
    root = spec["root"]
    call("mount", "none", root, "tmpfs", 0, "mode=755")
    for source, path, is_read_only in spec["mounts"]:
        target = pathlib.Path(root + path)
        target.parent.mkdir(parents=True, exist_ok=True)
        target.mkdir() if os.path.isdir(source) else target.touch()
        call("mount", source, str(target), None, MS_BIND | MS_REC, None)
        if is_read_only:
            call("mount", None, str(target), None, MS_BIND | MS_REMOUNT | MS_RDONLY, None)
    call("mount", None, root, None, MS_REMOUNT | MS_RDONLY, None)
    os.chroot(root)
    os.chdir("/")
    os.setgroups([])
    os.setgid(spec["group"])
    os.setuid(spec["user"])
    call("prctl", PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0)
    call("prctl", PR_SET_PDEATHSIG, int(signal.SIGKILL), 0, 0, 0)
    os.execve(f"/usr/bin/{spec['command'][0]}", spec["command"], spec["environment"])


if __name__ == "__main__":
    run(json.loads(pathlib.Path(sys.argv[1]).read_text()))

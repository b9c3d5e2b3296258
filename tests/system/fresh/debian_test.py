"""README's first two commands, in their order, on a fresh Debian 12, by a user who may use sudo.

The system is made by debootstrap in a folder of its own. It takes over only how this machine reaches its package
registries, and reads the compiler's cache, which serves nothing that its own headers would not give.
"""

import os
import pathlib
import re
import shutil
import subprocess
import time

import pytest
from debian_sources import sources
from node import BUILD, ROOT, answers, free_port

# How this machine reaches the registries: name servers, certificates, settings of pip and Maven.
NETWORK = ["etc/resolv.conf", "etc/hosts", "etc/ssl/certs", "usr/local/share/ca-certificates", "etc/pip.conf",
           "etc/maven/settings.xml"]
QUICK_GROUPS = ["checks", "unit", "docs"]
USER = "newcomer"
DISK_BYTES_MAX = 10**10


class Debian:
    """A root file system, and commands that run in it."""

    def __init__(self, folder: pathlib.Path):
        self.folder = folder
        mirror = sources()["bookworm"].split()[1]
        subprocess.run(["debootstrap", "--variant=minbase", "--include=sudo", "bookworm", folder, mirror], check=True)
        for name in NETWORK:
            source, target = pathlib.Path("/") / name, folder / name
            if source.is_dir():
                shutil.copytree(source, target, symlinks=True, dirs_exist_ok=True)
            elif source.exists():
                target.parent.mkdir(parents=True, exist_ok=True)
                shutil.copy(source, target)
        # Debian's installer and images enable the security updates, and debootstrap does not.
        (folder / "etc/apt/sources.list").write_text("\n".join(sources().values()) + "\n")
        fetching = subprocess.run(["apt-config", "dump", "Acquire"], capture_output=True, text=True, check=True).stdout
        (folder / "etc/apt/apt.conf.d/fetching").write_text(fetching)
        subprocess.run(["git", "clone", "-q", "--no-hardlinks", str(ROOT), str(folder / "dlog")], check=True)
        (folder / "etc/sudoers.d" / USER).write_text(f"{USER} ALL=(ALL) NOPASSWD: ALL\n")
        self.run(f"useradd --create-home {USER} && chown -R {USER}: .", "root")

    def disk_bytes(self) -> int:
        return int(subprocess.check_output(["du", "--summarize", "--block-size=1", self.folder]).split()[0])

    def command(self, script: str, user: str = USER) -> list[str]:
        """The command for `script` in the tree's clone. Whatever it starts ends with it."""
        cache = subprocess.run(["ccache", "--get-config", "cache_dir"], capture_output=True, text=True).stdout.strip()
        mounts = f"""
            set -e
            mount --bind {self.folder} {self.folder}
            cd {self.folder}
            mkdir -p compiled
            mount -t proc proc proc
            mount --rbind /dev dev
            mount --rbind /sys sys
            mount --bind --read-only {cache} compiled
            pivot_root . mnt  # After chroot, Linux would allow no user namespaces.
            umount --lazy mnt
            cd /dlog
            runuser --user {user} -- bash -c "$0"
            exit  # This shell stays process 1, which has to reap orphans.
        """
        return ["unshare", "--mount", "--pid", "--fork", "--kill-child", "sh", "-c", mounts, script]

    def environment(self) -> dict[str, str]:
        taken_over = {name: text for name, text in os.environ.items() if re.search("CERT|_CA_|^PIP_|proxy", name)}
        path = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
        cache = {"CCACHE_DIR": "/compiled", "CCACHE_READONLY": "1", "CCACHE_NOSTATS": "1", "CCACHE_TEMPDIR": "/tmp/cc"}
        return taken_over | cache | {"PATH": path, "LANG": "C.UTF-8"}

    def run(self, script: str, user: str = USER) -> str:
        ran = subprocess.run(
            self.command(script, user), env=self.environment(), stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
        )
        assert ran.returncode == 0, f"`{script}` ended with {ran.returncode}:\n{ran.stdout[-8000:]}"
        return ran.stdout


@pytest.fixture
def debian() -> Debian:
    """A failed test leaves the system in place, to be examined."""
    if os.geteuid() != 0:
        pytest.skip("debootstrap and mount need root")
    folder = BUILD / "fresh-debian"
    shutil.rmtree(folder, ignore_errors=True)
    return Debian(folder)


def test_the_first_two_commands_of_the_readme_work_in_their_order(debian):
    first, second = re.findall(r"^\$ (\./\w+)", (ROOT / "README.md").read_text(), re.MULTILINE)[:2]
    bytes_before = debian.disk_bytes()
    port = free_port()
    command = debian.command(f"{first} --listen 127.0.0.1:{port} --http 127.0.0.1:{free_port()}")
    with subprocess.Popen(command, env=debian.environment(), stdin=subprocess.DEVNULL) as node:
        try:
            while not answers(port):
                assert node.poll() is None, f"{first} ended with {node.returncode}"
                time.sleep(0.2)
        finally:
            node.kill()

    printed = debian.run(f"{second} {' '.join(QUICK_GROUPS)}")
    assert re.search(r"^\d+ passed, 0 failed, \d+ skipped$", printed, re.MULTILINE), printed
    assert debian.disk_bytes() - bytes_before < DISK_BYTES_MAX
    shutil.rmtree(debian.folder)

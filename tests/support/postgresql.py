"""A server of PostgreSQL with a folder of its own, to compare with."""

import functools
import os
import pathlib
import pwd
import subprocess

import psycopg
import pytest
from node import ROOT, free_port
from waiting import eventually

# The client package creates these directories too, but without initdb.
PROGRAMS = sorted(file.parent for file in pathlib.Path("/usr/lib/postgresql").glob("*/bin/initdb"))
WITH_PGVECTOR = ROOT / ".cache/pgvector/bin"


def cpu_with_ended_s(pid: int) -> float:
    """User and system time of a process and of those children that have ended."""
    fields = pathlib.Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
    return sum(map(int, fields[11:15])) / os.sysconf("SC_CLK_TCK")


class PostgreSql:
    """With its own defaults, but for `settings`. Anyone on this machine may connect, as ann.

    `programs` is the directory of another installation than Debian's, such as `WITH_PGVECTOR`.
    """

    def __init__(self, folder: pathlib.Path, settings: dict[str, str] | None = None,
                 programs: pathlib.Path | None = None):
        programs = programs or max(PROGRAMS, default=None)
        if not programs or not programs.exists():
            pytest.skip("the PostgreSQL server is missing: run ./dev setup")
        self.port = free_port()
        folder.mkdir()
        # It refuses to run as root.
        user = pwd.getpwnam("postgres") if os.geteuid() == 0 else None
        become = {"user": user.pw_uid, "group": user.pw_gid} if user else {}
        if user:
            os.chown(folder, user.pw_uid, user.pw_gid)
            folder.parent.chmod(0o755)
        data = folder / "data"
        silent = {"stdout": subprocess.DEVNULL, "stderr": subprocess.DEVNULL, "cwd": folder, **become}
        initdb = [programs / "initdb", "-D", data, "-U", "ann", "-A", "trust", "--no-sync"]
        subprocess.run(initdb, check=True, **silent)
        words = [word for name, value in (settings or {}).items() for word in ("-c", f"{name}={value}")]
        place = ["-h", "127.0.0.1", "-p", str(self.port), "-k", str(folder)]
        self.launch = functools.partial(subprocess.Popen, [programs / "postgres", "-D", data, *place, *words], **silent)
        self.start()

    def start(self) -> None:
        """Also restarts the server after `close`, on the same port and data."""
        self.process = self.launch()

    def connect(self, **options) -> psycopg.Connection:
        """Waits until the server is there."""
        address = f"host=127.0.0.1 port={self.port} user=ann dbname=postgres"
        return eventually(
            lambda: psycopg.connect(address, autocommit=True, **options),
            "PostgreSQL accepts connections",
            ignoring=psycopg.OperationalError,
        )

    def cpu_s(self) -> float:
        """What each connection used counts from its end on."""
        return cpu_with_ended_s(self.process.pid)

    def close(self) -> None:
        self.process.terminate()
        self.process.wait()

    stop = close

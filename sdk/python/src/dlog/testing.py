"""A disposable node for tests. pytest users get it from the `dlog_node` and `dlog_client` fixtures."""

import json
import os
import shutil
import subprocess
import tempfile
import time
import weakref
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from ._admin import setting_text
from ._client import Client, connect
from ._resource import Resource
from .errors import UnavailableError, UsageError

_DEFAULTS = {
    "listen": "127.0.0.1:0",
    "postgres": "127.0.0.1:0",
    "http": "127.0.0.1:0",
    "cores": 1,
    "group.initial.rebalance.delay.ms": 0,
    "offsets.topic.num.partitions": 1,
    "transaction.state.log.num.partitions": 1,
}


def _destroy(process: subprocess.Popen[bytes], directory: Path, owner: int) -> None:
    if os.getpid() == owner:
        process.kill()
        process.wait()
        shutil.rmtree(directory, ignore_errors=True)


class Node(Resource):
    """Runs `dlog serve` on free loopback ports. Closing it closes its clients and deletes its data.

    `settings` are node settings, such as {"num.partitions": 3}. `program` defaults to the environment variable
    DLOG_PROGRAM, and then to `dlog` on the PATH.
    """

    def __init__(
        self,
        settings: Mapping[str, object] | None = None,
        *,
        program: str | os.PathLike[str] | None = None,
        timeout: float = 60,
    ) -> None:
        name = os.fspath(program or os.environ.get("DLOG_PROGRAM") or "dlog")
        if (executable := shutil.which(name)) is None:
            raise UsageError(f"cannot find the program {name!r}; add it to the PATH or set DLOG_PROGRAM")
        super().__init__(None)
        self.directory = Path(tempfile.mkdtemp(prefix="dlog-"))
        fixed = {"data.dir": self.directory / "data", "log.format": "json", "log.level": "info"}
        options = {key.replace(".", "-"): value for key, value in {**_DEFAULTS, **(settings or {}), **fixed}.items()}
        command = [executable, "serve", *(f"--{key}={setting_text(value)}" for key, value in options.items())]
        environment = {key: value for key, value in os.environ.items() if not key.startswith("DLOG_")}
        with (self.directory / "node.log").open("wb") as log:
            self.process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log, env=environment)
        self._finalizer = weakref.finalize(self, _destroy, self.process, self.directory, os.getpid())
        self._finalizer.atexit = False  # close() runs at exit, and closes the clients first.
        try:
            ready = self._wait_until_ready(timeout)
        except BaseException:
            self.close()
            raise
        self.address: str = ready["listen"].split(",")[0].rpartition("://")[2]
        self.postgres: str | None = None if ready["postgres"] == "off" else ready["postgres"]
        self.http: str | None = None if ready["http"] == "off" else ready["http"]

    @property
    def log(self) -> str:
        """The node's log so far, one JSON object per line."""
        return (self.directory / "node.log").read_text(errors="replace")

    def _wait_until_ready(self, timeout: float) -> Any:
        deadline = time.monotonic() + timeout
        while self.process.poll() is None and time.monotonic() < deadline:
            for line in self.log.split("\n")[:-1]:
                if line.startswith("{") and (event := json.loads(line)).get("message") == "ready":
                    return event
            time.sleep(0.002)
        raise UnavailableError(f"the test node did not start:\n{self.log[-2000:]}")

    @property
    def options(self) -> dict[str, Any]:
        """Keyword arguments for `dlog.connect` or `dlog.aio.connect`. They disable DLOG_PROFILE."""
        return {"address": self.address, "profile": ""}

    def connect(self, **options: Any) -> Client:
        """Returns a new client. `options` are those of `dlog.connect`."""
        self._check()
        client = connect(**{**self.options, **options})
        client._parent = self
        self._children.add(client)
        return client

    def _release(self) -> None:
        # Calling the finalizer would do nothing at exit, once weakref's own exit handler has run.
        self._finalizer.detach()
        _destroy(self.process, self.directory, os.getpid())

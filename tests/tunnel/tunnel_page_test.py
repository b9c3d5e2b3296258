"""Runs the commands of docs/tunnel.md with their own ports, in the network namespaces of a server and a laptop."""

import contextlib
import re
import subprocess

import pytest
from node import BINARY, ROOT
from tunnels import ENVIRONMENT, PASSWORD, Networks, program, run, write_secret
from waiting import PATIENCE_S, eventually

pytestmark = pytest.mark.full
# A command that starts with one of these words keeps running, and is ready when it has printed the text.
SERVERS = {"dlog serve": "", "dlog-tunnel serve": "listens", "dlog-tunnel connect": "connected",
           "dlog-tunnel up": "is up"}


def test_the_commands_of_the_page_succeed(tmp_path):
    blocks = re.findall(r"^```sh\n(.*?)^```", (ROOT / "docs/tunnel.md").read_text(), re.MULTILINE | re.DOTALL)
    node, gateway, peers, client, mesh, site = (block.replace("\\\n", "").splitlines() for block in blocks)
    environment = ENVIRONMENT | {"PATH": f"{program().parent}:{BINARY.parent}:{ENVIRONMENT['PATH']}"}
    write_secret(tmp_path / "ann.password", PASSWORD)
    with Networks() as networks, contextlib.ExitStack() as stack:
        values = {"a.example.org": networks.hosts[1], "b.example.org": networks.hosts[2], "...": f"'{PASSWORD}'",
                  "KEY": run("wg", "pubkey", text=run("wg", "genkey")).strip(), " &": "",
                  "curl --user ann": f"curl --fail --user 'ann:{PASSWORD}'"}

        def follow(side: int, *commands: str, cwd=tmp_path) -> None:
            for command in commands:
                for shown, value in values.items():
                    command = command.replace(shown, value)
                if command.startswith("export "):
                    environment.update([command.removeprefix("export ").split("=")])
                    continue
                log = tmp_path / f"{len(list(tmp_path.glob('*.log')))}.log"
                with log.open("w") as file:
                    process = subprocess.Popen([*networks.within(side), "bash", "-c", f"exec {command}"], cwd=cwd,
                                               env=environment, stdin=subprocess.DEVNULL, stdout=file, stderr=file)
                stack.callback(process.wait)
                stack.callback(process.kill)
                if (ready := SERVERS.get(" ".join(command.split()[:2]))) is None:
                    assert process.wait(PATIENCE_S) == 0, (command, log.read_text())
                else:
                    eventually(lambda: ready in log.read_text() or process.poll() is not None, command)
                    assert process.poll() is None, (command, log.read_text())

        follow(1, *node)
        eventually(lambda: follow(1, "curl --fail 127.0.0.1:9644/readyz"), equals=None, ignoring=AssertionError)
        follow(1, *gateway, *peers[:-1])
        follow(2, *client)
        follow(1, peers[-1], *mesh)
        follow(1, site[0], "wg-quick down ./paris.conf", site[1], cwd=tmp_path / "mesh")

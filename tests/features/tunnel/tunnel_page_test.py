"""Runs the commands of docs/guides/cluster/wireguard-tunnel.md in the network namespaces of a server and a laptop."""

import contextlib
import re
import subprocess

import pytest
from node import ROOT
from tunnels import ENVIRONMENT, Networks, program, run
from waiting import PATIENCE_S, eventually

pytestmark = pytest.mark.full
# A command that starts with one of these words keeps running, and is ready when it has printed the text.
SERVERS = {"dlog serve --data-dir": "gateway is ready", "dlog tunnel connect": "connected", "dlog tunnel up": "is up"}


def test_the_commands_of_the_page_succeed(tmp_path):
    page = (ROOT / "docs/guides/cluster/wireguard-tunnel.md").read_text()
    blocks = re.findall(r"^```sh\n(.*?)^```", page, re.MULTILINE | re.DOTALL)
    server, client, stock, peers, mesh, site, options = (block.splitlines() for block in blocks)
    environment = ENVIRONMENT | {"PATH": f"{program().parent}:{ENVIRONMENT['PATH']}"}
    with Networks() as networks, contextlib.ExitStack() as stack:
        values = {"a.example.org": networks.hosts[1], "b.example.org": networks.hosts[2],
                  "KEY": run("wg", "pubkey", text=run("wg", "genkey")).strip(), " &": "", "curl": "curl --fail"}

        def follow(side: int, *commands: str, cwd=tmp_path, stack=stack) -> None:
            for command in commands:
                for shown, value in values.items():
                    command = command.replace(shown, value)
                log = tmp_path / f"{len(list(tmp_path.glob('*.log')))}.log"
                with log.open("w") as file:
                    process = subprocess.Popen([*networks.within(side), "bash", "-c", f"exec {command}"], cwd=cwd,
                                               env=environment, stdin=subprocess.DEVNULL, stdout=file, stderr=file)
                stack.callback(process.wait)
                stack.callback(process.terminate)
                if (ready := SERVERS.get(" ".join(command.split()[:3]))) is None:
                    assert process.wait(PATIENCE_S) == 0, (command, log.read_text())
                else:
                    eventually(lambda: ready in log.read_text() or process.poll() is not None, command)
                    assert process.poll() is None, (command, log.read_text())

        follow(1, *server)
        with contextlib.ExitStack() as connected:
            follow(2, *client, stack=connected)
        stack.callback(subprocess.run, [*networks.within(2), "wg-quick", "down", "./laptop.conf"], cwd=tmp_path)
        follow(2, *stock)
        follow(1, *peers, *mesh)
        follow(1, site[0], "wg-quick down ./paris.conf", site[1], cwd=tmp_path / "mesh")
        stack.close()
        follow(1, *options)

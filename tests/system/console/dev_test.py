"""`./dev console`, without its build."""

import subprocess
import sys
import types

import pytest
from node import ROOT, answers, free_port
from waiting import eventually
from web import dlog


@pytest.mark.full
def test_the_sources_are_served_with_a_node_behind_them(visit, node):
    dlog(node, "topic", "create", "t")
    port = free_port()
    options = ["--node", f"http://{node.host}:{node.http_port}", "--port", str(port)]
    with subprocess.Popen([sys.executable, "-B", ROOT / "console/serve.py", *options]) as server:
        try:
            eventually(lambda: answers(port), "it serves")
            window = visit(types.SimpleNamespace(host="127.0.0.1", http_port=port), "topics/t")
            window.shows("No records yet")
            dlog(node, "produce", "t", given="hello\n")
            window.shows("hello")
            window.page.close()
        finally:
            server.kill()

"""The WireGuard section of the page Access control. The test writes the records, so it does not need dlog-tunnel."""

import base64
import json
import subprocess

from playwright.sync_api import expect
from waiting import PATIENCE_S
from web import add_user, dlog


def key(number: int) -> str:
    return base64.b64encode(number.to_bytes(32)).decode()


def record(number: int, name: str, **fields: object) -> str:
    value = {"version": 2, "name": name, "public_key": key(number), "address": f"10.77.1.{number}"} | fields
    return f"{name if 'endpoint' in fields else key(number)}|{json.dumps(value)}\n"


def test_only_administrators_see_the_current_gateways_and_peers(visit, node):
    dlog(node, "topic", "create", "_dlog_tunnel", "--partitions", "1", "--config", "cleanup.policy=compact", "--config",
         "tunnel.peers=true")
    # The tombstone is on the second page.
    records = [record(1, "node-1", endpoint="a.example.org:51820", address="10.77.0.1"), record(2, "phone", user="bob"),
               *[record(3, "laptop", user="ann", hybrid=True)] * 600, f"{key(2)}|\n", "damaged|{\n",
               record(4, "old", version=1), record(5, "odd", user={})]
    subprocess.run(["kcat", "-P", "-b", node.bootstrap, "-t", "_dlog_tunnel", "-K|", "-Z"], input="".join(records),
                   text=True, check=True, timeout=PATIENCE_S)
    for user in ("ann", "bob"):
        add_user(node, user)
    dlog(node, "acl", "add", "--allow", "bob", "--operation", "describe", "--cluster")
    dlog(node, "acl", "add", "--allow", "bob", "--operation", "all", "--topic", "*")
    dlog(node, "topic", "create", "fruit")

    window = visit(node, "access", user="ann")
    expect(window.rows("Gateways")).to_have_text([f"node-1a.example.org:5182010.77.0.1no{key(1)}"])
    expect(window.rows("Peers")).to_have_text([f"laptopann10.77.1.3yes{key(3)}"])
    window.review("tunnel")

    window = visit(node, "access", user="bob")
    expect(window.page.locator("datalist option[value=fruit]")).to_have_count(1)  # The topics have loaded.
    expect(window.page.get_by_text("WireGuard")).to_have_count(0)

"""The key that signs for verified topics changes, and whoever trusted the old one goes on."""

import re

import pytest
from node import Node, NodeCluster
from proofs_test import done, fetch, key_at, key_of, log_url, make_topic, produce, run
from waiting import eventually


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with Node(tmp_path_factory.mktemp("keys")) as running:
        make_topic(running, "orders")
        produce(running, "orders", ["first"])
        yield running


def rotate(node: Node) -> str:
    said = done("cluster", "rotate-key", "--bootstrap", node.bootstrap)
    return said.removeprefix("The cluster signs with ").strip()


def prove(node: Node, receipt) -> str:
    done("prove", "orders:0@0", "--output", receipt, "--bootstrap", node.bootstrap)
    return receipt.read_text()


def test_a_receipt_of_the_new_key_holds_for_who_trusts_the_old_one(node, tmp_path):
    url = log_url(node, "orders")
    first = key_at(url)
    old = tmp_path / "old"
    prove(node, old)
    second, third = rotate(node), rotate(node)
    assert len({first, second, third}) == 3 and key_at(url) == third
    new = tmp_path / "new"
    prove(node, new)
    for receipt in (old, new):
        done("verify", receipt, "--key", first)
    done("verify", new, "--key", third)

    # The old receipt does not know of the new key, and no key vouches for those before it by itself.
    assert "is not signed by" in run("verify", old, "--key", third).stderr
    keys = tmp_path / "keys"
    keys.write_bytes(fetch(url + "/keys"))
    for receipt in (old, new):
        assert "compare it" not in done("verify", receipt, "--keys", keys)
    keys.write_text(keys.read_text().replace(second, third))
    refused = run("verify", new, "--keys", keys)
    assert refused.returncode == 2 and "--keys" in refused.stderr

    node.kill()
    node.start()
    prove(node, new)
    done("verify", new, "--key", first)
    assert key_at(url) == third


def test_an_auditor_follows_the_key(node, tmp_path):
    url = log_url(node, "orders")
    pinned = key_at(url)
    audit = ("audit", url, "--state", tmp_path / "state")
    done(*audit)
    for _ in range(2):
        rotate(node)
        produce(node, "orders", ["more"])
        assert "1 new and " in done(*audit)
    # A script from before the rotations still names the old key.
    done(*audit, "--key", pinned)
    assert run(*audit, "--key", pinned[:-4] + "AAAA").returncode != 0


def test_all_nodes_of_a_cluster_sign_with_the_new_key(tmp_path):
    with NodeCluster(tmp_path) as cluster:
        nodes = list(cluster.nodes.values())
        make_topic(nodes[0], "orders")
        produce(nodes[0], "orders", ["first"])
        receipt = tmp_path / "receipt"
        first = key_of(prove(nodes[0], receipt))
        nodes[2].stop()
        new = rotate(nodes[1])
        prove(nodes[1], receipt)
        done("verify", receipt, "--key", first)
        nodes[2].start()
        eventually(lambda: {key_at(log_url(node, "orders")) for node in nodes}, "all nodes know the key", equals={new})
        done("verify", receipt, "--key", new)
        assert re.search(r" with [23] witnesses", done("verify", receipt))


def test_an_audit_of_files_and_one_of_the_log_of_checkpoints_follow_the_key(tmp_path):
    with Node(tmp_path / "node") as node:
        make_topic(node, "orders")
        produce(node, "orders", ["first"])
        url, state = log_url(node, "__checkpoints"), tmp_path / "state"
        first = key_at(log_url(node, "orders"))
        fetch(log_url(node, "orders") + "/checkpoint")
        audit = ("audit", url, "--state", state)
        eventually(lambda: run(*audit).returncode, "the log of checkpoints can be audited", equals=0)
        rotate(node)
        produce(node, "orders", ["second"])
        done(*audit)
        node.stop()
        said = done("audit", node.data, "--state", state, "--key", first)
        assert "/orders/0/" in said and "/__checkpoints/0/" in said

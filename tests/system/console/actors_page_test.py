"""The page of actors, in a real browser."""

import re

import dlog as sdk
import pytest
from demo_shop import add_people
from dlog.actors import Actor, Supervision, create_type
from playwright.sync_api import expect
from waiting import PATIENCE_S
from web import dlog

pytestmark = pytest.mark.full

MARKUP = "<img src=x onerror=alert(1)>'\\"


class Cart(Actor, supervision=Supervision(attempts=1)):
    total: int = 0

    def on_message(self, type, body):
        if type == "Add":
            self.total += body
        elif type == "Pay" and self.total < 10:
            raise RuntimeError(f"too little in {MARKUP}")
        return self.total


def test_a_type_shows_its_hosts_its_states_and_its_dead_letters(node, visit):
    client = sdk.connect(node.bootstrap, timeout=PATIENCE_S)
    with client, client.host(Cart, "carts", partitions=2, host_id="app-1"):
        cart = client.actor("carts", MARKUP)
        with pytest.raises(sdk.Error, match="too little"):
            cart.ask({"Pay": {}})
        assert [cart.ask({"Add": amount}) for amount in (4, 8)] == [4, 12]
        client.execute("CREATE MATERIALIZED VIEW sold AS SELECT count(*) AS n FROM carts_state")
        window = visit(node, "actors")
        page = window.page
        expect(window.rows("Actor types").get_by_role("gridcell")).to_have_text("carts running 2 1 0 1 1".split())
        window.review("actors")
        window.rows("Actor types").click()
        expect(window.rows("Shards")).to_contain_text([re.compile("running.*app-1")] * 2)
        window.review("actor-shards")

        window.button("Actors").click()
        window.rows("Actors").get_by_text(MARKUP, exact=True).click()
        window.shows('"total": 12')
        expect(window.rows("History")).to_contain_text(['"total":12', '"total":4', '"total":0'])
        window.review("actor")

        window.button("Dead letters").click()
        expect(window.rows("Dead letters")).to_contain_text([f"too little in {MARKUP}"])
        window.review("actor-dead-letters")
        assert page.locator("main img").count() == 0
        window.button("Replay all …").click()
        window.button("Replay").click()
        window.shows("Replayed 1 dead letter, and left 0.")
        window.shows("There are no dead letters.")

        window.go("actors?tab=node")
        expect(window.rows("Partitions and views")).to_contain_text([re.compile("sold.*view"), "carts:1"])
        window.review("node-actors")


def test_hostile_rows_are_bounded_and_a_user_sees_only_what_privileges_allow(node, visit):
    with sdk.connect(node.bootstrap, timeout=PATIENCE_S) as client:
        create_type(client, "carts", 2)
        rows = "(0, 'gone', 'running', NULL), (1, repeat('h', 1000000), 'failed', repeat('e', 1000000))"
        client.execute(f"INSERT INTO carts_shards (shard, host, status, error) VALUES {rows}")
        client.actor("carts", "ann").tell({"Add": 1})
        client.execute("ALTER TABLE carts_state SET (schema.validation = false)")
        client.produce("carts_state", {"note": "x" * 500_000}, "large")
        client.produce("carts_state", b"not JSON", "broken")
    window = visit(node, "actors")
    expect(window.rows("Actor types").get_by_role("gridcell")).to_have_text(
        ["carts", "1 failed, 1 unassigned", "2", "0", "1", "0", "0"]
    )
    for address, text in (("", "gone"), ("?tab=actors&find=large", "is truncated"),
                          ("?tab=actors&find=broken", "The row is invalid"), ("?tab=actors&find=x", "has no state")):
        window.go(f"actors/carts{address}")
        window.shows(text)
        assert len(window.page.content()) < 200_000
    window.go("actors/carts")
    window.shows("gone")
    window.review("actor-failed")

    add_people(node)
    dlog(node, "acl", "add", "--allow", "bob", "--operation", "describe", "--topic", "carts*")
    dlog(node, "acl", "add", "--allow", "bob", "--operation", "read", "--topic", "carts_shards")
    window = visit(node, "actors/carts", "bob")
    window.shows("1 failed, 1 unknown")
    window.go("actors/carts?tab=actors&find=large")
    expect(window.page.get_by_role("alert")).to_contain_text("carts_state")
    assert "xxx" not in window.page.content()

"""Browsing, producing, resetting offsets and changing access, in a real browser."""

import json
import re
import time

import pytest
from playwright.sync_api import expect
from web import Visitor, dlog, password_of, time_text

pytestmark = pytest.mark.full


def test_records_are_browsed_by_partition_offset_and_time(visit, shop):
    window = visit(shop, "topics/orders", "ann")
    page, rows = window.page, window.rows("Records of orders")

    def first_cell(column: int):
        return rows.first.get_by_role("gridcell").nth(column)

    page.get_by_role("combobox", name="Partition").select_option("1")
    expect(first_cell(1)).to_have_text("1")
    page.get_by_role("combobox", name="Start").select_option("offset")
    page.get_by_role("textbox", name="Offset").fill("250")
    page.keyboard.press("Enter")
    expect(first_cell(2)).to_have_text("250")
    window.button("Newer").focus()
    for offset in ("350", "450"):
        page.keyboard.press("Enter")
        expect(first_cell(2)).to_have_text(offset)
    window.button("Older").click()
    expect(first_cell(2)).to_have_text("350")
    page.reload()
    expect(first_cell(2)).to_have_text("350")
    rows.nth(2).click()
    window.review("browse")

    page.get_by_role("combobox", name="Partition").select_option("")
    page.get_by_role("combobox", name="Start").select_option("time")
    start = time_text(time.time() - 600)[:16]
    page.get_by_label("Time (UTC)", exact=True).fill(start)
    window.button("Go").click()
    expect(first_cell(0).locator("time")).to_have_attribute("title", re.compile(start.replace("T", " ")))
    window.review("browse-time")


def test_a_record_is_produced_found_by_its_header_and_resent(visit, node):
    for topic in ("letters", "retries"):
        dlog(node, "topic", "create", topic, "-p", "2")
    window = visit(node, "topics/letters")
    page = window.page
    expect(page.get_by_role("option", name="Partition 1")).to_have_count(1)
    window.button("Produce …").press("Enter")
    dialog = page.get_by_role("dialog")
    page.keyboard.type("parcel-7")
    dialog.get_by_label("Value as hex").check()
    dialog.get_by_label("Value", exact=True).fill("00 ff 1")
    dialog.get_by_label("Headers").fill("request=r-4711\ncause=a=b")
    dialog.get_by_label("Partition").select_option("1")
    window.button("Produce").click()
    window.shows("The value is not hexadecimal.")
    window.review("produce")
    dialog.get_by_label("Value", exact=True).fill("00 ff 1a")
    window.button("Produce").click()
    expect(page.get_by_role("status")).to_contain_text("letters:1@0")
    expect(window.button("Produce …")).to_be_focused()

    page.keyboard.press("Enter")
    dialog.get_by_label("Key", exact=True).fill("parcel-8")
    dialog.get_by_label("Tombstone").check()
    page.keyboard.press("Enter")
    expect(window.rows("Records of letters")).to_contain_text(["deleted", r"\x00ff1a"])

    page.get_by_role("searchbox").fill("R-4711")
    page.keyboard.press("Enter")
    expect(window.rows("Records of letters")).to_have_count(1)
    window.rows("Records of letters").click()
    window.button("Resend …").click()
    dialog.get_by_label("To topic").fill("retries")
    window.review("resend")
    page.keyboard.press("Enter")
    page.get_by_role("link", name=re.compile("^retries:")).wait_for()
    window.review("written")
    [copy] = Visitor(node).newest("retries")
    assert (copy["_key"], copy["_value"]) == ("parcel-7", {"hex": "00ff1a"})
    assert copy["_headers"] == {"request": "r-4711", "cause": "a=b"}

    window.go("topics/letters?find=r-4711")
    page.get_by_role("link", name="Open in SQL").click()
    window.button("Run").click()
    window.shows("1 row in")


def test_offsets_are_reset_after_a_preview_but_not_while_the_group_is_active(visit, shop):
    window = visit(shop, "topics/orders?tab=consumers", "ann")
    page, groups = window.page, window.rows("Consumer groups")
    groups.filter(has_text="billing").click()
    window.shows("The group is active. Stop its consumers first.")
    active = Visitor(shop, "ann").ask("PATCH", "/v1/groups/billing?dry_run=true", {"to": "earliest"})
    assert active.status == 409 and "has 1 active member" in active.text
    window.review("consumers")

    groups.filter(has_text="reports-2025").click()
    expect(window.rows("Partitions")).to_contain_text([re.compile(f"orders:{number}100") for number in range(3)])
    window.button("Reset offsets …").press("Enter")
    for kind, text in (("latest", "will be skipped"), ("time", "will be skipped"), ("offset", "300 records")):
        page.get_by_label("Reset to").select_option(kind)
        window.button("Dry run").click()
        window.shows(text)
    page.get_by_label("Reset to").select_option("shift")
    page.get_by_label("Number of offsets").fill("-40")
    page.keyboard.press("Enter")
    window.shows("Up to 120 records will be consumed again.")
    window.review("reset")
    page.keyboard.press("Enter")
    expect(window.rows("Partitions")).to_contain_text([re.compile(f"orders:{number}60") for number in range(3)])
    window.go("audit")
    window.shows("reset offsets of group reports-2025, topic orders")


def test_an_open_node_gets_users_roles_and_acls_and_warns_before_a_lockout(visit, node):
    window = visit(node, "access")
    page = window.page

    def confirm(verb: str) -> None:
        page.get_by_role("dialog").get_by_role("button", name=verb, exact=True).click()
        expect(page.get_by_role("dialog")).to_have_count(0)

    def enter_password(password: str) -> None:
        page.get_by_label("Password", exact=True).fill(password)
        page.get_by_label("Repeat password").fill(password)

    window.button("New user …").wait_for()
    window.review("access-open")
    window.button("New user …").press("Enter")
    page.keyboard.type("bob")
    enter_password("first")
    window.review("new-user")
    confirm("Create")
    window.button("Password: bob").click()
    enter_password(password_of("bob"))
    confirm("Change password")
    assert Visitor(node, "bob").get("/v1/sign-in")["user"] == "bob"

    window.button("New ACL …").click()
    window.button("Dry run").click()
    window.shows("This is the first ACL.")
    confirm("Add")
    expect(window.rows("ACLs")).to_have_count(4)
    window.button("New role …").click()
    page.keyboard.type("analyst")
    confirm("Create")
    window.button("New ACL …").click()
    page.keyboard.type("Role:analyst")
    page.get_by_label("Name").fill("sales*")
    page.get_by_label("write").check()
    window.button("Dry run").click()
    window.shows("Will add: allow write on topics that begin with 'sales' to Role:analyst")
    window.review("new-acl")
    confirm("Add")
    window.button("Grant: analyst").click()
    page.keyboard.type("bob")
    window.button("Dry run").click()
    confirm("Grant")
    assert Visitor(node).get("/v1/access/test?user=bob&operation=read&topic=sales.eu")["is_allowed"]
    window.button("Revoke: analyst").wait_for()
    window.review("access-edit")
    window.button("Revoke: analyst").click()
    window.button("Dry run").click()
    confirm("Revoke")
    for name in ("analyst", "bob"):
        window.button(f"Delete: {name}").click()
        confirm("Delete")
    assert dlog(node, "user", "list") == dlog(node, "role", "list") == ""

    window.button("Delete: allow all on the cluster to ANONYMOUS").click()
    window.shows("You will lose the privilege to manage users and ACLs")
    page.get_by_label("Type the name").press("Enter")
    window.review("lockout")
    assert len(json.loads(dlog(node, "acl", "list", "--json"))) == 4
    page.get_by_label("Type the name").fill("ANONYMOUS")
    page.keyboard.press("Enter")
    window.shows("requires the Describe privilege on the cluster")


def test_a_subject_shows_its_versions_and_references(visit, node, tmp_path):
    file = tmp_path / "schema.proto"
    for subject, text, *options in [
        ("shop/money.proto", "message Money { int64 cents = 1; }"),
        ("bills-value", "message Bill { int64 id = 1; }"),
        ("bills-value", 'import "m"; message Bill { Money total = 2; }', "--reference", "m=shop/money.proto:1"),
    ]:
        file.write_text('syntax = "proto3";' + text)
        dlog(node, "registry", "register", subject, str(file), *options)
    window = visit(node, "schemas/bills-value?version=1")
    window.shows("int64 id = 1")
    window.page.get_by_label("Version").select_option("2")
    window.shows("PROTOBUF, id 3, compatibility BACKWARD")
    window.review("schemas")
    window.page.get_by_role("link", name="Reference m").click()
    window.shows("int64 cents = 1")

"""Every page in a real browser on a real node: in the light, in the dark, and as narrow as a phone."""

import re
import time
import urllib.parse

import pytest
from demo_shop import MARKUP
from playwright.sync_api import expect
from sql_clients import connect
from web import Visitor, dlog, now, password_of, time_text


@pytest.fixture
def ann(visit, shop):
    return lambda address="": visit(shop, address, "ann")


def test_nobody_sees_anything_before_signing_in_and_after_signing_out(visit, shop):
    window = visit(shop, "topics")
    page = window.page
    page.get_by_label("User").fill("bob")
    page.get_by_label("Password").fill("a guess")
    page.keyboard.press("Enter")
    expect(page.get_by_role("alert")).to_contain_text("password")
    window.review("sign-in")
    page.get_by_label("Password").fill(password_of("bob"))
    page.keyboard.press("Enter")
    expect(window.rows("Topics")).to_have_text([re.compile("^orders")])
    assert page.evaluate("document.cookie") == ""
    window.go("")
    window.shows("Only super users can read the audit log")
    expect(window.rows("Consumer group lag")).to_have_text([re.compile("^billing")])
    window.button("Sign out (bob)").click()
    window.shows("Sign in to DLog")
    assert window.context.cookies() == []


@pytest.mark.full
def test_the_keyboard_alone_finds_a_group(ann):
    window = ann()
    window.shows("billing")
    window.page.keyboard.press("Control+k")
    window.page.get_by_role("combobox").press_sequentially("bil")
    window.review("palette")
    window.page.keyboard.press("Enter")
    expect(window.rows("Partitions").first).to_contain_text("billing-1")
    window.review("groups")


@pytest.mark.full
def test_the_keyboard_alone_proves_a_record(ann):
    window = ann("topics/orders")
    newest = window.rows("Records of orders").first
    expect(newest).not_to_have_text(newest.text_content())
    records = window.page.get_by_role("grid", name="Records of orders")
    for key in ("ArrowDown", "ArrowDown", "Enter"):
        records.press(key)
    window.shows("paused")
    window.review("topic")
    window.page.get_by_role("link", name="Verify this record").press("Enter")
    window.shows("Proven: this record is unmodified.")
    window.review("proof")


def test_a_receipt_from_a_file_is_checked_in_the_page(ann, shop):
    receipt = Visitor(shop, "ann").ask("GET", "/v1/proofs/payments/0/receipt/7").text
    window = ann("proofs")
    expect(window.rows("Verified topics")).to_have_count(2)
    expect(window.page.get_by_role("link", name="payments")).to_have_attribute("href", re.compile("tab=records"))
    window.review("proofs")
    lines = receipt.split("\n")
    wrong_path = "\n".join([*lines[:3], lines[4], lines[3], *lines[5:]])
    for text, verdict in [
        (receipt, "Proven:"), (wrong_path, "NOT proven"), (receipt[:60], "This receipt is malformed."),
        (receipt.replace("index 7", "index 6"), "NOT proven"), ("hello", "This is not a DLog receipt."),
        (receipt.replace("\ntime 1", "\ntime 2"), "Invalid"),
    ]:
        file = {"name": "a.receipt", "mimeType": "text/plain", "buffer": text.encode()}
        window.page.locator("[type=file]").set_input_files(file)
        window.shows(re.compile(f"^{verdict}"))


def test_markup_in_keys_values_and_names_stays_text(ann, shop):
    dlog(shop, "group", "reset", MARKUP, "--topic", "comments", "--to", "0")
    window = ann("topics/comments")
    expect(window.rows("Records of comments")).to_contain_text(["deleted", r"\x00fffe", "<img src=x"])
    window.rows("Records of comments").last.click()
    expect(window.page.locator(".detail pre")).to_have_text(MARKUP)
    window.go("groups/" + urllib.parse.quote(MARKUP, safe=""))
    expect(window.rows("Partitions")).to_have_count(1)
    window.shows(f"dlog group describe '{MARKUP}'")
    window.go("sql")
    window.run("SELECT _key, _value FROM comments WHERE _offset = 0")
    expect(window.rows("Rows")).to_have_text([MARKUP * 2])
    assert window.page.evaluate("[window.isBroken, document.querySelector('img')]") == [None, None]
    dlog(shop, "group", "delete", MARKUP)


def test_the_editor_runs_what_it_shows_right_after_the_last_key(ann):
    window = ann("sql")
    window.run("SELECT 1")
    expect(window.rows("Rows")).to_have_text(["1"])
    # Both in one turn of the page's loop, as they come on a busy machine.
    window.page.evaluate("""() => {
        document.execCommand('insertText', false, '2');
        const keys = {key: 'Enter', ctrlKey: true, bubbles: true, cancelable: true};
        document.activeElement.dispatchEvent(new KeyboardEvent('keydown', keys));
    }""")
    expect(window.rows("Rows")).to_have_text(["12"])


@pytest.mark.full
def test_the_past_is_one_switch_for_all_pages(ann, shop):
    before = now()
    dlog(shop, "sql", "-c", "UPDATE stock SET pieces = 0 WHERE item = 'pot'")
    window = ann(f"sql?at={before}")
    window.run("SELECT pieces FROM stock WHERE item = 'pot'")
    expect(window.rows("Rows")).to_have_text(["35"])
    window.run("DELETE FROM stock")
    window.shows("time travel is read-only")
    window.button("Back to now").click()
    expect(window.page.get_by_role("alert")).to_have_count(0)
    window.run("SELECT pieces FROM stock WHERE item = 'pot'")
    expect(window.rows("Rows")).to_have_text(["0"])

    earlier = time_text(time.time() - 3 * 3600)
    window.go(f"topics?at={earlier}")
    window.page.get_by_role("link", name="orders").click()
    expect(window.rows("Records of orders").first).to_be_visible()  # The list of topics has a search box too.
    window.page.get_by_role("searchbox").fill("OSLO")
    window.page.keyboard.press("Enter")
    expect(window.rows("Records of orders").filter(has_not_text="Oslo")).to_have_count(0)
    window.shows(f"latest records as of {earlier[11:19]}")
    window.review("past")
    window.page.get_by_role("link", name="Groups").click()
    window.button("Go to the earliest time").click()
    window.shows("No consumer groups found")


def test_imported_history_is_shown_by_record_time(ann, shop):
    dlog(shop, "sql", "-c", "CREATE TABLE imported (n INT)")
    dlog(shop, "sql", "-c", "INSERT INTO imported (n, _timestamp) VALUES (7, '2020-01-01Z')")
    window = ann("sql?at=2021-01-01T00:00:00Z")
    window.run("SELECT n FROM imported")
    window.shows("was empty at that time")
    window.button("Change time").click()
    window.page.get_by_label("Record time").check()
    window.page.get_by_role("button", name="Go", exact=True).click()
    window.shows("(record time)")
    window.run("SELECT n FROM imported")
    expect(window.rows("Rows")).to_have_text(["7"])
    dlog(shop, "sql", "-c", "DROP TABLE imported")


@pytest.mark.full
def test_a_topic_is_made_changed_and_deleted_each_after_its_dry_run(ann, shop):
    window = ann("topics")
    page = window.page
    expect(window.rows("Topics").first).to_be_visible()
    window.review("topics")
    window.button("New topic …").click()
    page.get_by_label("Name").fill("returns")
    page.get_by_label("Settings").fill("retention.mss=1")
    window.button("Dry run").click()
    window.shows("Did you mean retention.ms?")
    page.get_by_label("Settings").fill("retention.ms=86400000")
    window.button("Dry run").click()
    window.shows("The topic will be created with 3 partitions.")
    assert "returns" not in dlog(shop, "topic", "list")
    window.review("create")
    # What was not checked cannot be made.
    page.get_by_label("Partitions").fill("2")
    window.button("Dry run").click()
    window.button("Create").click()
    window.shows("No records yet")

    window.button("Settings").click()
    window.rows("Settings").filter(has_text=re.compile("^retention.ms1 day")).click()
    page.get_by_label("Value", exact=True).fill("3600000")
    window.button("Dry run").click()
    window.shows("The value will change from 1 day to 1 h.")
    window.button("Apply").click()
    expect(window.rows("Settings").first).to_contain_text("1 h")
    window.review("settings")

    window.button("Delete topic …").click()
    page.get_by_label("Type the name").fill("return")
    page.keyboard.press("Enter")
    window.review("delete")
    assert "returns" in dlog(shop, "topic", "list")
    page.get_by_label("Type the name").fill("returns")
    page.keyboard.press("Enter")
    expect(page.get_by_role("heading", name="Topics")).to_be_visible()
    assert "returns" not in dlog(shop, "topic", "list")


def test_sql_shows_rows_charts_and_where_a_statement_is_wrong(ann):
    window = ann("sql")
    window.run("SELECT * FROM ordres")
    window.shows('Did you mean "orders"?')
    window.run("SELECT 9007199254740993 AS id, 12.50 AS price")
    expect(window.rows("Rows").get_by_role("gridcell")).to_have_text(["9007199254740993", "12.50"])
    window.run("SELECT date_trunc('hour', _timestamp) AS hour, _value->>'city' AS city, count(*) AS sales\n"
               "FROM orders WHERE _value->>'city' IN ('Oslo', 'Rome')\n"
               "  AND _timestamp < now() - INTERVAL 1 HOUR\nGROUP BY ALL ORDER BY hour")
    expect(window.page.get_by_role("img", name="Result")).to_be_visible()
    window.review("sql")
    window.run("SELECT _value->>'item' AS item, count(*) AS sales, sum((_value->>'price')::DOUBLE) AS income\n"
               "FROM orders GROUP BY ALL ORDER BY income DESC")
    expect(window.page.locator(".bars i")).to_have_count(12)
    window.rows("Rows").first.click()
    window.review("bars")
    with window.page.expect_download() as file:
        window.button("CSV").click()
    assert file.value.path().read_text().startswith("item,sales,income\npot,")


def test_a_long_answer_scrolls_to_its_end_and_one_that_fails_late_says_why(ann):
    window = ann("sql")
    window.run("SELECT * FROM range(150000)")
    window.shows("100,000 rows (truncated)")
    window.page.get_by_role("grid", name="Rows").press("End")
    expect(window.rows("Rows").last).to_have_text("99999")
    assert window.rows("Rows").count() < 100
    window.run("SELECT CASE WHEN i < 60000 THEN repeat('x', 300) ELSE error('too late') END FROM range(70000) t(i)")
    window.shows("Too late")


def test_what_was_written_outlives_a_reload_and_a_link_and_a_link_runs_nothing(ann, shop):
    window = ann("sql")
    editor = window.page.get_by_role("textbox", name="Statement")
    window.run("SELECT 1")
    window.shows("1 row in")
    editor.fill("SELECT 'hours of work'")
    expect(window.page).to_have_url(re.compile("#/sql$"))
    window.page.reload()
    expect(editor).to_have_text("SELECT 'hours of work'")
    window.go("sql?text=DROP TABLE stock")
    expect(editor).to_have_text("DROP TABLE stock")
    window.button("History").click()
    window.button("Reuse").first.click()
    expect(editor).to_have_text("SELECT 'hours of work'")
    assert "stock" in dlog(shop, "topic", "list")


@pytest.mark.full
def test_graphs_and_facts_are_drawn_and_a_node_brings_its_neighbours(ann):
    window = ann("graph")
    window.shows("openCypher: 7 nodes, 8 edges")
    window.page.get_by_role("button", name="Ada, Person").click()
    window.review("graph")
    window.run("MATCH (n {name: 'Cy'}) RETURN n", "Query")
    window.shows("1 node, 0 edges")
    window.page.get_by_role("button", name="Cy, Person").press("Enter")
    window.button("Expand neighbours").click()
    window.shows("4 nodes, 3 edges")

    window.page.get_by_role("combobox", name="Graph").select_option("suppliers")
    window.shows("SPARQL: 6 nodes, 5 edges")
    window.page.get_by_role("button", name="Leaf & Co, Firm").click()
    window.shows('"1921"')
    window.review("facts")
    window.run("DESCRIBE <kiln>", "Query")
    window.shows("4 nodes, 3 edges")
    window.page.get_by_role("button", name="leaf, untyped").click()
    window.button("Expand neighbours").click()
    window.shows("6 nodes, 5 edges")


def test_a_statement_that_runs_is_cancelled_by_its_button(ann):
    runner, watcher = ann("sql"), ann("running")
    watcher.shows("No running statements")
    runner.run("SELECT pg_sleep(600)")
    expect(watcher.rows("Statements")).to_contain_text(["pg_sleep(600)"])
    watcher.review("running")
    watcher.rows("Statements").filter(has_text="pg_sleep(600)").get_by_role("button", name="Cancel").click()
    runner.shows("Canceling statement")
    watcher.shows("No running statements")


@pytest.mark.full
def test_the_session_that_blocks_a_statement_is_named_and_can_be_disconnected(visit, node):
    with connect(node) as holder:
        holder.execute("CREATE TABLE seats (id INT PRIMARY KEY); INSERT INTO seats VALUES (1)")
        holder.execute("BEGIN; DELETE FROM seats")
        waiter, watcher = visit(node, "sql"), visit(node, "running")
        waiter.run("DELETE FROM seats RETURNING 'deleted ' || id")
        watcher.shows(f"waits for session {holder.info.backend_pid}")
        watcher.review("blocked")
        watcher.button("Disconnect").click()
        waiter.shows("deleted 1")
        holder.close()


@pytest.mark.full
def test_who_did_what_is_found_by_the_words_that_it_shows(ann):
    window = ann("audit")
    window.shows("added an ACL: allow all on topics that begin with 'old-' to bob")
    window.review("audit")
    window.page.get_by_role("searchbox").fill("deleted old-orders")
    window.page.keyboard.press("Enter")
    expect(window.rows("Audit log")).to_contain_text(["bob deleted topic old-orders"])
    expect(window.rows("Audit log")).to_have_count(1)


def test_who_may_what_names_the_rule_that_decides(ann):
    window = ann("access?user=bob&topic=old-things&operation=delete")
    expect(window.page.get_by_role("status")).to_have_text("Yesallow all on topics that begin with 'old-' to bob")
    window.review("access")
    window.page.get_by_role("combobox", name="topic").fill("orders")
    window.page.keyboard.press("Enter")
    expect(window.page.get_by_role("status")).to_have_text("Nono ACL allows it")


def test_the_first_screen_says_which_group_lags_and_who_deleted_a_topic(ann, shop):
    window = ann()
    window.shows("Consumer group billing is falling behind")
    dlog(shop, "topic", "create", "old-prices")
    Visitor(shop, "bob").ask("DELETE", "/v1/topics/payments")
    Visitor(shop, "bob").ask("DELETE", "/v1/topics/old-prices")
    sentences = ["bob deleted topic old-prices", "bob was not authorized to delete topic payments"]
    expect(window.rows("Changes")).to_contain_text(sentences)
    expect(window.rows("Consumer group lag").filter(has_text="reports-2025")).to_contain_text("no consumers")
    loaded = window.page.evaluate("performance.getEntries().map((one) => [one.name, one.encodedBodySize ?? 0])")
    page_bytes = sum(size for name, size in loaded if "/v1/" not in name)
    print(f"the first screen has {page_bytes} bytes")
    assert 50_000 < page_bytes <= 150_000
    window.review("overview")


@pytest.mark.full
def test_a_new_node_says_on_every_page_what_would_fill_it(visit, node):
    window = visit(node, "nonsense/%zz?at=never")
    window.shows(re.compile("^(Healthy|Degraded)"))
    window.review("new")
    for page, text in {
        "Topics": "dlog topic create", "Groups": "--group billing", "Schemas": "dlog registry",
        "Graphs": "CREATE GRAPH", "Actors": "dlog actor --help", "Federations": "dlog federation local",
        "Pipelines": "dlog trigger create", "Proofs": "verification=true", "Audit log": "dlog user add",
        "Access control": "No ACLs: all operations are allowed", "Tenants": "dlog tenant create",
        "Compliance": "encryption.key is not set",
    }.items():
        window.page.get_by_role("navigation").get_by_role("link", name=page).click()
        window.shows(text)
    assert node.engines == []

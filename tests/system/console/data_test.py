"""Tables and views as rows, subscriptions, the SQL page's table list, and file imports, in a real browser."""

import gzip
import re

import pytest
from node import Node
from playwright.sync_api import expect
from waiting import eventually
from web import Visitor, add_user, dlog, now

pytestmark = pytest.mark.full

SALES = """CREATE TABLE {0} (city TEXT, amount INT, sold TIMESTAMPTZ);
INSERT INTO {0} SELECT ['Oslo', 'Rome', 'Bern'][i % 3 + 1], 10 + i % 3 * 8 + i * 7 % 11,
    TIMESTAMPTZ '2026-01-01 10:00Z' + i * INTERVAL 20 SECOND FROM range(90) t(i);"""
DRAG = """([type, name, text]) => {
    const dataTransfer = new DataTransfer();
    dataTransfer.items.add(new File([text], name));
    const target = document.querySelector('.cm-content') ?? document.querySelector('main');
    target.dispatchEvent(new DragEvent(type, {dataTransfer, bubbles: true, cancelable: true}));
}"""


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    """The tests share it, and each has tables of its own."""
    with Node(tmp_path_factory.mktemp("data")) as shared:
        yield shared
        assert shared.stop() == 0


def sql(node: Node, statements: str) -> None:
    dlog(node, "sql", given=statements)


def subscriptions(node: Node) -> int:
    statement = "SELECT count(*) FROM pg_stat_activity WHERE state = 'active' AND query ILIKE 'subscribe%'"
    return Visitor(node).rows(statement)[0][0]


def cells(window, table: str):
    return window.rows(table).get_by_role("gridcell")


def test_a_subscription_shows_its_rows_as_they_change_and_ends_with_its_page(visit, node):
    sql(node, "CREATE TABLE fruit (name TEXT PRIMARY KEY, n INT); INSERT INTO fruit VALUES ('quince', 1)")
    # The browser does not trust this form of the address, and sends it neither Origin nor Sec-Fetch-Site with a GET.
    window = visit(node, "sql", host=f"[::ffff:{node.host}]")
    window.run("SUBSCRIBE fruit")
    expect(cells(window, "Rows")).to_have_text(["quince", "1"])
    sql(node, "INSERT INTO fruit VALUES ('fig', 5); UPDATE fruit SET n = 9 WHERE name = 'quince'")
    expect(cells(window, "Rows")).to_have_text(["fig", "5", "quince", "9"])
    expect(window.page.locator(".bars")).to_have_text("nquince9fig5")
    sql(node, "DELETE FROM fruit WHERE name = 'fig'")
    expect(cells(window, "Rows")).to_have_text(["quince", "9"])
    assert subscriptions(node) == 1
    window.page.get_by_role("link", name="Groups").click()
    eventually(lambda: subscriptions(node) == 0, "the statement has ended")


def test_a_subscription_keeps_its_newest_rows_when_it_stops_or_fails(visit, node):
    sql(node, SALES.format("ticks"))
    window = visit(node, "sql")
    window.run("-- by minute\nSUBSCRIBE SELECT window_start, city, sum(amount) AS total\n"
               "FROM ticks GROUP BY city, TUMBLE(sold, INTERVAL '1' MINUTE)")
    expect(window.page.get_by_role("img", name="Result")).to_be_visible()
    window.button("Columns of ticks").click()
    window.review("subscribe")
    window.button("Stop").click()
    window.shows("stopped")
    window.shows("90 rows")

    window.run("SUBSCRIBE SELECT count(*) AS n FROM ticks")
    expect(window.page.get_by_role("img", name="Latest values: n 90.")).to_be_visible()
    sql(node, "INSERT INTO ticks (amount) SELECT * FROM range(10500)")
    expect(window.page.get_by_role("img", name="Latest values: n 10.6K.")).to_be_visible()
    window.run("SUBSCRIBE SELECT amount FROM ticks")
    window.shows("newest 10,000 rows, 10,590 changes")
    expect(window.rows("Rows").first).to_have_text("10499")
    sql(node, "DROP TABLE ticks")
    expect(window.page.get_by_role("alert")).to_contain_text("ticks")
    expect(window.button("Run")).to_be_visible()
    expect(window.rows("Rows").first).to_have_text("10499")


def test_a_table_opens_on_its_current_rows(visit, node):
    sql(node, """CREATE TABLE stock (item TEXT PRIMARY KEY, "it's" DECIMAL(8, 2));
        INSERT INTO stock VALUES ('tea', 4.50), ('pot', 39), ('cup', NULL); DELETE FROM stock WHERE item = 'pot'""")
    window = visit(node, "topics/stock")
    expect(cells(window, "Rows of stock")).to_have_text(["cup", "NULL", "tea", "4.50"])
    before = now()
    sql(node, """UPDATE stock SET "it's" = 7.25 WHERE item = 'cup'""")
    expect(cells(window, "Rows of stock")).to_have_text(["cup", "7.25", "tea", "4.50"])
    window.go(f"topics/stock?at={before}")
    window.shows("Time travel: ")
    window.button("Rows").click()
    expect(window.rows("Rows of stock").filter(has_text="cup")).to_have_text("cupNULL")


def test_sorting_and_searching_cover_the_rows_that_are_not_shown(visit, node):
    sql(node, """CREATE TABLE flights (id INT, origin TEXT, delay DOUBLE, crew JSON, departed TIMESTAMP);
        INSERT INTO flights SELECT i, ['OSL', 'FCO'][i % 2 + 1], (3000 - i) / 4.0, '{"pilot": "Ada"}',
            TIMESTAMP '2026-01-01' + i * INTERVAL 7 MINUTE FROM range(3000) t(i) ORDER BY i;
        CREATE VIEW early AS SELECT id FROM flights WHERE id < 2 ORDER BY id""")
    window = visit(node, "topics/flights")
    first = cells(window, "Rows of flights").first
    expect(first).to_have_text("2999")
    window.shows("newest 1,000 rows")
    window.button("delay").press("Enter")
    expect(first).to_have_text("0")
    for key in ("ArrowDown", "Enter"):
        window.page.get_by_role("grid").press(key)
    expect(window.page.get_by_role("complementary", name="Row")).to_contain_text('"pilot": "Ada"')
    window.review("rows")
    for text, result in [("1234", "1 row"), ("') OR (true", "No rows match")]:
        window.page.get_by_role("searchbox").fill(text)
        window.page.keyboard.press("Enter")
        window.shows(result)
    window.go("topics/flights")
    window.button("Records").click()
    expect(window.rows("Records of flights").first).to_contain_text('"id":2999')
    window.go("topics/early")
    expect(cells(window, "Rows of early")).to_have_text(["0", "1"])


def test_a_live_view_has_a_moving_chart_and_links_to_its_errors(visit, node):
    sql(node, SALES.format("sales") + """CREATE MATERIALIZED VIEW by_minute AS
        SELECT window_start, city, sum(amount) AS total, count(*) AS n FROM sales WHERE 100 / amount >= 0
        GROUP BY city, TUMBLE(sold, INTERVAL '1' MINUTE);
        CREATE MATERIALIZED VIEW by_city AS SELECT city, count(*) AS n, sum(amount) AS total FROM sales GROUP BY city
        """)
    window = visit(node, "topics/by_minute")
    status = window.page.get_by_role("region", name="Status")
    expect(status).to_contain_text("No errors")
    sql(node, "INSERT INTO sales VALUES ('Oslo', 42, '2026-01-01 10:30Z'), ('Oslo', 0, '2026-01-01 10:30Z')")
    expect(window.page.get_by_role("img", name="Oslo 42,")).to_be_visible()
    expect(status).to_contain_text("1 error")
    window.review("view")
    window.page.locator(".chart").get_by_role("button", name="n", exact=True).press("Enter")
    expect(window.page.get_by_role("img", name="Oslo 1,")).to_be_visible()
    status.get_by_role("link", name="1 error").press("Enter")
    expect(window.rows("Rows of by_minute.errors")).to_contain_text([re.compile("division by zero", re.I)])
    window.go("topics/by_city")
    expect(window.page.locator(".bars")).to_contain_text("Oslo32")
    window.review("view-bars")
    dlog(node, "topic", "delete", "sales")
    expect(status).to_contain_text("Stopped: ")


def test_the_status_of_a_view_is_that_of_the_command_and_needs_its_privilege(tmp_path):
    with Node(tmp_path, {"super-users": "User:ann"}) as own:
        sql(own, "CREATE TABLE t (n INT); CREATE VIEW v AS SELECT n FROM t")
        for user in ("ann", "bob"):
            add_user(own, user)
        dlog(own, "acl", "add", "--allow", "bob", "--operation", "read", "--topic", "v")
        ann = Visitor(own, "ann")
        assert ann.ask("GET", "/v1/views/v").text.strip() == dlog(own, "view", "describe", "v", "--json").strip()
        assert [ann.status(f"/v1/views/{name}") for name in ("t", "missing", "v?at=-1s")] == [404, 404, 400]
        assert [Visitor(own, "bob").status(f"/v1/views/{name}") for name in ("v", "t", "missing")] == [403] * 3


def test_the_sql_page_lists_tables_and_columns_and_inserts_their_names(visit, node):
    sql(node, """CREATE TABLE "my-items" ("Order" INT, label TEXT); INSERT INTO "my-items" VALUES (7, 'seven')""")
    window = visit(node, "sql")
    editor = window.page.get_by_role("textbox", name="Statement")
    window.button("my-items").press("Enter")
    expect(editor).to_have_text('SELECT * FROM "my-items" LIMIT 100')
    editor.press("Control+a")
    window.page.keyboard.insert_text("SELECT")
    window.page.get_by_role("searchbox").fill("order")
    window.button("Order").click()
    window.page.keyboard.insert_text(" FROM")
    window.button("my-items").click()
    window.page.keyboard.press("Control+Enter")
    expect(window.rows("Rows")).to_have_text(["7"])
    window.page.get_by_role("searchbox").fill("")
    window.run('CREATE MATERIALIZED VIEW labels AS SELECT label FROM "my-items"')
    expect(window.button("labels")).to_be_visible()
    window.page.keyboard.press("Control+a")
    window.page.keyboard.type("FROM labe")
    expect(window.page.get_by_role("option", name="labels")).to_be_visible()


def test_a_dropped_file_becomes_a_table_after_a_preview(visit, node):
    window = visit(node, "sql")
    expect(window.page.get_by_role("textbox", name="Statement")).to_be_visible()
    file = ["Tea Prices.csv", '"id, new",tea,price,since\n1,green,4.5,2026-01-02\n2,black,3.25,2026-02-03\n']
    window.page.evaluate(DRAG, ["dragover", *file])
    window.shows("Drop the file to import it")
    window.page.evaluate(DRAG, ["drop", *file])
    expect(window.page.get_by_role("row", name="since")).to_have_text("sinceDATE2026-01-02")
    window.page.get_by_label("id, new is in the primary key").check()
    window.shows("The table tea_prices will be created with 2 rows and the primary key (id, new).")
    assert "tea_prices" not in dlog(node, "topic", "list")
    window.button("Import").click()
    expect(window.rows("Rows of tea_prices")).to_have_count(2)
    assert "PRIMARY KEY" in dlog(node, "topic", "describe", "tea_prices")


def test_bad_rows_are_listed_with_line_and_column_and_skipped_only_on_request(visit, node):
    sql(node, "CREATE TABLE readings (sensor TEXT, value INT)")
    window = visit(node, "topics")

    def choose(name: str, content: bytes) -> None:
        with window.page.expect_file_chooser() as chooser:
            window.button("Import file …").press("Enter")
        chooser.value.set_files({"name": name, "mimeType": "application/octet-stream", "buffer": content})

    content = gzip.compress(b"sensor,value\na,1\nb,many\nc,3\n")
    choose("cut.csv.gz", content[:-12])
    expect(window.page.get_by_role("alert")).to_contain_text("cut.csv.gz")
    window.page.keyboard.press("Escape")

    choose("page.json", b'{"data": {"items": [{"id": 1, "tags": ["a"], "at": "2026-01-01T10:00:00Z"}, {"id": 2}]}}')
    window.page.get_by_label("Path to the rows").fill("data.items")
    window.shows("will be created with 2 rows")
    window.review("import")
    window.button("Cancel").click()

    choose("readings.csv.gz", content)
    bad_rows = window.page.get_by_role("group", name="Bad rows")
    expect(bad_rows.get_by_role("cell")).to_contain_text(["3", "value", "many"])
    expect(window.button("Import")).to_be_disabled()
    window.review("import-errors")
    window.page.get_by_label("Skip the bad rows").check()
    window.button("Import").press("Enter")
    expect(window.rows("Rows of readings")).to_have_text(["c3", "a1"])

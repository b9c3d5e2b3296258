"""Clusters that lose nodes, nodes that change under an open page, hostile sites, and too much of everything."""

import contextlib
import http.server
import re
import resource
import shutil
import socket
import threading

import confluent_kafka
import pytest
from demo_shop import SETTINGS, add_people
from node import BINARY, Node, NodeCluster
from playwright.sync_api import expect
from waiting import PATIENCE_S, eventually
from web import Visitor, dlog


@pytest.mark.full
def test_a_cluster_of_three_is_shown_by_any_node_and_says_what_it_has_lost(visit, tmp_path):
    with NodeCluster(tmp_path, settings=SETTINGS) as cluster:
        first, second, third = cluster.nodes.values()
        add_people(first)
        dlog(first, "topic", "create", "orders", "-p", "6", "-r", "3")
        dlog(first, "topic", "create", "lonely", "-p", "3", "-r", "1", "-c", "verification=true")
        for partition in range(3):
            dlog(first, "produce", "lonely", "-p", str(partition), given="one\n")
        dlog(first, "produce", "orders", "--key-separator", ":", given="".join(f"{n}:v\n" for n in range(60)))
        dlog(first, "group", "reset", "billing", "--topic", "orders", "--to", "beginning")
        window = visit(first, "", "ann")
        window.shows("3 nodes up")
        expect(window.rows("Consumer group lag")).to_contain_text(["billing60"])
        # The node has one of these partitions, and asks others for the receipts of the rest.
        for partition in range(3):
            window.go(f"proofs/lonely:{partition}@0")
            window.shows(re.compile(f"/lonely/{partition}/"))
            window.shows("Proven:")

        window.page.goto(f"http://{second.host}:{second.http_port}/")
        window.shows("Sign out (ann)")
        window.shows("3 nodes up")
        third.kill()
        window.shows("1 of 3 nodes unreachable")
        window.shows("1 partition of lonely has no leader")
        window.shows("6 partitions of orders are under-replicated")
        expect(window.rows("Consumer group lag")).to_contain_text(["billing60"])
        window.review("cluster")
        window.page.get_by_role("link", name="Topics").click()
        window.page.get_by_role("link", name="lonely").click()
        expect(window.rows("Records of lonely")).to_have_count(2)
        window.shows("1 partition omitted: leader not responding")
        third.start()
        expect(window.rows("Records of lonely")).to_have_count(3)
        assert [node.stop() for node in cluster.nodes.values()] == [0, 0, 0]


def test_a_changed_record_is_not_proven(visit, node):
    dlog(node, "topic", "create", "payments", "-c", "verification=true")
    dlog(node, "produce", "payments", given="pay 100 to ann\n")
    receipt = Visitor(node).ask("GET", "/v1/proofs/payments/0/receipt/0").text
    dlog(node, "produce", "payments", given="pay 900 to eve\n")
    other = Visitor(node).ask("GET", "/v1/proofs/payments/0/receipt/1").text
    window = visit(node, "proofs")
    # A node that lies gives the signatures of one record with the bytes of another, or another record's receipt.
    forged = receipt.replace(receipt.split("\n")[1], other.split("\n")[1])
    for answer, verdict in ((forged, "NOT proven"), (other, "receipt of another record"), (receipt, "Proven:")):
        window.page.route("**/receipt/0", lambda route, _, body=answer: route.fulfill(body=body), times=1)
        window.go("proofs")
        window.page.get_by_label("Verify a record").fill("payments:0@0")
        window.page.keyboard.press("Enter")
        window.shows(re.compile(verdict))


class UpgradedNode(Node):
    """Once `program` is set, it starts that one."""

    program = BINARY

    def command(self) -> list[str]:
        return [str(self.program) if word == str(BINARY) else word for word in super().command()]


def with_another_page(node: Node, folder) -> str:
    """A copy of the program in which every script has another name, and the page another sum."""
    visitor = Visitor(node)
    program = BINARY.read_bytes().replace(visitor.get("/v1/cluster")["page"].encode(), b"0" * 16)
    for name in set(re.findall(rb"/assets/(\w+-[A-Z2-7]{8}\.js)", program)):
        program = program.replace(name, name[:-11] + name[-11:-3].lower() + b".js")
    # The gzipped files still have the old names, so they are not asked for.
    copy = folder / "dlog"
    copy.write_bytes(program)
    shutil.copymode(BINARY, copy)
    return copy


@pytest.mark.full
def test_an_open_page_goes_on_after_a_restart_and_loads_itself_again_after_an_upgrade(visit, tmp_path):
    with UpgradedNode(tmp_path / "node") as node:
        dlog(node, "topic", "create", "t")
        dlog(node, "produce", "t", given="before\n")
        upgraded = with_another_page(node, tmp_path)
        window = visit(node, "topics/t")
        expect(window.rows("Records of t")).to_contain_text(["before"])
        # The stream is open, and does not keep the node from stopping.
        assert node.stop() == 0
        window.shows("The node is not responding. Showing data from")
        node.program = upgraded
        node.start()
        dlog(node, "produce", "t", given="after\n")
        expect(window.rows("Records of t")).to_contain_text(["after", "before"])
        expect(window.rows("Records of t")).to_have_count(2)
        window.shows("The node was upgraded")

        def plain(route):
            answer = Visitor(node).ask("GET", route.request.url.removeprefix(window.base[:-1]))
            route.fulfill(status=answer.status, content_type=answer.headers["Content-Type"], body=answer.body)

        window.page.route(re.compile(r"/$|\.js$"), plain)
        window.page.evaluate("window.isOld = true")
        window.page.get_by_role("link", name="Access control").click()
        window.shows("No ACLs: all operations are allowed")
        assert window.page.evaluate("window.isOld") is None


@contextlib.contextmanager
def other_site(page: str):
    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            self.send_response(200)
            self.send_header("Content-Type", "text/html")
            self.end_headers()
            self.wfile.write(page.encode())

        def log_message(self, *_):
            pass

    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield server.server_port
        server.shutdown()


def test_a_page_of_another_site_changes_nothing_even_beside_a_user_who_has_signed_in(visit, node):
    dlog(node, "topic", "create", "victim")
    add_people(node)
    window = visit(node, "", "ann")
    attack = f"""<iframe src="{window.base}"></iframe><iframe name=out></iframe>
        <form method=post enctype=text/plain target=out action="{window.base}v1/sql">
        <input name="DROP TABLE victim --"></form>
        <script>const post = (path, body) =>
            fetch('{window.base}' + path, {{method: 'POST', mode: 'no-cors', credentials: 'include', body}});
        document.forms[0].submit(); post('v1/sql', 'DROP TABLE victim'); post('v1/topics', '{{"name": "planted"}}');
        </script>"""
    statuses = []
    window.page.on("response", lambda answer: answer.request.method == "POST" and statuses.append(answer.status))
    with other_site(attack) as port:
        # The second is the same site to a browser, which sends the cookie along.
        for count, host in ((3, "localhost"), (6, "127.0.0.1")):
            window.page.goto(f"http://{host}:{port}/")
            eventually(lambda: window.page.wait_for_timeout(20) or len(statuses) == count, "the answers")
        eventually(lambda: window.page.wait_for_timeout(20) or window.faults, "the frame is rejected")
    window.close()  # Further reports of the frames may be on their way.
    assert statuses == [403] * 6
    assert dlog(node, "topic", "list") == "victim\n"
    assert all("frame-ancestors" in fault for fault in window.faults) and window.faults
    window.faults.clear()


@pytest.mark.full
def test_a_value_of_100_mb_is_searched_whole_and_shown_in_part(visit, tmp_path):
    with Node(tmp_path, {"message-max-bytes": "110000000", "socket-request-max-bytes": "120000000"}) as node:
        dlog(node, "topic", "create", "large")
        producer = confluent_kafka.Producer({"bootstrap.servers": node.bootstrap, "message.max.bytes": 110_000_000})
        for value in ("small", "€" * 33_333_333 + "the end"):
            producer.produce("large", value)
            assert producer.flush(PATIENCE_S) == 0
        (found,) = Visitor(node).newest("large", find="THE END")
        assert (found["_value"], found["value_bytes"], found["is_cut"]) == ("€" * 21_845, 100_000_006, True)
        window = visit(node, "topics/large")
        expect(window.rows("Records of large")).to_contain_text(["€€€", "small"])
        window.rows("Records of large").first.click()
        window.shows("100 MB")
        window.shows("The value is truncated")


def open_stream(node: Node, user: str, address: str) -> tuple[socket.socket, int]:
    """It reads the status, and nothing after it."""
    connection = socket.create_connection((node.host, node.http_port), timeout=PATIENCE_S)
    headers = "".join(f"{name}: {value}\r\n" for name, value in Visitor(node, user).headers.items())
    connection.sendall(f"GET {address} HTTP/1.1\r\nHost: localhost\r\n{headers}\r\n".encode())
    return connection, int(connection.recv(12, socket.MSG_WAITALL)[9:])


def test_of_1000_streams_one_user_gets_100_and_all_get_200(node):
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    dlog(node, "topic", "create", "orders")
    add_people(node)
    streams = [open_stream(node, "", ("/v1/cluster", "/v1/topics/orders/live")[number % 2]) for number in range(880)]
    assert [status for _, status in streams] == [200] * 100 + [429] * 780
    streams += [open_stream(node, "bob", "/v1/cluster") for _ in range(120)]
    assert [status for _, status in streams].count(200) == 200
    ann = Visitor(node, "ann")
    assert ann.status("/v1/cluster") == 429
    # Plain requests are still served. They return the latest periodic sample, which may be older than the topic.
    eventually(lambda: ann.get("/v1/cluster")["topics"], "the overview lists the topic")
    for connection, _ in streams[50:]:
        connection.close()
    eventually(lambda: ann.status("/v1/cluster"), "streams whose clients have gone end", equals=200)


def test_a_live_view_shows_its_lag_and_that_it_has_stopped(visit, node):
    dlog(node, "sql", "-c", "CREATE TABLE parts (n INT)")
    view = "CREATE MATERIALIZED VIEW shares WITH (on_error = 'stop') AS SELECT 6 / n AS share FROM parts"
    dlog(node, "sql", "-c", view)
    window = visit(node, "topics")
    lag = window.rows("Topics").filter(has_text="live view").get_by_role("gridcell").last
    expect(lag).to_have_text("0")
    dlog(node, "sql", "-c", "INSERT INTO parts VALUES (1), (0), (2)")
    expect(lag).to_have_text("3")
    window.go("")
    window.shows("The live view shares has stopped.")

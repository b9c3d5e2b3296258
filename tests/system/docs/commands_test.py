"""Every command that README.md and docs/ show is run, and prints what they say."""

import os
import pathlib
import re
import subprocess

import console
import pytest
from certificates import NEW_OPENSSL, Authority
from node import BINARY, ROOT, Node, NodeCluster, free_port
from tiering import tier_settings
from waiting import eventually

TOUR_PAGE = "docs/tutorial/feature-tour.md"
CLUSTER_PAGE = "docs/guides/cluster/clusters.md"
MIRROR_PAGE = "docs/guides/cluster/disaster-recovery.md"
TIERS_PAGE = "docs/guides/cluster/tiered-storage.md"
POST_QUANTUM_PAGE = "docs/guides/cluster/post-quantum-cryptography.md"
FEDERATION_PAGE = "docs/guides/verification/federated-topics.md"
KUBERNETES_PAGE = "docs/guides/cluster/kubernetes.md"  # tests/system/kubernetes runs it
# These pages need a super user, and the shared node's client is none once the page on security has added ACLs.
EXTERNAL_PAGES = ("docs/guides/sql/external-tables.md", "docs/guides/sql/copy.md")
PAGES_WITH_OWN_NODES = (CLUSTER_PAGE, MIRROR_PAGE, TIERS_PAGE, POST_QUANTUM_PAGE, FEDERATION_PAGE, KUBERNETES_PAGE,
                        *EXTERNAL_PAGES)

# Some commands show the result of background work: transaction markers, elections, refreshes or uploads. A reader
# types too slowly to overtake it. This maps a page and the start of such a command to a probe that succeeds once the
# work is done. The command itself runs once, like all others.
PRECONDITIONS = {
    "docs/guides/cluster/operations.md": {"dlog consume transfers": "dlog txn describe import | grep state=Complete"},
    "docs/guides/sql/materialized-views.md": {
        "dlog view describe spent": "dlog view describe spent | grep -E 'refresh +merge'",
        "kcat -C -b 127.0.0.1:9092 -t subscribers_by_mail": "kcat -C -b 127.0.0.1:9092 -t subscribers_by_mail -c 1",
        "kcat -C -b 127.0.0.1:9092 -t alerts": "kcat -C -b 127.0.0.1:9092 -t alerts -c 2",
    },
    "docs/guides/verification/merkle-proofs.md": {
        "curl -s http://127.0.0.1:9644/v1/proofs/__checkpoints/":
            "curl -sf http://127.0.0.1:9644/v1/proofs/__checkpoints/0/checkpoint",
    },
    "docs/guides/cluster/dynamic-partitions.md": {
        "dlog topic describe": "dlog topic describe journeys | grep -E '1,2 +open'",
    },
    "docs/guides/sql/change-data-capture.md": {
        "dlog consume citizen_changes": "dlog consume citizen_changes --isolation read_committed | grep Bergen",
    },
    "docs/guides/sql/triggers.md": {
        "dlog trigger list": "dlog trigger list | grep running",
        "dlog trigger logs": "dlog trigger logs large | tail -1 | grep running",
    },
    "docs/guides/sql/columnar-storage.md": {"dlog topic describe": "dlog topic describe clicks | grep 'for 13000'"},
    "docs/guides/sql/apache-iceberg-tables.md": {
        "curl -s http://127.0.0.1:9644/iceberg/":
            "curl -sf http://127.0.0.1:9644/iceberg/v1/namespaces/public/tables/pageviews",
    },
    CLUSTER_PAGE: dict.fromkeys(
        ("dlog topic describe", "dlog cluster balance", "dlog cluster recover"), "dlog cluster status --wait"),
    TIERS_PAGE: {
        "dlog tier status": "dlog tier status readings | grep -E '1000 +1000 +0 B .* none'",
        "dlog tier verify": "dlog tier recover tier --dry-run | grep ' 1000 .* recoverable'",
    },
    FEDERATION_PAGE: {
        "dlog federation status": "dlog federation status trades -b 127.0.0.1:9702"
                                  " | grep -zE 'voting.*end offset +1.* a +1 +yes'",
        "dlog federation prove": "dlog federation status trades -b 127.0.0.1:9704 | grep -E 'end offset +[1-9]'",
    },
}
# A page ends a subscription after some seconds. The test ends it when the rows have arrived.
TIME_LIMIT = re.compile(r"^timeout \d+ |--max-time \d+ ")


def pages_with_commands(texts: dict[str, str]) -> list[str]:
    """README.md, the tour, and then the pages in the order in which the tour and the manual's index link them."""
    linked = [os.path.normpath(f"{page}/../{name}")
              for page in (TOUR_PAGE, "docs/index.md") for name in re.findall(r"\]\(([\w./-]+\.md)", texts[page])]
    pages = dict.fromkeys(["README.md", TOUR_PAGE, *(page for page in linked if page.startswith("docs/"))])
    return [page for page in pages if console.steps(texts[page])]


FILES = [ROOT / "README.md", *(ROOT / "docs").rglob("*.md")]
TEXTS = {str(file.relative_to(ROOT)): file.read_text() for file in FILES}
PAGES = pages_with_commands(TEXTS)


class Reader:
    """Types what the pages show, in one folder. `addresses` are those of the pages and the real ones."""

    def __init__(self, folder: pathlib.Path, addresses: dict[str, str]):
        self.folder, self.addresses = folder, addresses
        self.environment = {
            **os.environ, "PATH": f"{BINARY.parent}:{os.environ['PATH']}", "COLUMNS": "100", "LC_ALL": "C.UTF-8",
            "DLOG_BOOTSTRAP": addresses["127.0.0.1:9092"], "TZ": "UTC",
        }

    def follow(self, page: str, part: slice = slice(None)) -> None:
        for command, expected in console.steps(TEXTS[page])[part]:
            for start, probe in PRECONDITIONS.get(page, {}).items():
                if command.startswith(start):
                    self.await_success(self.with_real_addresses(probe))
            command, expected = self.with_real_addresses(command), self.with_real_addresses(expected)
            if TIME_LIMIT.search(command):
                printed = console.run_until(expected, TIME_LIMIT.sub("", command), self.folder, self.environment)
            else:
                printed = console.run(command, self.folder, self.environment)
            assert console.matches(expected, printed), f"$ {command}\nsaid:\n{printed}\nand not:\n{expected}"

    def with_real_addresses(self, text: str) -> str:
        for default, own in self.addresses.items():
            text = text.replace(default, own)
        return text

    def await_success(self, probe: str) -> None:
        eventually(lambda: console.run(probe, self.folder, self.environment), f"`{probe}` succeeds",
                   until=lambda _: True, ignoring=AssertionError, interval_s=0.2)


@pytest.fixture(scope="module")
def reader(tmp_path_factory):
    """Of a node with an encrypted listener too, whose authority's certificate lies where the commands run."""
    folder = tmp_path_factory.mktemp("reader")
    authority = Authority(folder)
    ports = [free_port(), free_port(), free_port()]
    settings = {
        "listen": f"127.0.0.1:{ports[0]},tls://127.0.0.1:{ports[1]}",
        "ssl-keystore-location": str(authority.issue("given")),
        "otlp-http": f"127.0.0.1:{ports[2]}",
    }
    with Node(tmp_path_factory.mktemp("node"), settings, port=ports[0]) as node:
        yield Reader(folder, {
            "127.0.0.1:9092": node.bootstrap, "127.0.0.1:9093": f"127.0.0.1:{ports[1]}",
            "127.0.0.1:9644": f"127.0.0.1:{node.http_port}", "127.0.0.1:5432": f"127.0.0.1:{node.postgres_port}",
            "127.0.0.1:4318": f"127.0.0.1:{ports[2]}",
        })


@pytest.mark.parametrize("page", [page for page in PAGES if page not in PAGES_WITH_OWN_NODES])
def test_the_commands_of_the_page_do_what_it_says(page, reader):
    """All on one node, as somebody does who reads one page after the other."""
    reader.follow(page)


def test_the_commands_for_a_cluster_do_what_the_page_says(tmp_path):
    (tmp_path / "work").mkdir()
    with NodeCluster(tmp_path / "nodes") as cluster:
        addresses = {f"127.0.0.1:{9091 + number}": node.bootstrap for number, node in cluster.nodes.items()}
        Reader(tmp_path / "work", addresses).follow(CLUSTER_PAGE)


def test_the_commands_for_a_second_site_do_what_the_page_says(tmp_path):
    with Node(tmp_path / "first") as first, Node(tmp_path / "second") as second:
        Reader(tmp_path, {"127.0.0.1:9092": first.bootstrap, "127.0.0.1:9192": second.bootstrap}).follow(MIRROR_PAGE)


def test_the_commands_for_tiered_storage_do_what_the_page_says(tmp_path):
    settings = tier_settings(tmp_path / "tier")
    with Node(tmp_path / "first", settings) as first, Node(tmp_path / "second", settings) as second:
        Reader(tmp_path, {"127.0.0.1:9092": first.bootstrap, "127.0.0.1:9192": second.bootstrap}).follow(TIERS_PAGE)


def test_the_commands_for_external_files_do_what_the_pages_say(tmp_path):
    folder = tmp_path / "work"
    folder.mkdir()
    with Node(tmp_path / "node", {"external-dir": str(folder)}) as node:
        for page in EXTERNAL_PAGES:
            Reader(folder, {"127.0.0.1:9092": node.bootstrap}).follow(page)


def test_the_post_quantum_commands_do_what_the_page_says(tmp_path):
    port = free_port()
    addresses = {"127.0.0.1:9092": f"127.0.0.1:{port}", "127.0.0.1:9093": f"127.0.0.1:{free_port()}"}
    reader = Reader(tmp_path, addresses)
    reader.environment["PATH"] = f"{NEW_OPENSSL.parent}:{reader.environment['PATH']}"
    reader.follow(POST_QUANTUM_PAGE, slice(1))
    settings = {
        "listen": ",tls://".join(addresses.values()), "tls-profile": "cnsa2", "proofs-ml-dsa": "true",
        "ssl-keystore-location": str(tmp_path / "node.crt"), "ssl-key-location": str(tmp_path / "node.key"),
    }
    with Node(tmp_path / "node", settings, port=port) as node:
        addresses["127.0.0.1:9644"] = f"127.0.0.1:{node.http_port}"
        reader.follow(POST_QUANTUM_PAGE, slice(1, None))


def test_the_commands_for_federated_topics_do_what_the_page_says(tmp_path):
    offsets = tuple(kind + member for kind in range(0, 500, 100) for member in range(4))
    port = free_port(beside=offsets)
    addresses = {f"127.0.0.1:{9701 + offset}": f"127.0.0.1:{port + offset}" for offset in offsets if offset < 300}
    command = [BINARY, "federation", "local", "trades", "--port", str(port)]
    with subprocess.Popen(command, cwd=tmp_path, stdout=subprocess.PIPE, text=True) as local:
        try:
            assert any(line.startswith("Write to trades.out") for line in local.stdout)
            Reader(tmp_path, addresses | {"127.0.0.1:9092": f"127.0.0.1:{port}"}).follow(FEDERATION_PAGE)
        finally:
            local.terminate()
    assert local.returncode == 0


def test_each_precondition_belongs_to_a_command():
    for page, probes in PRECONDITIONS.items():
        for start in probes:
            assert any(command.startswith(start) for command, _ in console.steps(TEXTS[page])), (page, start)


def test_the_readme_is_short():
    assert len(TEXTS["README.md"].split()) <= 700


def test_the_index_leads_to_every_page_with_commands():
    assert set(PAGES) == {page for page, text in TEXTS.items() if console.steps(text)}


PAGE = """
```console
$ echo one; \\
  echo two
one
tw...
$ echo 127.0.0.1:9092
127.0.0.1:9092
```
<!-- not run: it would format the disk -->
```console
$ false
```
"""


def test_a_page_is_read_as_commands_and_what_they_print():
    first, second = console.steps(PAGE)
    assert first == ("echo one; \\\n  echo two", "one\ntw...")
    assert second == ("echo 127.0.0.1:9092", "127.0.0.1:9092")


def test_a_file_that_the_page_shows_is_there(tmp_path):
    (command, expected), = console.steps("<!-- file: a.txt -->\n```text\none $HOME\n\ntwo\n```\n")
    assert (console.run(command, tmp_path, dict(os.environ)), expected) == ("", "")
    assert (tmp_path / "a.txt").read_text() == "one $HOME\n\ntwo\n"


def test_statements_are_given_to_sql():
    assert console.steps("```sql\nSELECT 1;\n```\n") == [("dlog sql <<'END OF SQL'\nSELECT 1;\nEND OF SQL", "...")]


def test_a_command_that_prints_something_else_is_noticed():
    assert console.matches("one\ntw...", "one\ntwo\n")
    assert not console.matches("one\ntw...", "one\nthree\n")
    assert not console.matches("one", "one\ntwo\n")


def test_an_endless_command_is_ended_when_it_has_printed_enough(tmp_path):
    assert console.run_until("1\n2", "seq 2; sleep infinity | cat", tmp_path, dict(os.environ)) == "1\n2\n"


def test_a_command_that_fails_is_noticed(tmp_path):
    with pytest.raises(AssertionError, match="ended with 3"):
        console.run("exit 3", tmp_path, dict(os.environ))

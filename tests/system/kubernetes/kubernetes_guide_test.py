"""The commands of docs/guides/cluster/kubernetes.md."""

import re

import console
from confluent_kafka.admin import AdminClient, ConfigResource
from node import ROOT
from waiting import PATIENCE_S


def discover_from_outside(site) -> dict[str, set[str]]:
    """Sends the SDKs' request for the other listeners."""
    client = AdminClient(site.settings("demo", "log") | {"bootstrap.servers": "log.db.example.org:9094"})
    (response,) = client.describe_configs([ConfigResource("topic", "dlog:listeners")]).values()
    return {name: set(entry.value.split(",")) for name, entry in response.result(PATIENCE_S).items()}


def test_the_commands_of_the_guide_do_what_it_says(site):
    page = (ROOT / "docs/guides/cluster/kubernetes.md").read_text()
    page = re.sub(r"\b(minReady|canary|settle)Seconds: \d+", r"\1Seconds: 2", page)
    # Nodes that share a busy machine would otherwise hold elections all the time.
    page = page.replace("  cores: 1\n", "  cores: 1\n  failure.detection.ms: 2000\n")
    page = page.replace("{cores: 1}", "{cores: 1, failure.detection.ms: 2000}")
    for command, expected in console.steps(page):
        printed = site.shell(command)
        assert console.matches(expected, printed), f"$ {command}\nprinted:\n{printed}\nexpected:\n{expected}"
        if command.startswith("dlog cluster upgrade"):
            listeners = discover_from_outside(site)
    for name, port in (("postgres", 5432), ("https", 9644)):
        assert listeners[name] == {f"log-{node}.db.example.org:{port}" for node in (1, 2, 3)}

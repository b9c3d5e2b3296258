"""Nodes with tiered storage in a directory, and helpers that wait for uploads and local retention."""

import json
import pathlib
import subprocess

from dlog_command import dlog
from node import BINARY, files_below
from waiting import PATIENCE_S, eventually

# A record is uploaded within a moment, and a remote segment is deleted as soon as it is unlisted.
FAST_TIER = {
    "tier-interval-ms": "50", "tier-segment-ms": "100", "tier-delete-delay-ms": "100",
    "log-retention-check-interval-ms": "100",
}
# Every record leaves the disk as soon as it may, and stays in the object store for ever.
TIERED_TOPIC = {"remote.storage.enable": "true", "local.retention.ms": "1", "segment.ms": "100", "retention.ms": "-1"}


def tier_settings(store: pathlib.Path, settings: dict[str, str] | None = None) -> dict[str, str]:
    """Returns the settings of a Node or NodeCluster that tiers to the directory `store`, which it creates."""
    store.mkdir(parents=True, exist_ok=True)
    return {"tier": store.as_uri()} | FAST_TIER | (settings or {})


def create_tiered(node, topic: str, partitions: int = 1, config: dict[str, str] | None = None) -> None:
    options = [word for name, value in (TIERED_TOPIC | (config or {})).items() for word in ("-c", f"{name}={value}")]
    dlog(node, "topic", "create", topic, "-p", partitions, *options)


def tier_status(node, topic: str) -> dict:
    """Returns the topic's entry in `dlog tier status --json`, even if it has errors, or {} if there is none.

    The numbers are those of the leaders. Followers apply local retention on their own, and may do so later.
    """
    command = [BINARY, "tier", "status", topic, "--json", "--bootstrap", node.bootstrap]
    printed = subprocess.run(command, capture_output=True, text=True, timeout=PATIENCE_S).stdout
    return next(iter(json.loads(printed or "[]")), {})


def wait_for_tier(node, topic: str, field: str, end: int | None) -> dict:
    def has_reached(partition: dict) -> bool:
        wanted = partition["last_stable_offset"] if end is None else end
        return partition["uploaded_end_offset"] is not None and partition[field] >= wanted

    return eventually(
        lambda: tier_status(node, topic), f"{field} of {topic} reaches {'the end' if end is None else end}",
        until=lambda status: status and all(map(has_reached, status["partitions"])), interval_s=0.05,
    )


def wait_until_uploaded(node, topic: str, end: int | None = None) -> dict:
    """Waits until each partition is listed up to `end`, by default its last stable offset. Returns the status."""
    return wait_for_tier(node, topic, "uploaded_end_offset", end)


def wait_until_remote_only(node, topic: str, end: int | None = None) -> dict:
    """Like `wait_until_uploaded`, but also waits until the leaders have dropped those records from their disks."""
    return wait_for_tier(node, topic, "local_start_offset", end)


def remote_segments(store: pathlib.Path) -> list[pathlib.Path]:
    """Returns the record files in a store, including those that are not listed."""
    return sorted(files_below(store, "*.log"))

"""The internal topic __tiers, as clients see it."""

from dlog_command import dlog
from tiering import create_tiered, wait_until_remote_only


def test_no_client_can_change_the_lists_and_a_backup_omits_them(node, tmp_path):
    squatter = ("topic", "create", "__tiers", "-c", "cleanup.policy=compact", "-c", "write.caching=false")
    assert "no client may change __tiers" in dlog(node, *squatter, code=1)
    create_tiered(node, "events")
    dlog(node, "produce", "events", text="first\n")
    wait_until_remote_only(node, "events", 1)

    assert "__tiers" not in dlog(node, "topic", "list")
    assert "__tiers" in dlog(node, "topic", "list", "--all")
    dlog(node, "produce", "__tiers", text="garbage\n", code=1)
    assert "no client may change __tiers" in dlog(node, "topic", "delete", "__tiers", "--internal", code=1)
    for setting in ("cleanup.policy=compact,delete", "write.caching=true"):
        assert "The topic __tiers needs" in dlog(node, "topic", "alter", "__tiers", "-c", setting, code=1)
    dlog(node, "backup", "create", tmp_path / "backup")
    names = [str(path.relative_to(tmp_path)) for path in (tmp_path / "backup").rglob("*")]
    assert any("events" in name for name in names)
    assert not any("__tiers" in name for name in names)

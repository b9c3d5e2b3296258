"""The guide's selection of settings agrees with the reference, which a unit test compares with the source."""

import re

from node import ROOT

GUIDE_SETTINGS_MAX = 30


def rows(text: str) -> list[list[str]]:
    return [[cell.strip() for cell in line.split("|")[1:]] for line in re.findall(r"^\| `.*", text, re.MULTILINE)]


def test_the_guide_shows_few_settings_with_their_real_defaults():
    reference = {key: default for key, _, _, default, *_ in rows((ROOT / "docs/reference/settings.md").read_text())}
    section = (ROOT / "docs/guides/cluster/operations.md").read_text().split("### Common settings")[1].split("\n#")[0]
    shown = {key: default for key, default, *_ in rows(section)}
    assert 0 < len(shown) <= GUIDE_SETTINGS_MAX
    assert shown == {key: reference.get(key) for key in shown}

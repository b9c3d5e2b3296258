"""The page of federated topics, in a real browser."""

import json
import re
import signal

import pytest
from dlog_command import dlog
from federations import Federation
from playwright.sync_api import expect

pytestmark = pytest.mark.full


def test_a_federation_shows_its_height_members_votes_and_problems(tmp_path, visit):
    with Federation(tmp_path) as federation:
        federation[1].write("a", "b")
        federation[1].submit("propose", "rule=raw != b'<img src=x>'")
        window = visit(federation[0].node, "federations")
        expect(window.rows("Members")).to_contain_text([re.compile(rf"m{n}connected1 \(25%\)") for n in range(4)])
        window.shows("rule = raw != b'<img src=x>'")
        window.shows("m1 yes: 25% of the power")
        window.review("federation")
        for firm in federation.firms[2:]:
            firm.stop(signal.SIGKILL)
        federation[0].write("c")
        window.shows("The connected members have at most two thirds of the voting power")
        expect(window.rows("Members").first).to_contain_text(re.compile("nil|[0-9a-f]{8}"))
        status = federation[0].status()

    # Real processes cannot be made to equivocate, so this status is edited.
    node = federation[0].node
    node.start()
    with node:
        status["evidence"] = [{"member": "m3", "height": 7, "round": 0, "type": "prevote", "values": ["ab" * 32, "nil"],
                               "block": 8, "slashed": 100}]
        for name in ("edited", "edited.blocks", "edited.status"):
            dlog(node, "produce", name, text=json.dumps(status) + "\n")
        window = visit(node, "federations")
        window.rows("Federated topics").get_by_text("edited").click()
        expect(window.rows("Evidence")).to_contain_text("m370prevote for abababab and nil100")
        window.shows("The member process has not reported for")
        window.review("federation-evidence")

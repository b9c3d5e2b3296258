"""Objects and backups in a bucket of a real server: Ceph."""

import json
import os
import re
import subprocess
import xml.etree.ElementTree

import pytest
from ceph import Ceph
from node import BINARY, BUILD, Node

pytestmark = pytest.mark.full


@pytest.fixture(scope="module")
def ceph(tmp_path_factory):
    with Ceph(tmp_path_factory.mktemp("ceph")) as running:
        yield running


def surroundings(ceph: Ceph, **variables) -> dict[str, str]:
    """The settings for AWS of the user who runs the test are left out."""
    others = {name: value for name, value in os.environ.items() if not name.startswith("AWS_")}
    return others | {"HOME": str(ceph.folder)} | ceph.variables | {name: str(one) for name, one in variables.items()}


def dlog(ceph: Ceph, *words, text: str = "", code: int = 0, **variables) -> str:
    """Returns the standard output, and the standard error too if the command has to fail."""
    command, env = [BINARY, *map(str, words)], surroundings(ceph, **variables)
    ran = subprocess.run(command, input=text, capture_output=True, text=True, env=env, timeout=600)
    assert ran.returncode == code, ran
    return ran.stdout + (ran.stderr if code else "")


def keys(ceph: Ceph, query: str) -> list[str]:
    listed = xml.etree.ElementTree.fromstring(ceph.request("GET", f"/backups?{query}"))
    return [key.text for key in listed.findall(".//{*}Key")]


@pytest.mark.parametrize("scheme", ["http", "https"])
def test_the_bucket_keeps_the_promises_of_a_store(ceph, scheme):
    secure = {"AWS_ENDPOINT_URL": ceph.tls_url, "AWS_CA_BUNDLE": ceph.certificate} if scheme == "https" else {}
    env = surroundings(ceph, DLOG_TEST_BUCKET=f"s3://backups/a site+ä/{scheme}", **secure)
    command = [BUILD / "release" / "src" / "test_objects", "--no-skip", "-tc=a real bucket*"]
    ran = subprocess.run(command, env=env, capture_output=True, text=True, timeout=600)
    assert ran.returncode == 0 and re.search(r"test cases: +1 \| +1 passed", ran.stdout), ran.stdout
    assert keys(ceph, "uploads=") == []


def test_a_backup_is_saved_checked_and_restored(ceph, tmp_path):
    saved = "s3://backups/nightly"
    places = ("--format", r"%p %o %T %k %V\n")
    with Node(tmp_path / "old", {"cores": "1"}) as old:
        at = {"DLOG_BOOTSTRAP": old.bootstrap}
        # Each partition needs an upload of several parts.
        dlog(ceph, "bench", "produce", "large", "-n", 4000, "-s", 10_000, "--partitions", 2, "-q", **at)
        dlog(ceph, "produce", "small", text="ann\n", **at)
        dlog(ceph, "backup", "create", saved, **at)
        dlog(ceph, "produce", "small", text="bob\n", **at)
        dlog(ceph, "backup", "create", saved, **at)
        large = sorted(dlog(ceph, "consume", "large", *places, **at).splitlines())
    assert len(json.loads(dlog(ceph, "backup", "list", saved, "--json"))) == 2
    dlog(ceph, "backup", "prune", saved, "--keep", 1, "--yes")
    assert "all intact" in dlog(ceph, "backup", "verify", saved)
    with Node(tmp_path / "new", {"cores": "1"}) as new:
        at = {"DLOG_BOOTSTRAP": new.bootstrap}
        dlog(ceph, "backup", "restore", saved, **at)
        assert dlog(ceph, "consume", "small", **at) == "ann\nbob\n"
        assert sorted(dlog(ceph, "consume", "large", *places, **at).splitlines()) == large and len(large) == 4000

    lost, *_, spoilt = [key for key in keys(ceph, "prefix=nightly") if key.endswith(".log")]
    ceph.request("DELETE", f"/backups/{lost}")
    ceph.request("PUT", f"/backups/{spoilt}", "other bytes")
    said = dlog(ceph, "backup", "verify", saved, code=1)
    assert lost.removeprefix("nightly/") in said and spoilt.removeprefix("nightly/") in said


def test_refusals_of_the_server_say_what_to_do(ceph):
    def said(location: str = "s3://backups", **variables) -> str:
        return dlog(ceph, "backup", "list", location, code=1, **variables)

    wrong_secret = said(AWS_SECRET_ACCESS_KEY="guessed")
    assert "SignatureDoesNotMatch" in wrong_secret and "AWS_SECRET_ACCESS_KEY" in wrong_secret
    assert "guessed" not in wrong_secret
    assert "InvalidAccessKeyId" in said(AWS_ACCESS_KEY_ID="bob")
    assert "aws s3 mb s3://other" in said("s3://other")
    assert "AWS_CA_BUNDLE" in said(AWS_ENDPOINT_URL=ceph.tls_url)

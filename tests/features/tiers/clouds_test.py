"""The component `clouds`: backups and tiered topics in S3, Azure and GCS, through dlog-objects."""

import contextlib
import os
import pathlib
import re
import shutil
import signal
import subprocess

import pytest
from dlog_command import dlog
from node import BINARY, BUILD, Node, children_of
from object_servers import AZURE_ACCOUNT, SERVERS, aws_role, azure_sas, fixed_response, isolate
from tiering import FAST_TIER, create_tiered, wait_until_remote_only
from waiting import PATIENCE_S, eventually

full = pytest.mark.full
ALL = pytest.mark.parametrize("scheme", list(SERVERS))


@pytest.fixture(autouse=True)
def isolated(monkeypatch, tmp_path):
    isolate(monkeypatch, tmp_path)


@pytest.fixture(scope="module")
def started(tmp_path_factory):
    with contextlib.ExitStack() as stack:
        servers = {}

        def start(scheme: str):
            if scheme not in servers:
                servers[scheme] = stack.enter_context(SERVERS[scheme](tmp_path_factory.mktemp(scheme)))
            return servers[scheme]

        yield start


@pytest.fixture
def server(scheme, started, monkeypatch):
    """The programs that the test starts inherit its credentials."""
    for name, value in started(scheme).variables.items():
        monkeypatch.setenv(name, value)
    return started(scheme)


def backup(*words, code: int = 0, program: pathlib.Path = BINARY, **variables: str) -> str:
    command = [program, "backup", *map(str, words)]
    ran = subprocess.run(command, capture_output=True, text=True, env=os.environ | variables, timeout=PATIENCE_S)
    assert ran.returncode == code, ran
    return ran.stdout + ran.stderr


def is_alive(pid: int) -> bool:
    with contextlib.suppress(OSError):
        return ") Z " not in pathlib.Path(f"/proc/{pid}/stat").read_text()
    return False


def helpers_of(node: Node) -> list[int]:
    found = []
    for pid in children_of(node.pid):
        with contextlib.suppress(OSError):  # The process has just ended.
            found += [pid] if pathlib.Path(f"/proc/{pid}/comm").read_text() == "dlog-objects\n" else []
    return found


@pytest.mark.parametrize("scheme", ["gs", pytest.param("s3", marks=full), pytest.param("az", marks=full)])
def test_a_backup_is_restored_from_a_cloud(server, tmp_path):
    saved = server.url("backups")
    with Node(tmp_path / "first") as node:
        for line in ("ann\n", "bob\n"):
            dlog(node, "produce", "names", text=line)
            backup("create", saved, "--bootstrap", node.bootstrap)
    assert "removed 1 backup" in backup("prune", saved, "--keep", 1, "--yes")
    with Node(tmp_path / "second") as node:
        backup("restore", saved, "--bootstrap", node.bootstrap)
        assert dlog(node, "consume", "names") == "ann\nbob\n"


def test_a_program_without_the_component_names_the_command_that_installs_it(tmp_path):
    program = pathlib.Path(shutil.copy(BINARY, tmp_path))
    assert "./run --with clouds" in backup("list", "gs://history", code=1, program=program)
    program.unlink()


@full
@ALL
def test_the_sdk_keeps_the_promises_of_a_store(server):
    variables = {"DLOG_TEST_BUCKET": server.url("a site/store"), "DLOG_OBJECTS": str(BINARY.with_name("dlog-objects"))}
    command = [BUILD / "release/src/test_objects", "-tc=a vendor's SDK*"]
    ran = subprocess.run(command, env=os.environ | variables, capture_output=True, text=True, timeout=600)
    assert ran.returncode == 0 and re.search(r"test cases: +1 \| +1 passed", ran.stdout), ran.stdout + ran.stderr


@full
@ALL
def test_a_tiered_topic_survives_the_death_of_dlog_objects_and_of_the_node(server, tmp_path):
    halves = ["".join(f"{half} {number:01000}\n" for number in range(3000)) for half in ("first", "second")]
    with Node(tmp_path / "node", FAST_TIER | {"tier": server.url("tier"), "cores": "2"}) as node:
        create_tiered(node, "events")
        dlog(node, "produce", "events", text=halves[0])
        wait_until_remote_only(node, "events", 3000)
        [killed] = helpers_of(node)
        os.kill(killed, signal.SIGKILL)
        dlog(node, "produce", "events", text=halves[1])
        wait_until_remote_only(node, "events", 6000)
        [restarted] = helpers_of(node)
        assert restarted != killed
        node.kill()
        eventually(lambda: not is_alive(restarted), "dlog-objects ends with its node")
        node.start()
        assert dlog(node, "consume", "events") == "".join(halves)
        # A store that hangs must not delay the shutdown.
        [stopped] = eventually(lambda: helpers_of(node), "dlog-objects runs")
        os.kill(stopped, signal.SIGSTOP)
        dlog(node, "produce", "events", text="last\n")
        assert node.stop() == 0
        assert not is_alive(stopped)


@full
@ALL
def test_a_missing_bucket_is_neither_empty_nor_created(server, node):
    missing = server.url("backups", bucket="missing")
    assert "the bucket missing does not exist" in backup("create", missing, "--bootstrap", node.bootstrap, code=1)
    assert f"{server.scheme}://missing/backups/" in backup("list", missing, code=1)


@full
@pytest.mark.parametrize("scheme", ["s3"])
def test_wrong_credentials_of_aws_are_explained_and_not_shown(server):
    for wrong in ({"secret": "HIDDEN-secret"}, {"token": "HIDDEN-token"}):
        with aws_role(**wrong) as variables:
            error = backup("list", server.url("backups"), code=1, **variables)
        assert "s3://history/backups/" in error and "wrong or expired" in error and "HIDDEN" not in error


@full
@pytest.mark.parametrize("scheme", ["az"])
def test_wrong_and_expired_credentials_of_azure_are_explained_and_not_shown(server):
    def with_token(token: str, code: int) -> str:
        return backup("list", server.url("empty"), code=code, AZURE_STORAGE_KEY="", AZURE_STORAGE_SAS_TOKEN=token)

    assert "there is no finished backup" in with_token(azure_sas("2099-01-01T00:00:00Z"), 1)
    expired = with_token(azure_sas("2020-01-01T00:00:00Z"), 1)
    assert "az://history/empty/" in expired and "wrong or expired" in expired and "sig=" not in expired
    wrong = backup("list", server.url("empty"), code=1, AZURE_STORAGE_KEY="SElEREVO")
    assert "wrong or expired" in wrong and "SElEREVO" not in wrong


@full
@ALL
def test_credentials_from_an_endpoint_go_only_to_a_trusted_server(scheme, tmp_path):
    pem = tmp_path / "server.pem"
    names = ["-subj", "/CN=localhost", "-addext", "subjectAltName=IP:127.0.0.1"]
    request = ["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", *names, "-keyout", pem, "-out", pem]
    subprocess.run(request, check=True, capture_output=True)
    token = {"access_token": "HIDDEN", "expires_in": 3600, "token_type": "Bearer", "email": "a@b", "scopes": []}
    with aws_role() as role, fixed_response(200, token) as (issuer, _), fixed_response(403, {}, pem) as (port, seen):
        variables = role | {
            "GCE_METADATA_ROOT": f"127.0.0.1:{issuer}", "AZURE_STORAGE_ACCOUNT": AZURE_ACCOUNT,
            "IDENTITY_ENDPOINT": f"http://127.0.0.1:{issuer}/token", "IDENTITY_HEADER": "header",
            "AZURE_TOKEN_CREDENTIALS": "prod",  # Excludes the user's `az login`.
        }
        url = f"{scheme}://history?endpoint=https://127.0.0.1:{port}"
        trust = "AWS_CA_BUNDLE" if scheme == "s3" else "SSL_CERT_FILE"
        assert trust in backup("list", url, code=1, **variables)
        assert not seen
        error = backup("list", url, code=1, **variables, **{trust: str(pem)})
    assert "lack a permission" in error and "HIDDEN" not in error
    assert ("Credential=ann/" if scheme == "s3" else "Bearer HIDDEN") in seen[0]

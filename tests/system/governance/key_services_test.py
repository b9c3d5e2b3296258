"""Master keys and signing keys in SoftHSM, Vault's transit engine and moto's KMS."""

import contextlib
import os
import subprocess

import pytest
from dlog_command import dlog, dlog_at
from node import ROOT, Node, NodeCluster, answers, free_port
from protected_nodes import MARKER, files_with_marker, new_key, private_file
from selection import require_installed
from waiting import eventually

MODULE = "/usr/lib/softhsm/libsofthsm2.so"


def run(*command: object) -> str:
    return subprocess.run(list(map(str, command)), check=True, capture_output=True, text=True).stdout.strip()


@contextlib.contextmanager
def server(port: int, *command: object):
    with subprocess.Popen(list(map(str, command)), stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as process:
        try:
            eventually(lambda: answers(port), "the key service listens")
            yield
        finally:
            process.kill()


@pytest.fixture
def hsm_key(tmp_path, monkeypatch):
    """Returns a function that creates a key that cannot be extracted, and returns its URI."""
    (tmp_path / "tokens").mkdir()
    monkeypatch.setenv(
        "SOFTHSM2_CONF", str(private_file(tmp_path / "conf", f"directories.tokendir = {tmp_path}/tokens\n"))
    )
    run("softhsm2-util", "--init-token", "--free", "--label", "dlog", "--pin", "1234", "--so-pin", "5678")
    pin = private_file(tmp_path / "pin", "1234\n")

    def create(label: str, kind: str = "EC:edwards25519") -> str:
        action = "--keygen" if kind.startswith("AES") else "--keypairgen"
        run(
            "pkcs11-tool",
            "--module",
            MODULE,
            "--pin",
            "1234",
            action,
            "--key-type",
            kind,
            "--label",
            label,
            "--sensitive",
        )
        return f"pkcs11:token=dlog;object={label}?module-path={MODULE}&pin-source={pin}"

    return create


def check_master_key(tmp_path, key: str, other: str, outage, outage_error: str) -> None:
    with Node(tmp_path / "node", {"encryption-key": key}) as node:
        dlog(node, "produce", "t", text=MARKER + "\n")
        assert "cannot unwrap" in dlog_at(None, "encryption", "status", node.data, "--encryption-key", other, code=1)
        with outage():
            assert outage_error in dlog_at(None, "encryption", "rotate", node.data, "--encryption-key", key, code=1)
            dlog(node, "produce", "t", text="during the outage\n")
            node.kill()
            with pytest.raises(RuntimeError, match=outage_error):
                node.start()
        dlog_at(None, "encryption", "rotate", node.data, "--encryption-key", f"{other},{key}")
        node.settings["encryption-key"] = other
        node.start()
        assert dlog(node, "consume", "t") == f"{MARKER}\nduring the outage\n"
    assert files_with_marker(node.data) == []


@contextlib.contextmanager
def without_tokens(tmp_path):
    (tmp_path / "tokens").rename(tmp_path / "away")
    (tmp_path / "tokens").mkdir()
    yield
    (tmp_path / "away").rename(tmp_path / "tokens")


@contextlib.contextmanager
def unreachable(variable: str):
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv(variable, f"http://127.0.0.1:{free_port()}")
        yield


def test_a_master_key_in_an_hsm(tmp_path, hsm_key):
    keys = hsm_key("one", "AES:32"), hsm_key("two", "AES:32")
    check_master_key(tmp_path, *keys, lambda: without_tokens(tmp_path), "no token matches")


def test_a_master_key_behind_a_command(tmp_path):
    (tmp_path / "tokens").mkdir()
    secret = private_file(tmp_path / "tokens/secret", "passphrase")
    cipher = f"openssl enc -aes-256-cbc -pbkdf2 -a -A -pass file:{secret}"
    command = private_file(tmp_path / "kms", f'#!/bin/sh\n[ "$1" = wrap ] && exec {cipher}\nexec {cipher} -d\n')
    command.chmod(0o700)
    keys = f"command:{command}", new_key(tmp_path / "key")
    check_master_key(tmp_path, *keys, lambda: without_tokens(tmp_path), "tokens/secret")


def test_receipts_are_signed_by_keys_that_stay_in_an_hsm(tmp_path, hsm_key):
    receipt = tmp_path / "receipt"
    with NodeCluster(
        tmp_path, settings={"proofs-signing-key": hsm_key("log"), "proofs-node-key": hsm_key("node")}
    ) as cluster:
        dlog(cluster, "topic", "create", "t", "--config", "verification=true", "--replication-factor", 3)
        with without_tokens(tmp_path):
            assert "no token matches" in dlog(cluster, "cluster", "rotate-key", code=1)
        public_key = next(word for word in dlog(cluster, "cluster", "rotate-key").split() if word.count("+") >= 2)
        dlog(cluster, "produce", "t", text="one\n")
        dlog(cluster, "prove", "t:0@0", "--output", receipt)
        dlog_at(None, "verify", receipt, "--key", public_key)
        assert "has been used" in dlog(cluster, "cluster", "rotate-key", code=1)
        assert not list(tmp_path.glob("*/data/witness.key"))


@pytest.mark.full
def test_a_master_key_in_a_transit_engine(tmp_path, monkeypatch):
    require_installed(programs := ROOT / ".cache/vault/bin")
    port = free_port(beside=(1,))
    variables = {"VAULT_ADDR": f"http://127.0.0.1:{port}", "VAULT_TOKEN": "root", "VAULT_MAX_RETRIES": "0"}
    for name, value in (variables | {"PATH": f"{programs}:{os.environ['PATH']}", "HOME": str(tmp_path)}).items():
        monkeypatch.setenv(name, value)
    with server(port, "vault", "server", "-dev", "-dev-root-token-id=root", f"-dev-listen-address=127.0.0.1:{port}"):
        eventually(
            lambda: subprocess.run(["vault", "secrets", "enable", "transit"]).returncode, "it is unsealed", equals=0
        )
        for name in ("one", "two"):
            run("vault", "write", "-f", f"transit/keys/{name}")
        check_master_key(
            tmp_path, "vault:transit/one", "vault:transit/two", lambda: unreachable("VAULT_ADDR"), "refused"
        )


@pytest.mark.full
def test_a_master_key_in_aws_kms(tmp_path, monkeypatch):
    require_installed(moto := ROOT / ".cache/moto/bin/moto_server", "/usr/bin/aws")
    port = free_port()
    # Debian's client is too old for the variable AWS_ENDPOINT_URL.
    private_file(tmp_path / "aws", '#!/bin/sh\nexec /usr/bin/aws --endpoint-url "$AWS_ENDPOINT_URL" "$@"\n').chmod(
        0o700
    )
    variables = {
        "AWS_ENDPOINT_URL": f"http://127.0.0.1:{port}",
        "AWS_ACCESS_KEY_ID": "a",
        "AWS_SECRET_ACCESS_KEY": "b",
        "AWS_DEFAULT_REGION": "us-east-1",
        "AWS_EC2_METADATA_DISABLED": "true",
        "AWS_MAX_ATTEMPTS": "1",
        "PATH": f"{tmp_path}:{os.environ['PATH']}",
    }
    for name, value in variables.items():
        monkeypatch.setenv(name, value)
    with server(port, moto, "-H", "127.0.0.1", "-p", port):
        key = "aws-kms:" + run("aws", "kms", "create-key", "--query", "KeyMetadata.Arn", "--output", "text")
        check_master_key(
            tmp_path, key, new_key(tmp_path / "key"), lambda: unreachable("AWS_ENDPOINT_URL"), "Could not connect"
        )

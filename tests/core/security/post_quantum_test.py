"""ML-KEM and ML-DSA in TLS, and ML-DSA signatures on checkpoints."""

import base64
import json
import os
import pathlib
import subprocess
import sys
import urllib.request

import confluent_kafka.admin
import psycopg
import pytest
from certificates import NEW_OPENSSL
from cryptography.hazmat.primitives.asymmetric.mldsa import MLDSA87PublicKey
from dlog_command import dlog, dlog_at
from node import Node, NodeCluster, free_port, new_secret
from waiting import PATIENCE_S, eventually

OLD_OPENSSL = ("env", "LD_LIBRARY_PATH=/usr/lib/x86_64-linux-gnu")
ML_DSA_TYPE = b"\xffdlog/ml-dsa-87"


@pytest.fixture(scope="module")
def pem(tmp_path_factory) -> dict[str, str]:
    """Files with a certificate and its key. `cas` has both CAs."""
    directory, files = tmp_path_factory.mktemp("certificates"), {}
    for name, key, issuer in [
        ("ca", "ML-DSA-87", None), ("classical_ca", "ed25519", None), ("good", "ML-DSA-87", "ca"),
        ("weak_issuer", "ML-DSA-87", "classical_ca"), ("weak_key", "ML-DSA-65", "ca"),
        ("classical", "ed25519", "classical_ca"),
    ]:
        files[name] = str(directory / name)
        request = [NEW_OPENSSL, "req", "-x509", "-newkey", key, "-nodes", "-subj", f"/CN={name}", "-addext",
                   "subjectAltName=IP:127.0.0.1", "-keyout", files[name], "-out", files[name]]
        subprocess.run(request + (["-CA", files[issuer]] if issuer else []), check=True, capture_output=True)
    (directory / "cas").write_text((directory / "ca").read_text() + (directory / "classical_ca").read_text())
    return files | {"cas": str(directory / "cas")}


def tls_node(pem, certificate: str, settings: dict[str, str] | None = None, **options) -> Node:
    port = free_port()
    own = {"listen": f"tls://127.0.0.1:{port}", "ssl-keystore-location": pem[certificate]}
    return Node(settings=own | (settings or {}), port=port, **options)


def whoami(node: Node, pem) -> dict:
    tls = ("-X", "security.protocol=ssl", "-X", f"ssl.ca.location={pem['cas']}")
    return json.loads(dlog(node, "whoami", "--json", *tls))


def fetch(node: Node, path: str) -> str:
    with urllib.request.urlopen(f"http://127.0.0.1:{node.http_port}/v1/proofs/{path}", timeout=PATIENCE_S) as response:
        return response.read().decode().rstrip("\n")


@pytest.fixture(scope="module")
def cnsa(pem):
    settings = {"tls-profile": "cnsa2", "http": f"tls://127.0.0.1:{free_port()}",
                "ssl-truststore-location": pem["cas"], "ssl-client-auth": "requested"}
    with tls_node(pem, "good", settings) as node:
        yield node


def https_user(node: Node, *options: str) -> str:
    """Returns the principal that an OpenSSL client gets, or an empty string if the handshake fails."""
    command = [NEW_OPENSSL, "s_client", "-quiet", "-connect", node.settings["http"].removeprefix("tls://"), *options]
    request = "GET /v1/whoami HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n"
    ran = subprocess.run(command, input=request, capture_output=True, text=True, timeout=PATIENCE_S)
    return ran.stdout.partition("\n\n")[2].strip()


def test_the_hybrid_key_exchange_is_the_default_and_is_counted(pem):
    with tls_node(pem, "classical") as node:
        psycopg.connect(host="127.0.0.1", port=node.postgres_port, user="dlog", sslmode="require").close()
        assert node.metric('dlog_tls_connections_total{.*group="X25519MLKEM768",signature="ED25519"}') == 1
        assert whoami(node, pem)["encryption"] == "TLSv1.3, TLS_AES_256_GCM_SHA384, X25519MLKEM768, ED25519"


def test_an_old_openssl_reports_a_classical_exchange_and_rejects_the_post_quantum_settings(pem):
    with tls_node(pem, "classical", within=OLD_OPENSSL) as node:
        assert ", x25519, " in whoami(node, pem)["encryption"]
    for setting in ({"tls-profile": "cnsa2"}, {"proofs-ml-dsa": "true"}):
        with pytest.raises(RuntimeError, match="needs OpenSSL 3.5.*--with openssl"):
            tls_node(pem, "classical", setting, within=OLD_OPENSSL)


def test_librdkafka_and_libpq_connect_with_the_cnsa_profile(cnsa, pem, tmp_path):
    client = {"bootstrap.servers": cnsa.bootstrap, "security.protocol": "ssl", "ssl.ca.location": pem["ca"],
              "ssl.curves.list": "MLKEM1024"}
    assert len(confluent_kafka.admin.AdminClient(client).list_topics(timeout=PATIENCE_S).brokers) == 1
    (tmp_path / "conf").write_text("openssl_conf=a\n[a]\nssl_conf=b\n[b]\nsystem_default=c\n[c]\nGroups=MLKEM1024\n")
    address = f"host=127.0.0.1 port={cnsa.postgres_port} user=dlog sslmode=verify-full sslrootcert={pem['ca']}"
    subprocess.run([sys.executable, "-c", f"import psycopg; psycopg.connect({address!r})"], check=True,
                   env=os.environ | {"OPENSSL_CONF": str(tmp_path / "conf")}, timeout=PATIENCE_S)
    with pytest.raises(psycopg.OperationalError, match="handshake failure"):
        psycopg.connect(address)
    cnsa.wait_for_log("it must offer MLKEM1024")


def test_the_cnsa_profile_rejects_each_weaker_algorithm(cnsa, pem):
    group = ("-groups", "MLKEM1024")
    assert https_user(cnsa, *group, "-cert", pem["good"]) == "User:CN=good"
    for options in [
        ("-groups", "X25519MLKEM768:MLKEM768:X25519:P-384"), ("-tls1_2",), (*group, "-cert", pem["weak_issuer"]),
        (*group, "-ciphersuites", "TLS_AES_128_GCM_SHA256:TLS_CHACHA20_POLY1305_SHA256"),
    ]:
        assert https_user(cnsa, *options) == "", options
    # A client does not send a certificate whose algorithm the node has not requested.
    for name in ("weak_key", "classical"):
        assert https_user(cnsa, *group, "-cert", pem[name]) == "User:ANONYMOUS"


def test_a_node_does_not_start_with_settings_that_contradict_the_profile(pem, tmp_path):
    profile = {"tls-profile": "cnsa2"}
    for name in ("classical", "weak_key", "weak_issuer"):
        with pytest.raises(RuntimeError, match="each certificate needs an ML-DSA-87 key"):
            tls_node(pem, name, profile)
    with pytest.raises(RuntimeError, match="does not belong to the certificate"):
        tls_node(pem, "good", profile | {"ssl-key-location": pem["classical"]})
    with pytest.raises(RuntimeError, match="needs certificates between nodes"):
        tls_node(pem, "good", profile | {"cluster-secret-file": str(new_secret(tmp_path))})
    with pytest.raises(RuntimeError, match="no connection uses TLS"):
        Node(settings=profile)


def test_the_nodes_of_a_cnsa_cluster_replicate_and_share_one_ml_dsa_key(pem, tmp_path):
    settings = {"tls-profile": "cnsa2", "proofs-ml-dsa": "true", "cluster-tls-authority": pem["ca"],
                "cluster-tls-certificate": pem["good"], "cluster-tls-key": pem["good"]}
    with NodeCluster(tmp_path, settings=settings) as cluster:
        dlog(cluster, "notarize", pem["ca"], "--output", tmp_path / "receipt")
        for node in cluster.nodes.values():
            key = eventually(lambda: fetch(node, "notary/0/ml-dsa-key"), "the node has the topic", ignoring=OSError)
            assert "ML-DSA-87 signature is valid" in dlog_at(None, "verify", tmp_path / "receipt", "--key", key)


def verify(receipt: str, directory: pathlib.Path, *keys: str, code: int = 0) -> str:
    (directory / "receipt").write_text(receipt + "\n")
    return dlog_at(None, "verify", directory / "receipt", *(f"--key={key}" for key in keys), code=code)


def test_a_verifier_with_the_ml_dsa_key_requires_both_signatures(tmp_path):
    with Node(settings={"proofs-ml-dsa": "true"}) as node:
        dlog(node, "topic", "create", "t", "--partitions", 1, "--config", "verification=true")
        dlog(node, "produce", "t", text="one\n")
        key, ml_dsa, receipt = (fetch(node, f"t/0/{path}") for path in ("key", "ml-dsa-key", "receipt/0"))
        rest, first, second = receipt.rsplit("\n", 2)

        # Another library verifies the documented format.
        public = base64.b64decode(ml_dsa.split("+", 2)[2]).removeprefix(ML_DSA_TYPE)
        signature = base64.b64decode(second.split()[-1])
        MLDSA87PublicKey.from_public_bytes(public).verify(signature[4:], rest.partition("\n\n")[2].encode())

        assert "ML-DSA" in verify(receipt, tmp_path, key, ml_dsa)
        assert "ML-DSA" not in verify(receipt, tmp_path, key)
        assert "no signature by a trusted ML-DSA key" in verify(f"{rest}\n{first}", tmp_path, key, ml_dsa, code=1)
        assert "is not signed by" in verify(f"{rest}\n{second}", tmp_path, key, ml_dsa, code=1)
        flipped = base64.b64encode(signature[:9] + bytes([signature[9] ^ 1]) + signature[10:]).decode()
        assert "is wrong" in verify(f"{receipt.rpartition(' ')[0]} {flipped}", tmp_path, key, ml_dsa, code=1)

        audit = ("audit", f"http://127.0.0.1:{node.http_port}/v1/proofs/t/0", "--state", tmp_path / "auditor")
        dlog_at(None, *audit, "--key", key, "--key", ml_dsa)
        dlog(node, "cluster", "rotate-key")
        rotated, receipt = fetch(node, "t/0/ml-dsa-key"), fetch(node, "t/0/receipt/0")
        assert "no signature by a trusted ML-DSA key" in verify(receipt, tmp_path, key, ml_dsa, code=1)
        verify(receipt, tmp_path, key, ml_dsa, rotated)
        dlog_at(None, *audit, "--key", key, "--key", ml_dsa, "--key", rotated)
        dlog_at(None, *audit)

        node.stop()
        node.settings.clear()
        node.start()
        assert "no signature by a trusted ML-DSA key" in dlog_at(None, *audit, code=3)
        dlog(node, "produce", "t", text="two\n")
        fetch(node, "t/0/receipt/1")
        node.stop()
        assert "no signature by a trusted ML-DSA key" in dlog_at(None, "audit", node.data, *audit[2:], code=3)

"""Stock clients sign in by every mechanism, and those that cannot are told why."""

import base64
import json
import os
import pathlib
import re
import subprocess
import time

import confluent_kafka
import drivers
import kafka
import pytest
from confluent_kafka.admin import AdminClient, ScramCredentialInfo, ScramMechanism, UserScramCredentialUpsertion
from node import BINARY, Node, free_port
from selection import one_by_default
from waiting import EXPIRING_TIMEOUT_MS, PATIENCE_S
from wire import SASL_AUTHENTICATE, SASL_HANDSHAKE, Connection, sized, text

PASSWORD = "ses ame,="
MECHANISMS = ["PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"]


def base64url(data: bytes) -> str:
    return base64.urlsafe_b64encode(data).rstrip(b"=").decode()


class Issuer:
    """Signs tokens with an RSA key, whose public half it keeps in a file."""

    def __init__(self, folder: pathlib.Path):
        self.key, self.keys = folder / "issuer.key", folder / "keys.json"
        self.rotate("one")

    def rotate(self, name: str) -> None:
        self.name = name
        subprocess.run(["openssl", "genrsa", "-out", self.key, "2048"], check=True, capture_output=True)
        words = ["openssl", "rsa", "-in", self.key, "-noout", "-modulus"]
        said = subprocess.run(words, check=True, capture_output=True)
        modulus = bytes.fromhex(said.stdout.decode().strip().removeprefix("Modulus="))
        key = {"kty": "RSA", "kid": name, "n": base64url(modulus), "e": "AQAB"}
        self.keys.write_text(json.dumps({"keys": [key]}))

    def token(self, **claims) -> str:
        header = {"alg": "RS256", "kid": self.name}
        claims = {"sub": "ann", "iss": "https://id", "aud": "dlog", "exp": int(time.time()) + 600, **claims}
        text = ".".join(base64url(json.dumps(part).encode()) for part in (header, claims))
        signature = subprocess.run(
            ["openssl", "dgst", "-sha256", "-sign", self.key], input=text.encode(), check=True, capture_output=True
        ).stdout
        return f"{text}.{base64url(signature)}"


class Asking:
    """A node with a listener for everybody and one that requires authentication."""

    def __init__(self, folder: pathlib.Path):
        self.issuer = Issuer(folder)
        self.plain, self.asking = free_port(), free_port()
        self.node = Node(folder / "node", port=self.plain, settings={
            "listen": f"127.0.0.1:{self.plain},sasl://127.0.0.1:{self.asking}",
            "sasl-oauthbearer-jwks-endpoint-url": f"file:{self.issuer.keys}",
            "sasl-oauthbearer-expected-issuer": "https://id",
            "sasl-oauthbearer-expected-audience": "dlog",
            "connections-max-reauth-ms": "3000",
        })
        admin = AdminClient({"bootstrap.servers": self.node.bootstrap})
        for mechanism in (ScramMechanism.SCRAM_SHA_256, ScramMechanism.SCRAM_SHA_512):
            wanted = UserScramCredentialUpsertion("ann", ScramCredentialInfo(mechanism, 4096), PASSWORD.encode())
            for done in admin.alter_user_scram_credentials([wanted]).values():
                done.result(PATIENCE_S)

    def settings(self, mechanism: str, user: str = "ann", password: str = PASSWORD) -> dict[str, str]:
        """For librdkafka."""
        return {
            "bootstrap.servers": f"127.0.0.1:{self.asking}", "security.protocol": "sasl_plaintext",
            "sasl.mechanism": mechanism, "sasl.username": user, "sasl.password": password,
        }


@pytest.fixture(scope="module")
def asking(tmp_path_factory):
    asking = Asking(tmp_path_factory.mktemp("asking"))
    yield asking
    asking.node.close()


def write_and_wait(settings: dict, topic: str, seconds: float = 0) -> None:
    producer = confluent_kafka.Producer(settings)
    failed = []
    end = time.monotonic() + seconds
    while True:
        producer.produce(topic, b"x", on_delivery=lambda error, _: error and failed.append(error))
        producer.poll(0.05)
        if time.monotonic() > end:
            break
    assert producer.flush(PATIENCE_S) == 0 and not failed, failed


@pytest.mark.parametrize("mechanism", MECHANISMS)
def test_librdkafka_signs_in(asking, mechanism):
    write_and_wait(asking.settings(mechanism), "rdkafka")


@pytest.mark.parametrize("mechanism", MECHANISMS)
def test_kcat_signs_in(asking, mechanism):
    words = [word for key, value in asking.settings(mechanism).items() for word in ("-X", f"{key}={value}")]
    ran = subprocess.run(["kcat", "-L", *words], capture_output=True, text=True, timeout=PATIENCE_S)
    assert "1 brokers" in ran.stdout, ran.stderr


@pytest.mark.parametrize("mechanism", MECHANISMS)
def test_kafka_python_signs_in(asking, mechanism):
    producer = kafka.KafkaProducer(
        bootstrap_servers=f"127.0.0.1:{asking.asking}", security_protocol="SASL_PLAINTEXT", sasl_mechanism=mechanism,
        sasl_plain_username="ann", sasl_plain_password=PASSWORD,
    )
    producer.send("python", b"x").get(60)
    producer.close()


ALL = ["OAUTHBEARER", *MECHANISMS]


def test_java_signs_in_by_every_mechanism_and_with_a_delegation_token(asking, tmp_path):
    token = tmp_path / "token.jwt"
    token.write_text(asking.issuer.token())
    # The client reads tokens with a library that comes with the broker's jars.
    *options, places, _ = drivers.Java().command()
    places += f":{drivers.CACHE}/jars/broker/*"
    command = [*options, places, "SignIn", f"127.0.0.1:{asking.asking}", "java", "ann", PASSWORD, str(token)]
    assert sorted(drivers.run(command).split("\n")) == sorted(["", "delegation token", *ALL])


@pytest.mark.parametrize("client", one_by_default("franz", ["franz", "sarama"]))
def test_go_signs_in_by_every_mechanism(asking, client):
    for mechanism in ALL:
        secret = asking.issuer.token() if mechanism == "OAUTHBEARER" else PASSWORD
        place = f"127.0.0.1:{asking.asking}"
        drivers.run([*drivers.Go(client).command(), "signin", place, client, mechanism, "ann", secret])


def test_the_command_makes_and_ends_delegation_tokens(asking, tmp_path):
    secret = tmp_path / "password"
    secret.touch(0o600)
    secret.write_text(PASSWORD)
    place = {"DLOG_BOOTSTRAP": f"127.0.0.1:{asking.asking}"}
    ann = ("-X", "sasl.username=ann", "-X", f"sasl.password.file={secret}")
    made = dlog("token", "create", "--hours", "1", "--json", *ann, **place)
    assert made.returncode == 0, made.stderr
    token = json.loads(made.stdout)
    secret_of_token = tmp_path / "token.password"
    secret_of_token.touch(0o600)
    secret_of_token.write_text(token["password"])
    by_token = ("-X", f"sasl.username={token['id']}", "-X", f"sasl.password.file={secret_of_token}",
                "-X", "sasl.tokenauth=true")
    self = json.loads(dlog("whoami", "--json", *by_token, **place).stdout)
    assert (self["principal"], self["signed_in_by"]) == ("User:ann", "delegation token")
    refused = dlog("token", "create", *by_token, **place)
    assert refused.returncode == 1 and "not with a token" in refused.stderr
    assert token["id"] in dlog("token", "list", *ann, **place).stdout
    assert dlog("token", "renew", token["id"], *ann, **place).stdout.startswith(f"{token['id']} expires ")
    assert dlog("token", "expire", token["id"], *ann, **place).stdout == f"expired {token['id']}\n"
    assert dlog("whoami", *by_token, **place).returncode == 1


def test_librdkafka_authenticates_with_a_password_that_saslprep_changes(asking, tmp_path):
    secret = tmp_path / "password"
    secret.touch(0o600)
    secret.write_text("long²word", encoding="utf-8")
    added = dlog("user", "add", "hal", "--password-file", str(secret), DLOG_BOOTSTRAP=asking.node.bootstrap)
    assert added.returncode == 0, added.stderr
    write_and_wait(asking.settings("SCRAM-SHA-256", "hal", "long²word"), "rdkafka")
    # An unknown name gets the salt length of a random user, and another test expects that of ann.
    assert dlog("user", "delete", "hal", DLOG_BOOTSTRAP=asking.node.bootstrap).returncode == 0


def test_a_client_signs_in_again_while_it_writes(asking):
    write_and_wait(asking.settings("SCRAM-SHA-256"), "again", seconds=7)


def test_a_token_lets_in_and_a_rotated_key_is_found(asking):
    settings = {key: value for key, value in asking.settings("OAUTHBEARER").items() if key[:10] != "sasl.usern"}
    del settings["sasl.password"]
    settings["oauth_cb"] = lambda _: (asking.issuer.token(), time.time() + 600)
    write_and_wait(settings, "token")
    asking.issuer.rotate("two")
    write_and_wait(settings, "token")


def dlog(*words: str, **environment: str) -> subprocess.CompletedProcess:
    return subprocess.run(
        [str(BINARY), *words], env={**os.environ, **environment}, capture_output=True, text=True, timeout=PATIENCE_S
    )


def test_the_command_signs_in_by_its_profile(asking, tmp_path):
    secret = tmp_path / "password"
    secret.write_text(PASSWORD + "\n")
    secret.chmod(0o600)
    own = {"XDG_CONFIG_HOME": str(tmp_path), "DLOG_BOOTSTRAP": f"127.0.0.1:{asking.asking}"}
    added = dlog("profile", "add", "ann", "--user", "ann", "--password-file", str(secret), **own)
    assert added.returncode == 0, added.stderr
    listed = dlog("topic", "list", "--profile", "ann", **own)
    assert listed.returncode == 0, listed.stderr
    secret.write_text("wrong")
    refused = dlog("topic", "list", "--profile", "ann", **own)
    assert refused.returncode == 1 and "rejected the user name or the password" in refused.stderr
    anonymous = dlog("topic", "list", "--timeout-ms", str(EXPIRING_TIMEOUT_MS), **own)
    assert "this happens if the broker requires authentication" in anonymous.stderr


def test_who_may_not_see_the_rules_is_told_what_they_allow(tmp_path):
    plain, asking = free_port(), free_port()
    secret = tmp_path / "password"
    secret.touch(0o600)
    secret.write_text(PASSWORD)
    listen = f"127.0.0.1:{plain},sasl://127.0.0.1:{asking}"
    with Node(tmp_path / "node", {"listen": listen, "super-users": "User:ANONYMOUS"}, port=plain) as node:
        admin, ann = {"DLOG_BOOTSTRAP": node.bootstrap}, {"DLOG_BOOTSTRAP": f"127.0.0.1:{asking}"}
        assert dlog("user", "add", "ann", "--password-file", str(secret), **admin).returncode == 0
        assert dlog("acl", "add", "--allow", "ann", "--consume", "--topic", "fruit", **admin).returncode == 0
        words = ("--topic", "fruit", "-X", "sasl.username=ann", "-X", f"sasl.password.file={secret}")
        allowed = dlog("acl", "test", "--consume", *words, **ann)
        assert allowed.stdout.startswith("allowed: User:ann, read on topic 'fruit'"), allowed.stderr
        refused = dlog("acl", "test", "--produce", *words, **ann)
        assert refused.returncode == 1 and refused.stdout.startswith("denied: User:ann"), refused.stderr
        of_others = dlog("acl", "test", "--produce", "--user", "bob", *words, **ann)
        assert of_others.returncode == 1 and "no permission" in of_others.stderr


def refusal(settings: dict[str, str]) -> str:
    """What kcat is told. It goes on trying."""
    words = [word for key, value in settings.items() for word in ("-X", f"{key}={value}")]
    command = ["kcat", "-L", "-m", "60", *words]
    with subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True) as asking:
        told = (re.search(r"SASL authentication error: ([^(]*)", line) for line in asking.stderr)
        reason = next(filter(None, told))[1]
        asking.kill()
    return reason


def server_first(port: int, name: str) -> dict[str, str]:
    """What SCRAM shows to whoever says that name, before any proof (RFC 5802 §5)."""
    with Connection(port) as connection:
        connection.call(SASL_HANDSHAKE, 1, text("SCRAM-SHA-256"))
        reader = connection.call(SASL_AUTHENTICATE, 0, sized(f"n,,n={name},r=nonce".encode()))
        assert (reader.number("h"), reader.text()) == (0, None)
        return dict(part.split("=", 1) for part in reader.take(reader.number("i")).decode().split(","))


def test_a_name_that_nobody_has_is_shown_a_salt_like_that_of_a_user(asking):
    ann, bob, again = (server_first(asking.asking, name) for name in ("ann", "bob", "bob"))
    assert (len(ann["s"]), ann["i"]) == (len(bob["s"]), bob["i"])
    assert bob["s"] == again["s"] != ann["s"]


def test_a_wrong_password_and_an_unknown_user_are_told_the_same(asking):
    wrong = (("ann", "wrong"), ("nobody", PASSWORD))
    told = {refusal(asking.settings("SCRAM-SHA-256", user, password)) for user, password in wrong}
    assert told == {"The user name or the password is wrong. "}

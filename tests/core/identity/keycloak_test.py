"""Stock clients sign in with tokens of Keycloak, a server of OpenID Connect; tokens that are not good are refused."""

import json
import pathlib
import subprocess
import time

import confluent_kafka
import drivers
import pytest
from keycloak import Keycloak
from node import BINARY, Node, free_port
from waiting import PATIENCE_S, eventually

SECRET = "sesame"


def client(name: str, audience: str = "dlog", **attributes: str) -> dict:
    """A program with an account of its own, whose tokens are for `audience`."""
    mapper = {
        "name": "for", "protocol": "openid-connect", "protocolMapper": "oidc-audience-mapper",
        "config": {"included.custom.audience": audience, "access.token.claim": "true"},
    }
    return {
        "clientId": name, "secret": SECRET, "serviceAccountsEnabled": True, "protocolMappers": [mapper],
        "attributes": attributes,
    }


REALM = {
    "realm": "shop", "enabled": True, "sslRequired": "none",
    "roles": {"realm": [{"name": "bi"}]},
    "clients": [client("loader"), client("stray", "billing"), client("brief", **{"access.token.lifespan": "1"})],
    "users": [{
        "username": "service-account-loader", "enabled": True, "serviceAccountClientId": "loader",
        "realmRoles": ["bi"],
    }],
}


@pytest.fixture(scope="module")
def keycloak(tmp_path_factory):
    with Keycloak(tmp_path_factory.mktemp("keycloak"), REALM) as running:
        yield running


@pytest.fixture
def place(keycloak, tmp_path):
    """Where a node takes Keycloak's tokens."""
    plain, asking = free_port(), free_port()
    with Node(tmp_path / "node", {
        "listen": f"127.0.0.1:{plain},sasl://127.0.0.1:{asking}",
        "sasl-oauthbearer-expected-issuer": keycloak.issuer,
        "sasl-oauthbearer-expected-audience": "dlog",
        "sasl-oauthbearer-sub-claim-name": "preferred_username",
        "sasl-oauthbearer-groups-claim-name": "realm_access.roles",
        "sasl-oauthbearer-clock-skew-seconds": "0",
    }, port=plain):
        yield f"127.0.0.1:{asking}"


def who(place: str, folder: pathlib.Path, token: str) -> subprocess.CompletedProcess:
    """`dlog whoami` with the token."""
    file = folder / "token"
    file.touch(0o600)
    file.write_text(token)
    words = ["whoami", "--json", "-b", place, "-X", "sasl.mechanism=OAUTHBEARER", "-X", f"sasl.token.file={file}"]
    return subprocess.run([BINARY, *words], capture_output=True, text=True, timeout=PATIENCE_S)


def let_in(place: str, folder: pathlib.Path, token: str) -> dict:
    """Keys are fetched after a start, and when a token names a new one; clients come back meanwhile."""
    asked = eventually(lambda: who(place, folder, token), "the sign-in succeeds", until=lambda ran: ran.returncode == 0)
    return json.loads(asked.stdout)


def test_librdkafka_fetches_a_token_and_writes(keycloak, place, tmp_path):
    let_in(place, tmp_path, keycloak.token("loader", SECRET))
    failed = []
    producer = confluent_kafka.Producer({
        "bootstrap.servers": place, "security.protocol": "sasl_plaintext", "sasl.mechanism": "OAUTHBEARER",
        "sasl.oauthbearer.method": "oidc", "sasl.oauthbearer.client.id": "loader",
        "sasl.oauthbearer.client.secret": SECRET, "sasl.oauthbearer.token.endpoint.url": keycloak.token_url,
    })
    producer.produce("t", b"x", on_delivery=lambda error, _: error and failed.append(error))
    assert producer.flush(PATIENCE_S) == 0 and not failed, failed


def test_java_fetches_a_token_and_writes(keycloak, place, tmp_path):
    let_in(place, tmp_path, keycloak.token("loader", SECRET))
    settings = tmp_path / "client.properties"
    module = "org.apache.kafka.common.security.oauthbearer.OAuthBearerLogin"
    settings.write_text(
        f"security.protocol=SASL_PLAINTEXT\nsasl.mechanism=OAUTHBEARER\n"
        f"sasl.login.callback.handler.class={module}CallbackHandler\n"
        f"sasl.oauthbearer.token.endpoint.url={keycloak.token_url}\n"
        f'sasl.jaas.config={module}Module required clientId="loader" clientSecret="{SECRET}";\n'
    )
    # The console tool comes without the library that reads tokens.
    jars = f"{drivers.CACHE}/jars/console-tools/*:{drivers.CACHE}/jars/broker/*"
    allowed = f"-Dorg.apache.kafka.sasl.oauthbearer.allowed.urls={keycloak.token_url}"
    command = ["java", "-Xmx256m", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", allowed, "-cp", jars,
               "org.apache.kafka.tools.TopicCommand", "--bootstrap-server", place, "--command-config", str(settings)]
    drivers.run([*command, "--create", "--topic", "java"])
    assert "java" in drivers.run([*command, "--list"])


def test_the_token_names_the_user_and_the_groups(keycloak, place, tmp_path):
    user = let_in(place, tmp_path, keycloak.token("loader", SECRET))
    assert (user["principal"], user["signed_in_by"]) == ("User:service-account-loader", "OAUTHBEARER")
    assert "bi" in user["groups"]


def test_a_token_for_others_and_one_that_expired_are_refused(keycloak, place, tmp_path):
    good = keycloak.token("loader", SECRET)
    let_in(place, tmp_path, good)
    refused = who(place, tmp_path, keycloak.token("stray", SECRET))
    assert refused.returncode == 1 and "another audience" in refused.stderr, refused.stderr
    brief = keycloak.token("brief", SECRET)
    time.sleep(2)
    refused = who(place, tmp_path, brief)
    assert refused.returncode == 1 and "expired" in refused.stderr, refused.stderr
    forged = good.rpartition(".")[0] + "." + brief.rpartition(".")[2]
    refused = who(place, tmp_path, forged)
    assert refused.returncode == 1 and "signature" in refused.stderr, refused.stderr


def test_a_new_key_is_found_and_the_old_one_ends(keycloak, place, tmp_path):
    old = keycloak.token("loader", SECRET)
    let_in(place, tmp_path, old)
    keycloak.rotate_key()
    let_in(place, tmp_path, keycloak.token("loader", SECRET))
    refused = who(place, tmp_path, old)
    assert refused.returncode == 1 and "key" in refused.stderr, refused.stderr

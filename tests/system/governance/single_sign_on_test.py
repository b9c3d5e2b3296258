"""Single sign-on against a provider that can misbehave. keycloak_sso_test.py uses a real one."""

import base64
import hashlib
import http.client
import http.server
import json
import threading
import time
import urllib.parse

import pytest
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey
from dlog_command import dlog, dlog_at
from node import Node, NodeCluster
from protected_nodes import PASSWORD, AuthenticatingNode, as_owner, private_file
from waiting import eventually


def encoded(data: bytes) -> str:
    return base64.urlsafe_b64encode(data).decode().rstrip("=")


class Provider(http.server.ThreadingHTTPServer):
    """`access_claims` and `id_claims` override the claims of the next tokens."""

    def __init__(self):
        super().__init__(("127.0.0.1", 0), ProviderRequest)
        self.url, self.key = f"http://127.0.0.1:{self.server_port}", Ed25519PrivateKey.generate()
        self.grants, self.access_claims, self.id_claims, self.polls = {}, {}, {}, 0

    def token(self, claims: dict) -> str:
        claims = {"iss": self.url, "sub": "eve", "aud": "console", "exp": time.time() + 600} | claims
        signed = ".".join(encoded(json.dumps(part).encode()) for part in ({"alg": "EdDSA"}, claims))
        return f"{signed}.{encoded(self.key.sign(signed.encode()))}"

    def grant(self, request: dict) -> str:
        self.grants[code := str(time.time_ns())] = request
        return code

    def redeem(self, form: dict) -> dict:
        self.last_form = form
        self.polls += "device_code" in form
        if self.polls == 1:
            return {"error": "authorization_pending"}
        request = self.grants.pop(form.get("code") or form.get("device_code") or form.get("refresh_token"), None)
        challenge = encoded(hashlib.sha256(form.get("code_verifier", "").encode()).digest())
        if request is None or ("refresh_token" not in form and request["code_challenge"] != challenge):
            return {"error": "invalid_grant"}
        return {
            "access_token": self.token({"groups": ["bi"], "acr": request["acr_values"]} | self.access_claims),
            "id_token": self.token({"nonce": request.get("nonce")} | self.id_claims),
            "refresh_token": self.grant(request),
            "expires_in": 0,
        }

    def respond(self, path: str, form: dict) -> dict:
        match path:
            case "/jwks":
                return {
                    "keys": [{"kty": "OKP", "crv": "Ed25519", "x": encoded(self.key.public_key().public_bytes_raw())}]
                }
            case "/token":
                return self.redeem(form)
            case "/revocation":
                return self.grants.pop(form["token"])
            case "/device_authorization":
                return {"device_code": self.grant(form), "user_code": "AB", "verification_uri": self.url, "interval": 1}
        names = ("authorization", "token", "device_authorization", "revocation")
        return {"issuer": self.url, "jwks_uri": f"{self.url}/jwks"} | {
            f"{n}_endpoint": f"{self.url}/{n}" for n in names
        }


class ProviderRequest(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        form = dict(urllib.parse.parse_qsl(self.rfile.read(int(self.headers.get("Content-Length", 0))).decode()))
        body = self.server.respond(self.path, form)
        self.send_response(400 if "error" in body else 200)
        self.end_headers()
        self.wfile.write(json.dumps(body).encode())

    do_POST = do_GET


class Browser:
    def __init__(self, node: Node, cookies: dict | None = None):
        self.address, self.cookies = f"127.0.0.1:{node.http_port}", dict(cookies or {})

    def send(self, method: str, path: str, **body: str) -> tuple[int, str]:
        connection = http.client.HTTPConnection(self.address)
        cookies = "; ".join(f"{name}={value}" for name, value in self.cookies.items() if value)
        text = json.dumps({"redirect_uri": f"http://{self.address}/"} | body) if method == "POST" else None
        connection.request(method, path, text, {"Origin": f"http://{self.address}", "Cookie": cookies})
        response = connection.getresponse()
        self.cookies.update(line.split(";")[0].split("=", 1) for line in response.headers.get_all("Set-Cookie", []))
        return response.status, response.read().decode().strip()

    def authorize(self, provider: Provider) -> dict:
        url = json.loads(self.send("POST", "/v1/sso/start")[1])["url"]
        request = dict(urllib.parse.parse_qsl(url.partition("?")[2]))
        return {"code": provider.grant(request), "state": request["state"]}


@pytest.fixture
def provider():
    with Provider() as server:
        threading.Thread(target=server.serve_forever, args=(0.05,)).start()
        yield server
        server.shutdown()


@pytest.fixture
def node(tmp_path, provider):
    settings = {
        "sasl-oauthbearer-expected-issuer": provider.url,
        "sasl-oauthbearer-groups-claim-name": "groups",
        "sso-client-id": "console",
        "sso-mfa-acr": "gold",
        "sso-mfa-amr": "otp",
        "sso-mfa-exempt-clients": "job",
    }
    with AuthenticatingNode(tmp_path, settings) as started:
        as_owner(started, "role", "create", "analyst")
        as_owner(started, "role", "grant", "analyst", "Group:bi")
        yield started


def test_a_code_signs_in_once_and_only_in_the_browser_that_asked_for_it(node, provider):
    browser, thief = Browser(node), Browser(node)
    stolen, own = browser.authorize(provider), thief.authorize(provider)
    assert "not started in this browser" in Browser(node, thief.cookies).send("POST", "/v1/sso/finish", **stolen)[1]
    assert "invalid_grant" in thief.send("POST", "/v1/sso/finish", code=stolen["code"], state=own["state"])[1]
    callback = browser.authorize(provider)
    replay = Browser(node, browser.cookies)
    assert browser.send("POST", "/v1/sso/finish", **callback)[0] == 200
    assert browser.send("GET", "/v1/whoami") == (200, "User:eve")
    assert "invalid_grant" in replay.send("POST", "/v1/sso/finish", **callback)[1]
    assert replay.send("GET", "/v1/whoami")[0] == thief.send("GET", "/v1/whoami")[0] == 401
    assert browser.send("POST", "/v1/sso/start", redirect_uri="https://example.org/")[0] == 400


def test_tokens_for_another_sign_on_or_without_a_second_factor_are_rejected(node, provider, tmp_path):
    for provider.id_claims, provider.access_claims, error in (
        ({"nonce": "x"}, {}, "another sign-on"),
        ({"aud": "x"}, {}, "another audience"),
        ({}, {"acr": "bronze"}, "without multi-factor"),
    ):
        browser = Browser(node)
        assert error in browser.send("POST", "/v1/sso/finish", **browser.authorize(provider))[1]
        assert browser.send("GET", "/v1/whoami")[0] == 401
    for claims, code in (({"amr": ["pwd"]}, 1), ({"amr": ["pwd", "otp"]}, 0), ({"azp": "job"}, 0)):
        dlog(
            node,
            "whoami",
            "-X",
            f"sasl.token.file={private_file(tmp_path / 'token', provider.token(claims))}",
            code=code,
        )


def test_login_renews_its_token_until_the_logout(node, provider, tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_CONFIG_HOME", str(tmp_path))
    assert "signed in" in dlog(node, "login", f"http://127.0.0.1:{node.http_port}")
    assert "analyst" in dlog_at(None, "whoami", "--profile", "sso")
    provider.access_claims = {"groups": []}
    assert "analyst" not in dlog_at(None, "whoami", "--profile", "sso")
    assert all(path.stat().st_mode & 0o77 == 0 for path in (tmp_path / "dlog").rglob("sso*"))
    dlog_at(None, "logout")
    assert provider.grants == {}
    assert "dlog login" in dlog_at(None, "whoami", "--profile", "sso", code=2)


def test_only_the_console_uses_the_confidential_client(node, provider, tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_CONFIG_HOME", str(tmp_path))
    node.stop()
    secret = private_file(tmp_path / "secret", "confidential\n")
    node.settings |= {"sso-client-secret-file": str(secret), "sso-device-client-id": "terminal"}
    node.start()
    browser = Browser(node)
    assert browser.send("POST", "/v1/sso/finish", **browser.authorize(provider))[0] == 200
    assert provider.last_form["client_secret"] == "confidential"
    dlog(node, "login", f"http://127.0.0.1:{node.http_port}")
    assert provider.last_form["client_id"] == "terminal"
    assert "client_secret" not in provider.last_form


def test_login_times_out_without_a_confirmation(node, tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_CONFIG_HOME", str(tmp_path))
    # The timeout allows one poll, and the provider confirms only the second.
    output = dlog(node, "login", f"http://127.0.0.1:{node.http_port}", "--timeout-ms", "500", code=1)
    assert "not confirmed in time" in output
    assert list((tmp_path / "dlog").rglob("sso*")) == []


def test_signing_out_revokes_a_copied_cookie_on_all_nodes(tmp_path):
    with NodeCluster(tmp_path) as cluster:
        nodes = list(cluster.nodes.values())
        dlog(cluster, "user", "add", "ann", "--password-file", private_file(tmp_path / "password", PASSWORD))
        for node in nodes:
            browser = Browser(node)
            eventually(lambda: browser.send("POST", "/v1/sign-in", user="ann", password=PASSWORD)[0], "ann", equals=200)
            copied = dict(browser.cookies)
            statuses = lambda: {Browser(other, copied).send("GET", "/v1/whoami")[0] for other in nodes}
            eventually(statuses, "all nodes accept the cookie", equals={200})
            assert browser.send("DELETE", "/v1/sign-in")[0] == 204
            eventually(statuses, "no node accepts the cookie", equals={401})
        node.stop()
        node.start()
        assert statuses() == {401}

"""docs/guides/cluster/single-sign-on.md with Keycloak and Chromium. A second realm is the SAML identity provider."""

import json
import re
import subprocess
import time
import urllib.request

import pytest
from chromium import launch_chromium
from cryptography.hazmat.primitives.hashes import SHA1
from cryptography.hazmat.primitives.twofactor.totp import TOTP
from dlog_command import dlog_at
from keycloak import Keycloak
from node import BINARY, ROOT
from playwright.sync_api import sync_playwright
from protected_nodes import PASSWORD, AuthenticatingNode, as_owner
from waiting import PATIENCE_S

pytestmark = pytest.mark.full
OTP_SECRET = "12345678901234567890"
GUIDE = (ROOT / "docs/guides/cluster/single-sign-on.md").read_text()


def from_guide(replacements: dict[str, str]) -> list[dict]:
    text = GUIDE
    for old, new in replacements.items():
        text = text.replace(old, new)
    return [json.loads(block) for block in re.findall(r"```json\n(.*?)```", text, re.S)]


def user(name: str, *credentials: dict) -> dict:
    return {
        "username": name,
        "enabled": True,
        "email": f"{name}@example.org",
        "firstName": name,
        "lastName": "X",
        "groups": ["bi"],
        "credentials": [{"type": "password", "value": PASSWORD}, *credentials],
    }


def add_saml_provider(keycloak: Keycloak) -> None:
    groups = {
        "name": "groups",
        "protocol": "saml",
        "protocolMapper": "saml-group-membership-mapper",
        "config": {"attribute.name": "groups", "full.path": "false"},
    }
    broker = {
        "clientId": keycloak.issuer,
        "protocol": "saml",
        "redirectUris": [f"{keycloak.issuer}/broker/corp/endpoint"],
        "attributes": {
            "saml.client.signature": "false",
            "saml.server.signature": "true",
            "saml_force_name_id_format": "true",
            "saml_name_id_format": "username",
        },
        "protocolMappers": [groups],
    }
    keycloak.administer(
        "", {"realm": "corp", "enabled": True, "groups": [{"name": "bi"}], "users": [user("sam")], "clients": [broker]}
    )
    url = f"{keycloak.place}/realms/corp/protocol/saml"
    certificate = re.search(r"X509Certificate>([^<]+)", urllib.request.urlopen(f"{url}/descriptor").read().decode())[1]
    _, provider, mapper = from_guide({"https://saml.example.org/sso": url, "MIIC...": certificate})
    keycloak.administer("/main/identity-provider/instances", provider)
    keycloak.administer("/main/identity-provider/instances/corp/mappers", mapper)


@pytest.fixture(scope="module")
def keycloak(tmp_path_factory):
    otp = {
        "type": "otp",
        "secretData": json.dumps({"value": OTP_SECRET}),
        "credentialData": json.dumps({"subType": "totp", "digits": 6, "period": 30, "algorithm": "HmacSHA1"}),
    }
    realm = {
        "realm": "main",
        "enabled": True,
        "groups": [{"name": "bi"}],
        "users": [user("eve"), user("max", otp)],
        "clients": from_guide({"https://a.example.org:9644/": "http://127.0.0.1/"})[:1],
    }
    with Keycloak(tmp_path_factory.mktemp("keycloak"), realm) as server:
        steps = server.administer("/main/authentication/flows/browser/executions")
        step = next(one["id"] for one in steps if one.get("providerId") == "auth-otp-form")
        reference = {"default.reference.value": "otp", "default.reference.maxAge": "36000"}
        server.administer(f"/main/authentication/executions/{step}/config", {"alias": "otp", "config": reference})
        add_saml_provider(server)
        yield server


@pytest.fixture
def page():
    with sync_playwright() as playwright:
        browser = launch_chromium(playwright)
        opened = browser.new_page()
        opened.set_default_timeout(60_000)
        yield opened


def start_node(folder, keycloak: Keycloak, **more: str) -> AuthenticatingNode:
    config = folder / "node.toml"
    config.write_text(re.search(r"```toml\n(.*?)```", GUIDE, re.S)[1].replace("https://id.example.org", keycloak.place))
    node = AuthenticatingNode(folder, {"config": str(config), **more})
    for command in (
        "role create analyst",
        "role grant analyst Group:bi",
        "topic create sales",
        "acl add --allow Role:analyst --consume --topic sales",
    ):
        as_owner(node, *command.split())
    return node


def submit(page, **fields: str) -> None:
    for name, value in fields.items():
        page.fill(f"#{name}", value)
    page.keyboard.press("Enter")


def open_console(page, node) -> None:
    page.goto(f"http://127.0.0.1:{node.http_port}/#/topics")
    page.get_by_role("button", name="single sign-on").click()


def test_the_console_requires_a_second_factor_and_maps_groups_to_roles(tmp_path, keycloak, page):
    with start_node(tmp_path, keycloak, **{"sso-mfa-amr": "otp"}) as node:
        open_console(page, node)
        submit(page, username="eve", password=PASSWORD)
        page.get_by_text("without multi-factor authentication").wait_for()
        page.context.clear_cookies()
        open_console(page, node)
        submit(page, username="max", password=PASSWORD)
        with page.expect_request("**/v1/sso/finish") as finish:
            submit(page, otp=TOTP(OTP_SECRET.encode(), 6, SHA1(), 30).generate(time.time()).decode())
        page.get_by_role("link", name="sales").wait_for()
        headers = {name: finish.value.all_headers()[name] for name in ("cookie", "origin")}
        with pytest.raises(urllib.error.HTTPError) as replay:
            urllib.request.urlopen(urllib.request.Request(finish.value.url, finish.value.post_data_buffer, headers))
        assert b"invalid_grant" in replay.value.read()


def test_a_saml_user_signs_in_through_the_broker(tmp_path, keycloak, page):
    with start_node(tmp_path, keycloak) as node:
        open_console(page, node)
        page.click("#social-corp")
        page.wait_for_url("**/realms/corp/**")
        submit(page, username="sam", password=PASSWORD)
        submit(page, email="sam@example.org", firstName="Sam", lastName="X")
        page.get_by_role("link", name="sales").wait_for()


def test_the_device_flow(tmp_path, keycloak, page, monkeypatch):
    monkeypatch.setenv("XDG_CONFIG_HOME", str(tmp_path))
    with start_node(tmp_path, keycloak) as node:
        command = [
            "timeout",
            str(PATIENCE_S),
            BINARY,
            "login",
            f"http://127.0.0.1:{node.http_port}",
            "-b",
            node.bootstrap,
        ]
        with subprocess.Popen(command, stderr=subprocess.PIPE, text=True) as login:
            page.goto(login.stderr.readline().split()[1])
            submit(page, username="eve", password=PASSWORD)
            page.click("[name=accept]")
            assert login.wait() == 0, login.stderr.read()
        assert "sales" in dlog_at(None, "topic", "list", "--profile", "sso")
        dlog_at(None, "logout")

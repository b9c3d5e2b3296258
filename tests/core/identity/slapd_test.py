"""Users of a real directory (OpenLDAP's slapd) sign in, with their groups; also while it comes and goes."""

import json
import pathlib
import subprocess

import pytest
from certificates import Authority
from node import BINARY, Node, answers, free_port
from selection import require_installed
from waiting import PATIENCE_S, eventually

SLAPD = "/usr/sbin/slapd"
PEOPLE, GROUPS = "ou=people,dc=example", "ou=groups,dc=example"
ENTRIES = f"""dn: dc=example
objectClass: dcObject
objectClass: organization
dc: example
o: example

dn: ou=people,dc=example
objectClass: organizationalUnit
ou: people

dn: ou=groups,dc=example
objectClass: organizationalUnit
ou: groups

dn: cn=search,dc=example
objectClass: organizationalRole
objectClass: simpleSecurityObject
cn: search
userPassword: finds

dn: uid=ann,{PEOPLE}
objectClass: inetOrgPerson
uid: ann
cn: Ann Lee
sn: Lee
userPassword: sesame

dn: uid=o\\2Cneil,{PEOPLE}
objectClass: inetOrgPerson
uid: o,neil
cn: O Neil
sn: Neil
userPassword: comma

dn: cn=bi,{GROUPS}
objectClass: groupOfNames
cn: bi
member: uid=ann,{PEOPLE}

dn: cn=ops,{GROUPS}
objectClass: groupOfNames
cn: ops
member: uid=o\\2Cneil,{PEOPLE}
"""


class Slapd:
    def __init__(self, folder: pathlib.Path):
        require_installed(SLAPD)
        self.authority = Authority(folder / "tls")
        certificate = self.authority.issue("slapd")
        self.port, self.secure_port = free_port(), free_port()
        (folder / "data").mkdir()
        self.settings = folder / "slapd.conf"
        schemas = "".join(f"include /etc/ldap/schema/{name}.schema\n" for name in ("core", "cosine", "inetorgperson"))
        self.settings.write_text(
            f"{schemas}modulepath /usr/lib/ldap\nmoduleload back_mdb\npidfile {folder}/pid\n"
            f"TLSCACertificateFile {self.authority.certificate}\nTLSCertificateFile {certificate}\n"
            f"TLSCertificateKeyFile {certificate}\ndatabase mdb\nsuffix dc=example\ndirectory {folder}/data\n"
            "access to attrs=userPassword by anonymous auth by * none\naccess to * by users read by * none\n"
        )
        words = ["/usr/sbin/slapadd", "-f", self.settings]
        loaded = subprocess.run(words, input=ENTRIES, text=True, capture_output=True)
        assert loaded.returncode == 0, loaded.stderr
        self.start()

    def start(self) -> None:
        places = f"ldap://127.0.0.1:{self.port} ldaps://127.0.0.1:{self.secure_port}"
        words = [SLAPD, "-f", self.settings, "-h", places, "-d", "0"]
        self.process = subprocess.Popen(words, stderr=subprocess.DEVNULL)
        eventually(lambda: answers(self.secure_port), "slapd listens")

    def stop(self) -> None:
        self.process.terminate()
        self.process.wait(PATIENCE_S)


@pytest.fixture(scope="module")
def slapd(tmp_path_factory):
    slapd = Slapd(tmp_path_factory.mktemp("slapd"))
    yield slapd
    slapd.stop()


def ways(slapd: Slapd, folder: pathlib.Path) -> dict[str, dict[str, str]]:
    secret = folder / "search.password"
    secret.touch(0o600)
    secret.write_text("finds\n")
    searching = {
        "ldap-user-base": PEOPLE, "ldap-bind-dn": "cn=search,dc=example", "ldap-bind-password-file": str(secret),
    }
    trusting = {"ldap-truststore-location": str(slapd.authority.certificate)}
    named = {"ldap-user-dn": f"uid={{user}},{PEOPLE}"}
    return {
        "in the clear": {"ldap-url": f"ldap://127.0.0.1:{slapd.port}", **named},
        "ldaps": {"ldap-url": f"ldaps://127.0.0.1:{slapd.secure_port}", **trusting, **searching},
        "StartTLS": {
            "ldap-url": f"ldap://127.0.0.1:{slapd.port}", "ldap-start-tls": "true", **trusting, **searching,
        },
    }


class Asking:
    def __init__(self, folder: pathlib.Path, settings: dict[str, str]):
        plain, self.port = free_port(), free_port()
        listen = f"127.0.0.1:{plain},sasl://127.0.0.1:{self.port}"
        self.node = Node(folder, {"listen": listen, "ldap-group-base": GROUPS, **settings}, port=plain)

    def dlog(self, user: str, password: str, *words: str) -> subprocess.CompletedProcess:
        secret = self.node.folder / "password"
        secret.touch(0o600)
        secret.write_text(password)
        words += ("--bootstrap", f"127.0.0.1:{self.port}", "-X", "sasl.mechanism=PLAIN", "-X", f"sasl.username={user}",
                  "-X", f"sasl.password.file={secret}", "--timeout-ms", "6000")
        return subprocess.run([str(BINARY), *words], capture_output=True, text=True, timeout=PATIENCE_S)

    def who(self, user: str, password: str) -> dict:
        ran = self.dlog(user, password, "whoami", "--json")
        assert ran.returncode == 0, ran.stderr
        return json.loads(ran.stdout)


@pytest.mark.parametrize("way", ["in the clear", "ldaps", "StartTLS"])
def test_a_user_of_the_directory_comes_in_with_groups_and_roles(slapd, tmp_path, way):
    asking = Asking(tmp_path / "node", ways(slapd, tmp_path)[way])
    with asking.node:
        subprocess.run([BINARY, "role", "create", "analyst", "-b", asking.node.bootstrap], check=True)
        subprocess.run([BINARY, "role", "grant", "analyst", "Group:bi", "-b", asking.node.bootstrap], check=True)
        ann = asking.who("ann", "sesame")
        assert (ann["principal"], ann["signed_in_by"]) == ("User:ann", "PLAIN")
        assert (ann["groups"], ann["roles"]) == (["bi"], ["analyst"])
        assert asking.who("o,neil", "comma")["groups"] == ["ops"]
        for user, password in [("ann", "wrong"), ("nobody", "sesame"), ("*", "sesame"), ("ann)(uid=*", "sesame")]:
            refused = asking.dlog(user, password, "whoami")
            assert "The user name or the password is wrong" in refused.stderr, refused.stderr


def test_a_directory_that_goes_away_is_waited_for(slapd, tmp_path):
    asking = Asking(tmp_path / "node", ways(slapd, tmp_path)["in the clear"])
    with asking.node:
        asking.who("ann", "sesame")
        slapd.stop()
        try:
            # The last right password is remembered for a minute.
            assert asking.who("ann", "sesame")["groups"] == ["bi"]
            unknown = asking.dlog("o,neil", "comma", "whoami")
            assert unknown.returncode != 0 and "password is wrong" not in unknown.stderr
        finally:
            slapd.start()
        assert asking.who("o,neil", "comma")["groups"] == ["ops"]


def test_a_server_that_nobody_has_signed_is_told_no_password(slapd, tmp_path):
    settings = ways(slapd, tmp_path)["ldaps"]
    settings["ldap-truststore-location"] = str(Authority(tmp_path / "other").certificate)
    asking = Asking(tmp_path / "node", settings)
    with asking.node:
        assert asking.dlog("ann", "sesame", "whoami").returncode != 0
        asking.node.wait_for_log("TLS handshake with an LDAP server failed")

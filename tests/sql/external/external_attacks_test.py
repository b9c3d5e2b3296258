"""A tenant tries to borrow a super user's privileges, to probe the tier's prefix, and to occupy the node."""

import subprocess

import pytest
from dlog_command import dlog
from external_access_test import PASSWORD, Site, read_as, site  # noqa: F401
from waiting import PATIENCE_S, eventually

pytestmark = pytest.mark.full


def test_a_definition_does_not_inherit_the_author_of_a_default(site):  # noqa: F811
    # JSON ignores the first url. Its parenthesis hides the commas from the parser of columns.
    secret = site.definition("table", "raw-secret/").replace("{", r'{"url": "\"(\"", ')
    disguised = "schema=n INT, m TEXT DEFAULT " + secret.partition("=")[2]
    dlog(site.node, "topic", "create", "guest_swap", "-c", site.definition("table", "raw/a.csv"), "-c", disguised)
    site.admin("topic", "alter", "guest_swap", "--delete-config", "sql.authors")
    dlog(site.node, "topic", "alter", "guest_swap", "-c", secret, "-c", "schema=n INT")
    got = eventually(lambda: site.run("root", "FROM guest_swap"), until=lambda got: "42501" in got or got == [(666,)])
    assert "42501" in got


def test_the_user_who_loads_a_dump_does_not_become_the_author(site, tmp_path):  # noqa: F811
    def tool(at: Site, program: str, *words: str, text: str = "") -> str:
        command = [program, f"host=127.0.0.1 port={at.port} dbname=dlog user=root password={PASSWORD}", *words]
        ran = subprocess.run(command, input=text, capture_output=True, text=True, timeout=PATIENCE_S)
        assert ran.returncode == 0, ran.stderr
        return ran.stdout

    dlog(site.node, "topic", "create", "guest_dumped", "-c", site.definition("table", "raw-secret/"),
         "-c", "schema=n INT")
    eventually(lambda: site.run("root", "FROM guest_dumped"), until=lambda got: "42501" in got)
    dump = tool(site, "pg_dump", "--no-owner", "--no-privileges", "--table", "guest_dumped")
    other = Site(tmp_path, site.lake)
    with other.node:
        tool(other, "psql", "-v", "ON_ERROR_STOP=1", text=dump)
        assert "42501" in other.run("root", "FROM guest_dumped")
        other.admin("topic", "alter", "guest_dumped", "--delete-config", "sql.authors")
        eventually(lambda: other.run("root", "FROM guest_dumped"), equals=[(666,)])


def test_the_tiers_prefix_is_closed_to_globs_and_other_spellings(site):  # noqa: F811
    for scheme in ("s3", "gs"):
        url = f"{scheme}://history/?endpoint=http://localhost:1"
        site.must("root", f"CREATE EXTERNAL LOCATION all_{scheme} URL '{url}'",
                  f"GRANT SELECT, INSERT ON all_{scheme} TO eve")
    for url in ("s3://history/t*/clusters/a*", "s3://history/**/a*", "s3://history/", "gs://history/tier/"):
        assert "tiered storage" in read_as(site, "eve", url), url
    assert "tiered storage" in site.run("eve", "COPY (SELECT 1) TO 's3://history/tier./a.csv'")
    assert "tiered storage" not in read_as(site, "eve", "s3://history/*.csv")


def test_the_work_of_a_glob_is_limited(site):  # noqa: F811
    folder = site.lake / "raw/long" / "/".join(["b" * 250] * 3)
    folder.mkdir(parents=True)
    for number in range(9000):
        (folder / str(number)).touch()
    assert read_as(site, "ann", "LAKE/raw/long/**/" + "c" * 800).startswith("54000")
    assert read_as(site, "ann", "LAKE/raw/long/**/1") == []

"""Gitea: its migration, users, repositories, a pull request, concurrent issues and comments, and its web pages."""

import base64
import contextlib
import getpass
import json
import os
import pathlib
import re
import subprocess
import urllib.request

from application_steps import DATABASE, HOST, PORT, USER, concurrently, main, show
from waiting import PATIENCE_S, eventually

GITEA = [os.environ["GITEA"], "--work-path", os.getcwd(), "--config", os.path.abspath("app.ini")]
HTTP_PORT = os.environ["HTTP_PORT"]
PASSWORD = "correct horse battery"
REPOSITORY = "/repos/team/shop"
SETTINGS = f"""
RUN_USER = {getpass.getuser()}
I_AM_BEING_UNSAFE_RUNNING_AS_ROOT = true
[database]
DB_TYPE = postgres
HOST = {HOST}:{PORT}
NAME = {DATABASE}
USER = {USER}
DB_RETRIES = 1
[server]
HTTP_ADDR = 127.0.0.1
HTTP_PORT = {HTTP_PORT}
DISABLE_SSH = true
OFFLINE_MODE = true
[security]
INSTALL_LOCK = true
[indexer]
ISSUE_INDEXER_TYPE = db
[cron.update_checker]
ENABLED = false
[log]
MODE = file
LEVEL = Warn
"""


def gitea(*words: str) -> str:
    ran = subprocess.run([*GITEA, *words], capture_output=True, text=True)
    assert ran.returncode == 0, ran.stdout + ran.stderr
    return ran.stdout


def fetch(path: str, method: str = "GET", body: dict | None = None) -> bytes:
    headers = {"Authorization": f"token {pathlib.Path('token').read_text()}", "Content-Type": "application/json"}
    data = None if body is None else json.dumps(body).encode()
    request = urllib.request.Request(f"http://127.0.0.1:{HTTP_PORT}{path}", data, headers, method=method)
    with urllib.request.urlopen(request, timeout=PATIENCE_S) as response:
        return response.read()


def api(method: str, path: str, /, **body):
    return json.loads(fetch(f"/api/v1{path}", method, None if method == "GET" else body) or "null")


@contextlib.contextmanager
def serving():
    """Fails if Gitea logs an SQL error, since its background jobs report failures only there."""
    log = pathlib.Path("log/gitea.log")
    with subprocess.Popen([*GITEA, "web"], stdout=subprocess.DEVNULL) as server:
        try:
            eventually(lambda: api("GET", "/version"), "Gitea serves", ignoring=OSError)
            yield
        finally:
            server.terminate()
            server.wait()
            problems = [line for line in log.read_text().splitlines() if "pq:" in line]
            assert not problems, "\n".join(problems)
    # At its start, Gitea compares the catalog with its models, and warns of each difference.
    print(*sorted(set(re.findall(r"\[W\] (Table .*)", log.read_text()))), sep="\n")


def discuss(client: int) -> list[int]:
    numbers = []
    for number in range(3):
        issue = api("POST", f"{REPOSITORY}/issues", title=f"Bug {client}.{number}", body="See #1, @bob", labels=[1],
                    milestone=1, assignees=["ann"])
        api("POST", f"{REPOSITORY}/issues/1/comments", body=f"Comment {client}.{number}")
        numbers.append(issue["number"])
    return numbers


def work() -> None:
    numbers = sorted(sum(concurrently(discuss), []))
    print(numbers)
    api("PATCH", f"{REPOSITORY}/issues/{numbers[0]}", state="closed")
    api("DELETE", f"{REPOSITORY}/issues/{numbers[1]}")
    print(api("GET", f"{REPOSITORY}/issues/1")["comments"], len(api("GET", f"{REPOSITORY}/issues/1/comments")))
    print(len(api("GET", "/repos/issues/search?q=bug&state=all&labels=bug&limit=50")))
    print([repository["full_name"] for repository in api("GET", "/repos/search?q=sho&sort=alpha")["data"]])
    print(sum(day["contributions"] for day in api("GET", "/users/ann/heatmap")) > 0)
    for page in ("explore/repos", "explore/users", "ann?tab=activity", "team", "team/shop", "team/shop/issues?q=bug",
                 "team/shop/issues/1", "team/shop/pulls/2", "team/shop/milestones", "team/shop/activity",
                 "team/shop/branches", "team/shop/releases"):
        print(page, b"</html>" in fetch(f"/{page}"))
    show("SELECT is_pull, is_closed, count(*) FROM issue GROUP BY 1, 2 ORDER BY 1, 2")


def first() -> None:
    pathlib.Path("app.ini").write_text(SETTINGS)
    gitea("migrate")
    gitea("admin", "user", "create", "--admin", "--username", "ann", "--password", PASSWORD, "--email", "a@example.org")
    token = gitea("admin", "user", "generate-access-token", "--username", "ann", "--scopes", "all", "--raw")
    pathlib.Path("token").write_text(token.split()[-1])
    with serving():
        api("POST", "/admin/users", username="bob", email="b@example.org", password=PASSWORD)
        api("POST", "/orgs", username="team")
        api("POST", "/orgs/team/repos", name="shop", auto_init=True, readme="Default")
        api("PUT", f"{REPOSITORY}/collaborators/bob", permission="write")
        api("PUT", "/user/starred/team/shop")
        api("POST", f"{REPOSITORY}/labels", name="bug", color="#ff0000")
        api("POST", f"{REPOSITORY}/milestones", title="1.0")
        api("POST", f"{REPOSITORY}/issues", title="Plan")
        api("POST", f"{REPOSITORY}/contents/a.txt", content=base64.b64encode(b"a").decode(), new_branch="feature")
        eventually(lambda: api("GET", f"{REPOSITORY}/branches/feature"), "the branch is recorded", ignoring=OSError)
        api("POST", f"{REPOSITORY}/pulls", title="Add a file", head="feature", base="main")
        eventually(lambda: api("GET", f"{REPOSITORY}/pulls/2")["mergeable"], "the pull request is checked")
        api("POST", f"{REPOSITORY}/pulls/2/merge", Do="merge")
        print(api("POST", f"{REPOSITORY}/releases", tag_name="v1", name="First")["tag_name"])
        work()


def again() -> None:
    # Gitea has added its secrets to the file, and the ports differ from those of the first phase.
    settings = pathlib.Path("app.ini")
    text = re.sub(r"(?m)^HOST = .*", f"HOST = {HOST}:{PORT}", settings.read_text())
    settings.write_text(re.sub(r"(?m)^HTTP_PORT = .*", f"HTTP_PORT = {HTTP_PORT}", text))
    with serving():
        work()
        api("POST", f"{REPOSITORY}/forks")
        api("DELETE", REPOSITORY)
        api("DELETE", "/admin/users/bob?purge=true")
    report = gitea("doctor", "check", "--run", "check-db-version", "--run", "check-db-consistency", "--color=false")
    # Gitea's warning about the root user has a timestamp, and does not concern the database.
    lines = [line for line in report.splitlines() if "using the root user" not in line]
    print([line for line in lines if "[E]" in line or "[C]" in line or line == "OK"])
    show('SELECT name, num_repos FROM "user" ORDER BY id', "SELECT count(*) FROM issue")


main(first=first, again=again)

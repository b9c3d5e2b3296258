"""Every command gives up in the time that --timeout-ms says, whatever the nodes do."""

import concurrent.futures
import os
import pathlib
import shlex
import socket
import subprocess

import pytest
from node import BINARY, NodeCluster
from waiting import eventually

TIMEOUT_MS = 1000
# More than any command needs on a busy machine, and less than the 30 s that commands have by themselves.
COMMAND_LIMIT_S = 25

# The topic "lost" has no leader. One line for each command that has the option.
COMMANDS = """
acl add --allow ann --produce --topic lost
acl delete --allow ann
acl list
acl test --user ann --produce --topic lost
actor ask lost ann Get
actor describe lost
actor list
actor replay lost
actor restart lost ann
actor stop lost ann
actor tell lost ann Get
autopilot
autopilot mode off
backup create saved
backup restore nothing
backup status
bench consume lost
bench e2e lost -n 10
bench produce lost -n 10
capability issue
cluster add 3 --no-wait
cluster balance
cluster drain 3 --no-wait
cluster loss
cluster remove 3
cluster recover --yes
cluster resume 3
cluster rotate-key
cluster status
cluster upgrade
compliance report
config get --topic lost
config set --topic lost retention.ms=1000
config subscriptions
consume lost
counter next lost
cypher -g social -c 'MATCH (n) RETURN n'
demo
facts import kb facts.ttl
federation prove lost@0
federation status lost
federation submit transfer bob 1 --account ann --key ann.key --rpc NODE
forget lost --key ann
function delete mask
function deploy mask.wasm --from lost --to new
function list
function logs mask
function pause mask
function resume mask
graph import social --nodes nodes.csv
group delete billing
group describe billing
group list
group reset billing --to beginning --topic lost
id next
id timestamp
kv erase lost a
kv get lost a
kv put lost a b
kv scan lost
lease acquire a --table lost
lease create-table new
lease describe a --table lost
lease release a 1 --table lost
lease renew a 1 --table lost
lock a --table lost
login http://NODE
mirror --from SITE --to SITE --once
mirror arm --from SITE --to SITE --witness SITE
mirror disarm --from SITE --to SITE
mirror failback --from SITE --to SITE --once
mirror status --from SITE --to SITE
mirror failover --from SITE --to SITE
notarize facts.ttl
produce lost facts.ttl
prove lost:0@0
quota delete --client-id loader
quota list
quota set --client-id loader producer_byte_rate=10MB
registry alter --mode readonly
registry delete lost-value
registry describe lost-value
registry get lost-value
registry list
registry register lost-value facts.ttl --type avro
role create analyst
role delete analyst
role grant analyst ann
role list
role revoke analyst ann
schema migrate shop.schema
sparql -c 'SELECT ?s { ?s ?p ?o }'
sql -c 'SELECT * FROM lost'
table build lost built.tbl
table follow lost followed.tbl
tenant alter acme --config topics.max=5
tenant create acme --password-file facts.ttl
tenant delete acme --yes
tenant describe acme
tenant list
tier recover nothing
tier status
token create
token expire ID
token list
token renew ID
top -n 1
topic alter lost --config retention.ms=1000
topic create new
topic delete lost
topic describe lost
topic erase lost --partition 0 --before 1
topic export lost --to exported
topic import lost nodes.csv
topic infer lost
topic list
topic merge lost 0 1
topic repartition lost new --partitions 2
topic rewind lost --to -1s --yes
topic split lost 0
trigger create large --from lost --to new
trigger delete large
trigger list
trigger logs large
trigger pause large
trigger resume large
txn abort billing
txn describe billing
txn find-hanging lost
txn list
user add ann --password-file facts.ttl
user delete ann
user list
view describe lost
view list
whoami
"""
# These go on until they are stopped.
ENDLESS = {"federation run", "kv watch", "mirror guard"}

FILES = {
    "facts.ttl": "<http://a.example/ann> <http://a.example/knows> <http://a.example/bob> .\n",
    "mask.wasm": "\0asm",
    "nodes.csv": "id:ID,name\n1,ann\n",
    "shop.schema": "",
}


def dlog(*words: str, **options) -> subprocess.CompletedProcess:
    return subprocess.run([BINARY, *words], capture_output=True, text=True, stdin=subprocess.DEVNULL, **options)


@pytest.fixture
def run_all(tmp_path):
    """Runs all commands against the given nodes. Returns what became of each."""
    for name, text in FILES.items():
        (tmp_path / name).write_text(text)
    dlog("federation", "key", "ann.key", cwd=tmp_path, check=True)

    def run_one(line: str, bootstrap: str) -> subprocess.CompletedProcess | None:
        surroundings = os.environ | {"HOME": str(tmp_path), "DLOG_BOOTSTRAP": bootstrap}
        line = line.replace("SITE", bootstrap).replace("NODE", bootstrap.partition(",")[0])
        words = [*shlex.split(line), "--timeout-ms", str(TIMEOUT_MS)]
        try:
            return dlog(*words, cwd=tmp_path, env=surroundings, timeout=COMMAND_LIMIT_S)
        except subprocess.TimeoutExpired:
            return None

    def run(bootstrap: str) -> dict[str, subprocess.CompletedProcess]:
        lines = COMMANDS.strip().split("\n")
        with concurrent.futures.ThreadPoolExecutor(8) as pool:
            ended = dict(zip(lines, pool.map(lambda line: run_one(line, bootstrap), lines), strict=True))
        assert [line for line, one in ended.items() if one is None] == [], "they went on"
        assert {line: one.stderr for line, one in ended.items() if one.returncode == 2} == {}, "they were misused"
        return ended

    return run


def test_no_command_is_missing_here():
    listed = dlog("help", "all").stdout.partition("Commands:\n")[2].partition("\n\n")[0]
    names = [line.strip().partition("  ")[0] for line in listed.split("\n")]
    timed = {name for name in names if "--timeout-ms" in dlog("help", *name.split()).stdout}
    tried = {name for name in names for line in COMMANDS.split("\n") if line.startswith(f"{name} ") or line == name}
    assert timed == tried | ENDLESS


@pytest.mark.full
def test_a_node_that_never_answers_is_not_waited_for(run_all):
    with socket.create_server(("127.0.0.1", 0), backlog=1000) as one, socket.create_server(("127.0.0.1", 0)) as other:
        ended = run_all(",".join(f"127.0.0.1:{server.getsockname()[1]}" for server in (one, other)))
    assert [line for line, command in ended.items() if command.returncode == 0] == []


@pytest.mark.full
def test_a_topic_without_a_leader_is_not_waited_for(tmp_path: pathlib.Path, run_all):
    with NodeCluster(tmp_path / "nodes", steady_leaders=False) as nodes:
        first = nodes.nodes[1]
        assert dlog("topic", "create", "lost", "--partitions", "3", "--bootstrap", first.bootstrap).returncode == 0
        for number in (2, 3):
            nodes.nodes[number].kill()
        eventually(lambda: first.metric("dlog_partitions_leaderless") > 0, "the leaders are missed")
        facts = tmp_path / "facts.ttl"
        run_all(first.bootstrap)
        # Alone and with more time, so that each hears from the node which topic has no leader.
        for words in (["sql", "-c", "SELECT * FROM lost"], ["consume", "lost"], ["produce", "lost", str(facts)]):
            ended = dlog(*words, "--timeout-ms", "10000", "--bootstrap", first.bootstrap, timeout=2 * COMMAND_LIMIT_S)
            assert ended.returncode != 0 and "lost" in ended.stderr, ended

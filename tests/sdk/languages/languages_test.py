"""C++, Python, Go and Java read what the others wrote, with TLS and SCRAM, through a failover.

Each language has one client for the whole test, whose only bootstrap address is the node that fails.
Go and Java find it in a CLI profile. A client responds to each command with one line:

    send A B    queues the records A to B - 1 under the language's key
    flush       waits for them
    write N     compares and sets the language's row to N, sets its fact to N * 1e21, and saves a receipt
    watch       prints the next version of Python's row
    read L      verifies the receipt of language L, and prints its N if row and fact agree, and then its records
"""

import contextlib
import pathlib
import select
import subprocess

import dlog
import pytest
from certificates import Authority
from cpp_client_test import build, prefix
from node import BINARY, ROOT
from sdk_builds import environment, go_program, java_program
from secure_nodes import PASSWORD, SecureCluster, add_ann, secure_settings
from waiting import PATIENCE_S, eventually

__all__ = ["prefix"]

PEERS = pathlib.Path(__file__).parent / "peers"


def python_peer(client, directory):
    table, producer = client.table("shared"), client.producer()
    watch = table.watch(("python", 1))

    def respond(command, *words):
        if command == "send":
            for number in range(*words):
                producer.send("events", str(number), key="python")
        elif command == "flush":
            producer.flush()
        elif command == "write":
            table.put(("python", 1), {"n": words[0]}, if_version=table.get(("python", 1)).version)
            client.facts().transact([dlog.Fact.set("languages", "python", words[0] * 1e21)])
            (directory / "python.receipt").write_text(client.notarize(b"python").text)
        elif command == "watch":
            return str(watch.poll(PATIENCE_S, 1)[0].version)
        else:
            (language,) = words
            number = table.get((language, 1)).value["n"]
            receipt = (directory / f"{language}.receipt").read_text()
            dlog.verify(receipt, keys=client.log_keys("notary"), content=language.encode())
            facts = {fact.attribute: fact.value for fact in client.facts().entity("languages")}
            assert facts[language] == number * 1e21
            records = [each.value().decode() for each in client.consume("events") if each.key() == language.encode()]
            return " ".join([str(number), *records])
        return ""

    return respond


@contextlib.contextmanager
def external_peer(command, directory):
    variables = environment(XDG_CONFIG_HOME=directory, DLOG_PROFILE="cluster")
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "text": True}
    with subprocess.Popen(command, cwd=directory, env=variables, **pipes) as process:

        def respond(*words):
            print(*words, file=process.stdin, flush=True)
            assert select.select([process.stdout], [], [], 2 * PATIENCE_S)[0], f"{command[0]} hangs in {words}"
            line = process.stdout.readline()
            assert line, f"{command[0]} failed in {words}"
            return line.strip()

        try:
            yield respond
        finally:
            process.kill()


def create_topics(client):
    """Returns the node that leads the events."""
    client.execute("CREATE TABLE shared (who VARCHAR, id INT, n INT, PRIMARY KEY (who, id)) WITH (partitions = 3)")
    client.admin.create_topic("events", partitions=1)
    client.admin.create_topic("notary", partitions=1, settings={"verification": True})
    client.execute("CREATE FACTS facts")
    return eventually(lambda: client.admin.partitions("events")[0].leader, ignoring=dlog.NotFoundError)


@pytest.mark.full
def test_each_language_reads_what_the_others_wrote_through_a_failover(run, prefix, tmp_path):
    commands = [go_program(PEERS / "peer.go", tmp_path), java_program(PEERS / "Peer.java", tmp_path)]
    cpp = build(ROOT / "tests/sdk/cpp/programs", prefix)
    subprocess.run(["cmake", "--build", cpp, "--target", "peer"], check=True, timeout=PATIENCE_S)
    authority = Authority(tmp_path)
    login = {"user": "ann", "password": PASSWORD, "ca": authority.certificate, "timeout": PATIENCE_S}
    with contextlib.ExitStack() as stack:
        cluster = stack.enter_context(SecureCluster(tmp_path, settings=secure_settings(authority)))
        add_ann(run, cluster.nodes[1].data, tmp_path)
        connect = lambda: dlog.connect(**cluster.options(1), **login)  # noqa: E731
        with eventually(connect, ignoring=dlog.AuthenticationError) as client:
            leader = create_topics(client)
        for node in cluster.nodes.values():  # Each node knows the user once it knows the later topics.
            eventually(lambda node=node: run(BINARY, "topic", "list", "--bootstrap", node.bootstrap).count("facts"))
        options = cluster.options(leader)
        profile = ["--bootstrap", options["address"], "--ca", authority.certificate, "--user", "ann"]
        run(BINARY, "profile", "add", "cluster", *profile, XDG_CONFIG_HOME=str(tmp_path), DLOG_PASSWORD=PASSWORD)
        peers = [python_peer(stack.enter_context(dlog.connect(**options, **login)), tmp_path)]
        commands.append([cpp / "peer", options["address"], authority.certificate, "ann", PASSWORD])
        for command in commands:
            peers.append(stack.enter_context(external_peer(command, tmp_path)))

        def everyone(*words):
            return {respond(*words) for respond in peers}

        # In C++, a watch has no first entry for a missing key.
        assert {respond("watch") for respond in peers[:-1]} == {"-1"}
        for number, end in (1, 100), (2, 200):
            everyone("send", end - 100, end - 50)
            if number == 2:
                cluster.nodes[leader].kill()
            everyone("send", end - 50, end)
            everyone("flush")
            everyone("write", number)
            (version,) = everyone("watch")
            assert int(version) >= 0
            for language in "cpp", "python", "go", "java":
                assert everyone("read", language) == {" ".join(map(str, [number, *range(end)]))}

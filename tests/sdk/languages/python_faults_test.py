"""Bad input, security and failures: each has its documented error, and no call hangs."""

import asyncio
import ctypes
import dataclasses
import os
import select
import signal
import socket
import sys
from datetime import datetime

import dlog
import dlog.aio
import pytest
from certificates import Authority
from dlog.testing import Node
from node import BINARY, children_of, free_port, suspend
from secure_nodes import PASSWORD, SecureCluster, add_ann, secure_settings
from waiting import PATIENCE_S, eventually


def test_a_missing_listener_is_unavailable(node):
    nowhere = f"127.0.0.1:{free_port()}"
    with pytest.raises(dlog.UnavailableError, match=f"{nowhere}.*refused"):
        dlog.connect(nowhere, timeout=PATIENCE_S)
    with node.connect(postgres=nowhere, http=nowhere) as client:
        with pytest.raises(dlog.UnavailableError):
            client.execute("SELECT 1")
        with pytest.raises(dlog.UnavailableError):
            client.prove("topic", 0, 0)
    with node.connect(address=f"{nowhere},{node.address}", postgres=f"{nowhere},{node.postgres}") as client:
        assert client.query_sql("SELECT 1").scalar() == 1


def test_a_silent_listener_is_unavailable():
    with socket.create_server(("127.0.0.1", 0)) as server, pytest.raises(dlog.UnavailableError, match="no response"):
        dlog.connect(f"127.0.0.1:{server.getsockname()[1]}", timeout=1)


@pytest.mark.parametrize(
    "call",
    [
        lambda _: dlog.connect("localhost"),
        lambda _: dlog.connect(profile="../escape"),
        lambda _: dlog.connect(profile="no-such-profile"),
        lambda _: dlog.connect(user="ann"),
        lambda _: dlog.connect(user="ann", password=" x"),
        lambda _: dlog.connect(ca="no-such-file"),
        lambda _: dlog.connect(settings={"no.such.setting": 1}),
        lambda _: dlog.connect(postgres="https://127.0.0.1:5432"),
        lambda _: dlog._config.resolve("", {"ssl.ca.pem": "a certificate"}, True),
        lambda _: dlog.connect(log_keys=str(dlog._notes.PublicKey("witness", dlog._notes.WITNESS, bytes(32)))),
        lambda _: Node(program="no-such-program"),
        lambda client: client.produce("t", 7),
        lambda client: client.produce("t", "v", key=1.5),
        lambda client: client.produce("t", {"n": float("nan")}),
        lambda client: client.produce("t", "v", timestamp=datetime.fromisoformat("2026-01-01")),
        lambda client: client.consumer("t", start="middle"),
        lambda client: client.execute("BEGIN"),
        lambda client: client.execute("SET TimeZone = 'UTC'"),
        lambda client: client.execute("SELECT 1\0 WHERE false"),
        lambda client: client.query_sql("SELECT %s, %s", [1]),
        lambda client: client.query_sql("SELECT %s", ["\0"]),
        lambda client: client.execute("SELECT 1 AS a, 2 AS a").rows(),
        lambda client: client.notarize("a path or a text?"),
    ],
)
def test_an_invalid_argument_is_a_usage_error(client, call):
    with pytest.raises(dlog.UsageError):
        call(client)


def test_the_password_of_a_connection_url_is_not_shown():
    with pytest.raises(dlog.UsageError, match="HOST:PORT") as raised:
        dlog.connect("postgres://ann:hunter2@db:5432")
    assert "hunter2" not in str(raised.value)


def test_a_test_node_reports_why_it_cannot_start():
    with pytest.raises(dlog.UnavailableError, match="no-such-setting"):
        Node({"no.such.setting": 1}, program=BINARY)


def test_a_forked_child_gets_an_error_reconnects_and_exits_without_harming_the_parent(node, run, name):
    script = f"""if True:
        import dlog, os, signal, stat, sys
        with dlog.connect(**{node.options}, timeout={PATIENCE_S}) as client:
            client.produce("{name}", "parent")
            producer, consumer = client.producer(), client.consumer("{name}")
            result = client.query_sql("SELECT * FROM range(3000000)")
            with client.sql_transaction() as transaction:
                transaction.execute("INSERT INTO {name} (_value) VALUES ('sql')")
                if os.fork() == 0:
                    signal.alarm({PATIENCE_S})
                    assert not stat.S_ISSOCK(os.fstat(transaction._session.connection.fileno()).st_mode)
                    for call in (lambda: producer.send("t", "v"), lambda: client.execute("SELECT 1"), consumer.poll,
                                 client.admin.topics, result.rows):
                        try:
                            call()
                        except dlog.ForkError:
                            print("fork")
                    dlog.connect(**{node.options}).produce("{name}", "child")
                    sys.exit()
                print(os.wait()[1], len(result.to_arrow()))
            print(*sorted(next(consumer).value().decode() for _ in range(3)))"""
    assert run(sys.executable, "-c", script) == "fork\n" * 5 + "0 3000000\nchild parent sql\n"


def test_a_program_that_closes_nothing_flushes_and_exits(node, client, run, name):
    script = f"""if True:
        import dlog
        client = dlog.connect(**{node.options}, timeout={PATIENCE_S})
        client.produce("{name}", "first")
        streams = [client.consume("{name}"), client.consumer("{name}", group="{name}"),
                   client.stream_sql("SELECT _value FROM {name}"), iter(client.query_sql("FROM range(100000000)"))]
        list(map(next, streams))
        client.producer({{"linger.ms": 10000}}).send("{name}", "last")"""
    run(sys.executable, "-c", script)
    assert [record.value() for record in client.consume(name)] == [b"first", b"last"]


def test_a_test_node_that_is_not_closed_ends_with_its_program(run):
    script = f"""if True:
        from dlog.testing import Node
        node = Node(program="{BINARY}", timeout={PATIENCE_S})
        print(node.process.pid, node.directory)"""
    pid, directory = run(sys.executable, "-c", script).split()
    with pytest.raises(ProcessLookupError):
        os.kill(int(pid), signal.SIGKILL)
    assert not os.path.exists(directory)


def test_a_crash_makes_commits_unknown_and_reads_unavailable(own_node):
    client = own_node.connect(timeout=PATIENCE_S)
    client.execute("CREATE TABLE t (n INT); INSERT INTO t VALUES (1)")
    stream, result = client.stream_sql("SELECT * FROM t"), client.query_sql("SELECT * FROM range(1000000000000)")
    assert stream.poll(PATIENCE_S)
    with pytest.raises(dlog.OutcomeUnknownError, match="commit the transaction"), client.transaction() as records:
        records.send("other", "x")
        records.flush()
        with pytest.raises(dlog.OutcomeUnknownError), client.sql_transaction() as transaction:
            transaction.execute("INSERT INTO t VALUES (2)")
            client.execute("SELECT 'this leaves an idle connection in the pool'")
            # The engine holds the sockets, so it must be gone too.
            (pid,) = children_of(own_node.process.pid)
            engine = ctypes.CDLL(None).pidfd_open(pid, 0)  # Portable builds of Python lack os.pidfd_open.
            own_node.process.kill()
            own_node.process.wait()
            assert select.select([engine], [], [], PATIENCE_S)[0]
            os.close(engine)
        records._timeout = stream._timeout = 0.2  # Only now, so that a busy machine cannot fail the steps above.
    for call in (result.to_arrow, lambda: stream.poll(PATIENCE_S), lambda: client.execute("INSERT INTO t VALUES (3)")):
        with pytest.raises(dlog.UnavailableError):
            call()


@pytest.mark.full
@pytest.mark.parametrize("killed", [False, True], ids=["frozen", "killed"])
def test_no_call_waits_forever_for_a_failed_node(own_node, killed):
    def prepare():
        client = own_node.connect(timeout=3, query_timeout=3)
        client.produce("t", "x")
        client.query_sql("SELECT 1")
        return client, client.consumer("t")

    client, _reader = eventually(prepare, ignoring=(dlog.UnavailableError, dlog.OutcomeUnknownError))
    member = client.consumer(
        "t", group="g", settings={"session.timeout.ms": 1_800_000, "max.poll.interval.ms": 1_800_000}
    )
    records = member.poll(PATIENCE_S)
    for pid in (*children_of(own_node.process.pid), own_node.process.pid):
        suspend(pid)
    if killed:
        own_node.process.kill()
    for call in (lambda: client.produce("t", "y"), lambda: member.commit(records)):
        with pytest.raises(dlog.OutcomeUnknownError):
            call()
    assert member.poll(0) == []
    for call in (
        client.query_sql,
        client.stream_sql,
        client.table,
        client.log_keys,
        client.consumer,
        client.transactional_producer,
    ):
        with pytest.raises(dlog.UnavailableError):
            call("t")
    client.close()


@pytest.fixture(scope="module")
def secure(run, tmp_path_factory):
    """The options for a node that requires TLS and a password on all listeners."""
    authority = Authority(tmp_path_factory.mktemp("tls"))
    listeners = dict.fromkeys(["listen", "postgres", "http"], "sasl+tls://127.0.0.1:0")
    with Node(listeners | secure_settings(authority), program=BINARY, timeout=PATIENCE_S) as node:
        add_ann(run, node.directory / "data", authority.folder)
        yield node.options | {"user": "ann", "password": PASSWORD, "ca": authority.certificate, "timeout": PATIENCE_S}


@pytest.mark.parametrize("in_file", [False, True])
def test_a_cli_profile_secures_all_three_protocols(secure, run, tmp_path, monkeypatch, in_file):
    monkeypatch.setenv("XDG_CONFIG_HOME", str(tmp_path))
    options = ["--bootstrap", secure["address"], "--ca", secure["ca"], "--user", "ann"]
    options += ["--password-file", secure["ca"].with_name("password")] if in_file else []
    run(BINARY, "profile", "add", "prod", *options, DLOG_PASSWORD=PASSWORD)
    with dlog.connect(profile="prod") as client:
        assert client.notarize(b"x").value in [record.value() for record in client.consume("notary")]
        assert client.query_sql("SELECT current_user").scalar() == "ann"
        with client.postgres() as connection:
            assert connection.pgconn.ssl_in_use
    with pytest.raises(dlog.UsageError, match="password"):
        dlog.connect(profile="prod", user="bob")


def test_asyncio_connections_authenticate_over_tls_and_time_out(secure):
    async def main():
        async with await dlog.aio.connect(**secure) as client:
            assert await (await client.query_sql("SELECT current_user")).scalar() == "ann"
        async with await dlog.aio.connect(**secure, query_timeout=0.1) as client:
            with pytest.raises(dlog.UnavailableError, match="no response"):
                await client.query_sql(f"SELECT pg_sleep({PATIENCE_S})")

    asyncio.run(main())


@pytest.mark.parametrize("fault", ["password", "authority", "host name"])
def test_each_protocol_rejects_a_wrong_password_or_certificate(secure, tmp_path, fault):
    with dlog.connect(**secure) as client:
        listeners = {
            key: "{}:{}".format(*dlog._discovery.addresses(client._config, key)[0]) for key in ("postgres", "http")
        }
        config = dataclasses.replace(client._config, listeners=listeners)
    if fault == "password":
        config.settings["sasl.password"] = "hunter2"
    elif fault == "authority":
        config.settings["ssl.ca.location"] = str(Authority(tmp_path).certificate)
    else:
        renamed = {
            key: text.replace("127.0.0.1", "localhost")
            for key, text in (listeners | {"address": secure["address"]}).items()
        }
        config = dataclasses.replace(config, listeners=renamed)
        config.settings.update({"bootstrap.servers": renamed["address"], "broker.address.family": "v4"})
    # connect() stops at Kafka's rejection, so the other protocols are called directly.
    for call in (
        lambda: dlog.Client(config, None),
        lambda: dlog._discovery._describe(config, PATIENCE_S),
        lambda: dlog._sql.Session(dlog._resource.Resource(None), config),
        lambda: dlog._http.get_proof(config, "notary", 0, "keys"),
    ):
        with pytest.raises(dlog.AuthenticationError if fault == "password" else dlog.TlsError) as error:
            call()
        assert config.settings["sasl.password"] not in str(error.value)


@pytest.mark.full
def test_a_client_certificate_authenticates_on_all_three_protocols(tmp_path):
    authority = Authority(tmp_path)
    listeners = dict.fromkeys(["listen", "postgres", "http"], "tls://127.0.0.1:0")
    trust = {"ssl.truststore.location": authority.certificate, "ssl.client.auth": "requested"}
    settings = listeners | trust | secure_settings(authority) | {"super-users": "User:CN=ann"}
    with Node(settings, program=BINARY, timeout=PATIENCE_S) as node:
        ann, bob = (
            node.connect(ca=authority.certificate, timeout=PATIENCE_S, settings={"ssl.certificate.location": str(file)})
            for file in map(authority.issue, ["ann", "bob"])
        )
        ann.notarize(b"x")
        assert ann.query_sql("SELECT current_user").scalar() == "CN=ann"
        ann.execute('GRANT SELECT ON notary TO "User:CN=bob"')
        assert bob.prove("notary", 0, 0).value == dlog.blake3(b"x")
        assert len(list(bob.consume("notary"))) == 1
        with pytest.raises(dlog.PermissionDeniedError):
            bob.produce("notary", "x")


def test_a_producer_follows_a_split_with_only_the_privilege_to_write(secure, run):
    with dlog.connect(**secure) as ann:
        ann.admin.create_user("carl", PASSWORD)
        ann.admin.create_topic("ranged", partitions=1, settings={"partitioning": "range"})
        ann.execute("GRANT INSERT ON ranged TO carl, ann")
        split = [BINARY, "topic", "split", "ranged", "0", "-b", secure["address"]]
        split += ["-X", f"ssl.ca.location={secure['ca']}", "-X"]
        with dlog.connect(**secure | {"user": "carl"}) as carl:
            assert carl.produce("ranged", "before", "key").partition == 0
            run(*split, "sasl.username=carl", exit_code=1, DLOG_PASSWORD=PASSWORD)
            run(*split, "sasl.username=ann", DLOG_PASSWORD=PASSWORD)
            assert carl.produce("ranged", "after", "key").partition > 0
            assert carl.admin._ranges("ranged") is not None
            ann.execute("REVOKE ALL ON ranged FROM carl")
            assert carl.admin._ranges("ranged") is None


def test_a_user_can_do_only_what_was_granted(secure, run):
    with dlog.connect(**secure) as ann:
        ann.admin.create_user("bob", PASSWORD)
        ann.execute("CREATE TABLE stock (id INT PRIMARY KEY); INSERT INTO stock VALUES (1)")
        ann.admin.create_topic("inbox", settings={"verification": True})
        ann.execute("GRANT SELECT ON stock TO bob; GRANT INSERT ON inbox TO bob")
        with dlog.connect(**secure | {"user": "bob"}) as bob:
            assert [record.key() for record in bob.consume("stock")] == [b"1"]
            with pytest.raises(dlog.PermissionDeniedError, match="describe-configs"):
                bob.table("stock")
            login = [
                "--bootstrap",
                secure["address"],
                "-X",
                "sasl.username=ann",
                "-X",
                f"ssl.ca.location={secure['ca']}",
            ]
            rule = ["--allow", "bob", "--operation", "describe-configs", "--topic", "stock"]
            run(BINARY, "acl", "add", *rule, *login, DLOG_PASSWORD=PASSWORD)
            assert bob.table("stock").get(1).value == {"id": 1}
            for call in (
                lambda: bob.table("stock").put(2, {}),
                lambda: bob.query_sql("SELECT * FROM inbox"),
                lambda: list(bob.consume("notary")),
                lambda: bob.consumer("stock", group="g").poll(PATIENCE_S),
                lambda: bob.admin.delete_topic("stock"),
            ):
                with pytest.raises(dlog.PermissionDeniedError):
                    call()

            def await_briefly(*arguments):
                object.__setattr__(bob._config, "timeout", 1)  # Only now, so that a busy machine cannot fail the write.
                return dlog.Client._await_receipt(bob, *arguments)

            bob._await_receipt = await_briefly
            with pytest.raises(dlog.ReceiptUnavailableError) as error:
                bob.write_with_proof("inbox", "written")
        assert ann.prove(*error.value.position).value == b"written"
        ann.execute("GRANT SELECT ON stock TO ann; REVOKE ALL ON stock, inbox FROM bob")
        ann.admin.delete_user("bob")
    with pytest.raises(dlog.AuthenticationError):
        dlog.connect(**secure | {"user": "bob"})


@pytest.mark.full
def test_a_client_continues_through_a_failover_with_tls_and_scram(run, tmp_path):
    authority = Authority(tmp_path)
    login = {"user": "ann", "password": PASSWORD, "ca": authority.certificate, "timeout": PATIENCE_S}
    with SecureCluster(tmp_path, settings=secure_settings(authority)) as cluster:
        add_ann(run, cluster.nodes[1].data, tmp_path)
        with eventually(
            lambda: dlog.connect(**cluster.options(1), **login), ignoring=dlog.AuthenticationError
        ) as client:
            client.execute("CREATE TABLE t (id INT PRIMARY KEY, n INT) WITH (verification = true)")
            leader = eventually(lambda: client.admin.partitions("t")[0].leader, ignoring=dlog.NotFoundError)
        with dlog.connect(**cluster.options(leader), **login) as client:
            table, producer = client.table("t"), client.producer()
            watch = table.watch(1)
            for number in range(200):
                producer.send("t", {"n": number}, key=1)
                if number == 50:
                    producer.flush()
                if number == 100:
                    cluster.nodes[leader].kill()
            producer.flush()
            run(BINARY, "kv", "put", "t", "1", '{"n":200}', "--bootstrap", cluster.bootstrap)
            assert [watch.poll(PATIENCE_S, 1)[0].value for _ in range(202)] == [None, *({"n": n} for n in range(201))]
            assert table.get(1).value == {"id": 1, "n": 200}
            assert len(client.write_with_proof("t", {"n": 7}, key=2).witnesses) == 2
            assert run(BINARY, "kv", "get", "t", "2", "--bootstrap", cluster.bootstrap) == '{"id":2,"n":7}\n'

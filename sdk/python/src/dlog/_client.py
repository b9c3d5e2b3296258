"""The entry point: one client for the Kafka, PostgreSQL and HTTP listeners of a cluster."""

import contextlib
import functools
import heapq
import inspect
import itertools
import os
import time
import uuid
import weakref
from collections.abc import Callable, Generator, Iterable, Iterator, Mapping, Sequence
from datetime import datetime
from typing import TYPE_CHECKING, Any

import psycopg
import pyarrow as pa
from confluent_kafka import KafkaException

from . import _coordination, _discovery, errors
from ._admin import Admin, Start
from ._columns import Decimals, SqlType
from ._config import Config, resolve
from ._consumer import Consumer, Record
from ._coordination import Counter, Leases
from ._encoding import Key, Value, encode_value, key_bytes, to_json
from ._facts import Fact, FactChange, Facts
from ._frames import Columns, Frame
from ._http import get_proof
from ._notes import fields
from ._parameters import Parameters
from ._producer import Headers, Position, Producer, TransactionalProducer, Writer, encode_headers
from ._ranges import Follower
from ._receipt import Content, Keys, Receipt, checkpoint_of, digest, open_checkpoint, parse_trust, verify
from ._resource import WAKE_INTERVAL_S, Pool, Resource
from ._result import Result
from ._sql import Isolation, Retries, Session, SqlTransaction, literal, open_connection, time_arguments
from ._subscription import Subscription
from ._table import Table
from ._terms import Term
from ._tree import Tree, VerifiedLog, marker_leaves, record_leaves

if TYPE_CHECKING:
    import polars

    from .actors import Actor, ActorRef, Host
    from .actors._caller import Caller
    from .tensors import Dataset
    from .tensors._connection import Connection

_MARKER_POLL_INTERVAL_S = 0.005


def connect(
    address: str | None = None,
    *,
    profile: str | None = None,
    postgres: str | None = None,
    http: str | None = None,
    user: str | None = None,
    password: str | None = None,
    tls: bool = False,
    ca: str | os.PathLike[str] | None = None,
    log_keys: Keys = None,
    timeout: float = 30,
    query_timeout: float = 600,
    record_time: bool = False,
    settings: Mapping[str, Any] | None = None,
) -> Client:
    """Connects to a cluster and authenticates. The PostgreSQL and HTTP listeners are discovered on first use.

    Args:
        address: Kafka listeners as "HOST:PORT,...". Defaults to the profile, DLOG_BOOTSTRAP, then 127.0.0.1:9092.
        profile: A profile saved by `dlog profile add`. Defaults to DLOG_PROFILE; "" selects none.
        postgres: PostgreSQL listeners. Defaults to those that the cluster advertises.
        http: HTTP listeners, with an optional scheme. Defaults to those that the cluster advertises.
        user: The user for SCRAM authentication.
        password: Defaults to the profile, then DLOG_PASSWORD.
        tls: Encrypts all three protocols, and verifies certificates and host names.
        ca: A PEM file with the trusted certificate authorities. Implies `tls`.
        log_keys: The keys that must have signed each fetched receipt, as in `verify`.
        timeout: Seconds to wait for a connection, a record's acknowledgement, a lookup or an admin request.
        query_timeout: Seconds to wait for a statement, or for the next batch of its result.
        record_time: Time travel compares with record timestamps instead of commit timestamps, for imported history.
        settings: Additional librdkafka settings.
    """
    named = {"bootstrap.servers": address, "sasl.username": user, "sasl.password": password, "ssl.ca.location": ca}
    given = {**(settings or {}), **{name: str(value) for name, value in named.items() if value is not None}}
    listeners = {"postgres": postgres, "http": http}
    return Client(Config(resolve(profile, given, tls), listeners, timeout, query_timeout, record_time), log_keys)


class Client(Resource):
    """A thread-safe client, created by `connect`. Closing it closes its producers, consumers and subscriptions."""

    def __init__(self, config: Config, log_keys: Keys) -> None:
        super().__init__(None)
        if log_keys is not None and not parse_trust(log_keys).logs:
            raise errors.UsageError("log_keys lists only witnesses, so any key could sign for the log; add its key")
        self._config = config
        self._log_keys = log_keys
        self._producers: set[Producer] = set()
        self._callers: dict[str, Caller] = {}  # By reply topic.
        self._datasets: Connection | None = None
        self._sessions = Pool(self, lambda: Session(self, config))
        # A query cannot write, so it is always safe to abandon or retry.
        self._readers = Pool(self, lambda: Session(self, config, read_only=True))
        self._writers = Pool(self, lambda: Writer(self, config, {}, self.admin._ranges))
        self._table_writers = Pool(self, lambda: Writer(self, config, {"allow.auto.create.topics": False}))
        self._transactions = self._transaction_pool({})
        self._single_transactions = self._transaction_pool({"delivery.report.only.error": False})
        self.admin = Admin(self, config, self._sessions)
        try:
            with self._writers.borrow() as writer:
                config.known.cluster_id = writer.wait_until_connected(config.bootstrap)
        except BaseException:
            self.close()
            raise
        config.known.find_brokers = weakref.WeakMethod(self._find_brokers)

    def _find_brokers(self, timeout: float) -> list[str]:
        """The connection that `connect` opened knows the other nodes, even if the bootstrap node has failed."""
        with self._writers.borrow() as writer, contextlib.suppress(KafkaException):
            brokers = writer.kafka.list_topics(timeout=timeout).brokers.values()
            return [
                f"[{each.host}]:{each.port}" if ":" in each.host else f"{each.host}:{each.port}" for each in brokers
            ]
        return []

    def _transaction_pool(self, settings: Mapping[str, Any]) -> Pool[TransactionalProducer]:
        # A tenant's user has access only to names with its own prefix.
        tenant, dots, _ = self._config.settings.get("sasl.username", "").partition("..")
        prefix = tenant + dots if dots else ""
        return Pool(self, lambda: self.transactional_producer(f"{prefix}dlog-python-{uuid.uuid4()}", settings))

    def __repr__(self) -> str:
        return f"<dlog.Client {self._config.bootstrap}>"

    # Records

    def produce(
        self,
        topic: str,
        value: Value,
        key: Key | bytes | None = None,
        *,
        headers: Headers | None = None,
        partition: int | None = None,
        timestamp: datetime | None = None,
    ) -> Position:
        """Writes one record and waits for its acknowledgement. A mapping is written as JSON."""
        with self._writers.borrow() as writer:
            return writer.write(topic, value, key, headers=headers, partition=partition, timestamp=timestamp)

    def produce_transactional(
        self, topic: str, value: Value, key: Key | bytes | None = None, *, headers: Headers | None = None
    ) -> Position:
        """Writes one record in a transaction of its own. Use `transaction` for several.

        On return, consumers see the record, unless an earlier transaction in its partition holds them up.
        """
        with self._single_transactions.borrow() as producer:
            with producer.transaction():
                producer.send(topic, value, key, headers=headers)
            record, producer._reports.delivered = producer._reports.delivered, None
        position = Position(topic, record.partition(), record.offset())
        # The node writes the commit marker after its response. The record is committed even if this wait fails.
        deadline = time.monotonic() + self._config.timeout
        with contextlib.suppress(errors.Error):
            while self.admin.offsets(topic).get(position.partition) == position.offset and time.monotonic() < deadline:
                time.sleep(_MARKER_POLL_INTERVAL_S)
        return position

    def producer(self, settings: Mapping[str, Any] | None = None) -> Producer:
        """Returns a batching producer. `settings` are librdkafka's, such as `compression.type`."""
        producer = Producer(self, self._config, settings or {}, self.admin._ranges)
        # The reference lets close() flush a producer that the caller has dropped.
        self._producers -= {each for each in self._producers.copy() if each._closed}
        self._producers.add(producer)
        return producer

    def transactional_producer(
        self, transactional_id: str, settings: Mapping[str, Any] | None = None
    ) -> TransactionalProducer:
        """Returns a producer that takes over the ID, and aborts any transaction that its predecessor left open."""
        return TransactionalProducer(self, self._config, transactional_id, settings or {}, self.admin._ranges)

    @contextlib.contextmanager
    def transaction(self) -> Iterator[TransactionalProducer]:
        """Writes the block's records atomically, with a transactional ID that starts with "dlog-python-"."""
        with self._transactions.borrow() as producer, producer.transaction():
            yield producer

    def consumer(
        self,
        topics: str | Sequence[str],
        *,
        group: str | None = None,
        start: Start | Mapping[int, int] = "beginning",
        settings: Mapping[str, Any] | None = None,
    ) -> Consumer:
        """Follows topics from "beginning", "end", a time, or a mapping of partitions to offsets.

        Members of a `group` share the partitions, and use `start` only where the group has no valid offset. Without
        a group, the consumer reads the partitions that exist now. With partitioning=range, it also follows splits and
        merges, and a group cannot start at "end".
        """
        names = [topics] if isinstance(topics, str) else topics
        if group and start not in ("beginning", "end"):
            raise errors.UsageError('a group starts at "beginning" or "end"; move it with `dlog group reset`')
        if group and start == "end" and any(map(self.admin._ranges, names)):
            raise errors.UsageError('with partitioning=range, a group starts at "beginning"; see `dlog group reset`')
        reset = {"auto.offset.reset": start} if group else {}
        with contextlib.ExitStack() as on_failure:
            consumer = on_failure.enter_context(Consumer(self, self._config, group, {**reset, **(settings or {})}))
            if group:
                consumer._subscribe(names)
            else:
                for name in names:
                    # The layout is read first, so that it names each parent that may grow past its start.
                    ranges, starts = self.admin._ranges(name), self._start_offsets(name, start)
                    if ranges is None:
                        consumer._assign(name, starts)
                        continue
                    refresh = functools.partial(self.admin._ranges, name, 1)
                    consumer._followers[name] = Follower(
                        ranges, starts, refresh, is_whole=not isinstance(start, Mapping)
                    )
            on_failure.pop_all()
        return consumer

    def _start_offsets(self, topic: str, start: Start | Mapping[int, int]) -> Mapping[int, int]:
        if not isinstance(start, Mapping):
            return self.admin.offsets(topic, start)
        if missing := start.keys() - {partition.id for partition in self.admin.partitions(topic)}:
            raise errors.NotFoundError(f"topic {topic!r} has no partition {min(missing)}")
        return start

    def consume(self, topic: str, *, start: Start | Mapping[int, int] = "beginning") -> Iterator[Record]:
        """Yields the records that are committed when iteration begins, and then ends. Each partition is in order.

        With partitioning=range, parents precede their children.
        """
        ranges, starts, ends = self.admin._ranges(topic), self._start_offsets(topic, start), self.admin.offsets(topic)
        for generation in ranges.generations(starts) if ranges else [starts]:
            yield from self._consume(topic, generation, ends, "read_committed")

    def _consume(
        self, topic: str, starts: Mapping[int, int], ends: Mapping[int, int], isolation: str
    ) -> Iterator[Record]:
        unread = {partition: offset for partition, offset in starts.items() if offset < ends[partition]}
        settings = {"enable.partition.eof": True, "fetch.wait.max.ms": 10, "isolation.level": isolation}
        with Consumer(self, self._config, None, settings) as consumer:
            consumer._assign(topic, unread)
            deadline = time.monotonic() + self._config.timeout
            # The last offset may be a transaction marker, so the end of a partition is also detected by its EOF event.
            while unread.keys() - consumer._at_end:
                records: list[Any] = consumer.poll(WAKE_INTERVAL_S)
                for record in records:
                    remaining = ends[record.partition()] - record.offset()
                    if remaining <= 1:
                        unread.pop(record.partition(), None)
                    if remaining > 0:
                        yield record
                        deadline = time.monotonic() + self._config.timeout
                if time.monotonic() > deadline:
                    raise errors.UnavailableError(f"timed out reading partitions {sorted(unread)} of {topic!r}")

    def consume_from_timestamp(self, topic: str, timestamp: datetime, limit: int) -> list[Record]:
        """Returns up to `limit` committed records, from each partition's first record at or after `timestamp`.

        The partitions are merged by timestamp, and each keeps its order. It does not wait for new records.
        """
        if limit < 0:
            raise errors.UsageError(f"limit must not be negative, but is {limit}")
        earliest: list[Record] = []
        for partition, offset in sorted(self.admin.offsets(topic, timestamp).items()):
            records = self.consume(topic, start={partition: offset})
            merged = heapq.merge(earliest, records, key=lambda record: record.timestamp()[1])
            earliest = list(itertools.islice(merged, limit))
        return earliest

    def table(self, name: str) -> Table:
        """Opens a table with a PRIMARY KEY, or another compacted topic, as a key-value store."""
        return Table(self, name)

    def facts(self, name: str = "facts") -> Facts:
        """Returns a table of facts, which its first transaction creates."""
        return Facts(self, name)

    def transact(self, changes: Iterable[FactChange]) -> None:
        """Applies all changes to the default table of facts, or none. See `Facts.transact`."""
        self.facts().transact(changes)

    def entity_at(self, entity: str | Term, at: datetime) -> list[Fact]:
        """Returns what the default table of facts knew about an entity at a time. See `Facts.entity`."""
        return self.facts().entity(entity, at=at)

    def history(self, entity: str | Term, attribute: str) -> list[Fact]:
        """Returns each change of an attribute in the default table of facts. See `Facts.history`."""
        return self.facts().history(entity, attribute)

    def dataset(
        self, name: str, *, bucket: str | None = None, create: bool = True, chunk_bytes_max: int = 128 << 20
    ) -> Dataset:
        """Opens a dataset of versioned Zarr arrays. It needs the extra `tensors`.

        Args:
            name: Up to 50 lowercase letters, digits, "_", "-" and ".". Its topics start with "NAME.".
            bucket: A URI for `pyarrow.fs`, such as "s3://bucket/prefix", if the chunks are not kept in a topic.
            create: Creates a missing dataset, instead of raising NotFoundError.
            chunk_bytes_max: The largest chunk or shard that this handle reads or writes, compressed. At most 2 GiB.
        """
        from .tensors import Dataset

        return Dataset(self, name, bucket, create, chunk_bytes_max)

    # Actors

    def actor(self, type: str, key: str, *, max_lag: int | None = None, reply_to: str | None = None) -> ActorRef:
        """Returns a reference to the actor with this key, which always exists. It sends no request.

        With `max_lag`, sending waits while the actor's shard is that many offsets behind the end of its mailbox.
        `reply_to` is an existing topic "TYPE.replies.NAME" to use instead of the shared "TYPE.replies".
        """
        from .actors import ActorRef

        return ActorRef(self, type, key, max_lag, reply_to)

    def host(
        self,
        actor: type[Actor],
        name: str,
        *,
        partitions: int | None = None,
        host_id: str | None = None,
        session_timeout: float = 6,
        concurrency: int = 32,
        actors_max: int = 10_000,
        idle_timeout: float = 60,
    ) -> Host:
        """Runs actors in background threads until the host or the client is closed. It creates what is missing.

        Args:
            actor: A subclass of `dlog.actors.Actor`.
            name: The actor type, which is also the name of its mailbox topic.
            partitions: The number of shards of a new type, 8 by default. An existing type must have this number.
            host_id: The name in the table TYPE_shards. Defaults to "HOSTNAME:PID".
            session_timeout: Seconds after which the shards of an unresponsive host move to others.
            concurrency: The most handlers that run at once in each shard.
            actors_max: The most actors that each shard keeps in memory, apart from those with work to do.
            idle_timeout: Seconds after which an unused actor leaves memory.
        """
        from .actors._host import Host, Options

        options = Options(partitions, host_id, session_timeout, concurrency, actors_max, idle_timeout)
        return Host(self, actor, name, options)

    # Coordination

    def counter(self, name: str) -> Counter:
        """Returns a counter on the SQL sequence `name`, without contacting a node."""
        return Counter(self, name)

    def snowflake_ids(self, count: int = 1) -> list[int]:
        """Returns 1 to 65,536 unique, increasing 64-bit ids.

        Raises `RequestError` with the code 55D01 if the node's clock is far behind, or 55D02 if another node has its
        generator id.
        """
        return _coordination.snowflake_ids(self, count)

    def timestamps(self, count: int = 1, *, after: int = 0) -> range:
        """Returns unique timestamps of the transactions' clock, in nanoseconds since 1970.

        They are greater than `after`, which may come from any node. It has the errors of `snowflake_ids`.
        """
        return _coordination.timestamps(self, count, after)

    def leases(self, table: str = "dlog_leases") -> Leases:
        """Returns the leases, locks and elections of a table, without contacting a node."""
        return Leases(self, table)

    # Queries

    def query_sql(self, query: str, parameters: Parameters = None) -> Result:
        """Runs a read-only query and streams its result as Arrow. Placeholders are `%s` or `%(name)s`."""
        types: list[SqlType] = []

        def batches() -> Generator[pa.RecordBatch]:
            with self._readers.borrow() as session:
                yield from session.read_arrow(query, parameters, types)

        return Result(batches(), types)

    def execute(self, statement: str, parameters: Parameters = None) -> Result:
        """Runs and commits any statement. The result has its `rowcount`, and the rows of RETURNING."""
        with self._sessions.borrow() as session:
            return session.execute(statement, parameters)

    def _look_up(self, query: str, *parameters: object) -> list[Any]:
        with self._readers.borrow() as session:
            try:
                return session.look_up(query, *parameters)
            except errors.UnavailableError:
                if not session.connection.broken:
                    raise
        # A pooled connection looks usable for a moment after its node has died.
        self._readers.clear()
        with self._readers.borrow() as session:
            return session.look_up(query, *parameters)

    @contextlib.contextmanager
    def sql_transaction(self, *, isolation: Isolation = "repeatable read") -> Iterator[SqlTransaction]:
        """Commits at the end of the block, or rolls back on an exception. See also `run_sql_transaction`."""
        with self._sessions.borrow() as session, session.transaction(isolation) as transaction:
            yield transaction

    def run_sql_transaction[T](
        self,
        function: Callable[[SqlTransaction], T],
        *,
        isolation: Isolation = "repeatable read",
        timeout: float | None = None,
    ) -> T:
        """Calls `function` in a transaction, commits, and returns its result.

        After a serialization failure or a deadlock it calls `function` again, which must therefore have no other
        effects. No attempt starts after `timeout` seconds, by default the client's. No other error is retried.
        """
        retries = Retries(self._config.timeout if timeout is None else timeout)
        while True:
            try:
                with self.sql_transaction(isolation=isolation) as transaction:
                    if inspect.iscoroutine(result := function(transaction)):
                        result.close()
                        raise errors.UsageError("an `async def` function needs the client of dlog.aio")
                    return result
            except errors.ConflictError as error:
                time.sleep(retries.pause_after(error))

    def postgres(self) -> psycopg.Connection[Any]:
        """Opens a plain psycopg connection in autocommit mode. The caller must close it."""
        self._check()
        return open_connection(psycopg.Connection, self._config)

    def query_cypher(
        self,
        query: str,
        parameters: Mapping[str, Any] | None = None,
        *,
        graph: str = "graph",
        at: datetime | None = None,
    ) -> Result:
        """Queries or changes a graph in openCypher. Placeholders are `$name`."""
        arguments = ", ".join(map(literal, (graph, query, to_json(parameters or {}))))
        return self.execute(f"{'CALL' if at is None else 'SELECT * FROM'} cypher({arguments}{time_arguments(at=at)})")

    def query_sparql(
        self, query: str, *, facts: str = "facts", at: datetime | None = None, valid_at: datetime | None = None
    ) -> Result:
        """Runs a SPARQL query or update. Values have the types of `Fact.value`.

        In a DataFrame, a column with IRIs or mixed types has terms in N-Triples syntax.
        """
        options = time_arguments(at=at, valid_at=valid_at)
        result = self.execute(f"CALL sparql({literal(facts)}, {literal(query)}, terms => true{options})")
        return result._with_decoded_terms() if result.columns else result

    def stream_sql(self, query: str, parameters: Parameters = None, *, resume: str | None = None) -> Subscription:
        """Subscribes to the rows of a query and their changes. An invalid query fails at the first read.

        The subscription has started when this returns.
        `resume` is a token of the same query and parameters. Only the changes after it are then returned.
        """
        return Subscription(self, self._config, query, parameters, resume)

    def scan(
        self, topic: str, *, at: datetime | None = None, metadata: bool = False, decimals: Decimals = "declared"
    ) -> polars.LazyFrame:
        """Returns a Polars LazyFrame whose column selection, filters and limit run on the node.

        `metadata` adds the columns _partition, _offset, _timestamp and _key, or _row_id in a table with row ids.
        `decimals` works as in `Result.to_polars`.
        """
        from ._scan import scan

        return scan(self.query_sql, topic, at, metadata, decimals)

    def write(self, topic: str, frame: Frame, *, key: Columns = None) -> int:
        """Appends all rows of a frame or none, and returns their number. A missing topic is created as a table.

        Args:
            topic: Its columns are matched by name. A value that does not fit its column is a RequestError.
            frame: A Polars DataFrame or LazyFrame, a pandas DataFrame, a Result, any other object with
                `__arrow_c_stream__`, or a list of dictionaries. A dictionary in a cell is a JSON document, unless its
                column is a STRUCT or a MAP.
            key: The primary key of a new table. An existing table must have this key. A duplicate fails the write.

        Raises OutcomeUnknownError if the commit was not acknowledged. After any other error, nothing is written.
        """
        with self._sessions.borrow() as session:
            return session.write(topic, frame, key)

    # Proofs

    def log_keys(self, topic: str, partition: int = 0) -> str:
        """Returns the log's key chain as the node reports it. Store it to verify later receipts."""
        self._check()
        return get_proof(self._config, topic, partition, "keys").decode()

    def prove(self, topic: str, partition: int, offset: int, *, content: Content | None = None) -> Receipt:
        """Fetches and verifies the receipt of a record. `content` works as in `verify`."""
        self._check()
        text = get_proof(self._config, topic, partition, f"receipt/{offset}")
        receipt = verify(text, keys=self._log_keys, content=content)
        # A log is named CLUSTER/TOPIC/PARTITION/TOPIC_ID.
        if receipt.offset != offset or receipt.log.split("/")[1:3] != [topic, str(partition)]:
            raise errors.VerificationError(
                f"requested a receipt for {topic}:{partition}@{offset}, but got {receipt.log}@{receipt.offset}"
            )
        return receipt

    def _signed_tree(self, topic: str, partition: int, size: int, keys: Keys) -> Tree:
        """Waits for a checkpoint of `size` leaves from any node. Only the leader can tell a lag from a truncation."""
        attempt = 0

        def fetch(resource: str) -> bytes:
            self._check()
            return get_proof(self._config, topic, partition, resource, attempt)

        deadline = time.monotonic() + self._config.timeout
        while True:
            checkpoint = open_checkpoint(fetch("checkpoint"), fetch("keys"), keys)
            if checkpoint.origin.split("/")[1:3] != [topic, str(partition)]:
                raise errors.VerificationError(f"requested the log {topic}:{partition}, but got {checkpoint.origin}")
            if checkpoint.size >= size:
                return Tree(checkpoint, fetch)
            if time.monotonic() > deadline:
                if self.admin._high_watermark(topic, partition) < size:
                    raise errors.VerificationError(f"{checkpoint.origin} has been truncated: it had {size} offsets")
                raise errors.UnavailableError(f"a replica of {topic!r} lags at offset {checkpoint.size} of {size}")
            attempt += 1
            time.sleep(WAKE_INTERVAL_S)

    def verify_record(self, receipt: Receipt | str, *, content: Content | None = None) -> Receipt:
        """Verifies a receipt, and that its log has only been appended to since, or raises VerificationError.

        It compares hashes, so it also works after the record was deleted. `content` works as in `verify`.
        """
        if isinstance(receipt, Receipt):
            content = receipt.value if content is None else content
            receipt = receipt.text
        proven = verify(receipt, keys=self._log_keys, content=content)
        topic, partition = fields(r"[^/]+/([^/]+)/([0-9]{1,9})/[^/]+", proven.log, "log name")
        older = checkpoint_of(proven)
        # The node must not choose the key.
        if not self._signed_tree(topic, int(partition), older.size, self._log_keys or proven.signer).extends(older):
            raise errors.VerificationError(f"{proven.log} has been replaced or rewritten since the receipt")
        return proven

    def verify_log(
        self, topic: str, start: int = 0, end: int | None = None, *, partition: int | None = None
    ) -> VerifiedLog:
        """Reads the offsets from `start` to before `end`, and raises VerificationError if a record was modified.

        `end` defaults to the end of the log. `partition` is required if the topic has several.
        """
        self._require_provable(topic)
        firsts = self.admin.offsets(topic, "beginning")
        if partition is None and len(firsts) > 1:
            raise errors.UsageError(f"{topic!r} has {len(firsts)} partitions; verify each with partition=")
        if (partition := partition or 0) not in firsts:
            raise errors.NotFoundError(f"topic {topic!r} has no partition {partition}")
        tree = self._signed_tree(topic, partition, self.admin._high_watermark(topic, partition), self._log_keys)
        signed = tree.checkpoint
        end = signed.size if end is None else end
        if not 0 <= start <= end <= signed.size:
            raise errors.UsageError(f"cannot verify the offsets {start} to {end}: the log has {signed.size}")
        first = max(start, firsts[partition])
        records = self._consume(topic, {partition: first}, {partition: end}, "read_uncommitted")
        count = tree.compare(record_leaves(records), first)
        if count < end - first:
            count += tree.compare(marker_leaves(tree.fetch, first, end), first)
        trusted = self._log_keys is not None
        return VerifiedLog(signed.origin, signed.size, count, end - start - count, trusted, signed.time_ms)

    def write_with_proof(
        self, topic: str, value: Value, key: Key | bytes | None = None, *, headers: Headers | None = None
    ) -> Receipt:
        """Writes a record to a topic with verification=true, and verifies that the receipt proves this record."""
        self._require_provable(topic)
        data, key_data = encode_value(value), None if key is None else key_bytes(key)
        receipt = self._await_receipt(self.produce(topic, data, key_data, headers=headers), data)
        sent_headers = [(name.encode(), header) for name, header in encode_headers(headers)]
        if (receipt.key, receipt.value, receipt.headers, receipt.is_control) != (key_data, data, sent_headers, False):
            raise errors.VerificationError(f"{receipt.log}@{receipt.offset} differs from the record that was written")
        return receipt

    def _require_provable(self, topic: str) -> None:
        """Fails early if the records that clients see are known to have no proofs."""
        _discovery.addresses(self._config, "http")
        with contextlib.suppress(errors.PermissionDeniedError):
            settings = self.admin.settings(topic)
            if settings.get("verification") != "true":
                raise errors.UsageError(f"{topic!r} has no receipts; create the topic with verification=true")
            if settings.get("encryption") == "per-key":
                raise errors.UsageError(f"receipts of {topic!r} prove only ciphertext; use prove() or `dlog audit`")

    def _await_receipt(self, position: Position, value: bytes | None) -> Receipt:
        deadline = time.monotonic() + self._config.timeout
        while True:
            try:
                return self.prove(*position, content=value)
            except errors.VerificationError:
                raise
            except errors.Error as error:
                # A follower learns of the commit a moment after the producer does.
                if not isinstance(error, errors.NotFoundError | errors.UnavailableError) or time.monotonic() > deadline:
                    failure = errors.ReceiptUnavailableError(f"wrote {position}, but {error}", error.code)
                    failure.position = position
                    raise failure from error
            time.sleep(WAKE_INTERVAL_S)

    def notarize(self, content: Content, *, topic: str = "notary") -> Receipt:
        """Proves that bytes, or the file at a path, exist now. Only their BLAKE3 hash leaves this process."""
        content_hash = digest(content)
        with contextlib.suppress(errors.PermissionDeniedError):  # Writing to an existing topic may still be allowed.
            self.admin.create_topic(
                topic, partitions=1, settings={"verification": True, "retention.ms": -1}, exist_ok=True
            )
        return self.write_with_proof(topic, content_hash)

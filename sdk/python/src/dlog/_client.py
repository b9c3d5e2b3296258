"""The entry point: one client for the Kafka, PostgreSQL and HTTP listeners of a cluster."""

import contextlib
import os
import time
import uuid
from collections.abc import Generator, Iterator, Mapping, Sequence
from datetime import datetime
from typing import TYPE_CHECKING, Any

import psycopg
import pyarrow as pa

from . import errors
from ._admin import Admin, Start
from ._config import Config, resolve
from ._consumer import Consumer, Record
from ._encoding import Key, Value, encode_value, key_bytes, to_json
from ._facts import Facts
from ._http import get_proof
from ._producer import Headers, Position, Producer, TransactionalProducer, Writer, encode_headers
from ._receipt import Content, Keys, Receipt, digest, parse_trust, verify
from ._resource import WAKE_INTERVAL_S, Pool, Resource
from ._result import Result
from ._sql import Parameters, Session, SqlTransaction, literal, open_connection
from ._subscription import Subscription
from ._table import Table

if TYPE_CHECKING:
    import polars

    from .tensors import Dataset
    from .tensors._connection import Connection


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
) -> "Client":
    """Connects to a cluster and authenticates. The PostgreSQL and HTTP listeners are contacted on first use.

    Args:
        address: Kafka listeners as "HOST:PORT,...". Defaults to the profile, DLOG_BOOTSTRAP, then 127.0.0.1:9092.
        profile: A profile saved by `dlog profile add`. Defaults to DLOG_PROFILE; "" selects none.
        postgres: PostgreSQL listeners. Defaults to port 5432 of the hosts whose Kafka port is 9092 or 9093.
        http: HTTP listeners, with an optional scheme. Defaults to port 9644 of those hosts.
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


def _time_arguments(**times: datetime | None) -> str:
    return "".join(f", {name} => {literal(moment)}" for name, moment in times.items() if moment is not None)


class Client(Resource):
    """A thread-safe client, created by `connect`. Closing it closes its producers, consumers and subscriptions."""

    def __init__(self, config: Config, log_keys: Keys) -> None:
        super().__init__(None)
        if log_keys is not None and not parse_trust(log_keys).logs:
            raise errors.UsageError("log_keys lists only witnesses, so any key could sign for the log; add its key")
        self._config = config
        self._log_keys = log_keys
        self._producers: set[Producer] = set()
        self._datasets: Connection | None = None
        self._sessions = Pool(self, lambda: Session(self, config))
        # A query cannot write, so it is always safe to abandon or retry.
        self._readers = Pool(self, lambda: Session(self, config, read_only=True))
        self._writers = Pool(self, lambda: Writer(self, config, {}))
        self._table_writers = Pool(self, lambda: Writer(self, config, {"allow.auto.create.topics": False}))
        self._transactions = Pool(self, lambda: self.transactional_producer(f"dlog-python-{uuid.uuid4()}"))
        self.admin = Admin(self, config, self._sessions)
        try:
            with self._writers.borrow() as writer:
                writer.wait_until_connected(config.bootstrap)
        except BaseException:
            self.close()
            raise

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

    def producer(self, settings: Mapping[str, Any] | None = None) -> Producer:
        """Returns a batching producer. `settings` are librdkafka's, such as `compression.type`."""
        producer = Producer(self, self._config, settings or {})
        # The reference lets close() flush a producer that the caller has dropped.
        self._producers -= {each for each in self._producers.copy() if each._closed}
        self._producers.add(producer)
        return producer

    def transactional_producer(
        self, transactional_id: str, settings: Mapping[str, Any] | None = None
    ) -> TransactionalProducer:
        """Returns a producer that takes over the ID, and aborts any transaction that its predecessor left open."""
        return TransactionalProducer(self, self._config, transactional_id, settings or {})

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
        a group, the consumer reads the partitions that exist now.
        """
        names = [topics] if isinstance(topics, str) else topics
        if group and start not in ("beginning", "end"):
            raise errors.UsageError('a group starts at "beginning" or "end"; move it with `dlog group reset`')
        reset = {"auto.offset.reset": start} if group else {}
        with contextlib.ExitStack() as on_failure:
            consumer = on_failure.enter_context(Consumer(self, self._config, group, {**reset, **(settings or {})}))
            if group:
                consumer._subscribe(names)
            else:
                for name in names:
                    consumer._assign(name, self._start_offsets(name, start))
            on_failure.pop_all()
        return consumer

    def _start_offsets(self, topic: str, start: Start | Mapping[int, int]) -> Mapping[int, int]:
        if not isinstance(start, Mapping):
            return self.admin.offsets(topic, start)
        if missing := start.keys() - {partition.id for partition in self.admin.partitions(topic)}:
            raise errors.NotFoundError(f"topic {topic!r} has no partition {min(missing)}")
        return start

    def consume(self, topic: str, *, start: Start | Mapping[int, int] = "beginning") -> Iterator[Record]:
        """Yields the records that are committed when iteration begins, and then ends. Each partition is in order."""
        starts, ends = self._start_offsets(topic, start), self.admin.offsets(topic)
        unread = {partition: offset for partition, offset in starts.items() if offset < ends[partition]}
        with Consumer(self, self._config, None, {"enable.partition.eof": True, "fetch.wait.max.ms": 10}) as consumer:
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

    def table(self, name: str) -> Table:
        """Opens a table with a PRIMARY KEY, or another compacted topic, as a key-value store."""
        return Table(self, name)

    def facts(self, name: str = "facts") -> Facts:
        """Returns a table of facts, which its first transaction creates."""
        return Facts(self, name)

    def dataset(
        self, name: str, *, bucket: str | None = None, create: bool = True, chunk_bytes_max: int = 128 << 20
    ) -> "Dataset":
        """Opens a dataset of versioned Zarr arrays. It needs the extra `tensors`.

        Args:
            name: Up to 50 lowercase letters, digits, "_", "-" and ".". Its topics start with "NAME.".
            bucket: A URI for `pyarrow.fs`, such as "s3://bucket/prefix", if the chunks are not kept in a topic.
            create: Creates a missing dataset, instead of raising NotFoundError.
            chunk_bytes_max: The largest chunk or shard that this handle reads or writes, compressed. At most 2 GiB.
        """
        from .tensors import Dataset

        return Dataset(self, name, bucket, create, chunk_bytes_max)

    # Queries

    def query_sql(self, query: str, parameters: Parameters = None) -> Result:
        """Runs a read-only query and streams its result as Arrow. Placeholders are `%s` or `%(name)s`."""

        def batches() -> Generator[pa.RecordBatch, None, None]:
            with self._readers.borrow() as session:
                yield from session.read_arrow(query, parameters)

        return Result(batches())

    def execute(self, statement: str, parameters: Parameters = None) -> Result:
        """Runs and commits any statement. The result has its `rowcount`, and the rows of RETURNING."""
        with self._sessions.borrow() as session:
            return session.execute(statement, parameters)

    def _look_up(self, query: str, *parameters: object) -> list[Any]:
        with self._readers.borrow() as session:
            return session.look_up(query, *parameters)

    @contextlib.contextmanager
    def sql_transaction(self) -> Iterator[SqlTransaction]:
        """Commits at the end of the block, or rolls back on an exception. Run it again after a ConflictError.

        The isolation level is REPEATABLE READ.
        """
        with self._sessions.borrow() as session, session.transaction() as transaction:
            yield transaction

    def postgres(self) -> psycopg.Connection[Any]:
        """Opens a plain psycopg connection in autocommit mode. The caller must close it."""
        self._check()
        return open_connection(psycopg.Connection, self._config)

    def query_cypher(
        self, query: str, parameters: Mapping[str, Any] | None = None, *, graph: str, at: datetime | None = None
    ) -> Result:
        """Queries or changes a graph in openCypher. Placeholders are `$name`."""
        arguments = ", ".join(map(literal, (graph, query, to_json(parameters or {}))))
        return self.execute(f"{'CALL' if at is None else 'SELECT * FROM'} cypher({arguments}{_time_arguments(at=at)})")

    def query_sparql(
        self, query: str, *, facts: str = "facts", at: datetime | None = None, valid_at: datetime | None = None
    ) -> Result:
        """Runs a SPARQL query or update. Each variable is a column of text."""
        return self.execute(
            f"CALL sparql({literal(facts)}, {literal(query)}{_time_arguments(at=at, valid_at=valid_at)})"
        )

    def stream_sql(self, query: str, parameters: Parameters = None) -> Subscription:
        """Subscribes to the rows of a query and their changes. An invalid query fails at the first read."""
        return Subscription(self, self._config, query, parameters)

    def scan(self, topic: str, *, at: datetime | None = None, metadata: bool = False) -> "polars.LazyFrame":
        """Returns a Polars LazyFrame whose column selection, filters and limit run on the node.

        `metadata` adds the columns _partition, _offset, _timestamp and _key.
        """
        from ._scan import scan

        return scan(self.query_sql, topic, at, metadata)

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
        """Fails before the write if its receipt is known to be unobtainable."""
        self._config.addresses("http")
        with contextlib.suppress(errors.PermissionDeniedError):
            settings = self.admin.settings(topic)
            if settings.get("verification") != "true":
                raise errors.UsageError(f"{topic!r} has no receipts; create the topic with verification=true")
            if settings.get("encryption") == "per-key":
                raise errors.UsageError(f"receipts of {topic!r} prove only ciphertext; use produce() and prove()")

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

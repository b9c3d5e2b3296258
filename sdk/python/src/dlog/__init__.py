"""Python client for DLog. Start with `dlog.connect`, or with `dlog.aio.connect` for asyncio."""

from psycopg.types.json import Jsonb

from ._admin import Admin, Partition
from ._client import Client, connect
from ._consumer import Consumer, Record
from ._coordination import Counter, Lease, Leases, Lock
from ._encoding import encode_key, partition_for
from ._facts import Fact, FactChange, Facts
from ._producer import Position, Producer, TransactionalProducer
from ._receipt import Receipt, verify
from ._receipt import digest as blake3
from ._result import Result
from ._sql import SqlTransaction
from ._subscription import Change, Subscription
from ._table import ABSENT, Entry, Table, Watch
from ._terms import Term, entity
from ._tree import VerifiedLog
from ._vlsn import VlsnReader, VlsnWriter
from .errors import (
    AlreadyExistsError,
    AuthenticationError,
    CannotResumeError,
    ConflictError,
    Error,
    FencedError,
    ForkError,
    NotFoundError,
    OutcomeUnknownError,
    PermissionDeniedError,
    ReceiptUnavailableError,
    RequestError,
    TlsError,
    UnavailableError,
    UsageError,
    VerificationError,
)

__all__ = [
    "ABSENT",
    "Admin",
    "AlreadyExistsError",
    "AuthenticationError",
    "CannotResumeError",
    "Change",
    "Client",
    "ConflictError",
    "Consumer",
    "Counter",
    "Entry",
    "Error",
    "Fact",
    "FactChange",
    "Facts",
    "FencedError",
    "ForkError",
    "Jsonb",
    "Lease",
    "Leases",
    "Lock",
    "NotFoundError",
    "OutcomeUnknownError",
    "Partition",
    "PermissionDeniedError",
    "Position",
    "Producer",
    "Receipt",
    "ReceiptUnavailableError",
    "Record",
    "RequestError",
    "Result",
    "SqlTransaction",
    "Subscription",
    "Table",
    "Term",
    "TlsError",
    "TransactionalProducer",
    "UnavailableError",
    "UsageError",
    "VerificationError",
    "VerifiedLog",
    "VlsnReader",
    "VlsnWriter",
    "Watch",
    "blake3",
    "connect",
    "encode_key",
    "entity",
    "partition_for",
    "verify",
]

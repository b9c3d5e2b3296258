"""Writes a record in a transaction, and reads the log from a point in time."""

from datetime import UTC, datetime

import dlog

with dlog.connect() as client:
    client.produce_transactional("events", "User signed up", key="user:123")

    for record in client.consume_from_timestamp("events", datetime(2021, 1, 1, tzinfo=UTC), 100):
        print(record.key(), record.value())  # → b'user:123' b'User signed up'

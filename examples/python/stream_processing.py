"""Counts events in one-minute windows, and receives each change of the counts."""

from datetime import UTC, datetime

import dlog

visit = {"user_id": "123", "timestamp": datetime(2026, 1, 1, 10, 0, 30, tzinfo=UTC)}

with dlog.connect() as client:
    client.write("visits", [visit])

    with client.stream_sql("""
        SELECT user_id, count(*) AS event_count, window_start
        FROM visits
        GROUP BY user_id, TUMBLE(timestamp, INTERVAL '1' MINUTE)""") as stream:
        for change in stream:
            print("{window_start:%H:%M} user {user_id}: {event_count}".format(**change.row))
            # → 10:00 user 123: 1
            # → 10:00 user 123: 2
            # → 10:00 user 123: 3
            if change.row["event_count"] >= 3:
                break  # The stream itself never ends.
            client.write("visits", [visit])

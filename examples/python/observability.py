"""Queries the node's own traces, and verifies that they are unmodified.

Start the node with --observe --observe-verification. It writes spans every second while it serves requests.
"""

from datetime import UTC, datetime, timedelta

import dlog

with dlog.connect() as client:
    latency = client.query_sql("""
        SELECT span_name, avg(duration_ms) AS avg_ms, max(duration_ms) AS max_ms, count(*) AS spans
        FROM dlog_traces
        WHERE timestamp > now() - INTERVAL '5' MINUTE
        GROUP BY span_name
        ORDER BY avg_ms DESC""")
    print(latency)  # → span_name...avg_ms...max_ms...spans...

    # The slowest requests during an incident.
    end = datetime.now(UTC)
    incident = client.query_sql(
        """SELECT timestamp, span_name, duration_ms, trace_id
        FROM dlog_traces
        WHERE timestamp BETWEEN %s AND %s
        ORDER BY duration_ms DESC LIMIT 3""",
        [end - timedelta(minutes=5), end],
    )
    print(incident)  # → timestamp...span_name...duration_ms...trace_id...

    # This raises dlog.VerificationError if a span differs from the one that the log has signed.
    verified = client.verify_log("dlog_traces")
    print(f"{verified.records} spans are unmodified")  # →...spans are unmodified

"""Reads of the accounts as they were a moment ago."""

import datetime

import psycopg

from shop.checks import check
from shop.history import History, Source
from shop.workload import Client, Role, Workload
from shop.workloads.accounts import impossible_states, read_books


def recent_time(client: Client, sql: psycopg.Connection) -> str:
    """Returns a time at which a transfer was in progress, in ISO 8601. Other times would rarely split one."""
    # The accounts did not exist yet at the timestamp of an unchanged row, or of one written while most clocks lagged.
    earliest_ms = client.shop.opened_ms
    written = sql.execute("SELECT epoch_ms(_timestamp) FROM accounts")
    times = [time for (time,) in written if time > earliest_ms] or [earliest_ms]
    return datetime.datetime.fromtimestamp(client.random.choice(times) / 1000, datetime.UTC).isoformat(
        timespec="milliseconds").replace("+00:00", "Z")


class TimeTravel(Workload):
    def roles(self):
        return [Role(self.look_back, home=3, pause_s=0.5, is_background=True)]

    def look_back(self, client: Client) -> None:
        sql = client.session()
        at = f"AT (TIMESTAMP => TIMESTAMPTZ '{recent_time(client, sql)}')"
        client.read(sql, "books", Source.TIME_TRAVEL, lambda sql: read_books(sql, at))


@check()
def time_travel_shows_only_states_that_existed(history: History):
    return impossible_states(history, Source.TIME_TRAVEL)

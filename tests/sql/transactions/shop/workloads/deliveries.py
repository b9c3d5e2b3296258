"""Imports of delivery files, each with one bad parcel, and a windowed view with a state table over them."""

import dataclasses
import itertools

import psycopg
from histories import ABORTED, COMMITTED

from shop.checks import check
from shop.history import History, Source
from shop.workload import Client, Role, Workload

PARCELS = 4  # in each file
# All files fall into one window. A copy resumes such a view from its state, and does not recompute it.
VIEW = ("SELECT file, count(*) AS n, sum(1200 / weight) AS price FROM deliveries"
        " GROUP BY file, TUMBLE(file, INTERVAL '1' DAY) HAVING count(*) > 1")
REPORT = """SELECT 0, file, count(*) FROM deliveries GROUP BY file
    UNION ALL SELECT 1, file, n FROM deliveries_priced
    UNION ALL SELECT 2, _offset, 0 FROM deliveries WHERE weight = 0
    UNION ALL SELECT 3, source_offset, 0 FROM "deliveries_priced.errors" """
REFRESHED = (Source.FINAL, Source.RESTORE, Source.POINT_IN_TIME, Source.FAILOVER)


@dataclasses.dataclass(frozen=True)
class Report:
    parcels: dict[int, int]  # by file, in the table
    weighed: dict[int, int]  # by file, in the view
    failed: set[int]  # the offsets of the bad parcels
    listed: set[int]  # the offsets in the view's error table


def read_report(sql: psycopg.Connection) -> Report:
    rows = sql.execute(REPORT).fetchall()
    parcels, weighed, failed, listed = ({key: n for part, key, n in rows if part == i} for i in range(4))
    return Report(parcels, weighed, set(failed), set(listed))


def import_file(sql: psycopg.Connection, number: int) -> None:
    with sql.cursor().copy("COPY deliveries FROM STDIN (FORMAT csv_auto, CREATE)") as copy:
        copy.write(b"file,weight\n" + b"".join(b"%d,%d\n" % (number, weight) for weight in range(PARCELS)))


class Deliveries(Workload):
    copied_topics = "deliveries.*"

    def __init__(self):
        self.files = itertools.count(1)

    def set_up(self, sql):
        import_file(sql, 0)
        sql.execute(f"CREATE MATERIALIZED VIEW deliveries_priced WITH (on_error = 'skip') AS {VIEW}")

    def roles(self):
        return [Role(self.deliver, home=3, pause_s=0.5, is_background=True)]

    def deliver(self, client: Client) -> None:
        sql, number = client.session(), next(self.files)
        with client.transaction(sql, "import", number):
            import_file(sql, number)
        self.observe(client, sql, Source.STATEMENT)

    def observe(self, client, sql, source):
        if source in REFRESHED:
            sql.execute("REFRESH MATERIALIZED VIEW deliveries_priced")
        client.read(sql, "deliveries", source, read_report)


@check()
def an_import_is_all_or_nothing(history: History):
    failed = {one.value for one in history.of("import", ABORTED)}
    for read in history.reads("deliveries", *Source):
        for file, count in read.value.parcels.items():
            if count != PARCELS or file in failed:
                yield f"{read} has {count} parcels of file {file}"
    final = history.final("deliveries").parcels
    yield from (f"{one} is lost" for one in history.of("import", COMMITTED) if one.value not in final)


@check()
def a_view_with_a_state_skips_and_lists_each_failed_record_once(history: History):
    for read in history.reads("deliveries", *Source):
        report = read.value
        if set(report.weighed.values()) - {PARCELS - 1} or len(report.listed) != len(report.weighed):
            yield f"{read} has {report.weighed}, and the errors {report.listed}"
        is_current = report.weighed.keys() == report.parcels.keys() and report.listed == report.failed
        if read.source in REFRESHED and not is_current:
            yield f"{read} is incomplete after REFRESH: {report}"

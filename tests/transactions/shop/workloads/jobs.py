"""A job queue whose workers claim the oldest free job with FOR UPDATE SKIP LOCKED."""

import collections
import dataclasses
import itertools

from histories import ABORTED, COMMITTED, UNKNOWN

from shop.checks import check
from shop.history import History
from shop.workload import Client, Role, Workload

# More than there are workers, so that they compete for the same jobs and still each find one.
BACKLOG = 6


@dataclasses.dataclass
class Claim:
    id: int
    job: int | None = None


class Jobs(Workload):
    def __init__(self):
        self.ids = itertools.count(BACKLOG)

    def set_up(self, sql):
        sql.execute("CREATE TABLE jobs (id INT PRIMARY KEY, claim INT) WITH (partitions = 2)")
        sql.execute(f"INSERT INTO jobs SELECT range, NULL FROM range({BACKLOG})")

    def roles(self):
        return [Role(self.work, home) for home in (1, 2, 3)]

    def work(self, client: Client) -> None:
        sql, number = client.session(), next(self.ids)
        client.write(sql, "job", number, f"INSERT INTO jobs VALUES ({number}, NULL)")
        with client.transaction(sql, "claim", claim := Claim(number)):
            free = sql.execute("SELECT id FROM jobs WHERE claim IS NULL ORDER BY id LIMIT 1 FOR UPDATE SKIP LOCKED")
            for (claim.job,) in free.fetchall():
                sql.execute(f"UPDATE jobs SET claim = {claim.id} WHERE id = {claim.job}")

    def observe(self, client, sql, source):
        client.read(sql, "jobs", source, lambda sql: dict(sql.execute("SELECT id, claim FROM jobs").fetchall()))


@check()
def each_job_is_taken_once(history: History):
    final = history.final("jobs")
    claims = collections.defaultdict(list)
    for claim in history.of("claim", COMMITTED):
        if claim.value.job is not None:
            claims[claim.value.job].append(claim.value.id)
    assert claims, "the history has no claimed job"
    for job, ids in claims.items():
        if ids != [final.get(job)]:
            yield f"job {job} was taken by claims {ids}, and has claim {final.get(job)} in the end"
    possible = {(one.value.job, one.value.id) for one in history.of("claim", COMMITTED, UNKNOWN)}
    for job, claim in final.items():
        if claim is not None and (job, claim) not in possible:
            yield f"job {job} has claim {claim}, which has failed"


@check()
def the_queue_has_the_acknowledged_jobs_and_no_failed_ones(history: History):
    final = history.final("jobs")
    yield from (f"{one} is lost" for one in history.of("job", COMMITTED) if one.value not in final)
    yield from (f"{one} has failed, but exists" for one in history.of("job", ABORTED) if one.value in final)

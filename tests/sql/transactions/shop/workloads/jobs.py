"""A job queue whose workers claim the oldest free job with FOR UPDATE SKIP LOCKED."""

import collections
import dataclasses
import itertools

from histories import COMMITTED, UNKNOWN

from shop.checks import check, wrong_outcomes
from shop.history import History
from shop.workload import Client, Role, Workload

# More than there are workers, so that they compete for the same jobs and still each find one.
BACKLOG = 6
INITIAL_JOBS = range(-BACKLOG, 0)


@dataclasses.dataclass
class Claim:
    id: int
    job: int | None = None


class Jobs(Workload):
    def __init__(self):
        self.ids = itertools.count()

    def set_up(self, sql):
        sql.execute("CREATE TABLE jobs (id INT PRIMARY KEY, claim INT) WITH (partitions = 2)")
        sql.execute(f"INSERT INTO jobs SELECT range, NULL FROM range({-BACKLOG}, 0)")

    def roles(self):
        return [Role(self.work, is_on_every_node=True)]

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
    return wrong_outcomes(history.of("job"), history.final("jobs").keys() - INITIAL_JOBS)

"""Materialized views over the accounts, and one over those views."""

from shop.checks import check
from shop.history import History, Source
from shop.workload import Client, Role, Workload
from shop.workloads.accounts import TOTAL

# In dependency order. The two halves have different refresh strategies, so they refresh at different moments.
VIEWS = {
    "branches": "SELECT id % 2 AS branch, sum(balance) AS total FROM accounts GROUP BY id % 2",
    "odd_branch": "SELECT id % 2 AS branch, sum(balance) AS total FROM accounts WHERE id % 2 = 1 GROUP BY id % 2"
                  " HAVING count(*) > 0",
    "company": "SELECT b.total + o.total AS total FROM branches b JOIN odd_branch o ON b.branch + 1 = o.branch",
}


class Views(Workload):
    def set_up(self, sql):
        for name, query in VIEWS.items():
            sql.execute(f"CREATE MATERIALIZED VIEW {name} AS {query}")

    def roles(self):
        return [Role(self.report, home=2, pause_s=0.1)]

    def report(self, client: Client) -> None:
        self.observe(client, client.session(), Source.STATEMENT)

    def observe(self, client, sql, source):
        if source == Source.FINAL:
            sql.execute("REFRESH MATERIALIZED VIEW company")
        client.read(sql, "branches", source, lambda sql: dict(sql.execute("SELECT * FROM branches").fetchall()))
        client.read(sql, "company", source, lambda sql: [total for (total,) in sql.execute("SELECT * FROM company")])


@check()
def a_view_shows_whole_transfers(history: History):
    for read in history.reads("branches", Source.STATEMENT):
        if sum(read.value.values()) != TOTAL:
            yield f"{read} has {read.value}, which is not {TOTAL} in total"


@check()
def refreshed_views_equal_their_queries(history: History):
    balances = history.final("books").balances
    branches = {branch: sum(balance for number, balance in balances if number % 2 == branch) for branch in (0, 1)}
    for view, expected in (("branches", branches), ("company", [TOTAL])):
        if history.final(view) != expected:
            yield f"{view} has {history.final(view)} instead of {expected}"


@check()
def a_view_over_views_shows_only_states_that_existed(history: History):
    for read in history.reads("company", Source.STATEMENT):
        if read.value != [TOTAL]:
            yield f"{read} has {read.value} instead of {TOTAL}"

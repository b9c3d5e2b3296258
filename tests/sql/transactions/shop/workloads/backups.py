"""Backups of the running shop, each restored into an empty node: whole, and to a point in time."""

import json

from node import Node

from shop.checks import check
from shop.history import History, Source
from shop.workload import TARGET_SETTINGS, Client, CommandError, Role, Workload, command, connect
from shop.workloads.accounts import impossible_states, torn_reads
from shop.workloads.orders import inconsistent_orders, violations
from shop.workloads.time_travel import recent_time


class Backups(Workload):
    def roles(self):
        return [Role(self.back_up_and_restore, pause_s=3, is_background=True)]

    def back_up_and_restore(self, client: Client) -> None:
        shop, time = client.shop, recent_time(client, client.session())
        destination = shop.directory / "backups"
        created = command("backup", "create", destination, "--pattern", shop.copied_topics, "--json",
                          "--bootstrap", shop.cluster.bootstrap)
        backup = json.loads(created.stdout)
        if not backup["whole_transactions"]:
            raise CommandError("the backup reports that some partitions were unavailable for its snapshot")
        for source, options in ((Source.RESTORE, ()), (Source.POINT_IN_TIME, ("--to", time))):
            with Node(settings=TARGET_SETTINGS) as target:
                try:
                    command("backup", "restore", destination, "--backup", backup["id"], *options,
                            "--trust-view-owners", "--bootstrap", target.bootstrap)
                except CommandError as error:
                    if "its commit timestamps were lost" in str(error):
                        raise  # The step does not count, because the checks need a restore to a time.
                    # An incomplete restore has still written the topics, and the checks must see them.
                    assert "the restore is incomplete" in str(error), error
                with connect(target) as sql:
                    for workload in shop.copied:
                        workload.observe(client, sql, source)


@check()
def a_restore_shows_whole_transactions(history: History):
    yield from torn_reads(history, Source.RESTORE)
    yield from violations(history, Source.RESTORE)


@check()
def a_restore_to_any_time_shows_a_state_that_existed(history: History):
    for source in (Source.RESTORE, Source.POINT_IN_TIME):
        yield from impossible_states(history, source)
        yield from inconsistent_orders(history, source)

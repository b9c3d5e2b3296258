// Definitions of the `txn` commands.
#include "cli/administration/commands.h"
#include "cli/administration/handlers.h"
#include "cli/options.h"

namespace dlog::cli {

namespace {

Command txn_list_command() {
    return {
        .name = "txn list",
        .run = txn_list,
        .summary = "List transactional ids and the state of their last transaction",
        .options = {{.name = "state",
                     .value_name = "STATE",
                     .documentation = "List only this state: Empty, Ongoing, PrepareCommit, "
                                      "PrepareAbort, CompleteCommit or CompleteAbort. Repeatable.",
                     .is_repeated = true},
                    {.name = "producer-id",
                     .value_name = "N",
                     .documentation = "List only this producer id. Repeatable.",
                     .is_repeated = true},
                    {.name = "open-for-ms",
                     .value_name = "N",
                     .documentation = "List only transactions open for longer than this."},
                    json_option(),
                    bootstrap_option(),
                    timeout_option()},
        .examples = {{"dlog txn list", "List all transactional ids"},
                     {"dlog txn list --state Ongoing --open-for-ms 60000",
                      "List transactions open for over a minute"}},
    };
}

Command txn_describe_command() {
    return {
        .name = "txn describe",
        .run = txn_describe,
        .summary = "Show a transaction's producer, age and partitions",
        .arguments = {{.name = "ID", .documentation = "transactional ids", .is_repeated = true}},
        .options = {json_option(), bootstrap_option(), timeout_option()},
        .examples = {{"dlog txn describe billing", "Describe the transactional id billing"}},
    };
}

Command txn_find_hanging_command() {
    return {
        .name = "txn find-hanging",
        .run = txn_find_hanging,
        .summary = "Find hanging transactions",
        .description =
            "A hanging transaction is open in a partition but unknown to its coordinator, and "
            "blocks\nread_committed consumers. Use `dlog txn abort` to end it.",
        .arguments = {{.name = "TOPIC",
                       .documentation = "the topic to search; all by default",
                       .is_required = false}},
        .options = {{.name = "quiet-for-ms",
                     .value_name = "N",
                     .documentation = "List only transactions idle for this long. The default is "
                                      "the brokers' maximum transaction timeout.",
                     .default_value = "900000"},
                    json_option(),
                    bootstrap_option(),
                    timeout_option()},
        .examples = {{"dlog txn find-hanging orders", "Run if consumers of orders are stuck"}},
    };
}

Command txn_abort_command() {
    return {
        .name = "txn abort",
        .run = txn_abort,
        .summary = "Abort a transaction",
        .description =
            "With a transactional id, the producer is fenced and must be restarted.\nWith --topic, "
            "--partition and --start-offset, a hanging transaction is aborted without notifying "
            "its\nproducer.",
        .arguments = {{.name = "ID",
                       .documentation = "the transactional id",
                       .is_required = false}},
        .options = {{.name = "topic",
                     .value_name = "TOPIC",
                     .documentation = "The topic of the hanging transaction."},
                    {.name = "partition",
                     .letter = 'p',
                     .value_name = "N",
                     .documentation = "The partition of the topic."},
                    {.name = "start-offset",
                     .value_name = "N",
                     .documentation = "The transaction's first offset in the partition."},
                    bootstrap_option(),
                    timeout_option()},
        .examples = {{"dlog txn abort billing", "Abort billing's open transaction"},
                     {"dlog txn abort --topic orders --partition 0 --start-offset 4711",
                      "Abort a hanging transaction"}},
    };
}

}  // namespace

std::vector<Command> transaction_commands() {
    return {txn_list_command(), txn_describe_command(), txn_find_hanging_command(),
            txn_abort_command()};
}

}  // namespace dlog::cli

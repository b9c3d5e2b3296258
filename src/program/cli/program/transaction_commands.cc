// `txn`.
#include "cli/program/command_parts.h"

namespace dlog::cli {

namespace {

Command txn_list_command() {
    return {
        .name = "txn list",
        .summary = "List transactional ids and the state of their last transaction",
        .options = {{.name = "state",
                     .value_name = "STATE",
                     .documentation =
                         "Only those in this state: Empty, Ongoing, PrepareCommit, PrepareAbort, "
                         "CompleteCommit or CompleteAbort; may be given several times.",
                     .is_repeated = true},
                    {.name = "producer-id",
                     .value_name = "N",
                     .documentation =
                         "Only that of the producer with this number; may be given several times.",
                     .is_repeated = true},
                    {.name = "open-for-ms",
                     .value_name = "N",
                     .documentation = "Only transactions that are open for longer."},
                    json_option(),
                    bootstrap_option(),
                    timeout_option()},
        .examples = {{"dlog txn list", "All ids"},
                     {"dlog txn list --state Ongoing --open-for-ms 60000",
                      "Open for more than a minute"}},
    };
}

Command txn_describe_command() {
    return {
        .name = "txn describe",
        .summary = "Show a transaction: its producer, its age, its partitions",
        .arguments = {{.name = "ID", .documentation = "transactional ids", .is_repeated = true}},
        .options = {json_option(), bootstrap_option(), timeout_option()},
        .examples = {{"dlog txn describe billing", "What the producer called billing is doing"}},
    };
}

Command txn_find_hanging_command() {
    return {
        .name = "txn find-hanging",
        .summary = "Find open transactions that nobody will end",
        .description =
            "Readers of committed records wait at such a transaction. It is open in a partition, "
            "but its coordinator\nno longer knows of it. `dlog txn abort` ends it.",
        .arguments = {{.name = "TOPIC",
                       .documentation = "the topic to search; all without it",
                       .is_required = false}},
        .options = {{.name = "quiet-for-ms",
                     .value_name = "N",
                     .documentation = "Only those that were not written to for so long. By default "
                                      "that is the longest timeout that brokers allow.",
                     .default_value = "900000"},
                    json_option(),
                    bootstrap_option(),
                    timeout_option()},
        .examples = {{"dlog txn find-hanging orders", "When readers of orders do not move on"}},
    };
}

Command txn_abort_command() {
    return {
        .name = "txn abort",
        .summary = "Abort a transaction",
        .description =
            "By its transactional id: the producer of that name can write no more, and has to be "
            "started anew.\nBy its place: for a transaction that hangs, without a word to its "
            "producer.",
        .arguments = {{.name = "ID",
                       .documentation = "the transactional id",
                       .is_required = false}},
        .options = {{.name = "topic",
                     .value_name = "TOPIC",
                     .documentation = "Where the transaction hangs."},
                    {.name = "partition",
                     .letter = 'p',
                     .value_name = "N",
                     .documentation = "The partition of the topic."},
                    {.name = "start-offset",
                     .value_name = "N",
                     .documentation = "The offset at which the transaction begins there."},
                    bootstrap_option(),
                    timeout_option()},
        .examples = {{"dlog txn abort billing", "What the producer called billing has open"},
                     {"dlog txn abort --topic orders --partition 0 --start-offset 4711",
                      "One that `dlog txn find-hanging` showed"}},
    };
}

}  // namespace

std::vector<Command> transaction_commands() {
    return {txn_list_command(), txn_describe_command(), txn_find_hanging_command(),
            txn_abort_command()};
}

}  // namespace dlog::cli

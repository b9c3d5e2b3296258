// Definitions of the commands that build and read table files.
#include "cli/command.h"
#include "cli/options.h"
#include "tablefiles/cli/handlers.h"

namespace dlog::cli {

namespace {

Argument file_argument() {
    return {.name = "FILE", .documentation = "the table file"};
}

std::vector<Argument> keeper_arguments() {
    return {{.name = "TOPIC", .documentation = "a compacted topic, or a table with a PRIMARY KEY"},
            file_argument()};
}

std::vector<Option> keeper_options() {
    return {{.name = "builder",
             .value_name = "NAME",
             .documentation = "The perfect hash algorithm. New files default to pthash, which has "
                              "the fastest lookups; recsplit is the smallest.",
             .choices = "pthash|bbhash|recsplit|chd|bdz"},
            {.name = "secret",
             .value_name = "HEX",
             .documentation = "Hash keys with this 32-digit secret instead of a random one, so "
                              "that builds of a topic at the same offsets have the same checksum."},
            {.name = "threads",
             .value_name = "N",
             .documentation = "The number of threads. Default: one per CPU core."},
            json_option(),
            bootstrap_option(),
            timeout_option()};
}

std::vector<Command> table_commands() {
    return {
        {.name = "table build",
         .run = table_build,
         .summary = "Build a memory-mappable file with each key's latest value",
         .description =
             "The file is replaced atomically. Readers of the previous file switch to the new one.",
         .arguments = keeper_arguments(),
         .options = keeper_options(),
         .examples = {{"dlog table build users users.tbl", "Snapshot a topic"}}},
        {.name = "table follow",
         .run = table_follow,
         .summary = "Keep a table file up to date",
         .description = "Builds the file if it is missing, then applies each change from the topic "
                        "until Ctrl-C.\nIf another process is already updating the file, this one "
                        "waits as a standby.",
         .arguments = keeper_arguments(),
         .options = keeper_options(),
         .examples = {{"dlog table follow users users.tbl", "Run once per machine"}}},
        {.name = "table get",
         .run = table_get,
         .summary = "Print the values of keys from a table file",
         .description = "No node is required. With several keys, prints one tab-separated key and "
                        "value per line.\nPut -- before keys that start with a dash.",
         .arguments = {file_argument(),
                       {.name = "KEY", .documentation = "the key as text", .is_repeated = true}},
         .options = {json_option()},
         .examples = {{"dlog table get users.tbl 42", "Look up one key"}}},
        {.name = "table info",
         .run = table_info,
         .summary = "Show a table file's statistics and topic offsets",
         .description = "",
         .arguments = {file_argument()},
         .options = {json_option()},
         .examples = {{"dlog table info users.tbl", "Check whether the file is current"}}},
        {.name = "table verify",
         .run = table_verify,
         .summary = "Check every byte of a table file",
         .description = "Lookups verify only the bytes that they read.",
         .arguments = {file_argument()},
         .options = {},
         .examples = {{"dlog table verify users.tbl", "Verify a copied file"}}},
    };
}

}  // namespace

}  // namespace dlog::cli

namespace dlog::tablefiles {

cli::CommandSet commands() {
    return {.commands = cli::table_commands()};
}

}  // namespace dlog::tablefiles

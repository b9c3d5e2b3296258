// The command that builds and reads table files.
#include "cli/program/command_parts.h"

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
             .documentation = "The kind of perfect hash function. A new file gets pthash, which "
                              "answers fastest; recsplit is the smallest.",
             .choices = "pthash|bbhash|recsplit|chd|bdz"},
            {.name = "secret",
             .value_name = "HEX",
             .documentation = "Hash the keys with these 32 digits instead of random ones: builds "
                              "of one topic at the same offsets then have the same checksum."},
            {.name = "threads",
             .value_name = "N",
             .documentation = "Build with so many threads, instead of one for each core."},
            json_option(),
            bootstrap_option(),
            timeout_option()};
}

}  // namespace

std::vector<Command> table_commands() {
    return {
        {.name = "table build",
         .summary = "Write the latest value of each key into a file that programs map",
         .description = "The file appears when it is complete. Programs that read an earlier one "
                        "go on with the new one.",
         .arguments = keeper_arguments(),
         .options = keeper_options(),
         .examples = {{"dlog table build users users.tbl", "The topic as it is now"}}},
        {.name = "table follow",
         .summary = "Keep a table file up to date",
         .description = "Builds the file if it is missing, and adds each change of the topic. Runs "
                        "until Ctrl-C.\nIf another process does that already, this one waits to "
                        "take over.",
         .arguments = keeper_arguments(),
         .options = keeper_options(),
         .examples = {{"dlog table follow users users.tbl", "One for all programs of a machine"}}},
        {.name = "table get",
         .summary = "Print the values of keys from a table file",
         .description = "Needs no node. Several keys are printed as lines of key, tab and "
                        "value.\nPut -- before keys that begin with a dash.",
         .arguments = {file_argument(),
                       {.name = "KEY", .documentation = "the key as text", .is_repeated = true}},
         .options = {json_option()},
         .examples = {{"dlog table get users.tbl 42", "One value"}}},
        {.name = "table info",
         .summary = "Show what a table file has, and how far it has followed its topic",
         .description = "",
         .arguments = {file_argument()},
         .options = {json_option()},
         .examples = {{"dlog table info users.tbl", "Is it up to date?"}}},
        {.name = "table verify",
         .summary = "Check every byte of a table file",
         .description = "Look-ups check only the bytes that they read.",
         .arguments = {file_argument()},
         .options = {},
         .examples = {{"dlog table verify users.tbl", "After it was copied"}}},
    };
}

}  // namespace dlog::cli

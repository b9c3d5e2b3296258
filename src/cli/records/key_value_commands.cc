// Definitions of the `kv` commands.
#include "cli/options.h"
#include "cli/records/key_values.h"

namespace dlog::cli {

namespace {

Argument table_argument() {
    return {.name = "TABLE", .documentation = "a table with a PRIMARY KEY, or a compacted topic"};
}

Argument key_argument() {
    return {.name = "KEY", .documentation = "the key as text"};
}

Option at_option() {
    return {.name = "at",
            .value_name = "TIME",
            .documentation = "Read as of a time: 2026-11-22T20:00:00Z, or -1h for an hour ago."};
}

Option record_time_option() {
    return {.name = "record-time",
            .documentation =
                "Compare --at with record timestamps instead of commit timestamps. "
                "This can divide a transaction."};
}

Option version_option() {
    return {.name = "if-version",
            .value_name = "N",
            .documentation = "Write only if the key has this version (shown by --json)."};
}

}  // namespace

std::vector<Command> key_value_commands() {
    return {
        {.name = "kv get",
         .run = kv_get,
         .summary = "Print the values of keys",
         .description = "With several keys, prints one tab-separated key and value per line.",
         .arguments = {table_argument(),
                       {.name = "KEY", .documentation = "the key as text", .is_repeated = true}},
         .options = {at_option(), record_time_option(), json_option(), bootstrap_option(),
                     timeout_option()},
         .examples = {{"dlog kv get users 7", "Read the current value"},
                      {"dlog kv get users 7 --at -1h", "Read the value as of an hour ago"}}},
        {.name = "kv put",
         .run = kv_put,
         .summary = "Write a key's value",
         .description = "Prints the new version. If another client has changed the key, a write "
                        "with --if-version or\n--if-absent fails, and changes nothing.",
         .arguments = {table_argument(),
                       key_argument(),
                       {.name = "VALUE",
                        .documentation = "the value; a JSON object if the table has columns"}},
         .options = {version_option(),
                     {.name = "if-absent",
                      .documentation = "Write only if the key does not exist."},
                     json_option(),
                     bootstrap_option(),
                     timeout_option()},
         .examples = {{"dlog kv put users 7 '{\"name\":\"ann\"}'", "Write a value"},
                      {"dlog kv put locks leader node-1 --if-absent", "Acquire a lock"}}},
        {.name = "kv erase",
         .run = kv_erase,
         .summary = "Delete a key",
         .description = "",
         .arguments = {table_argument(), key_argument()},
         .options = {version_option(), json_option(), bootstrap_option(), timeout_option()},
         .examples = {{"dlog kv erase users 7", "Delete key 7"}}},
        {.name = "kv scan",
         .run = kv_scan,
         .summary = "Print all keys and values, or those with a prefix",
         .description = "Prints one tab-separated key and value per line, in key order.",
         .arguments = {table_argument(),
                       {.name = "PREFIX",
                        .documentation = "the key prefix to match",
                        .is_required = false}},
         .options = {at_option(), record_time_option(), json_option(), bootstrap_option(),
                     timeout_option()},
         .examples = {{"dlog kv scan settings web.", "List keys with the prefix web."}}},
        {.name = "kv watch",
         .run = kv_watch,
         .summary = "Print a key's value now and whenever it changes",
         .description = "Runs until Ctrl-C.",
         .arguments = {table_argument(), key_argument()},
         .options = {{.name = "count",
                      .letter = 'n',
                      .value_name = "N",
                      .documentation = "Exit after N values."},
                     json_option(),
                     bootstrap_option(),
                     timeout_option()},
         .examples = {{"dlog kv watch settings web.colour", "Watch a setting"}}},
    };
}

}  // namespace dlog::cli

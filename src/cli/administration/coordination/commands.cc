// Definitions of the commands `id`, `counter`, `lease` and `lock`.
#include "cli/administration/coordination/handlers.h"
#include "cli/options.h"

namespace dlog::cli {

namespace {

Option range_count_option() {
    return {.name = "count",
            .value_name = "N",
            .documentation = "The number of values, at most 65536.",
            .default_value = "1"};
}

Option lease_table_option() {
    return {.name = "table",
            .value_name = "TOPIC",
            .documentation = "The lease table. The first grant creates it.",
            .default_value = "dlog_leases"};
}

Argument lease_name_argument() {
    return {.name = "NAME", .documentation = "the name of the lease, lock or election"};
}

std::vector<Option> grant_options(std::string wait_ms) {
    return {
        {.name = "ttl-ms",
         .value_name = "N",
         .documentation = "The lease ends if it is not renewed for this long.",
         .default_value = "15000"},
        {.name = "wait-ms",
         .value_name = "N",
         .documentation = "The longest wait for another holder.",
         .default_value = std::move(wait_ms)},
        {.name = "value",
         .value_name = "TEXT",
         .documentation = "A value for other clients, such as a leader's address."},
        {.name = "holder",
         .value_name = "TEXT",
         .documentation =
             "The holder's name; a unique one by default. A client that gives "
             "the present holder's name takes over at once, so a lock appends a unique suffix."},
        lease_table_option()};
}

std::vector<Command> id_commands() {
    return {{.name = "id next",
             .run = id_next,
             .summary = "Print unique 64-bit Snowflake ids",
             .options = {range_count_option()},
             .examples = {{"dlog id next --count 3", "Print three ids"}}},
            {.name = "id timestamp",
             .run = id_timestamp,
             .summary = "Print unique timestamps of the transactions' clock, in nanoseconds",
             .options = {range_count_option(),
                         {.name = "after",
                          .value_name = "TIMESTAMP",
                          .documentation = "Print only later timestamps than this one.",
                          .default_value = "0"}},
             .examples = {{"dlog id timestamp", "Print one timestamp"}}},
            {.name = "counter next",
             .run = counter_next,
             .summary = "Print the next values of a counter",
             .description = "The counter is an SQL sequence, which is created if it is missing.",
             .arguments = {{.name = "NAME", .documentation = "the name of the sequence"}},
             .options = {range_count_option()},
             .examples = {{"dlog counter next tickets", "Take one value"}}}};
}

std::vector<Command> lease_commands() {
    const Argument token{.name = "TOKEN", .documentation = "the fencing token of the grant"};
    return {
        {.name = "lease acquire",
         .run = lease_acquire,
         .summary = "Acquire a lease, and print its fencing token",
         .description = "It exits with 1 if another holder has the lease.",
         .arguments = {lease_name_argument()},
         .options = grant_options("0"),
         .examples = {{"dlog lease acquire report --ttl-ms 60000", "Acquire it for a minute"}}},
        {.name = "lease renew",
         .run = lease_renew,
         .summary = "Start a lease's TTL again",
         .arguments = {lease_name_argument(), token},
         .options = {lease_table_option()},
         .examples = {{"dlog lease renew report $token", "Renew a lease"}}},
        {.name = "lease release",
         .run = lease_release,
         .summary = "End a lease",
         .arguments = {lease_name_argument(), token},
         .options = {lease_table_option()},
         .examples = {{"dlog lease release report $token", "Release a lease"}}},
        {.name = "lease describe",
         .run = lease_describe,
         .summary = "Print the holder of a lease, or the leader of an election, as JSON",
         .description = "It exits with 1 if there is none. To list all leases, query the table.",
         .arguments = {lease_name_argument()},
         .options = {lease_table_option()},
         .examples = {{"dlog lease describe report", "Show who holds a lease"}}},
        {.name = "lease create-table",
         .run = lease_create_table,
         .summary = "Create a lease table",
         .description = "Each table has its own ACLs. Its partitions spread the leases over nodes.",
         .arguments = {{.name = "TOPIC", .documentation = "the name of the table"}},
         .options = {{.name = "partitions",
                      .value_name = "N",
                      .documentation = "The number of partitions, which cannot be changed.",
                      .default_value = "1"}},
         .examples = {{"dlog lease create-table jobs --partitions 8", "Create the table jobs"}}},
        {.name = "lock",
         .run = hold_lock,
         .summary = "Hold a lock while a command runs, or until Ctrl-C",
         .description =
             "It waits for the lock, and keeps renewing it. The command gets the fencing token in\n"
             "DLOG_FENCING_TOKEN, and is killed if the lock is lost; its child processes are not.\n"
             "The exit code is the command's. Without a command, the token is printed.",
         .arguments = {lease_name_argument(),
                       {.name = "COMMAND",
                        .documentation = "the program and its arguments, after --",
                        .is_required = false,
                        .is_repeated = true}},
         .options = grant_options(""),
         .examples = {{"dlog lock backup -- ./backup.sh", "Run one backup at a time"},
                      {"dlog lock scheduler --value host1:8080 -- ./scheduler",
                       "Run a service on the elected leader, and publish its address"}}}};
}

}  // namespace

std::vector<Command> coordination_commands() {
    std::vector<Command> all = id_commands();
    for (Command& command : lease_commands()) all.push_back(std::move(command));
    for (Command& command : all)
        command.options.insert(command.options.end(), {bootstrap_option(), timeout_option()});
    all.insert(all.begin() + 2,
               {.name = "id decode",
                .run = id_decode,
                .summary = "Print the time, generator and sequence number of a Snowflake id",
                .arguments = {{.name = "ID", .documentation = "a Snowflake id"}},
                .examples = {{"dlog id decode 900000000000000000", "Decode an id"}}});
    return all;
}

}  // namespace dlog::cli

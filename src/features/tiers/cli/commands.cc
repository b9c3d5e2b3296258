// Definitions of the `tier` commands.
#include "cli/command.h"
#include "cli/options.h"
#include "tiers/cli/handlers.h"

namespace dlog::cli {

namespace {

std::vector<Argument> store_arguments() {
    return {{.name = "URL", .documentation = "the object store, as in `dlog serve --tier`"},
            {.name = "TOPIC",
             .documentation = "only these topics, by name or by id",
             .is_required = false,
             .is_repeated = true}};
}

Command tier_status_command() {
    return {
        .name = "tier status",
        .run = tier_status,
        .summary = "Show the local size, remote size and upload lag of tiered topics",
        .description =
            "Each partition's leader reports its numbers and its last error. Exits with 1 if there "
            "is an error.\nIt needs the Read privilege on the topics.",
        .arguments = {{.name = "TOPIC",
                       .documentation = "only these topics",
                       .is_required = false,
                       .is_repeated = true}},
        .options = {json_option(), bootstrap_option(), timeout_option()},
        .examples = {{"dlog tier status", "Show all tiered topics"},
                     {"dlog tier status orders --json | jq '.[0].lag_bytes'",
                      "Print how many bytes are not uploaded yet"}},
    };
}

Command tier_verify_command() {
    return {
        .name = "tier verify",
        .run = tier_verify,
        .takes_encryption_key = true,
        .summary = "Check an object store for missing and changed objects",
        .description =
            "Downloads every listed object and checks its hashes. It needs no cluster, and is safe "
            "while one\nuses the store. Exits with 1 if it finds damage.",
        .arguments = store_arguments(),
        .options = {{.name = "cluster",
                     .value_name = "ID",
                     .documentation = "Check only the topics of this cluster."},
                    {.name = "sizes-only",
                     .documentation = "Check only that the remote segments exist and have the "
                                      "right size, without downloading them."},
                    json_option()},
        .examples = {{"dlog tier verify s3://acme/dlog", "Check every byte"},
                     {"dlog tier verify s3://acme/dlog orders --sizes-only",
                      "Look for missing objects of one topic"}},
    };
}

std::vector<Option> tier_recover_options() {
    return {
        {.name = "cluster",
         .value_name = "ID",
         .documentation = "The source cluster's id, or a prefix of it. Required if several other "
                          "clusters use the store."},
        {.name = "exclude",
         .value_name = "REGEX",
         .documentation =
             "Exclude topics whose full name matches this regular expression. Repeatable.",
         .is_repeated = true},
        {.name = "dry-run",
         .documentation = "List the topics in the store by cluster. It needs no cluster."},
        {.name = "read-only",
         .documentation = "Reject producers, and follow the source cluster's uploads. To promote "
                          "the topics, run the command again without this option."},
        {.name = "config",
         .letter = 'c',
         .value_name = "KEY=VALUE",
         .documentation = "Override a topic setting. Repeatable.",
         .is_repeated = true},
        {.name = "partial", .documentation = "Leave partitions empty if they have no manifest."},
        json_option(),
        bootstrap_option(),
        timeout_option()};
}

Command tier_recover_command() {
    return {
        .name = "tier recover",
        .run = tier_recover,
        .takes_encryption_key = true,
        .summary = "Rebuild another cluster's tiered topics from the object store",
        .description =
            "The cluster must run with --tier URL, and the user must be a super user. The topics "
            "keep their\noffsets and refer to the source's objects, which are never changed. If "
            "the command is interrupted,\nrun it again.",
        .arguments = store_arguments(),
        .options = tier_recover_options(),
        .examples = {{"dlog tier recover s3://acme/dlog --dry-run", "Show what the store has"},
                     {"dlog tier recover s3://acme/dlog", "Recover all topics of a lost cluster"},
                     {"dlog tier recover s3://acme/dlog orders --read-only",
                      "Serve a topic of a running cluster"}},
    };
}

}  // namespace

}  // namespace dlog::cli

namespace dlog::tiers {

cli::CommandSet commands() {
    return {.commands = {cli::tier_status_command(), cli::tier_verify_command(),
                         cli::tier_recover_command()}};
}

}  // namespace dlog::tiers

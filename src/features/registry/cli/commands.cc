// Definitions of the `registry` commands.
#include <utility>

#include "cli/command.h"
#include "cli/options.h"
#include "registry/cli/handlers.h"

namespace dlog::cli {

namespace {

Argument subject_argument(std::string documentation, bool is_required) {
    return {
        .name = "SUBJECT", .documentation = std::move(documentation), .is_required = is_required};
}

Command registry_list_command() {
    return {
        .name = "registry list",
        .run = registry_list,
        .summary = "List the subjects of the schema registry",
        .options = {{.name = "deleted", .documentation = "Include soft-deleted subjects."},
                    json_option()},
        .examples = {{"dlog registry list", "List the subjects that you may read"}},
    };
}

Command registry_describe_command() {
    return {
        .name = "registry describe",
        .run = registry_describe,
        .summary = "Show a subject's compatibility level, mode and versions",
        .arguments = {subject_argument("by default, show the global settings", false)},
        .options = {json_option()},
        .examples = {{"dlog registry describe orders-value", "Describe the values of orders"}},
    };
}

Command registry_get_command() {
    return {
        .name = "registry get",
        .run = registry_get,
        .summary = "Print a registered schema",
        .arguments = {subject_argument("the subject, unless --id is given", false),
                      {.name = "VERSION",
                       .documentation = "by default, the latest",
                       .is_required = false}},
        .options = {{.name = "id", .value_name = "N", .documentation = "The schema's id."},
                    json_option()},
        .examples = {{"dlog registry get orders-value", "Print the latest version"},
                     {"dlog registry get --id 7", "Print the schema that a record names"}},
    };
}

Command registry_register_command() {
    return {
        .name = "registry register",
        .run = registry_register,
        .summary = "Register an Avro, Protobuf or JSON schema",
        .description = "Adds a version to the subject, unless the subject already has this schema.",
        .arguments = {subject_argument("TOPIC-value or TOPIC-key, for a topic's records", true),
                      {.name = "FILE", .documentation = "the schema: .avsc, .proto or .json"}},
        .options = {{.name = "type",
                     .value_name = "TYPE",
                     .documentation = "The schema type. By default, the file's extension decides.",
                     .choices = "avro|protobuf|json"},
                    {.name = "reference",
                     .value_name = "NAME=SUBJECT:VERSION",
                     .documentation = "A type, import or URI that another subject defines.",
                     .is_repeated = true},
                    {.name = "dry-run",
                     .documentation = "Only check the compatibility. Exits with 1 if it fails."}},
        .examples = {{"dlog registry register orders-value order.avsc", "Register a version"},
                     {"dlog registry register orders-value order.proto --dry-run",
                      "Check a change before you merge it"}},
    };
}

Command registry_alter_command() {
    return {
        .name = "registry alter",
        .run = registry_alter,
        .summary = "Set the compatibility level or the mode",
        .description = "The value `default` removes the setting.",
        .arguments = {subject_argument("by default, change the global setting", false)},
        .options = {{.name = "compatibility",
                     .value_name = "LEVEL",
                     .documentation = "none, backward, forward, full, or backward_transitive etc."},
                    {.name = "mode",
                     .value_name = "MODE",
                     .documentation = "readwrite, readonly, readonly_override or import."},
                    {.name = "force", .documentation = "Allow an import although schemas exist."}},
        .examples = {{"dlog registry alter orders-value --compatibility full",
                      "Let old and new consumers read all records"},
                     {"dlog registry alter --mode readonly", "Reject new schemas"}},
    };
}

Command registry_delete_command() {
    return {
        .name = "registry delete",
        .run = registry_delete,
        .summary = "Delete a subject, or one of its versions",
        .description = "A soft-deleted schema keeps its id, so existing records stay readable.",
        .arguments = {subject_argument("the subject", true),
                      {.name = "VERSION",
                       .documentation = "by default, all",
                       .is_required = false}},
        .options = {{.name = "permanent",
                     .documentation =
                         "Remove a soft-deleted schema. Its records become unreadable."}},
        .examples = {{"dlog registry delete orders-value 3", "Withdraw a version"}},
    };
}

std::vector<Command> registry_commands() {
    std::vector<Command> all = {registry_list_command(),  registry_describe_command(),
                                registry_get_command(),   registry_register_command(),
                                registry_alter_command(), registry_delete_command()};
    const Option url{.name = "url",
                     .value_name = "URL",
                     .documentation = "The node's HTTP address. By default, it is discovered."};
    for (Command& command : all) {
        command.options.insert(command.options.end(), {url, bootstrap_option(), timeout_option()});
    }
    return all;
}

}  // namespace

}  // namespace dlog::cli

namespace dlog::registry {

cli::CommandSet commands() {
    return {.commands = cli::registry_commands()};
}

}  // namespace dlog::registry

// Definitions of the command `tenant`.
#include "cli/administration/commands.h"
#include "cli/administration/handlers.h"
#include "cli/options.h"

namespace dlog::cli {

namespace {

Argument tenant_argument() {
    return {.name = "TENANT", .documentation = "the tenant's name"};
}

Option tenant_config_option() {
    return {.name = "config",
            .letter = 'c',
            .value_name = "KEY=VALUE",
            .documentation =
                "A limit, such as disk.bytes=50GiB; -1 is unlimited. `dlog tenant describe` lists "
                "them. Repeatable.",
            .is_repeated = true};
}

Command tenant_create_command() {
    return {
        .name = "tenant create",
        .run = tenant_create,
        .summary = "Create a tenant with its database and its administrator",
        .description =
            "The topics, groups, users and roles of the tenant `acme` have names that begin with "
            "`acme..`. The\ncommand prompts for the password of the user `acme..admin`.",
        .arguments = {tenant_argument()},
        .options =
            {tenant_config_option(),
             {.name = "password-file",
              .value_name = "FILE",
              .documentation =
                  "Read the password from the first line of this file; - is standard input."},
             {.name = "adopt",
              .documentation = "Give an existing database of this name to the tenant, or complete "
                               "an interrupted creation."},
             json_option(),
             bootstrap_option(),
             timeout_option()},
        .examples = {{"dlog tenant create acme -c disk.bytes=50GiB",
                      "Create a tenant with 50 GiB"}},
    };
}

Command tenant_list_command() {
    return {
        .name = "tenant list",
        .run = tenant_list,
        .summary = "List the tenants and their usage",
        .arguments = {},
        .options = {json_option(), bootstrap_option(), timeout_option()},
        .examples = {{"dlog tenant list --json", "Export all usage figures and limits"}},
    };
}

Command tenant_describe_command() {
    return {
        .name = "tenant describe",
        .run = tenant_describe,
        .summary = "Show a tenant's usage and limits",
        .arguments = {tenant_argument()},
        .options = {json_option(), bootstrap_option(), timeout_option()},
        .examples = {{"dlog tenant describe acme", "Show how much is left"}},
    };
}

Command tenant_alter_command() {
    return {
        .name = "tenant alter",
        .run = tenant_alter,
        .summary = "Change a tenant's limits",
        .description = "A limit below the current usage deletes nothing, but prevents growth.",
        .arguments = {tenant_argument()},
        .options = {tenant_config_option(),
                    {.name = "delete-config",
                     .letter = 'd',
                     .value_name = "KEY",
                     .documentation = "Reset a limit to its default. Repeatable.",
                     .is_repeated = true},
                    json_option(),
                    bootstrap_option(),
                    timeout_option()},
        .examples = {{"dlog tenant alter acme -c sql.cpu.percent=400",
                      "Let its queries use four cores per node"}},
    };
}

Command tenant_delete_command() {
    return {
        .name = "tenant delete",
        .run = tenant_delete,
        .summary = "Delete a tenant with all its data and users",
        .description =
            "It fails, and deletes nothing, if a topic has a retention lock or a legal hold.",
        .arguments = {tenant_argument()},
        .options = {{.name = "yes", .letter = 'y', .documentation = "Skip confirmation."},
                    json_option(),
                    bootstrap_option(),
                    timeout_option()},
        .examples = {{"dlog tenant delete acme", "Delete the tenant after a confirmation"}},
    };
}

}  // namespace

std::vector<Command> tenant_commands() {
    return {tenant_create_command(), tenant_list_command(), tenant_describe_command(),
            tenant_alter_command(), tenant_delete_command()};
}

}  // namespace dlog::cli

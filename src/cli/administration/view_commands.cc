// Definitions of the `view` commands.
#include "cli/administration/commands.h"
#include "cli/administration/handlers.h"
#include "cli/options.h"

namespace dlog::cli {

namespace {

Command view_list_command() {
    return {
        .name = "view list",
        .run = view_list,
        .summary = "List views and continuous queries, with their state and lag",
        .options = {json_option(), bootstrap_option(), timeout_option()},
        .examples = {{"dlog view list", "List all views"},
                     {"dlog view list --json | jq '.[] | select(.state == \"broken\")'",
                      "List failed views and their errors"}},
    };
}

Command view_describe_command() {
    return {
        .name = "view describe",
        .run = view_describe,
        .summary = "Show a view's refresh mode, lag and errors",
        .description =
            "The lag is the number of input offsets that the view has not read; it may be two "
            "seconds stale.\nUse SQL to create and drop views: CREATE MATERIALIZED VIEW totals AS "
            "SELECT ...",
        .arguments = {{.name = "NAME", .documentation = "a view or a continuous query"}},
        .options = {json_option(), bootstrap_option(), timeout_option()},
        .examples = {{"dlog view describe totals", "Describe the view totals"}},
    };
}

}  // namespace

std::vector<Command> view_commands() {
    return {view_list_command(), view_describe_command()};
}

}  // namespace dlog::cli

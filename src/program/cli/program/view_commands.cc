// The commands about views.
#include "cli/program/command_parts.h"

namespace dlog::cli {

namespace {

Command view_list_command() {
    return {
        .name = "view list",
        .summary = "List views and continuous queries, with their state and lag",
        .options = {json_option(), bootstrap_option(), timeout_option()},
        .examples = {{"dlog view list", "A line for each"},
                     {"dlog view list --json | jq '.[] | select(.state == \"broken\")'",
                      "Those that have stopped, and why"}},
    };
}

Command view_describe_command() {
    return {
        .name = "view describe",
        .summary = "Show how a view is refreshed, how far behind it is, or why it has stopped",
        .description =
            "The lag counts the offsets of the inputs that the view has not read. It is up to two "
            "seconds old.\nSQL creates and drops views: CREATE MATERIALIZED VIEW totals AS SELECT "
            "...",
        .arguments = {{.name = "NAME", .documentation = "a view or a continuous query"}},
        .options = {json_option(), bootstrap_option(), timeout_option()},
        .examples = {{"dlog view describe totals", "The view called totals"}},
    };
}

}  // namespace

std::vector<Command> view_commands() {
    return {view_list_command(), view_describe_command()};
}

}  // namespace dlog::cli

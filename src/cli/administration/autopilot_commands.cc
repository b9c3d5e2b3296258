// Definitions of the `autopilot` commands.
#include "cli/administration/commands.h"
#include "cli/administration/handlers.h"
#include "cli/options.h"

namespace dlog::cli {

std::vector<Command> autopilot_commands() {
    return {
        {.name = "autopilot",
         .run = autopilot_status,
         .summary = "Show the autopilot's proposals, problems and latest decisions",
         .description =
             "The autopilot replaces lost replicas, balances the nodes, splits and merges "
             "partitions, and limits\nclients that crowd out others. The command needs "
             "the Alter privilege on the cluster.",
         .options = {{.name = "decisions",
                      .letter = 'n',
                      .value_name = "N",
                      .documentation = "The number of decisions to show, at most 500.",
                      .default_value = "10"},
                     json_option(),
                     bootstrap_option(),
                     timeout_option()},
         .examples = {{"dlog autopilot", "Show the status"},
                      {"dlog autopilot -n 500 --json | jq '.decisions[].reason'",
                       "Print the reasons of the latest decisions"}}},
        {.name = "autopilot mode",
         .run = autopilot_mode,
         .summary = "Turn the autopilot off, or let it propose or act",
         .description = "Moves that have started continue in any mode.",
         .arguments = {{.name = "MODE", .documentation = "off, propose (the default) or act"}},
         .options = {bootstrap_option(), timeout_option()},
         .examples = {{"dlog autopilot mode act", "Let the autopilot carry out its decisions"}}}};
}

}  // namespace dlog::cli

// Definitions of `demo` and `alerts check`.
#include "cli/command.h"
#include "cli/options.h"
#include "telemetry/cli/handlers.h"

namespace dlog::cli {

namespace {

Command demo_command() {
    return {
        .name = "demo",
        .run = demo,
        .summary = "Fill a running node with a generated shop, and keep it moving",
        .description =
            "Creates tables, materialized views, graphs and consumer groups whose names start with "
            "demo, and\nwrites a few orders per second until Ctrl-C. It also writes traces, logs "
            "and metrics, unless the\nnode has real ones. It never changes other topics. A second "
            "run continues the same shop.",
        .options = {{.name = "seconds",
                     .value_name = "N",
                     .documentation = "Stop after this long.",
                     .default_value = "86400"},
                    {.name = "remove", .documentation = "Remove all that the demo has created."},
                    bootstrap_option(),
                    timeout_option()},
        .examples = {{"dlog demo", "Run the shop, and watch it in the web console"},
                     {"dlog demo --seconds 0", "Write the last hour, and exit"},
                     {"dlog demo --remove", "Remove the shop"}},
    };
}

Command alerts_check_command() {
    return {
        .name = "alerts check",
        .run = alerts_check,
        .summary = "Validate alerting and recording rule files",
        .description =
            "Parses the files as --alerts-rules does and reports the line of each error. No node "
            "is required.",
        .arguments = {{.name = "FILE",
                       .documentation = "a Prometheus rule file",
                       .is_repeated = true}},
        .examples = {{"dlog alerts check rules.yml", "Validate a file before deploying it"}},
    };
}

}  // namespace

}  // namespace dlog::cli

namespace dlog::telemetry {

cli::CommandSet commands() {
    return {.commands = {cli::demo_command(), cli::alerts_check_command()}};
}

}  // namespace dlog::telemetry

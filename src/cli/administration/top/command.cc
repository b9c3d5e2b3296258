// The definition of `dlog top`.
#include "cli/administration/top/top.h"
#include "cli/options.h"

namespace dlog::cli {

Command top_command() {
    return {
        .name = "top",
        .run = top,
        .summary = "Monitor nodes, topics, groups and requests",
        .description =
            "On a terminal, shows a live screen: q quits and ? lists the other keys. Otherwise, "
            "prints the tables\nat each refresh. Rates are measured between two refreshes:\n  "
            "records/s  records written, from log end offsets\n  in/s       bytes written, from a "
            "node's metrics or the growth of a topic's files\n  out/s      bytes read, from a "
            "node's metrics\n  read/s     records committed by consumer groups\n  lag/s      "
            "change in consumer group lag; negative when the group is catching up\nThe in/s, out/s "
            "and cpu columns of nodes, and request latencies, require --http.",
        .options = {{.name = "interval",
                     .letter = 'i',
                     .value_name = "SECONDS",
                     .documentation = "The refresh interval.",
                     .default_value = "1"},
                    {.name = "iterations",
                     .letter = 'n',
                     .value_name = "N",
                     .documentation = "Exit after N refreshes; 0 is unlimited.",
                     .default_value = "0"},
                    {.name = "http",
                     .value_name = "[ID=]HOST:PORT",
                     .documentation = "A node's /metrics address (--http of `dlog serve`). With "
                                      "several nodes, repeat it and give each node's ID.",
                     .is_repeated = true},
                    {.name = "json", .documentation = "Print a JSON object per refresh."},
                    bootstrap_option(),
                    timeout_option()},
        .examples = {{"dlog top --http 127.0.0.1:9644", "Refresh every second"},
                     {"dlog top -n 1 --json", "Print one JSON report"}},
    };
}

}  // namespace dlog::cli

// `mirror`.
#include <initializer_list>
#include <string>
#include <utility>

#include "cli/program/command_parts.h"

namespace dlog::cli {

namespace {

using Options = std::vector<Option>;

Option repeated(std::string name, std::string value_name, std::string documentation) {
    return {.name = std::move(name),
            .value_name = std::move(value_name),
            .documentation = std::move(documentation),
            .is_repeated = true};
}

/// The options of all four commands, with `more` in their midst.
Options with_sites(std::initializer_list<Options> more) {
    Options options = {
        {.name = "from",
         .value_name = "SITE",
         .documentation =
             "The source, where the records are: HOST:PORT, or the name of a profile."},
        {.name = "to",
         .value_name = "SITE",
         .documentation = "The target, where they go: HOST:PORT, or the name of a profile."},
        repeated("topics", "PATTERN",
                 "Only topics whose whole name matches this regular expression; may be given "
                 "several times. All but the internal ones without it."),
        repeated("exclude", "PATTERN", "Not these topics; may be given several times.")};
    for (const Options& some : more) options.insert(options.end(), some.begin(), some.end());
    options.push_back(repeated("from-setting", "NAME=VALUE",
                               "A setting of the connection to the source by librdkafka's name, "
                               "such as security.protocol or sasl.username."));
    options.push_back(
        repeated("to-setting", "NAME=VALUE", "A setting of the connection to the target."));
    options.push_back(json_option());
    options.push_back(timeout_option());
    return options;
}

Options copy_options() {
    return {repeated("groups", "PATTERN",
                     "Copy the offsets of these consumer groups only; of all without it."),
            repeated("exclude-groups", "PATTERN", "Not those of these groups."),
            {.name = "trust-view-owners",
             .documentation =
                 "Copy live views with the owners that the source names. --users implies it."},
            {.name = "users",
             .documentation = "Copy users, access rules, roles, quotas and signing keys too."}};
}

Options follow_options() {
    return {{.name = "once", .documentation = "Copy what the source has now, and end."},
            {.name = "interval-ms",
             .value_name = "N",
             .documentation = "The pause between two looks at topics, settings and groups, and "
                              "between two lines of progress. Records are copied as they come.",
             .default_value = "5000"},
            {.name = "http",
             .value_name = "HOST:PORT",
             .documentation = "Serve /metrics for Prometheus here, without a sign-in."},
            {.name = "quiet", .letter = 'q', .documentation = "Print no progress."}};
}

Command mirror_command() {
    return {
        .name = "mirror",
        .summary = "Copy topics and groups' offsets to a second site, with the same offsets",
        .description =
            "The source is DLog or Apache Kafka. The copies can be read, and refuse producers. The "
            "mirror keeps no\nstate of its own: kill it and start it anywhere. See also `dlog "
            "mirror status`, `dlog mirror takeover`\nand `dlog mirror return`.",
        .options = with_sites({copy_options(), follow_options()}),
        .examples = {{"dlog mirror --from east.example.org:9092 --to west.example.org:9092",
                      "All topics, until it is stopped"},
                     {"dlog mirror --from kafka --to west --topics 'orders.*' --once",
                      "Some topics, between two profiles"}},
    };
}

Command mirror_status_command() {
    return {
        .name = "mirror status",
        .summary = "Show how far the copies are behind their source",
        .description =
            "Asks both sites, and compares the last records of each copy with the source. No "
            "mirror has to run.\nExit code 1 if something cannot be copied.",
        .options = with_sites({}),
        .examples = {{"dlog mirror status --from east --to west", "A line for each topic"},
                     {"dlog mirror status --from east --to west --json | jq .lag",
                      "The records that the copies lack"}},
    };
}

Command mirror_takeover_command() {
    const Options own = {
        {.name = "quiet-ms",
         .value_name = "N",
         .documentation = "Apache Kafka cannot be fenced. Its topics must not grow for this long.",
         .default_value = "5000"},
        {.name = "force",
         .documentation =
             "Take over without the source, and without the records that only it has."},
        {.name = "yes", .documentation = "With --force: do not ask."}};
    return {
        .name = "mirror takeover",
        .summary = "Let the second site take over",
        .description =
            "Stops the producers at the source, copies the last records and offsets, and opens the "
            "copies for\nproducers. Nothing is lost. If it is interrupted, run it again.",
        .options = with_sites({copy_options(), own}),
        .examples = {{"dlog mirror takeover --from east --to west",
                      "Clients go to west afterwards"},
                     {"dlog mirror takeover --to west --force", "If east is gone"}},
    };
}

Command mirror_return_command() {
    const Options own = {
        {.name = "save",
         .documentation = "If a topic has records that only the target has: save them in a topic "
                          "beside it, delete it at the target, and copy it anew."}};
    return {
        .name = "mirror return",
        .summary = "Let the old site follow the one that has taken over",
        .description =
            "--from is the site that leads now. The topics at --to become copies, and go on from "
            "where they are, as\nwith `dlog mirror`. If one has records that --from lacks, the "
            "command counts them and changes nothing.",
        .options = with_sites({own, copy_options(), follow_options()}),
        .examples = {{"dlog mirror return --from west --to east", "When east is back"},
                     {"dlog mirror return --from west --to east --save",
                      "If both sites have taken records"}},
    };
}

}  // namespace

std::vector<Command> mirror_commands() {
    return {mirror_command(), mirror_status_command(), mirror_takeover_command(),
            mirror_return_command()};
}

}  // namespace dlog::cli

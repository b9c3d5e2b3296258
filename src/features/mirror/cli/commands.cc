// Definitions of the `mirror` commands. `mirror_main.cc` gives each its handler.
#include <initializer_list>
#include <string>
#include <utility>

#include "cli/command.h"
#include "cli/feature_program.h"
#include "cli/options.h"

namespace dlog::cli {

namespace {

using Options = std::vector<Option>;

Option repeated(std::string name, std::string value_name, std::string documentation) {
    return {.name = std::move(name),
            .value_name = std::move(value_name),
            .documentation = std::move(documentation),
            .is_repeated = true};
}

/// Returns the options common to all mirror commands, with `more` inserted in the middle.
Options with_cluster_options(std::initializer_list<Options> more) {
    Options options = {{.name = "from",
                        .value_name = "CLUSTER",
                        .documentation = "The source cluster: HOST:PORT or a profile name."},
                       {.name = "to",
                        .value_name = "CLUSTER",
                        .documentation = "The target cluster: HOST:PORT or a profile name."},
                       repeated("topics", "PATTERN",
                                "Select topics whose full name matches this regular expression. "
                                "Repeatable. Default: all but internal topics."),
                       repeated("exclude", "PATTERN", "Exclude matching topics. Repeatable.")};
    for (const Options& some : more) options.insert(options.end(), some.begin(), some.end());
    options.push_back(repeated("from-setting", "NAME=VALUE",
                               "A source connection setting, by its librdkafka name, such as "
                               "security.protocol or sasl.username."));
    options.push_back(repeated("to-setting", "NAME=VALUE", "A target connection setting."));
    options.push_back(json_option());
    options.push_back(timeout_option());
    return options;
}

/// For commands that print no JSON, and possibly select no topics.
Options without_output(Options options, bool selects_topics) {
    std::erase_if(options, [&](const Option& one) {
        return one.name == "json" ||
               (!selects_topics && (one.name == "topics" || one.name == "exclude"));
    });
    return options;
}

Options witness_options() {
    return {{.name = "witness",
             .value_name = "CLUSTER",
             .documentation = "A DLog node or cluster at a third site, for automatic failover."},
            repeated("witness-setting", "NAME=VALUE", "A witness connection setting.")};
}

Options copy_options() {
    return {
        repeated("groups", "PATTERN", "Copy only these consumer groups' offsets. Default: all."),
        repeated("exclude-groups", "PATTERN", "Exclude matching consumer groups."),
        repeated("snapshot-topics", "PATTERN",
                 "Copy matching topics at the same snapshots as the tables. Repeatable."),
        {.name = "no-snapshots",
         .documentation = "Treat tables like other topics, so a forced failover may divide "
                          "transactions."},
        {.name = "trust-view-owners",
         .documentation = "Copy live views, functions and triggers with their owners on the "
                          "source. Implied by --users."},
        {.name = "users",
         .documentation = "Also copy users, ACLs, roles, quotas and signing keys."}};
}

Options follow_options() {
    return {{.name = "once", .documentation = "Copy up to the source's current end and exit."},
            {.name = "interval-ms",
             .value_name = "N",
             .documentation = "The interval for polling topics, settings and groups, and for "
                              "progress output. Records are copied continuously.",
             .default_value = "5000"},
            {.name = "http",
             .value_name = "HOST:PORT",
             .documentation = "Serve Prometheus /metrics here, without authentication."},
            {.name = "on-failover",
             .value_name = "COMMAND",
             .documentation = "A shell command that redirects the clients after an automatic "
                              "failover. It is repeated until it succeeds."},
            {.name = "quiet", .letter = 'q', .documentation = "Print no progress."}};
}

Command mirror_command() {
    return {
        .name = "mirror",
        .summary = "Replicate topics and group offsets to another cluster, preserving offsets",
        .description =
            "The source is DLog or Apache Kafka. Mirror topics are read-only. The process is "
            "stateless, so it can\nbe killed and restarted on any machine. See also `dlog mirror "
            "status`, `dlog mirror failover` and\n`dlog mirror failback`. With --witness it fails "
            "over automatically, after `dlog mirror arm`.",
        .options = with_cluster_options({copy_options(), follow_options(), witness_options()}),
        .examples = {{"dlog mirror --from east.example.org:9092 --to west.example.org:9092",
                      "Mirror all topics continuously"},
                     {"dlog mirror --from kafka --to west --topics 'orders.*' --once",
                      "Copy matching topics once, using two profiles"}},
    };
}

Command mirror_status_command() {
    return {
        .name = "mirror status",
        .summary = "Show the replication lag of mirror topics",
        .description =
            "Queries both clusters and compares the last records of each mirror topic with the "
            "source. The mirror\nneed not be running. Exits with 1 if anything cannot be copied.",
        .options = with_cluster_options({}),
        .examples = {{"dlog mirror status --from east --to west", "Show the lag per topic"},
                     {"dlog mirror status --from east --to west --json | jq .lag",
                      "Print the total lag in records"}},
    };
}

Command mirror_failover_command() {
    const Options own = {
        {.name = "quiet-ms",
         .value_name = "N",
         .documentation =
             "Apache Kafka cannot be fenced, so its topics must be idle for this long.",
         .default_value = "5000"},
        {.name = "force",
         .documentation = "Fail over without the source, losing unreplicated records."},
        {.name = "yes", .documentation = "With --force, skip confirmation."}};
    return {
        .name = "mirror failover",
        .former_name = "mirror takeover",
        .summary = "Fail over to the target cluster",
        .description =
            "Fences producers on the source, copies the remaining records and offsets, and makes "
            "the mirror\ntopics writable. No data is lost. If the command is interrupted, run it "
            "again.",
        .options = with_cluster_options({copy_options(), own}),
        .examples = {{"dlog mirror failover --from east --to west",
                      "Run a planned failover to west"},
                     {"dlog mirror failover --to west --force", "Fail over after losing east"}},
    };
}

Command mirror_failback_command() {
    const Options own = {
        {.name = "save",
         .documentation = "If a topic has records that exist only on the target, save them to a "
                          "separate topic, then delete the topic there and copy it again."}};
    return {
        .name = "mirror failback",
        .former_name = "mirror return",
        .summary = "Mirror back to the former source cluster after a failover",
        .description =
            "--from is the active cluster. The topics on --to become mirror topics and resume from "
            "their current\noffsets, as with `dlog mirror`. If a topic has records that --from "
            "lacks, the command reports their\ncount and changes nothing.",
        .options = with_cluster_options({own, copy_options(), follow_options(), witness_options()}),
        .examples = {{"dlog mirror failback --from west --to east", "Resynchronize east from west"},
                     {"dlog mirror failback --from west --to east --save",
                      "Resynchronize after both clusters accepted writes"}},
    };
}

Command mirror_arm_command() {
    const Options own = {
        {.name = "lease-ms",
         .value_name = "N",
         .documentation = "A source that is cut off stops accepting writes within this time.",
         .default_value = "10000"},
        {.name = "max-lag-ms",
         .value_name = "N",
         .documentation = "The longest period of acknowledged writes that a failover may lose, "
                          "including the lease.",
         .default_value = "30000"}};
    return {
        .name = "mirror arm",
        .summary = "Enable automatic failover to the target cluster",
        .description =
            "The source then accepts writes only while its site lease is renewed. First start "
            "`dlog "
            "mirror\n--witness` near the target, with the same --topics and --exclude, and `dlog "
            "mirror guard` near\nthe witness. If the command is interrupted, run it again.",
        .options = without_output(with_cluster_options({witness_options(), own}), true),
        .examples = {{"dlog mirror arm --from east --to west --witness north",
                      "Fail over to west if east is lost, losing at most 30 seconds of writes"}},
    };
}

Command mirror_disarm_command() {
    const Options own = {
        {.name = "force",
         .documentation = "Disarm the source without the target. If the target is still running, "
                          "both clusters may then accept writes."}};
    return {
        .name = "mirror disarm",
        .summary = "Disable automatic failover",
        .description = "The source then accepts writes without a site lease. The mirror continues.",
        .options = without_output(with_cluster_options({own}), false),
        .examples = {{"dlog mirror disarm --from east --to west", "Return to manual failover"},
                     {"dlog mirror disarm --from east --force",
                      "Resume writes after losing the other two sites for good"}},
    };
}

Command mirror_guard_command() {
    return {
        .name = "mirror guard",
        .summary = "Renew the source's site lease for automatic failover",
        .description =
            "Keeps the source writable while the mirror or its site is down. Run it as a service "
            "near the\nwitness. The process is stateless, and several may run.",
        .options = without_output(with_cluster_options({witness_options()}), false),
        .examples = {{"dlog mirror guard --from east --to west --witness north",
                      "Renew east's lease until stopped"}},
    };
}

Command topic_repartition_command() {
    return {
        .name = "topic repartition",
        .summary = "Copy a topic to a new topic with a different partition count",
        .description =
            "Creates NEW with the settings of OLD and copies each committed record to its key's "
            "partition. After\ncatching up, it cuts over: it blocks writes to OLD and copies the "
            "rest. Do not write to NEW before\nthat. If interrupted, run it again; it resumes "
            "without duplicating records.",
        .arguments = {{.name = "OLD", .documentation = "the topic to copy"},
                      {.name = "NEW", .documentation = "the new topic's name"}},
        .options = {{.name = "partitions",
                     .letter = 'p',
                     .value_name = "N",
                     .documentation = "The number of partitions of NEW; required."},
                    {.name = "takeover",
                     .documentation = "Block writes to OLD and copy the remaining records.",
                     .is_on_by_default = true},
                    {.name = "assume-retention",
                     .documentation =
                         "Continue if the oldest records of OLD are deleted. NEW keeps them until "
                         "they expire, so do not use this if records are being erased."},
                    bootstrap_option(),
                    timeout_option()},
        .examples = {{"dlog topic repartition users users2 --partitions 8", "Copy and cut over"},
                     {"dlog topic repartition users users2 --partitions 8 --no-takeover",
                      "Copy now, and cut over in a later run"}},
    };
}

}  // namespace

}  // namespace dlog::cli

namespace dlog::mirror {

cli::CommandSet commands() {
    return {.commands = cli::in_program(
                "dlog-mirror", {cli::mirror_command(), cli::mirror_status_command(),
                                cli::mirror_failover_command(), cli::mirror_failback_command(),
                                cli::mirror_arm_command(), cli::mirror_disarm_command(),
                                cli::mirror_guard_command(), cli::topic_repartition_command()})};
}

}  // namespace dlog::mirror

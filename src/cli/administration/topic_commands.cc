// Definitions of the `topic`, `config`, `group` and `quota` commands.
#include "cli/administration/commands.h"
#include "cli/administration/handlers.h"
#include "cli/options.h"

namespace dlog::cli {

namespace {

Option dry_run_option() {
    return {.name = "dry-run", .documentation = "Validate the change without applying it."};
}

Option rule_option() {
    return {.name = "rule",
            .value_name = "CONDITION",
            .documentation = "Reject records that violate this CEL condition. '' means no rule."};
}

Command topic_create_command() {
    return {
        .name = "topic create",
        .run = topic_create,
        .summary = "Create topics",
        .arguments = {{.name = "TOPIC",
                       .documentation = "the new topic's name",
                       .is_repeated = true}},
        .options = {{.name = "partitions",
                     .letter = 'p',
                     .value_name = "N",
                     .documentation =
                         "The number of partitions, or auto for 64, which the autopilot spreads by "
                         "load. Default: the broker's num.partitions."},
                    {.name = "replication-factor",
                     .letter = 'r',
                     .value_name = "N",
                     .documentation = "The number of replicas per partition. Default: the broker's "
                                      "default.replication.factor."},
                    {.name = "config",
                     .letter = 'c',
                     .value_name = "KEY=VALUE",
                     .documentation = "A topic setting, by its Kafka name. Repeatable. Sizes may "
                                      "have a unit: segment.bytes=64MiB.",
                     .is_repeated = true},
                    rule_option(),
                    {.name = "if-not-exists",
                     .documentation = "Succeed if the topic already exists."},
                    dry_run_option(),
                    json_option(),
                    bootstrap_option(),
                    timeout_option()},
        .examples = {{"dlog topic create orders --partitions 8", "Create 8 partitions"},
                     {"dlog topic create audit -c retention.ms=-1 -c write.caching=true",
                      "Keep records forever, and acknowledge writes before fsync"}},
    };
}

Command topic_list_command() {
    return {
        .name = "topic list",
        .run = topic_list,
        .summary = "List topics",
        .options =
            {{.name = "all", .letter = 'a', .documentation = "Include internal topics."},
             {.name = "dropped",
              .documentation = "List only the dropped tables that UNDROP can restore."},
             {.name = "long",
              .letter = 'l',
              .documentation =
                  "Show whether each is a stream or a table. This is the default on a terminal."},
             json_option(),
             bootstrap_option(),
             timeout_option()},
        .examples = {{"dlog topic list", "List the topics; in a pipe, one name per line"},
                     {"dlog topic list --json", "Print a JSON array of names"}},
    };
}

Command topic_describe_command() {
    return {
        .name = "topic describe",
        .run = topic_describe,
        .summary = "Show partitions, offsets and settings of topics",
        .arguments = {{.name = "TOPIC", .documentation = "the topic's name", .is_repeated = true}},
        .options = {json_option(), bootstrap_option(), timeout_option()},
        .examples = {{"dlog topic describe orders",
                      "Show partitions, offsets and non-default settings"}},
    };
}

Command topic_delete_command() {
    return {
        .name = "topic delete",
        .run = topic_delete,
        .summary = "Delete topics and their data",
        .arguments = {{.name = "TOPIC", .documentation = "the topic's name", .is_repeated = true}},
        .options = {{.name = "if-exists", .documentation = "Succeed if the topic does not exist."},
                    dry_run_option(),
                    internal_option(),
                    json_option(),
                    bootstrap_option(),
                    timeout_option()},
        .examples = {{"dlog topic delete scratch", "Delete a topic without confirmation"}},
    };
}

Command topic_alter_command() {
    return {
        .name = "topic alter",
        .run = topic_alter,
        .summary = "Change topic settings, or add partitions or replicas",
        .description =
            "A topic's settings change atomically, without a restart. Partitions are added "
            "afterwards; existing\nrecords stay in their partitions.",
        .arguments = {{.name = "TOPIC",
                       .documentation = "the topic's name",
                       .is_required = false,
                       .is_repeated = true}},
        .options =
            {{.name = "config",
              .letter = 'c',
              .value_name = "KEY=VALUE",
              .documentation = "A topic setting, by its Kafka name. Repeatable. Sizes may have a "
                               "unit: segment.bytes=64MiB.",
              .is_repeated = true},
             rule_option(),
             {.name = "delete-config",
              .letter = 'd',
              .value_name = "KEY",
              .documentation =
                  "Remove a topic setting, so that the node's value applies. Repeatable.",
              .is_repeated = true},
             {.name = "partitions",
              .letter = 'p',
              .value_name = "N",
              .documentation = "The new number of partitions. It can only grow."},
             {.name = "replicas",
              .value_name = "N",
              .documentation =
                  "Raise the replication factor, and wait until the new replicas have caught up."},
             {.name = "all",
              .documentation = "Apply --replicas to all topics, including internal ones."},
             dry_run_option(),
             internal_option(),
             json_option(),
             bootstrap_option(),
             timeout_option()},
        .examples = {{"dlog topic alter orders --config retention.ms=86400000", "Retain one day"},
                     {"dlog topic alter orders --delete-config retention.ms",
                      "Use the node's retention"},
                     {"dlog topic alter orders --rule 'value.amount > 0'", "Reject other records"},
                     {"dlog topic alter orders --partitions 16", "Grow to 16 partitions"},
                     {"dlog topic alter --all --replicas 3", "Give every topic 3 replicas"}},
    };
}

Command topic_split_command() {
    return {
        .name = "topic split",
        .run = topic_split,
        .summary = "Split a partition's range of keys in half",
        .description =
            "Seals the partition, and opens two new ones for its keys. Producers and consumers "
            "keep "
            "running, and\neach key keeps its order. The topic must have partitioning=range.",
        .arguments = {{.name = "TOPIC", .documentation = "the topic's name"},
                      {.name = "PARTITION", .documentation = "the open partition to split"}},
        .options = {json_option(), bootstrap_option(), timeout_option()},
        .examples = {{"dlog topic split clicks 0", "Spread a hot partition's keys over two"}},
    };
}

Command topic_merge_command() {
    return {
        .name = "topic merge",
        .run = topic_merge,
        .summary = "Merge two partitions with adjacent ranges of keys",
        .description =
            "Seals both partitions, and opens a new one for their keys. `dlog topic describe` "
            "shows "
            "the ranges.\nThe topic must have partitioning=range.",
        .arguments = {{.name = "TOPIC", .documentation = "the topic's name"},
                      {.name = "FIRST", .documentation = "an open partition"},
                      {.name = "SECOND",
                       .documentation = "an open partition whose range adjoins it"}},
        .options = {json_option(), bootstrap_option(), timeout_option()},
        .examples = {{"dlog topic merge clicks 2 3", "Combine two quiet partitions"}},
    };
}

Option config_topic() {
    return {.name = "topic",
            .letter = 't',
            .value_name = "NAME",
            .documentation = "Select this topic's settings."};
}

Option config_group() {
    return {.name = "group",
            .letter = 'g',
            .value_name = "ID",
            .documentation = "Select this group's settings. The group need not exist yet."};
}

Option config_broker() {
    return {.name = "broker",
            .value_name = "ID",
            .documentation = "Select this node's settings, or \"default\" for all nodes."};
}

Option config_client_metrics() {
    return {.name = "client-metrics",
            .value_name = "NAME",
            .documentation = "Select this client metrics subscription."};
}

Command config_subscriptions_command() {
    return {
        .name = "config subscriptions",
        .run = config_subscriptions,
        .summary = "List the client metrics subscriptions",
        .description =
            "A subscription makes Kafka clients push their metrics into dlog_metrics. Create one "
            "with\n`dlog config set --client-metrics NAME`, and delete it by deleting its "
            "settings.",
        .options = {json_option(), bootstrap_option(), timeout_option()},
        .examples = {{"dlog config subscriptions", "Show each subscription with its settings"}},
    };
}

Command config_get_command() {
    return {
        .name = "config get",
        .run = config_get,
        .summary = "Show settings of a topic, a group or a node",
        .description =
            "Without KEY, shows the settings that differ from their defaults. Each value is shown "
            "with its source:\n  topic       set for the topic\n  node        set dynamically for "
            "the node\n  every node  set dynamically for all nodes\n  start       from the node's "
            "configuration file, environment or flags\n  default     not set",
        .arguments = {{.name = "KEY",
                       .documentation = "settings to show",
                       .is_required = false,
                       .is_repeated = true}},
        .options = {config_topic(),
                    config_group(),
                    config_broker(),
                    config_client_metrics(),
                    {.name = "all",
                     .letter = 'a',
                     .documentation = "Include settings that have their default value."},
                    json_option(),
                    bootstrap_option(),
                    timeout_option()},
        .examples = {{"dlog config get --topic orders", "Show non-default settings"},
                     {"dlog config get --broker 1 log.retention.ms", "Show one node setting"},
                     {"dlog config get --broker 1 --all --json", "Show all settings as JSON"}},
    };
}

Command config_set_command() {
    return {
        .name = "config set",
        .run = config_set,
        .summary = "Change settings of a topic, a group or a node without a restart",
        .description =
            "All topic settings can be changed. For a node, only the settings that topics inherit "
            "can be changed\n(log.retention.ms, message.max.bytes, ...); the others are read at "
            "startup. Changes persist across\nrestarts and override the configuration file.",
        .arguments = {{.name = "KEY=VALUE",
                       .documentation = "settings by their Kafka names",
                       .is_required = false,
                       .is_repeated = true}},
        .options = {config_topic(),
                    config_group(),
                    config_broker(),
                    config_client_metrics(),
                    {.name = "delete",
                     .letter = 'd',
                     .value_name = "KEY",
                     .documentation = "Remove a setting. Repeatable.",
                     .is_repeated = true},
                    dry_run_option(),
                    json_option(),
                    bootstrap_option(),
                    timeout_option()},
        .examples = {{"dlog config set --topic orders retention.ms=86400000", "Retain one day"},
                     {"dlog config set --group workers share.auto.offset.reset=earliest",
                      "Start a share group at the oldest record"},
                     {"dlog config set --broker default message.max.bytes=4MiB",
                      "Allow larger batches on all nodes"},
                     {"dlog config set --broker 1 --delete log.retention.ms",
                      "Revert to the cluster-wide value"},
                     {"dlog config set --client-metrics all 'metrics=*'",
                      "Collect all clients' metrics"}},
    };
}

Command group_list_command() {
    return {
        .name = "group list",
        .run = group_list,
        .summary = "List consumer, share and streams groups",
        .options = {{.name = "state",
                     .value_name = "STATE",
                     .documentation = "List only groups in this state (Stable, Empty, "
                                      "PreparingRebalance, …). Repeatable.",
                     .is_repeated = true},
                    json_option(),
                    bootstrap_option(),
                    timeout_option()},
        .examples = {{"dlog group list", "Show each group's state and type"},
                     {"dlog group list --state Empty", "List groups without members"}},
    };
}

Command group_describe_command() {
    return {
        .name = "group describe",
        .run = group_describe,
        .summary = "Show members, offsets and lag of consumer groups",
        .arguments = {{.name = "GROUP", .documentation = "the group's id", .is_repeated = true}},
        .options = {json_option(), bootstrap_option(), timeout_option()},
        .examples = {{"dlog group describe billing", "Show lag and partition assignments"}},
    };
}

Command group_reset_command() {
    return {
        .name = "group reset",
        .run = group_reset,
        .summary = "Reset the offsets of a consumer group",
        .description =
            "The group must have no members. Without --topic, all of its committed offsets are "
            "reset.\nOut-of-range offsets are clamped to the start or end of the log.",
        .arguments = {{.name = "GROUP", .documentation = "the group's id"}},
        .options = {{.name = "to",
                     .value_name = "WHERE",
                     .documentation = "beginning, end, end-N, an offset, a time "
                                      "(2026-11-22T20:00:00Z) or a relative time (-1h)."},
                    {.name = "shift",
                     .value_name = "N",
                     .documentation = "Shift by N records; a negative N moves backwards."},
                    {.name = "topic",
                     .value_name = "TOPIC[:P,P]",
                     .documentation =
                         "Reset only this topic, or only the listed partitions. Repeatable.",
                     .is_repeated = true},
                    {.name = "dry-run",
                     .documentation = "Show the new offsets without committing."},
                    json_option(),
                    bootstrap_option(),
                    timeout_option()},
        .examples = {{"dlog group reset billing --to beginning --dry-run", "Preview a reset"},
                     {"dlog group reset billing --to -1h --topic orders",
                      "Reprocess the last hour of one topic"},
                     {"dlog group reset billing --shift 1 --topic orders:3",
                      "Skip an unreadable record"}},
    };
}

Command group_delete_command() {
    return {
        .name = "group delete",
        .run = group_delete,
        .summary = "Delete consumer groups and their offsets",
        .arguments = {{.name = "GROUP", .documentation = "the group's id", .is_repeated = true}},
        .options = {json_option(), bootstrap_option(), timeout_option()},
        .examples = {{"dlog group delete billing", "The group must have no members"}},
    };
}

std::vector<Option> quota_options(bool is_list) {
    const std::string of = is_list ? "Quotas of " : "For ";
    return {{.name = "user", .value_name = "NAME", .documentation = of + "this user."},
            {.name = "default-user", .documentation = of + "users without a quota of their own."},
            {.name = "client-id", .value_name = "ID", .documentation = of + "this client id."},
            {.name = "default-client-id",
             .documentation = of + "each client id without a quota of its own."},
            {.name = "ip", .value_name = "ADDRESS", .documentation = of + "this IP address."},
            {.name = "default-ip", .documentation = of + "each IP address without its own quota."},
            json_option(),
            bootstrap_option(),
            timeout_option()};
}

Command quota_list_command() {
    return {
        .name = "quota list",
        .run = quota_list,
        .summary = "List client quotas",
        .description =
            "Lists all quotas, or only those of the given user, client id or IP address.",
        .options = quota_options(true),
        .examples = {{"dlog quota list", "List all quotas"},
                     {"dlog quota list --client-id loader --json", "List a client id's quotas"}},
    };
}

Command quota_set_command() {
    return {
        .name = "quota set",
        .run = quota_set,
        .summary = "Set client quotas",
        .description =
            "The keys are Kafka's, plus request_rate:\n  producer_byte_rate        bytes per "
            "second of Produce requests\n  consumer_byte_rate        bytes per second of fetched "
            "records\n  request_percentage        request processing time, in percent of one "
            "core\n  controller_mutation_rate  partitions created and deleted per second\n  "
            "connection_creation_rate  new connections per second, for an --ip\n  request_rate     "
            "         requests per second, for an --ip\nThe most specific quota applies: user and "
            "client id together, then user, then client id.\nUnauthenticated clients have the user "
            "name ANONYMOUS.",
        .arguments = {{.name = "KEY=VALUE",
                       .documentation = "the quotas to set; byte rates may have a unit",
                       .is_repeated = true}},
        .options = quota_options(false),
        .examples = {{"dlog quota set --client-id loader producer_byte_rate=10MB",
                      "Limit one client id across all its connections"},
                     {"dlog quota set --default-client-id consumer_byte_rate=50MB",
                      "Set the default for client ids"},
                     {"dlog quota set --default-ip connection_creation_rate=20", "Limit each IP"}},
    };
}

Command quota_delete_command() {
    return {
        .name = "quota delete",
        .run = quota_delete,
        .summary = "Delete client quotas",
        .arguments = {{.name = "KEY",
                       .documentation = "the quotas to delete; all by default",
                       .is_required = false,
                       .is_repeated = true}},
        .options = quota_options(false),
        .examples = {{"dlog quota delete --client-id loader", "Delete all quotas of a client id"},
                     {"dlog quota delete --default-client-id consumer_byte_rate",
                      "Delete one quota"}},
    };
}

}  // namespace

std::vector<Command> topic_commands() {
    return {topic_create_command(),   topic_list_command(),
            topic_describe_command(), topic_alter_command(),
            topic_split_command(),    topic_merge_command(),
            topic_delete_command(),   config_get_command(),
            config_set_command(),     config_subscriptions_command(),
            group_list_command(),     group_describe_command(),
            group_reset_command(),    group_delete_command(),
            quota_list_command(),     quota_set_command(),
            quota_delete_command()};
}

}  // namespace dlog::cli

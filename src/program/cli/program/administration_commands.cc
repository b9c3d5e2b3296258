// Commands that look at topics, settings, groups and quotas, and change them.
#include "cli/program/command_parts.h"

namespace dlog::cli {

namespace {

Option dry_run_option() {
    return {.name = "dry-run", .documentation = "Check the change without making it."};
}

Command topic_create_command() {
    return {
        .name = "topic create",
        .summary = "Create topics",
        .arguments = {{.name = "TOPIC",
                       .documentation = "the new topic's name",
                       .is_repeated = true}},
        .options =
            {{.name = "partitions",
              .letter = 'p',
              .value_name = "N",
              .documentation = "How many partitions; the broker's num.partitions when not given."},
             {.name = "replication-factor",
              .letter = 'r',
              .value_name = "N",
              .documentation = "How many nodes hold each partition; the broker's "
                               "default.replication.factor when not given."},
             {.name = "config",
              .letter = 'c',
              .value_name = "KEY=VALUE",
              .documentation = "A topic setting by its Kafka name; may be given several times. "
                               "Sizes may have a unit: segment.bytes=64MiB.",
              .is_repeated = true},
             {.name = "if-not-exists", .documentation = "Succeed when the topic is there already."},
             dry_run_option(),
             json_option(),
             bootstrap_option(),
             timeout_option()},
        .examples = {{"dlog topic create orders --partitions 8", "A topic of eight partitions"},
                     {"dlog topic create audit -c retention.ms=-1 -c write.caching=true",
                      "Kept for ever, acknowledged from memory"}},
    };
}

Command topic_list_command() {
    return {
        .name = "topic list",
        .summary = "List topics",
        .options = {{.name = "all", .letter = 'a', .documentation = "List internal topics too."},
                    json_option(),
                    bootstrap_option(),
                    timeout_option()},
        .examples = {{"dlog topic list", "One name a line"},
                     {"dlog topic list --json", "An array of names"}},
    };
}

Command topic_describe_command() {
    return {
        .name = "topic describe",
        .summary = "Show partitions, offsets and settings of topics",
        .arguments = {{.name = "TOPIC", .documentation = "the topic's name", .is_repeated = true}},
        .options = {json_option(), bootstrap_option(), timeout_option()},
        .examples = {{"dlog topic describe orders",
                      "Partitions with their offsets, settings that differ "
                      "from the defaults"}},
    };
}

/// See kafka/internal_topics.h.
Option internal_option() {
    return {.name = "internal",
            .documentation = "Do it to the brokers' own topics too, such as __consumer_offsets."};
}

Command topic_export_command() {
    return {
        .name = "topic export",
        .summary = "Write a topic to Parquet files on this machine",
        .description =
            "The files show the topic at one moment. They have its columns (or _value, if it "
            "declares none), and\n_partition, _offset, _timestamp, _key and _headers. Keys and "
            "values are text: bytes that are not UTF-8\nbecome escapes such as \\xFF. Of a table "
            "with a PRIMARY KEY or a view, the files have the rows.\nTo import them, run dlog sql "
            "-c \"COPY orders FROM 'orders/'\".\nAn export is no backup: of a topic with columns, "
            "it lacks the members that no column declares,\nand values that do not fit theirs.",
        .arguments = {{.name = "TOPIC", .documentation = "the topic's name"}},
        .options = {{.name = "to",
                     .value_name = "FOLDER",
                     .documentation = "Where the files go; required. It is made if it is missing."},
                    {.name = "overwrite",
                     .documentation = "Replace the files of an earlier export in that folder."},
                    {.name = "records-per-file",
                     .value_name = "N",
                     .documentation = "Split a partition into files of about this many records.",
                     .default_value = "1000000"},
                    bootstrap_option(),
                    statement_timeout_option()},
        .examples = {{"dlog topic export orders --to orders/",
                      "For DuckDB, pandas or Spark: 'orders/*.parquet'"},
                     {"dlog topic export orders --to orders/ --overwrite",
                      "Replace the last export"}},
    };
}

Command topic_infer_command() {
    return {
        .name = "topic infer",
        .summary = "Propose the columns of a topic for SQL",
        .description =
            "Looks at the newest 10,000 records whose values are JSON objects, and prints a "
            "column with its type\nfor each member.",
        .arguments = {{.name = "TOPIC", .documentation = "the topic to look at"}},
        .options = {{.name = "apply", .documentation = "Declare them, as the topic's schema."},
                    bootstrap_option(),
                    timeout_option()},
        .examples = {{"dlog topic infer orders", "What could be declared?"},
                     {"dlog topic infer orders --apply", "Declare it"}},
    };
}

Command topic_delete_command() {
    return {
        .name = "topic delete",
        .summary = "Delete topics and their data",
        .arguments = {{.name = "TOPIC", .documentation = "the topic's name", .is_repeated = true}},
        .options = {{.name = "if-exists", .documentation = "Succeed when the topic is not there."},
                    dry_run_option(),
                    internal_option(),
                    json_option(),
                    bootstrap_option(),
                    timeout_option()},
        .examples = {{"dlog topic delete scratch", "At once, without asking"}},
    };
}

Command topic_erase_command() {
    return {
        .name = "topic erase",
        .summary = "Delete some of a partition's records",
        .description =
            "--before deletes all older records of the partition. --record is for compacted "
            "topics: it writes a\ntombstone for the key of that record, so that compaction removes "
            "every record of this key.",
        .arguments = {{.name = "TOPIC", .documentation = "the topic's name"}},
        .options = {{.name = "partition",
                     .letter = 'p',
                     .value_name = "N",
                     .documentation = "The partition that the records are in.",
                     .default_value = "0"},
                    {.name = "before",
                     .value_name = "OFFSET|end",
                     .documentation = "Delete the records before this offset, or all."},
                    {.name = "record",
                     .value_name = "OFFSET",
                     .documentation = "Delete the key of the record at this offset."},
                    internal_option(),
                    json_option(),
                    bootstrap_option(),
                    timeout_option()},
        .examples = {{"dlog topic erase orders --partition 2 --before 1200",
                      "Partition 2 begins at offset 1200"},
                     {"dlog topic erase customers --record 57",
                      "The customer whom record 57 is about"}},
    };
}

Command topic_rewind_command() {
    return {
        .name = "topic rewind",
        .summary = "Set tables or compacted topics back to an earlier time",
        .description =
            "Appends a record for each key that has changed since then: its old value, or a "
            "tombstone if it had none.\nIt shows the changes and asks first. One transaction "
            "writes all of them or none. Nothing is deleted,\nso another rewind undoes this one. "
            "It refuses if compaction or retention may have removed old values.",
        .arguments = {{.name = "TOPIC",
                       .documentation = "the topics to rewind together",
                       .is_repeated = true}},
        .options = {{.name = "to",
                     .value_name = "TIME",
                     .documentation = "The time to go back to: 2026-11-22T20:00:00Z, or relative "
                                      "to now: -90s, -15m, -1h."},
                    {.name = "to-offset",
                     .value_name = "OFFSET",
                     .documentation = "Undo the record at this offset and all later ones."},
                    {.name = "partition",
                     .letter = 'p',
                     .value_name = "N",
                     .documentation = "Rewind only this partition."},
                    {.name = "max-memory-mb",
                     .value_name = "N",
                     .documentation = "Give up if the changed keys need more memory. Each takes "
                                      "its own size and about 200 bytes.",
                     .default_value = "1024"},
                    {.name = "dry-run", .documentation = "Show the changes, and write nothing."},
                    {.name = "yes", .letter = 'y', .documentation = "Do not ask."},
                    json_option(),
                    bootstrap_option(),
                    timeout_option()},
        .examples = {{"dlog topic rewind prices --to -15m", "After an UPDATE without a WHERE"},
                     {"dlog topic rewind customers orders --to 2026-11-22T20:00:00Z --dry-run",
                      "Two tables that belong together; only show the changes"},
                     {"dlog topic rewind settings --to-offset 120 --yes",
                      "As it was before record 120, without asking"}},
    };
}

Command topic_repartition_command() {
    return {
        .name = "topic repartition",
        .summary = "Copy a topic to one with another number of partitions",
        .description =
            "Creates NEW with the settings of OLD, and copies each committed record to the "
            "partition of its key.\nWhen it has caught up, it stops all writes to OLD and copies "
            "the rest. Write to NEW only after that.\nIf it is interrupted, run it again: it goes "
            "on where it was, and copies nothing twice.",
        .arguments = {{.name = "OLD", .documentation = "the topic to copy"},
                      {.name = "NEW", .documentation = "the new topic's name"}},
        .options = {{.name = "partitions",
                     .letter = 'p',
                     .value_name = "N",
                     .documentation = "How many partitions NEW has; required."},
                    {.name = "takeover",
                     .documentation = "Stop the writes to OLD, and copy the rest.",
                     .is_on_by_default = true},
                    {.name = "assume-retention",
                     .documentation =
                         "Continue if the oldest records of OLD are deleted. NEW keeps them until "
                         "they expire there, so use it only if nobody erases records."},
                    bootstrap_option(),
                    timeout_option()},
        .examples = {{"dlog topic repartition users users2 --partitions 8", "Copy, and take over"},
                     {"dlog topic repartition users users2 --partitions 8 --no-takeover",
                      "Copy now, and take over in a later run"}},
    };
}

Command topic_alter_command() {
    return {
        .name = "topic alter",
        .summary = "Change settings of topics, or add partitions or replicas",
        .description =
            "All settings of a topic change together or not at all, without a restart. Partitions "
            "are added after\nthat; records that exist stay in their partitions.",
        .arguments = {{.name = "TOPIC",
                       .documentation = "the topic's name",
                       .is_required = false,
                       .is_repeated = true}},
        .options =
            {{.name = "config",
              .letter = 'c',
              .value_name = "KEY=VALUE",
              .documentation = "A topic setting by its Kafka name; may be given several "
                               "times. Sizes may have a unit: segment.bytes=64MiB.",
              .is_repeated = true},
             {.name = "delete-config",
              .letter = 'd',
              .value_name = "KEY",
              .documentation = "Remove a setting of the topic, so that the node's value "
                               "applies. May be given several times.",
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
        .examples = {{"dlog topic alter orders --config retention.ms=86400000", "Keep one day"},
                     {"dlog topic alter orders --delete-config retention.ms",
                      "Keep what the node keeps"},
                     {"dlog topic alter orders --partitions 16", "More partitions"},
                     {"dlog topic alter --all --replicas 3", "Three replicas of every topic"}},
    };
}

Option config_topic() {
    return {.name = "topic",
            .letter = 't',
            .value_name = "NAME",
            .documentation = "The settings of this topic."};
}

Option config_broker() {
    return {.name = "broker",
            .value_name = "ID",
            .documentation = "The settings of this node, or \"default\" for those of every node."};
}

Command config_get_command() {
    return {
        .name = "config get",
        .summary = "Show settings of a topic or a node",
        .description =
            "Without KEY it shows the settings that differ from their defaults. Behind each value "
            "stands its source:\n  topic       set for the topic\n  node        set for the node "
            "while it ran\n  every node  set for all nodes while they ran\n  start       from the "
            "node's file, environment or flags\n  default     set nowhere",
        .arguments = {{.name = "KEY",
                       .documentation = "settings to show",
                       .is_required = false,
                       .is_repeated = true}},
        .options = {config_topic(),
                    config_broker(),
                    {.name = "all",
                     .letter = 'a',
                     .documentation = "Show settings at their defaults too."},
                    json_option(),
                    bootstrap_option(),
                    timeout_option()},
        .examples = {{"dlog config get --topic orders", "What differs from the defaults"},
                     {"dlog config get --broker 1 log.retention.ms", "One setting of a node"},
                     {"dlog config get --broker 1 --all --json", "All of them, for a program"}},
    };
}

Command config_set_command() {
    return {
        .name = "config set",
        .summary = "Change settings of a topic or a node while it runs",
        .description =
            "A topic takes every topic setting. A node takes the settings that its topics inherit "
            "(log.retention.ms,\nmessage.max.bytes, ...); all others are read only when the node "
            "starts. What is set here survives a\nrestart and overrides the configuration file.",
        .arguments = {{.name = "KEY=VALUE",
                       .documentation = "settings by their Kafka names",
                       .is_required = false,
                       .is_repeated = true}},
        .options = {config_topic(),
                    config_broker(),
                    {.name = "delete",
                     .letter = 'd',
                     .value_name = "KEY",
                     .documentation = "Remove a setting; may be given several times.",
                     .is_repeated = true},
                    dry_run_option(),
                    json_option(),
                    bootstrap_option(),
                    timeout_option()},
        .examples = {{"dlog config set --topic orders retention.ms=86400000", "Keep one day"},
                     {"dlog config set --broker default message.max.bytes=4MiB",
                      "Larger batches on every node"},
                     {"dlog config set --broker 1 --delete log.retention.ms",
                      "Back to the value for every node"}},
    };
}

Command group_list_command() {
    return {
        .name = "group list",
        .summary = "List consumer groups",
        .options = {{.name = "state",
                     .value_name = "STATE",
                     .documentation = "Only groups in this state (Stable, Empty, "
                                      "PreparingRebalance, …); may be given several times.",
                     .is_repeated = true},
                    json_option(),
                    bootstrap_option(),
                    timeout_option()},
        .examples = {{"dlog group list", "Each group with its state and type"},
                     {"dlog group list --state Empty", "Groups without members"}},
    };
}

Command group_describe_command() {
    return {
        .name = "group describe",
        .summary = "Show members, offsets and lag of consumer groups",
        .arguments = {{.name = "GROUP", .documentation = "the group's id", .is_repeated = true}},
        .options = {json_option(), bootstrap_option(), timeout_option()},
        .examples = {{"dlog group describe billing", "How far it is behind, and who reads what"}},
    };
}

Command group_reset_command() {
    return {
        .name = "group reset",
        .summary = "Move the committed offsets of a consumer group",
        .description =
            "The group must have no members. Without --topic, everything that it has "
            "committed is moved.\nOffsets outside the log are moved to its nearest end.",
        .arguments = {{.name = "GROUP", .documentation = "the group's id"}},
        .options = {{.name = "to",
                     .value_name = "WHERE",
                     .documentation = "beginning, end, end-N, an offset, a time "
                                      "(2026-11-22T20:00:00Z) or a span before now (-1h)."},
                    {.name = "shift",
                     .value_name = "N",
                     .documentation = "Move by this many records: forward, or back if negative."},
                    {.name = "topic",
                     .value_name = "TOPIC[:P,P]",
                     .documentation = "Only this topic, or only these partitions of it; may be "
                                      "given several times.",
                     .is_repeated = true},
                    {.name = "dry-run", .documentation = "Show what would be done."},
                    json_option(),
                    bootstrap_option(),
                    timeout_option()},
        .examples = {{"dlog group reset billing --to beginning --dry-run", "What would change"},
                     {"dlog group reset billing --to -1h --topic orders",
                      "Read the last hour of one topic again"},
                     {"dlog group reset billing --shift 1 --topic orders:3",
                      "Skip a record that cannot be read"}},
    };
}

Command group_delete_command() {
    return {
        .name = "group delete",
        .summary = "Delete consumer groups and their offsets",
        .arguments = {{.name = "GROUP", .documentation = "the group's id", .is_repeated = true}},
        .options = {json_option(), bootstrap_option(), timeout_option()},
        .examples = {{"dlog group delete billing", "At once; it must have no members"}},
    };
}

std::vector<Option> quota_options(bool is_list) {
    const std::string of = is_list ? "Quotas of " : "For ";
    return {
        {.name = "user", .value_name = "NAME", .documentation = of + "this user."},
        {.name = "default-user", .documentation = of + "users without a quota of their own."},
        {.name = "client-id", .value_name = "ID", .documentation = of + "this client id."},
        {.name = "default-client-id",
         .documentation = of + "each client id without a quota of its own."},
        {.name = "ip", .value_name = "ADDRESS", .documentation = of + "this address."},
        {.name = "default-ip", .documentation = of + "each address without a quota of its own."},
        json_option(),
        bootstrap_option(),
        timeout_option()};
}

Command quota_list_command() {
    return {
        .name = "quota list",
        .summary = "List quotas of clients",
        .description =
            "Without options it lists all quotas, with options those of the user, client id or "
            "address that they name.",
        .options = quota_options(true),
        .examples = {{"dlog quota list", "One entity a line"},
                     {"dlog quota list --client-id loader --json", "Quotas of a client id"}},
    };
}

Command quota_set_command() {
    return {
        .name = "quota set",
        .summary = "Limit bytes, requests and connections of clients",
        .description =
            "The keys are Kafka's, and one more, request_rate:\n"
            "  producer_byte_rate        bytes a second of Produce requests\n"
            "  consumer_byte_rate        bytes a second of fetched records\n"
            "  request_percentage        time of requests, in percent of one core\n"
            "  controller_mutation_rate  partitions made and deleted a second\n"
            "  connection_creation_rate  new connections a second, of an --ip\n"
            "  request_rate              requests a second, of an --ip\n"
            "The most specific quota applies: that of user and client id together, else that of "
            "the "
            "user, else that of\nthe client id. Clients do not authenticate yet: their user is "
            "ANONYMOUS.",
        .arguments = {{.name = "KEY=VALUE",
                       .documentation = "what to limit; byte rates may have a unit",
                       .is_repeated = true}},
        .options = quota_options(false),
        .examples = {{"dlog quota set --client-id loader producer_byte_rate=10MB",
                      "One client id, over all its connections"},
                     {"dlog quota set --default-client-id consumer_byte_rate=50MB",
                      "Each client id without a quota of its own"},
                     {"dlog quota set --default-ip connection_creation_rate=20", "Each address"}},
    };
}

Command quota_delete_command() {
    return {
        .name = "quota delete",
        .summary = "Remove quotas of clients",
        .arguments = {{.name = "KEY",
                       .documentation = "quotas to remove; all of them if not given",
                       .is_required = false,
                       .is_repeated = true}},
        .options = quota_options(false),
        .examples = {{"dlog quota delete --client-id loader", "All of its quotas"},
                     {"dlog quota delete --default-client-id consumer_byte_rate", "One of them"}},
    };
}

}  // namespace

std::vector<Command> administration_commands() {
    return {topic_create_command(),      topic_list_command(),     topic_describe_command(),
            topic_alter_command(),       topic_infer_command(),    topic_export_command(),
            topic_delete_command(),      topic_erase_command(),    topic_rewind_command(),
            topic_repartition_command(), config_get_command(),     config_set_command(),
            group_list_command(),        group_describe_command(), group_reset_command(),
            group_delete_command(),      quota_list_command(),     quota_set_command(),
            quota_delete_command()};
}

}  // namespace dlog::cli

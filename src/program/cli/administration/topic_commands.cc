// Definitions of the `topic`, `config`, `group` and `quota` commands.
#include "cli/program/command_parts.h"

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
        .summary = "List topics",
        .options = {{.name = "all", .letter = 'a', .documentation = "Include internal topics."},
                    {.name = "dropped",
                     .documentation = "List only the dropped tables that UNDROP can restore."},
                    json_option(),
                    bootstrap_option(),
                    timeout_option()},
        .examples = {{"dlog topic list", "Print one name per line"},
                     {"dlog topic list --json", "Print a JSON array of names"}},
    };
}

Command topic_describe_command() {
    return {
        .name = "topic describe",
        .summary = "Show partitions, offsets and settings of topics",
        .arguments = {{.name = "TOPIC", .documentation = "the topic's name", .is_repeated = true}},
        .options = {json_option(), bootstrap_option(), timeout_option()},
        .examples = {{"dlog topic describe orders",
                      "Show partitions, offsets and non-default settings"}},
    };
}

/// See kafka/internal_topics.h.
Option internal_option() {
    return {.name = "internal",
            .documentation = "Allow this on internal topics, such as __consumer_offsets."};
}

std::vector<Option> topic_import_options() {
    return {
        {.name = "key",
         .value_name = "COLUMNS",
         .documentation = "The primary key of a new table, as in id or region,id.",
         .is_repeated = true},
        {.name = "dry-run",
         .documentation = "Print the columns and check the rows, but write nothing."},
        {.name = "rejects",
         .value_name = "FILE",
         .documentation = "Write bad rows to this CSV file, and import the others."},
        {.name = "type",
         .value_name = "COLUMN=TYPE",
         .documentation = "Cast a column to this type, which may round. Repeatable.",
         .is_repeated = true},
        {.name = "sample",
         .value_name = "ROWS",
         .documentation = "Infer types from this many rows of each file, or from all.",
         .default_value = "50000"},
        {.name = "format",
         .value_name = "FORMAT",
         .documentation = "The format of the files.",
         .default_value = "auto",
         .choices = "auto|csv|json|parquet|arrow"},
        {.name = "path",
         .value_name = "PATH",
         .documentation = "JSON: the members that lead to the array of rows, as in data.items."},
        {.name = "delimiter",
         .value_name = "CHARACTER",
         .documentation = "CSV: the field delimiter. By default, it is detected."},
        {.name = "header",
         .value_name = "BOOLEAN",
         .documentation =
             "CSV: whether the first row names the columns. By default, it is detected.",
         .choices = "true|false"},
        {.name = "null",
         .value_name = "TEXT",
         .documentation = "CSV: read this text as NULL, like an empty field."},
        {.name = "date-order",
         .value_name = "ORDER",
         .documentation = "How to read a date such as 01/02/2026. With iso, it is text.",
         .default_value = "auto",
         .choices = "auto|dmy|mdy|iso"},
        bootstrap_option(),
        statement_timeout_option()};
}

Command topic_import_command() {
    return {
        .name = "topic import",
        .summary = "Import CSV, JSON, Parquet or Arrow files into a table",
        .description =
            "Creates the table with the types that the files have, or appends to it. The files may "
            "be compressed\nwith gzip or zstd. Either all rows are imported or none. See "
            "docs/import.md.",
        .arguments = {{.name = "TOPIC", .documentation = "the table to create or append to"},
                      {.name = "FILE",
                       .documentation =
                           "a file, a glob pattern, a directory of Parquet files, or - "
                           "for standard input",
                       .is_repeated = true}},
        .options = topic_import_options(),
        .examples = {{"dlog topic import flights flights.csv", "Create a table from a file"},
                     {"dlog topic import users users.json --key id", "Give it a primary key"},
                     {"dlog topic import quakes quakes.geojson --path features --dry-run",
                      "Show the columns of an array inside a document"},
                     {"dlog topic import logs '2026-*.jsonl.gz' --rejects bad.csv",
                      "Import many files, and set bad rows aside"}},
    };
}

Command topic_export_command() {
    return {
        .name = "topic export",
        .summary = "Export a topic to local Parquet files",
        .description =
            "The files are a consistent snapshot. They contain the topic's columns (or _value, if "
            "it declares\nnone), plus _partition, _offset, _timestamp, _key and _headers. Keys and "
            "values are strings; invalid\nUTF-8 is escaped, as in \\xFF. Tables with a PRIMARY KEY "
            "and views export their rows.\nTo import the files, run dlog topic import orders "
            "orders/.\nAn export is not a backup: it omits undeclared fields, and values that "
            "do not fit their column.",
        .arguments = {{.name = "TOPIC", .documentation = "the topic's name"}},
        .options = {{.name = "to",
                     .value_name = "DIR",
                     .documentation = "The output directory; required. It is created if missing."},
                    {.name = "overwrite",
                     .documentation = "Replace an earlier export in the directory."},
                    {.name = "records-per-file",
                     .value_name = "N",
                     .documentation = "Split a partition into files of about this many records.",
                     .default_value = "1000000"},
                    bootstrap_option(),
                    statement_timeout_option()},
        .examples = {{"dlog topic export orders --to orders/",
                      "Export for DuckDB, pandas or Spark"},
                     {"dlog topic export orders --to orders/ --overwrite",
                      "Replace the previous export"}},
    };
}

Command topic_infer_command() {
    return {
        .name = "topic infer",
        .summary = "Infer SQL columns from a topic's records",
        .description =
            "Samples the newest 10,000 JSON object records, and prints a column and type for each "
            "field,\nas `dlog topic import` infers them. Columns that are declared already stay as "
            "they are.",
        .arguments = {{.name = "TOPIC", .documentation = "the topic to sample"}},
        .options = {{.name = "apply", .documentation = "Add the new columns to the topic."},
                    bootstrap_option(),
                    timeout_option()},
        .examples = {{"dlog topic infer orders", "Print the inferred columns"},
                     {"dlog topic infer orders --apply", "Apply them to the topic"}},
    };
}

Command topic_delete_command() {
    return {
        .name = "topic delete",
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

Command topic_erase_command() {
    return {
        .name = "topic erase",
        .summary = "Delete records from a partition",
        .description =
            "--before deletes all records before an offset. --record is for compacted topics: it "
            "writes a\ntombstone for that record's key, so that compaction removes every record "
            "with the key.",
        .arguments = {{.name = "TOPIC", .documentation = "the topic's name"}},
        .options = {{.name = "partition",
                     .letter = 'p',
                     .value_name = "N",
                     .documentation = "The partition to delete from.",
                     .default_value = "0"},
                    {.name = "before",
                     .value_name = "OFFSET|end",
                     .documentation = "Delete all records before this offset."},
                    {.name = "record",
                     .value_name = "OFFSET",
                     .documentation = "Delete the key of the record at this offset."},
                    internal_option(),
                    json_option(),
                    bootstrap_option(),
                    timeout_option()},
        .examples = {{"dlog topic erase orders --partition 2 --before 1200",
                      "Delete offsets below 1200 in partition 2"},
                     {"dlog topic erase customers --record 57",
                      "Delete the key of the record at offset 57"}},
    };
}

Command topic_rewind_command() {
    return {
        .name = "topic rewind",
        .summary = "Revert tables or compacted topics to an earlier time",
        .description =
            "For each key changed since then, appends its old value, or a tombstone if it had "
            "none. The command\nshows the changes, prompts for confirmation and writes them in one "
            "transaction. Nothing is deleted,\nso another rewind can undo it. It fails if "
            "compaction or retention may have removed old values.",
        .arguments = {{.name = "TOPIC",
                       .documentation = "the topics to rewind together",
                       .is_repeated = true}},
        .options =
            {{.name = "to",
              .value_name = "TIME",
              .documentation =
                  "The target time: 2026-11-22T20:00:00Z, or relative to now: -90s, -15m, -1h."},
             {.name = "record-time",
              .documentation = "Compare --to with record timestamps instead of commit timestamps. "
                               "This can divide a transaction."},
             {.name = "to-offset",
              .value_name = "OFFSET",
              .documentation = "Undo the record at this offset and all later ones."},
             {.name = "partition",
              .letter = 'p',
              .value_name = "N",
              .documentation = "Rewind only this partition."},
             {.name = "max-memory-mb",
              .value_name = "N",
              .documentation =
                  "The memory limit for changed keys. Each key uses its size plus about 200 bytes.",
              .default_value = "1024"},
             {.name = "dry-run", .documentation = "Show the changes without writing them."},
             {.name = "yes", .letter = 'y', .documentation = "Skip confirmation."},
             json_option(),
             bootstrap_option(),
             timeout_option()},
        .examples = {{"dlog topic rewind prices --to -15m", "Undo the last 15 minutes"},
                     {"dlog topic rewind customers orders --to 2026-11-22T20:00:00Z --dry-run",
                      "Preview a rewind of two related tables"},
                     {"dlog topic rewind settings --to-offset 120 --yes",
                      "Undo offset 120 and later, without confirmation"}},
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

Command topic_alter_command() {
    return {
        .name = "topic alter",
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
        .summary = "Show members, offsets and lag of consumer groups",
        .arguments = {{.name = "GROUP", .documentation = "the group's id", .is_repeated = true}},
        .options = {json_option(), bootstrap_option(), timeout_option()},
        .examples = {{"dlog group describe billing", "Show lag and partition assignments"}},
    };
}

Command group_reset_command() {
    return {
        .name = "group reset",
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

std::vector<Command> administration_commands() {
    return {topic_create_command(),      topic_list_command(),
            topic_describe_command(),    topic_alter_command(),
            topic_split_command(),       topic_merge_command(),
            topic_infer_command(),       topic_import_command(),
            topic_export_command(),      topic_delete_command(),
            topic_erase_command(),       topic_rewind_command(),
            topic_repartition_command(), config_get_command(),
            config_set_command(),        config_subscriptions_command(),
            group_list_command(),        group_describe_command(),
            group_reset_command(),       group_delete_command(),
            quota_list_command(),        quota_set_command(),
            quota_delete_command()};
}

}  // namespace dlog::cli

// Definitions of the commands that produce, consume, benchmark and monitor.
#include "cli/program/command_parts.h"

namespace dlog::cli {

namespace {

// Producer options shared by `produce`, `bench produce` and `bench e2e`.

Option acks_option() {
    return {.name = "acks",
            .value_name = "0|1|all",
            .documentation =
                "The acknowledgement to wait for: none (0), the leader (1), or a quorum of "
                "replicas (all).",
            .default_value = "all",
            .choices = "0|1|all"};
}

Option compression_option() {
    return {.name = "compression",
            .letter = 'z',
            .value_name = "CODEC",
            .documentation = "The compression codec.",
            .default_value = "none",
            .choices = "none|gzip|snappy|lz4|zstd"};
}

Option idempotent_option() {
    return {.name = "idempotent",
            .documentation = "Use idempotent writes, so that retries cannot create duplicates.",
            .is_on_by_default = true};
}

std::vector<Option> produce_options() {
    return {
        {.name = "key-separator",
         .letter = 'K',
         .value_name = "TEXT",
         .documentation = "Split each line into key and value at TEXT. Other lines have no key."},
        {.name = "null-marker",
         .value_name = "TEXT",
         .documentation = "A key, value or header value that is exactly this text is written as "
                          "null. A record with a key and a null value is a tombstone."},
        {.name = "partition",
         .letter = 'p',
         .value_name = "N",
         .documentation = "Write to this partition. By default, keys are partitioned as in Kafka's "
                          "Java client, and each batch of keyless records goes to one partition."},
        {.name = "vlsn",
         .value_name = "WRITER",
         .documentation = "Number the records under this new name, and spread them over the "
                          "partitions. `dlog consume --vlsn` restores their order."},
        {.name = "header",
         .letter = 'H',
         .value_name = "NAME=VALUE",
         .documentation = "Add a header to every record. Repeatable.",
         .is_repeated = true},
        acks_option(),
        compression_option(),
        idempotent_option(),
        {.name = "transactional-id",
         .value_name = "ID",
         .documentation = "Write in a transaction with this id. read_committed consumers see all "
                          "records, or none if the command fails."},
        {.name = "transaction-records",
         .value_name = "N",
         .documentation = "Commit after every N records, not only at the end."},
        {.name = "transaction-timeout-ms",
         .value_name = "N",
         .documentation = "The broker aborts a transaction that takes longer.",
         .default_value = "60000"},
        {.name = "progress",
         .documentation = "Show progress even when standard error is not a terminal."},
        {.name = "quiet", .letter = 'q', .documentation = "Show neither progress nor the summary."},
        {.name = "json",
         .documentation = "Print the counts of written and failed records as JSON."},
        bootstrap_option(),
        timeout_option()};
}

Command produce_command() {
    return {
        .name = "produce",
        .summary = "Write records from standard input or files to a topic",
        .description =
            "Each line becomes a record. On a terminal, a progress line shows the count and rate "
            "unless you are\ntyping the records. Press Ctrl-D to end typed input.",
        .arguments = {{.name = "TOPIC", .documentation = "the topic to write to"},
                      {.name = "FILE",
                       .documentation = "files to read instead of standard input",
                       .is_required = false,
                       .is_repeated = true}},
        .options = produce_options(),
        .examples = {{"echo hello | dlog produce greetings", "Write one record"},
                     {"dlog produce orders orders.txt --key-separator :",
                      "Write a file of key:value lines"},
                     {"echo 'ann:NULL' | dlog produce users -K : --null-marker NULL",
                      "Write a tombstone for the key ann"},
                     {"dlog produce orders orders.txt --transactional-id import",
                      "Write a file in one transaction"},
                     {"dlog produce logs -z zstd --acks 1 < app.log", "Compress with zstd"}},
    };
}

std::vector<Option> consume_options() {
    return {{.name = "pattern",
             .value_name = "REGEX",
             .documentation = "Read topics whose full name matches this regular expression, "
                              "instead of TOPIC. With --group, new topics are included."},
            {.name = "group",
             .letter = 'g',
             .value_name = "GROUP",
             .documentation = "Read as a member of this consumer group."},
            {.name = "from",
             .letter = 'f',
             .value_name = "WHERE",
             .documentation = "beginning, end, end-N, an offset or a time. With --group, applies "
                              "only to partitions without a committed offset.",
             .default_value = "beginning"},
            {.name = "partition",
             .letter = 'p',
             .value_name = "N",
             .documentation = "Read only this partition. Repeatable.",
             .is_repeated = true},
            {.name = "isolation",
             .value_name = "LEVEL",
             .documentation = "The isolation level. read_committed skips aborted records and stops "
                              "at the first open transaction.",
             .default_value = "read_uncommitted",
             .choices = "read_uncommitted|read_committed"},
            {.name = "vlsn",
             .documentation = "Print each writer's records in the order of their VLSNs."},
            {.name = "format",
             .value_name = "TEXT",
             .documentation = "The output format of a record.",
             .default_value = "%v\\n"},
            {.name = "null-marker",
             .value_name = "TEXT",
             .documentation = "Print this for a null key or value."},
            {.name = "raw",
             .documentation = "Print the stored bytes of records that have a schema in the "
                              "registry, instead of JSON."},
            {.name = "follow",
             .letter = 'F',
             .documentation = "Wait for new records instead of stopping at the end."},
            {.name = "count",
             .letter = 'n',
             .value_name = "N",
             .documentation = "Stop after this many records."},
            {.name = "json",
             .documentation = "Print each record as a JSON object; bytes that are not "
                              "UTF-8 as {\"hex\":\"...\"}."},
            bootstrap_option(),
            timeout_option()};
}

Command consume_command() {
    return {
        .name = "consume",
        .summary = "Read records from topics",
        .description =
            "Without --follow, stops at the end offsets that the topics had when the command "
            "started.\nWith --group, joins that consumer group and resumes from its committed "
            "offsets. Offsets of printed\nrecords are committed every second and on exit. Ctrl-C "
            "leaves the group.\n--from sets the start position:\n  beginning   the oldest retained "
            "record\n  end         only new records (with --follow)\n  end-N       the last N "
            "records of each partition\n  N           offset N\n  TIME        the first record at "
            "or after a time: 2026-11-22T20:00:00Z, 2026-11-22, or\n              relative to now: "
            "-90s, -15m, -1h, -7d\n--format supports these placeholders:\n  %t topic  %p partition "
            " %o offset  %k key  %v value  %T timestamp in ms  %h headers\n  %K key size  %V value "
            "size  %% a percent sign  \\n \\t \\r \\0 \\\\ \\xNN",
        .arguments = {{.name = "TOPIC",
                       .documentation = "the topics to read",
                       .is_required = false,
                       .is_repeated = true}},
        .options = consume_options(),
        .examples = {{"dlog consume orders", "Read all existing records and exit"},
                     {"dlog consume orders --from end --follow", "Read only new records"},
                     {"dlog consume orders payments --group billing --follow",
                      "Join a group; run it twice to share the partitions"},
                     {"dlog consume --pattern 'logs-.*' --from end-10",
                      "Read the latest records of matching topics"},
                     {"dlog consume orders --from -1h --format '%T %p/%o %k=%v\\n'",
                      "Read the last hour, with keys and offsets"}},
    };
}

Option bench_records(std::string count, std::string documentation) {
    return {.name = "records",
            .letter = 'n',
            .value_name = "N",
            .documentation = std::move(documentation),
            .default_value = std::move(count)};
}

Option bench_quiet() {
    return {.name = "quiet", .letter = 'q', .documentation = "Print only the summary at the end."};
}

/// The options that `bench produce` and `bench e2e` share.
std::vector<Option> bench_sending(std::string size, std::string rate, std::string linger) {
    return {{.name = "size",
             .letter = 's',
             .value_name = "BYTES",
             .documentation = "The size of each record's value.",
             .default_value = std::move(size)},
            {.name = "rate",
             .letter = 'r',
             .value_name = "N",
             .documentation = std::move(rate),
             .default_value = "0"},
            acks_option(),
            compression_option(),
            {.name = "batch-size",
             .value_name = "BYTES",
             .documentation = "Send a batch as soon as it reaches this size.",
             .default_value = "262144"},
            {.name = "linger-ms",
             .value_name = "N",
             .documentation = "How long a batch waits for more records.",
             .default_value = std::move(linger)},
            idempotent_option()};
}

void append(std::vector<Option>& options, std::vector<Option> more) {
    for (Option& option : more) options.push_back(std::move(option));
}

Command bench_produce_command() {
    Command command{
        .name = "bench produce",
        .summary = "Measure producer throughput and latency",
        .description =
            "Writes the same records on every run, and reports throughput and latency every second "
            "and at the\nend. Latency runs from a record's scheduled send time to its "
            "acknowledgement. One MB is 10^6 bytes\nof keys and values.",
        .arguments = {{.name = "TOPIC",
                       .documentation = "the topic to write to; created if it does not exist"}},
        .options = {bench_records("1000000", "The number of records to write.")},
        .examples = {{"dlog bench produce load --size 100", "Measure maximum throughput"},
                     {"dlog bench produce load -n 60000 --rate 1000 --linger-ms 0",
                      "Measure latency at 1,000 records per second"},
                     {"dlog bench produce load -z zstd --compressible 50 --partitions 8 --json",
                      "Write compressed records to 8 partitions"}}};
    append(command.options, bench_sending("1000", "Records per second; 0 is unlimited.", "5"));
    append(
        command.options,
        {{.name = "partitions",
          .value_name = "N",
          .documentation = "The number of partitions, if the topic is created.",
          .default_value = "1"},
         {.name = "partition",
          .letter = 'p',
          .value_name = "N",
          .documentation = "Write to this partition only."},
         {.name = "key-count",
          .value_name = "N",
          .documentation = "The number of distinct keys; 0 for no keys.",
          .default_value = "0"},
         {.name = "compressible",
          .value_name = "PERCENT",
          .documentation = "The share of each value that is a repeated byte; the rest is random.",
          .default_value = "0"},
         {.name = "seed",
          .value_name = "N",
          .documentation = "The random seed for the records.",
          .default_value = "1"},
         bench_quiet(),
         json_option(),
         bootstrap_option(),
         timeout_option()});
    return command;
}

Command bench_consume_command() {
    return {
        .name = "bench consume",
        .summary = "Measure consumer throughput",
        .description =
            "Reads a topic from the beginning to its current end, validates every batch and counts "
            "the records.\nOne MB is 10^6 bytes of keys and values.",
        .arguments = {{.name = "TOPIC", .documentation = "the topic to read"}},
        .options = {bench_records("", "Stop after this many records."), bench_quiet(),
                    json_option(), bootstrap_option(), timeout_option()},
        .examples = {{"dlog bench consume load", "Read the whole topic"},
                     {"dlog bench consume load -n 1000000 --json", "Read a million records"}},
    };
}

Command bench_e2e_command() {
    Command command{
        .name = "bench e2e",
        .summary = "Measure end-to-end latency from producer to consumer",
        .description =
            "Writes to and reads from one partition in the same process. Without --rate, each "
            "record is sent when\nthe previous one arrives. Latency runs from a record's scheduled "
            "send time to its delivery.",
        .arguments = {{.name = "TOPIC",
                       .documentation = "the topic to write to; created if it does not exist"}},
        .options = {bench_records("10000", "The number of records to send.")},
        .examples = {{"dlog bench e2e latency", "Send one record at a time"},
                     {"dlog bench e2e latency --rate 1000 --acks 1 -n 60000",
                      "Send 1,000 records per second for a minute"}}};
    append(command.options,
           bench_sending("100", "Records per second; 0 sends one at a time.", "0"));
    append(command.options, {{.name = "partition",
                              .letter = 'p',
                              .value_name = "N",
                              .documentation = "The partition to write to and read from.",
                              .default_value = "0"},
                             bench_quiet(),
                             json_option(),
                             bootstrap_option(),
                             timeout_option()});
    return command;
}

Command forget_command() {
    return {
        .name = "forget",
        .summary = "Make a key's values permanently unreadable (crypto-shredding)",
        .description =
            "Destroys the encryption key of these values on every node. The topic must have been "
            "created with\nencryption=per-key. The records remain, and consumers read them as "
            "tombstones. Values written later\nwith the same record key are readable.",
        .arguments = {{.name = "TOPIC", .documentation = "the topic"}},
        .options = {{.name = "key",
                     .letter = 'k',
                     .value_name = "KEY",
                     .documentation = "The record key. Repeatable.",
                     .is_repeated = true},
                    {.name = "keys-from",
                     .value_name = "FILE",
                     .documentation = "A file with one key per line; - is standard input."},
                    json_option(),
                    bootstrap_option(),
                    timeout_option()},
        .examples = {{"dlog forget orders --key ann", "Erase Ann's data"},
                     {"dlog forget orders --keys-from gone.txt",
                      "Erase many keys in one run, which is faster"}},
    };
}

Command top_command() {
    return {
        .name = "top",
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

}  // namespace

std::vector<Command> record_commands() {
    return {produce_command(),       consume_command(),   forget_command(), bench_produce_command(),
            bench_consume_command(), bench_e2e_command(), top_command()};
}

}  // namespace dlog::cli

// Commands that write, read and measure.
#include "cli/program/command_parts.h"

namespace dlog::cli {

namespace {

// How records are sent, for `produce`, `bench produce` and `bench e2e`.

Option acks_option() {
    return {.name = "acks",
            .value_name = "0|1|all",
            .documentation =
                "Which acknowledgement to wait for: none (0), that of the leader "
                "(1), or that of enough replicas (all).",
            .default_value = "all",
            .choices = "0|1|all"};
}

Option compression_option() {
    return {.name = "compression",
            .letter = 'z',
            .value_name = "CODEC",
            .documentation = "none, gzip, snappy, lz4 or zstd.",
            .default_value = "none",
            .choices = "none|gzip|snappy|lz4|zstd"};
}

Option idempotent_option() {
    return {.name = "idempotent",
            .documentation = "Number the batches so that a retry cannot write one twice.",
            .is_on_by_default = true};
}

std::vector<Option> produce_options() {
    return {
        {.name = "key-separator",
         .letter = 'K',
         .value_name = "TEXT",
         .documentation = "A line is KEY, this text, VALUE. Lines without it have no key."},
        {.name = "null-marker",
         .value_name = "TEXT",
         .documentation = "A key, value or header value that is exactly this text is written as "
                          "null. A record with a key and a null value is a tombstone."},
        {.name = "partition",
         .letter = 'p',
         .value_name = "N",
         .documentation =
             "Write to this partition. Otherwise the key decides, as in Kafka's Java client; "
             "records without a key go to one partition for each batch."},
        {.name = "header",
         .letter = 'H',
         .value_name = "NAME=VALUE",
         .documentation = "A header for every record; may be given several times.",
         .is_repeated = true},
        acks_option(),
        compression_option(),
        idempotent_option(),
        {.name = "transactional-id",
         .value_name = "ID",
         .documentation = "Write in a transaction under this name: readers of committed "
                          "records see all lines, or none if this command fails."},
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
         .documentation =
             "Print at the end, as JSON, how many records were written and how many failed."},
        bootstrap_option(),
        timeout_option()};
}

Command produce_command() {
    return {
        .name = "produce",
        .summary = "Write lines of standard input or of files to a topic",
        .description =
            "Each line becomes a record. On a terminal a progress line shows count and rate, "
            "unless the records\nare typed there; Ctrl-D ends those.",
        .arguments = {{.name = "TOPIC", .documentation = "the topic to write to"},
                      {.name = "FILE",
                       .documentation = "files to read instead of standard input",
                       .is_required = false,
                       .is_repeated = true}},
        .options = produce_options(),
        .examples = {{"echo hello | dlog produce greetings", "One record"},
                     {"dlog produce orders orders.txt --key-separator :",
                      "A file of key:value lines"},
                     {"echo 'ann:NULL' | dlog produce users -K : --null-marker NULL",
                      "A tombstone: compaction removes what has the key ann"},
                     {"dlog produce orders orders.txt --transactional-id import",
                      "All lines of the file or none, for those who read committed records"},
                     {"dlog produce logs -z zstd --acks 1 < app.log", "Compressed"}},
    };
}

std::vector<Option> consume_options() {
    return {{.name = "pattern",
             .value_name = "REGEX",
             .documentation = "Read the topics whose whole names match this regular "
                              "expression, instead of TOPIC. With --group new topics "
                              "join in."},
            {.name = "group",
             .letter = 'g',
             .value_name = "GROUP",
             .documentation = "Read as a member of this consumer group."},
            {.name = "from",
             .letter = 'f',
             .value_name = "WHERE",
             .documentation = "beginning, end, end-N, an offset or a time. With --group only for "
                              "partitions of which the group has committed nothing.",
             .default_value = "beginning"},
            {.name = "partition",
             .letter = 'p',
             .value_name = "N",
             .documentation = "Only this partition of the topic; may be given several "
                              "times.",
             .is_repeated = true},
            {.name = "isolation",
             .value_name = "LEVEL",
             .documentation = "Which records of transactions to read: all "
                              "(read_uncommitted), or only those of committed ones "
                              "(read_committed), up to the first that is still open.",
             .default_value = "read_uncommitted",
             .choices = "read_uncommitted|read_committed"},
            {.name = "format",
             .value_name = "TEXT",
             .documentation = "How a record is printed.",
             .default_value = "%v\\n"},
            {.name = "null-marker",
             .value_name = "TEXT",
             .documentation = "Print this for a key or value that is null."},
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
        .summary = "Print the records of topics",
        .description =
            "Without --follow it stops where the topics ended when it began.\n"
            "With --group it reads as a member of that consumer group: members share the "
            "partitions, each goes on\nwhere the group has committed, and what was printed is "
            "committed every second and at the end. Ctrl-C\nleaves the group.\n"
            "--from says where to begin:\n"
            "  beginning   the oldest record that is kept\n"
            "  end         only what is written from now on (with --follow)\n"
            "  end-N       the last N records of each partition\n"
            "  N           offset N\n"
            "  TIME        the first record at or after a time: 2026-11-22T20:00:00Z, 2026-11-22, "
            "or\n"
            "              relative to now: -90s, -15m, -1h, -7d\n"
            "--format is text in which these stand for parts of the record:\n"
            "  %t topic  %p partition  %o offset  %k key  %v value  %T timestamp in ms  %h "
            "headers\n"
            "  %K key's size  %V value's size  %% a percent sign  \\n \\t \\r \\0 \\\\ \\xNN",
        .arguments = {{.name = "TOPIC",
                       .documentation = "the topics to read",
                       .is_required = false,
                       .is_repeated = true}},
        .options = consume_options(),
        .examples = {{"dlog consume orders", "Everything that is there, then stop"},
                     {"dlog consume orders --from end --follow", "What comes from now on"},
                     {"dlog consume orders payments --group billing --follow",
                      "As one of the group's members; start it twice to share the partitions"},
                     {"dlog consume --pattern 'logs-.*' --from end-10",
                      "The latest of many topics"},
                     {"dlog consume orders --from -1h --format '%T %p/%o %k=%v\\n'",
                      "The last hour, with keys and places"}},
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
             .documentation = "A batch of this size is sent at once.",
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
        .summary = "Measure how fast records are written",
        .description =
            "Writes the same records at every run. Each second, and at the end, it shows the "
            "throughput and the\nlatency: the time from when a record was due until it was "
            "acknowledged. MB are 10^6 bytes of keys and\nvalues.",
        .arguments = {{.name = "TOPIC",
                       .documentation = "the topic to write to; created if it does not exist"}},
        .options = {bench_records("1000000", "How many records to write.")},
        .examples = {{"dlog bench produce load --size 100", "As fast as it goes"},
                     {"dlog bench produce load -n 60000 --rate 1000 --linger-ms 0",
                      "Latency at a thousand records a second"},
                     {"dlog bench produce load -z zstd --compressible 50 --partitions 8 --json",
                      "Compressed, to eight partitions, for a program"}}};
    append(command.options,
           bench_sending("1000", "Records a second; 0: as many as possible.", "5"));
    append(command.options,
           {{.name = "partitions",
             .value_name = "N",
             .documentation = "How many partitions the topic gets if it is created.",
             .default_value = "1"},
            {.name = "partition",
             .letter = 'p',
             .value_name = "N",
             .documentation = "Write to this partition only."},
            {.name = "key-count",
             .value_name = "N",
             .documentation = "How many different keys the records have; 0: no keys.",
             .default_value = "0"},
            {.name = "compressible",
             .value_name = "PERCENT",
             .documentation = "How much of each value repeats one byte; the rest is random.",
             .default_value = "0"},
            {.name = "seed",
             .value_name = "N",
             .documentation = "Seed of the random records.",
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
        .summary = "Measure how fast records are read",
        .description =
            "Reads a topic from its beginning up to the end that it has when the command starts, "
            "checks every batch\nand counts the records. MB are 10^6 bytes of keys and values.",
        .arguments = {{.name = "TOPIC", .documentation = "the topic to read"}},
        .options = {bench_records("", "Stop after this many records."), bench_quiet(),
                    json_option(), bootstrap_option(), timeout_option()},
        .examples = {{"dlog bench consume load", "Everything that is there"},
                     {"dlog bench consume load -n 1000000 --json", "A million, for a program"}},
    };
}

Command bench_e2e_command() {
    Command command{
        .name = "bench e2e",
        .summary = "Measure how long a record takes from producer to consumer",
        .description =
            "Writes to one partition and reads from it in the same process. Without --rate it "
            "sends a record as soon\nas the previous one has arrived. The latency is the time from "
            "when a record was due until the consumer\nhas it.",
        .arguments = {{.name = "TOPIC",
                       .documentation = "the topic to write to; created if it does not exist"}},
        .options = {bench_records("10000", "How many records to send.")},
        .examples = {{"dlog bench e2e latency", "One record at a time"},
                     {"dlog bench e2e latency --rate 1000 --acks 1 -n 60000",
                      "A thousand a second for a minute"}}};
    append(command.options, bench_sending("100", "Records a second; 0: one at a time.", "0"));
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
        .summary = "Make the values of a key unreadable for ever",
        .description =
            "Destroys the key by which these values are encrypted, on every node. The topic has to "
            "be made with\nencryption=per-key. Its records stay, without their values: readers "
            "find deletions. What is written\nwith the same key afterwards is readable.",
        .arguments = {{.name = "TOPIC", .documentation = "the topic"}},
        .options = {{.name = "key",
                     .letter = 'k',
                     .value_name = "KEY",
                     .documentation = "The key of the records; may be given several times.",
                     .is_repeated = true},
                    {.name = "keys-from",
                     .value_name = "FILE",
                     .documentation = "A file of keys, one a line; - is standard input."},
                    json_option(),
                    bootstrap_option(),
                    timeout_option()},
        .examples = {{"dlog forget orders --key ann", "Ann wants to be forgotten"},
                     {"dlog forget orders --keys-from gone.txt",
                      "Many keys at once, which is faster"}},
    };
}

Command top_command() {
    return {
        .name = "top",
        .summary = "Watch nodes, topics, groups and requests",
        .description =
            "On a terminal it is a live screen: q quits, ? shows the other keys. Elsewhere it "
            "prints the tables anew\nat each look. Rates are those between two looks:\n  records/s "
            " records written, by the ends of the logs\n  in/s       bytes written: a node's by "
            "its metrics, a topic's by how its files grew\n  out/s      bytes read, by a node's "
            "metrics\n  read/s     records that consumer groups committed\n  lag/s      how fast a "
            "group falls behind (above 0) or catches up (below 0)\nFor in/s, out/s and cpu of "
            "nodes, and for latencies of requests, give --http.",
        .options = {{.name = "interval",
                     .letter = 'i',
                     .value_name = "SECONDS",
                     .documentation = "The time between two looks.",
                     .default_value = "1"},
                    {.name = "iterations",
                     .letter = 'n',
                     .value_name = "N",
                     .documentation = "Stop after this many looks; 0: never.",
                     .default_value = "0"},
                    {.name = "http",
                     .value_name = "[ID=]HOST:PORT",
                     .documentation =
                         "Where a node answers /metrics (--http of `dlog serve`); may be given "
                         "several times, with the node's ID if there are several nodes.",
                     .is_repeated = true},
                    {.name = "json", .documentation = "Print a JSON object at each look."},
                    bootstrap_option(),
                    timeout_option()},
        .examples = {{"dlog top --http 127.0.0.1:9644", "Every second, until q"},
                     {"dlog top -n 1 --json", "One look, as JSON"}},
    };
}

}  // namespace

std::vector<Command> record_commands() {
    return {produce_command(),       consume_command(),   forget_command(), bench_produce_command(),
            bench_consume_command(), bench_e2e_command(), top_command()};
}

}  // namespace dlog::cli

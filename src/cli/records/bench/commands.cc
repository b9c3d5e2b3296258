// Definitions of the `bench` commands.
#include "cli/options.h"
#include "cli/records/bench/bench.h"

namespace dlog::cli {

namespace {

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
        .run = bench_produce,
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
        .run = bench_consume,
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
        .run = bench_e2e,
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

}  // namespace

std::vector<Command> bench_commands() {
    return {bench_produce_command(), bench_consume_command(), bench_e2e_command()};
}

}  // namespace dlog::cli

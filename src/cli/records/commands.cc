// Definitions of the commands that write, read and erase records.
#include "cli/records/commands.h"
#include "cli/options.h"
#include "cli/records/handlers.h"

namespace dlog::cli {

namespace {

// Producer options shared by `produce`, `bench produce` and `bench e2e`.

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
        .run = produce,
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
        .run = consume,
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

Command forget_command() {
    return {
        .name = "forget",
        .run = forget,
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

Command topic_erase_command() {
    return {
        .name = "topic erase",
        .run = topic_erase,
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
        .run = topic_rewind,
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

}  // namespace

std::vector<Command> record_commands() {
    return {topic_erase_command(), topic_rewind_command(), produce_command(), consume_command(),
            forget_command()};
}

}  // namespace dlog::cli

#include <algorithm>
#include <iterator>

#include "metadata/topic_config.h"

namespace dlog::metadata {

namespace {

using enum ConfigType;

constexpr std::int64_t kNoMinimum = std::numeric_limits<std::int64_t>::min();
constexpr std::int64_t kNoMaximum = std::numeric_limits<std::int64_t>::max();
constexpr std::int64_t kMsPerHour = 3'600'000;
constexpr std::int64_t kMsPerMinute = 60'000;
constexpr std::string_view kLongMax = "9223372036854775807";
constexpr std::string_view kThrottled =
    "Taken for the sake of kafka-reassign-partitions: leader.replication.throttled.rate holds for "
    "every replica that catches up.";
constexpr std::string_view kNotTiered =
    "*=all records are kept on the nodes and none in remote storage";
constexpr std::string_view kNoEffect = "Without effect: there is no remote storage.";

// Names, types, defaults and limits are those of Apache Kafka 4 (its "Topic Configs" reference), in
// order of name. `clustering.columns`, `columns`, `encryption`, `flush.bytes`, `indexes`, `live.*`,
// `mirror.*`, `model`, `schema`, `schema.validation`, `verification`, `view`, `write.caching`
// and `write.quorum` are DLog's. `compaction.strategy` extends KIP-280.
constexpr TopicConfigDefinition kTopicConfigTable[] = {
    {.definition =
         {"cleanup.policy", kList, "delete",
          "What happens to old segments. delete removes those beyond the retention limits; compact "
          "keeps the latest record of each key; compact,delete does both.",
          kNoMinimum, kNoMaximum, "compact|delete"},
     .synonyms = {{"log.cleanup.policy"}}},
    {.definition = {"clustering.columns", kList, "",
                    "Columns that get a sorted copy beside each column file, so that SQL finds "
                    "their values without a scan. CREATE INDEX does the same."},
     .synonyms = {}},
    {.definition = {"columns", kString, "auto",
                    "When records get column files, from which SQL answers faster. auto: once "
                    "statements have read them three times. always: as they arrive; the topic is "
                    "then an Iceberg table too.",
                    kNoMinimum, kNoMaximum, "auto|always|never"},
     .synonyms = {}},
    {.definition = {"comments", kString, "",
                    "The comments on a table and its parts, one a line, such as column price "
                    "'in cents'. COMMENT ON changes it."},
     .synonyms = {}},
    {.definition = {"compaction.strategy", kString, "offset",
                    "Which record of a key compaction keeps. offset: the last. first: the first. "
                    "timestamp: the one with the latest timestamp. header and value: the one with "
                    "the greatest number there. Chosen when the topic is made.",
                    kNoMinimum, kNoMaximum, "offset|first|timestamp|header|value"},
     .synonyms = {}},
    {.definition = {"compaction.strategy.field", kString, "",
                    "With compaction.strategy=value: the member of the JSON value that has the "
                    "number. If it is empty, the whole value is the number."},
     .synonyms = {}},
    {.definition = {"compaction.strategy.header", kString, "",
                    "With compaction.strategy=header: the name of the header that has the number."},
     .synonyms = {}},
    {.definition = {"compression.gzip.level", kInt, "-1",
                    "The level at which the broker compresses with gzip, 1 to 9; -1 is gzip's own "
                    "default. It matters when compression.type is gzip.",
                    -1, 9},
     .synonyms = {{"compression.gzip.level"}}},
    {.definition = {"compression.lz4.level", kInt, "9",
                    "The level at which the broker compresses with lz4, 1 to 17. It matters when "
                    "compression.type is lz4.",
                    1, 17},
     .synonyms = {{"compression.lz4.level"}}},
    {.definition = {"compression.type", kString, "producer",
                    "The codec that batches are stored in. producer keeps what the producer chose; "
                    "any other value makes the broker compress batches that come otherwise.",
                    kNoMinimum, kNoMaximum, "uncompressed|zstd|lz4|snappy|gzip|producer"},
     .synonyms = {{"compression.type"}}},
    {.definition = {"compression.zstd.level", kInt, "3",
                    "The level at which the broker compresses with zstd, -131072 to 22. It matters "
                    "when compression.type is zstd.",
                    -131'072, 22},
     .synonyms = {{"compression.zstd.level"}}},
    {.definition = {"constraints", kString, "",
                    "The rules that SQL's writes to a table are held to, such as users_email_key "
                    "UNIQUE (email); CREATE TABLE and ALTER TABLE change it."},
     .synonyms = {}},
    {.definition = {"delete.retention.ms", kLong, "86400000",
                    "With compaction: how long a record without a value, which deletes its key, is "
                    "kept after it was first cleaned, so that readers see the deletion.",
                    0},
     .synonyms = {{"log.cleaner.delete.retention.ms"}}},
    {.definition = {"encryption", kString, "none",
                    "per-key: values are stored encrypted, by a key for each record key, which "
                    "`dlog forget` destroys on every node. Chosen when the topic is made.",
                    kNoMinimum, kNoMaximum, "none|per-key"},
     .synonyms = {}},
    {.definition = {"errors.deadletterqueue.group.enable", kBoolean, "false",
                    "Whether share groups may write records here that they gave up.", kNoMinimum,
                    kNoMaximum, "", "true=there are no share groups"},
     .synonyms = {}},
    {.definition = {"file.delete.delay.ms", kLong, "60000",
                    "How long a removed segment's file stays on disk, so that reads under way can "
                    "end.",
                    0},
     .synonyms = {{"log.segment.delete.delay.ms"}}},
    {.definition =
         {"flush.bytes", kLong, kLongMax,
          "With write.caching on: sync after this many unsynced bytes of a partition, and "
          "after 16 MiB at the latest.",
          1},
     .synonyms = {{"log.flush.interval.bytes"}}},
    {.definition = {"flush.messages", kLong, kLongMax,
                    "With write.caching on: sync after this many unsynced records of a partition. "
                    "With write.caching off every acknowledged record is synced already.",
                    1},
     .synonyms = {{"log.flush.interval.messages"}}},
    {.definition = {"flush.ms", kLong, kLongMax,
                    "With write.caching on: sync at the latest this long after a write. With "
                    "write.caching off every acknowledged record is synced already.",
                    0},
     .synonyms = {{"log.flush.interval.ms"}, {"log.flush.scheduler.interval.ms"}}},
    {.definition = {"follower.replication.throttled.replicas", kList, "", kThrottled},
     .synonyms = {}},
    {.definition = {"index.interval.bytes", kInt, "4096",
                    "How many bytes of log lie between two entries of the offset index. Smaller "
                    "finds positions with less scanning and makes larger indexes.",
                    0},
     .synonyms = {{"log.index.interval.bytes"}}},
    {.definition = {"indexes", kString, "",
                    "The indexes of a table, one a line, such as sales_city_idx "
                    "btree (city, day DESC). CREATE INDEX and DROP INDEX change it."},
     .synonyms = {}},
    {.definition = {"internal.segment.bytes", kInt, "1073741824",
                    "segment.bytes without its lower limit, for tests.", 1},
     .synonyms = {},
     .is_hidden = true},
    {.definition = {"leader.replication.throttled.replicas", kList, "", kThrottled},
     .synonyms = {}},
    {.definition = {"live.error", kString, "",
                    "Why the node cannot keep this live view up to date. The node sets and "
                    "removes it."},
     .synonyms = {}},
    {.definition = {"live.inputs", kString, "",
                    "The topics that live.query reads. Chosen when the topic is made."},
     .synonyms = {}},
    {.definition = {"live.owner", kString, "",
                    "The user whose rights live.query has: the one who has made the topic."},
     .synonyms = {}},
    {.definition = {"live.query", kString, "",
                    "The query whose answer the node keeps in this topic. CREATE MATERIALIZED VIEW "
                    "and CREATE CONTINUOUS QUERY set it."},
     .synonyms = {}},
    {.definition = {"local.retention.bytes", kLong, "-2",
                    "How many bytes of a partition are kept on the nodes; -2 for retention.bytes.",
                    -2, -2, "", kNotTiered},
     .synonyms = {{"log.local.retention.bytes"}}},
    {.definition = {"local.retention.ms", kLong, "-2",
                    "How long records are kept on the nodes; -2 for retention.ms.", -2, -2, "",
                    kNotTiered},
     .synonyms = {{"log.local.retention.ms"}}},
    {.definition = {"max.compaction.lag.ms", kLong, kLongMax,
                    "With compaction: how long a record may stay without being compacted.", 1},
     .synonyms = {{"log.cleaner.max.compaction.lag.ms"}}},
    {.definition = {"max.decompressed.message.bytes", kInt, "134217728",
                    "The most that the records of a compressed batch may take when they are "
                    "decompressed. Larger values are taken and mean 134217728.",
                    1'048'576},
     .synonyms = {{"max.decompressed.message.bytes"}}},
    {.definition = {"max.message.bytes", kInt, "1048588",
                    "The largest record batch, in bytes as it comes, that a producer may send.", 0},
     .synonyms = {{"message.max.bytes"}}},
    {.definition = {"message.timestamp.after.max.ms", kLong, "3600000",
                    "How far a record's timestamp may lie after the broker's clock. Records beyond "
                    "are refused. It does not matter when message.timestamp.type is LogAppendTime.",
                    0},
     .synonyms = {{"log.message.timestamp.after.max.ms"}}},
    {.definition =
         {"message.timestamp.before.max.ms", kLong, kLongMax,
          "How far a record's timestamp may lie before the broker's clock. Records beyond "
          "are refused. It does not matter when message.timestamp.type is LogAppendTime.",
          0},
     .synonyms = {{"log.message.timestamp.before.max.ms"}}},
    {.definition = {"message.timestamp.type", kString, "CreateTime",
                    "CreateTime keeps the producer's timestamps; LogAppendTime sets those of the "
                    "append.",
                    kNoMinimum, kNoMaximum, "CreateTime|LogAppendTime"},
     .synonyms = {{"log.message.timestamp.type"}}},
    {.definition = {"min.cleanable.dirty.ratio", kDouble, "0.5",
                    "With compaction: a partition is cleaned when this part of its closed segments "
                    "has not been cleaned yet.",
                    0, 1},
     .synonyms = {{"log.cleaner.min.cleanable.ratio"}}},
    {.definition = {"min.compaction.lag.ms", kLong, "0",
                    "With compaction: how long a record stays at least before it is compacted.", 0},
     .synonyms = {{"log.cleaner.min.compaction.lag.ms"}}},
    {.definition = {"min.insync.replicas", kInt, "1",
                    "How many replicas must be in sync for a produce with acks=all to be taken.",
                    1},
     .synonyms = {{"min.insync.replicas"}}},
    {.definition = {"mirror.origin", kString, "",
                    "Names the topic of which this one was made as a copy, so that live views and "
                    "checkpoints go on from there. Chosen when the topic is made."},
     .synonyms = {}},
    {.definition = {"mirror.source", kString, "",
                    "Names the log of which this topic is a copy. While it is set, producers are "
                    "refused. dlog mirror and dlog backup restore set and remove it."},
     .synonyms = {}},
    {.definition = {"mirror.writer", kString, "",
                    "While it is set, only the producer with this transactional id may write. dlog "
                    "topic repartition sets and removes it."},
     .synonyms = {}},
    {.definition =
         {"model", kString, "log",
          "What SQL takes the records for. log: each is a row. table: the newest of each "
          "key is a row, which UPDATE and DELETE change; it needs a PRIMARY KEY in "
          "schema, and a topic whose schema has one is a table by itself. document: as table, and "
          "the one column beside the key is the whole value. facts and graph: as table, with the "
          "columns that CREATE FACTS and CREATE GRAPH give it.",
          kNoMinimum, kNoMaximum, "log|table|document|facts|graph"},
     .synonyms = {}},
    {.definition = {"preallocate", kBoolean, "false",
                    "Whether a new segment takes its whole size on disk at once.", kNoMinimum,
                    kNoMaximum, "", "true=segments grow with what is written"},
     .synonyms = {{"log.preallocate"}}},
    {.definition = {"remote.copy.lag.bytes", kLong, "-1", "How many bytes remote storage may lack.",
                    -1, -1, "", kNotTiered},
     .synonyms = {{"log.remote.copy.lag.bytes"}}},
    {.definition = {"remote.copy.lag.ms", kLong, "0", "How late remote storage may get a segment.",
                    0, 0, "", kNotTiered},
     .synonyms = {{"log.remote.copy.lag.ms"}}},
    {.definition = {"remote.log.copy.disable", kBoolean, "false", kNoEffect}, .synonyms = {}},
    {.definition = {"remote.log.delete.on.disable", kBoolean, "false", kNoEffect}, .synonyms = {}},
    {.definition = {"remote.storage.enable", kBoolean, "false",
                    "Whether closed segments are copied to remote storage.", kNoMinimum, kNoMaximum,
                    "", "true=there is no remote storage"},
     .synonyms = {}},
    {.definition = {"replication.mode", kString, "partition",
                    "partition: every replica holds all records. record: each batch lies with "
                    "write.quorum of the replicas, chosen among those that are up, and the others "
                    "know where it stands. Chosen when the topic is made.",
                    kNoMinimum, kNoMaximum, "partition|record"},
     .synonyms = {}},
    {.definition =
         {"retention.bytes", kLong, "-1",
          "How many bytes of a partition are kept before its oldest segments are removed; "
          "-1 for no limit.",
          -1},
     .synonyms = {{"log.retention.bytes"}}},
    {.definition = {"retention.ms", kLong, "604800000",
                    "How long records are kept before their segments are removed; -1 for no limit.",
                    -1},
     .synonyms = {{"log.retention.ms"},
                  {"log.retention.minutes", kMsPerMinute},
                  {"log.retention.hours", kMsPerHour}},
     .broker_default = "168"},
    {.definition =
         {"schema", kString, "",
          "The columns that SQL finds in the records' values, which are JSON objects, such "
          "as user_id BIGINT, action VARCHAR. With id BIGINT PRIMARY KEY, or PRIMARY KEY (a, b) at "
          "the end, the records' keys are these columns, and the newest record of each is a row."},
     .synonyms = {}},
    {.definition = {"schema.validation", kBoolean, "false",
                    "Whether a record is refused whose value SQL could not read by the schema."},
     .synonyms = {}},
    {.definition = {"segment.bytes", kInt, "1073741824",
                    "The size at which a segment is closed and the next one begun.", 1'048'576},
     .synonyms = {{"log.segment.bytes"}}},
    {.definition =
         {"segment.index.bytes", kInt, "10485760",
          "The largest offset index of a segment; a segment whose index is full is closed.", 4},
     .synonyms = {{"log.index.size.max.bytes"}}},
    {.definition =
         {"segment.jitter.ms", kLong, "0",
          "The most that segment.ms is shortened by at random, so that many partitions do "
          "not close segments at one moment.",
          0},
     .synonyms = {{"log.roll.jitter.ms"}, {"log.roll.jitter.hours", kMsPerHour}},
     .broker_default = "0"},
    {.definition = {"segment.ms", kLong, "604800000",
                    "The age at which a segment is closed even when it is not full.", 1},
     .synonyms = {{"log.roll.ms"}, {"log.roll.hours", kMsPerHour}},
     .broker_default = "168"},
    {.definition = {"sequence", kString, "",
                    "Makes the topic a sequence of SQL's with these options, such as START 1 "
                    "INCREMENT 1. CREATE SEQUENCE and ALTER SEQUENCE change it."},
     .synonyms = {}},
    {.definition = {"sql.authors", kString, "",
                    "The users who wrote the view and the column defaults. The cluster sets it. "
                    "Delete it to become their author."},
     .synonyms = {}},
    {.definition = {"unclean.leader.election.enable", kBoolean, "false",
                    "Whether a partition that has been without a quorum for five seconds goes on "
                    "with the replicas that are left. Acknowledged records that these lack are "
                    "lost. The default of the nodes does not apply to verified topics, to "
                    "replication.mode=record and to __transaction_state."},
     .synonyms = {{"unclean.leader.election.enable"}}},
    {.definition = {"verification", kBoolean, "false",
                    "Whether every record can be proven to be in the log, and the log to have only "
                    "grown: by a Merkle tree for each partition. Chosen when the topic is made."},
     .synonyms = {}},
    {.definition = {"view", kString, "",
                    "A SELECT statement. Sessions of SQL that begin later show its rows in the "
                    "topic's place."},
     .synonyms = {}},
    {.definition = {"write.caching", kBoolean, "false",
                    "false: a record is acknowledged once it is synced to disk. true: once the "
                    "operating system has it, as Kafka does; a loss of power may then lose the "
                    "newest acknowledged records."},
     .synonyms = {{"write.caching"}}},
    {.definition =
         {"write.quorum", kString, "majority",
          "How many of a partition's replicas hold a record on stable storage before it is "
          "acknowledged. majority: records survive while fewer than half of the replicas are "
          "lost. Fewer are refused unless replication.mode is record, because an election would "
          "need more votes than a majority. As many as "
          "there are replicas: nothing is lost while one is left, but one replica that is down "
          "stops all writing.",
          kNoMinimum, kNoMaximum, "majority|1|2|3|4|5|6|7|8|9|10|11|12|13|14|15|16"},
     .synonyms = {}},
};

constexpr bool is_ordered() {
    for (std::size_t i = 1; i < std::size(kTopicConfigTable); ++i) {
        if (kTopicConfigTable[i - 1].definition.name >= kTopicConfigTable[i].definition.name)
            return false;
    }
    return true;
}
static_assert(is_ordered(), "find_topic_config searches by halves");

}  // namespace

std::span<const TopicConfigDefinition> topic_config_table() {
    return kTopicConfigTable;
}

const TopicConfigDefinition* find_topic_config(std::string_view name) {
    const auto* found = std::ranges::lower_bound(
        kTopicConfigTable, name, {},
        [](const TopicConfigDefinition& entry) { return entry.definition.name; });
    return found != std::end(kTopicConfigTable) && found->definition.name == name ? found : nullptr;
}

}  // namespace dlog::metadata

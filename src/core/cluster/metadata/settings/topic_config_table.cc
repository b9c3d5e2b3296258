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
    "Accepted for kafka-reassign-partitions but ignored: leader.replication.throttled.rate applies "
    "to every replica that is catching up.";

// Names, types, defaults and limits are those of Apache Kafka 4 (its "Topic Configs" reference), in
// order of name. `clustering.columns`, `columns`, `encryption`, `flush.bytes`, `indexes`, `live.*`,
// `mirror.*`, `model`, `remote.source`, `schema`, `schema.validation`, `verification`, `view`,
// `write.caching` and `write.quorum` are DLog's. `compaction.strategy` extends KIP-280.
constexpr TopicConfigDefinition kTopicConfigTable[] = {
    {.definition = {"cleanup.policy", kList, "delete",
                    "The retention policy. delete removes segments beyond the retention limits; "
                    "compact keeps the latest record of each key; compact,delete does both.",
                    kNoMinimum, kNoMaximum, "compact|delete"},
     .synonyms = {{"log.cleanup.policy"}}},
    {.definition = {"clustering.columns", kList, "",
                    "Columns by which the rows of merged column files are sorted, so that SQL "
                    "filters on these columns read less."},
     .synonyms = {}},
    {.definition = {"columns", kString, "auto",
                    "When to build column files (Parquet), which speed up SQL queries. auto: after "
                    "queries have read the records three times. always: as records arrive; the "
                    "topic is then also an Iceberg table.",
                    kNoMinimum, kNoMaximum, "auto|always|never"},
     .synonyms = {}},
    {.definition = {"comments", kString, "",
                    "Comments on a table and its parts, one per line, such as column price 'in "
                    "cents'. Set by COMMENT ON."},
     .synonyms = {}},
    {.definition = {"compaction.strategy", kString, "offset",
                    "Which record of each key compaction keeps. offset: the last. first: the "
                    "first. timestamp: the one with the latest timestamp. header, value: the one "
                    "with the highest number in that header or value. rule: the one for which "
                    "compaction.strategy.rule is highest. Fixed at topic creation.",
                    kNoMinimum, kNoMaximum, "offset|first|timestamp|header|value|rule"},
     .synonyms = {}},
    {.definition = {"compaction.strategy.field", kString, "",
                    "With compaction.strategy=value: the field of the JSON value that holds the "
                    "number. If empty, the whole value is the number."},
     .synonyms = {}},
    {.definition =
         {"compaction.strategy.header", kString, "",
          "With compaction.strategy=header: the name of the header that holds the number."},
     .synonyms = {}},
    {.definition = {"compaction.strategy.rule", kString, "",
                    "With compaction.strategy=rule: a CEL expression over value and headers that "
                    "gives a record's rank as a number, timestamp or bool."},
     .synonyms = {}},
    {.definition =
         {"compression.gzip.level", kInt, "-1",
          "The compression level if compression.type is gzip: 1 to 9, or -1 for gzip's default.",
          -1, 9},
     .synonyms = {{"compression.gzip.level"}}},
    {.definition = {"compression.lz4.level", kInt, "9",
                    "The compression level if compression.type is lz4: 1 to 17.", 1, 17},
     .synonyms = {{"compression.lz4.level"}}},
    {.definition =
         {"compression.type", kString, "producer",
          "The compression codec of stored batches. producer keeps the producer's codec; with any "
          "other value the broker recompresses batches that use a different one.",
          kNoMinimum, kNoMaximum, "uncompressed|zstd|lz4|snappy|gzip|producer"},
     .synonyms = {{"compression.type"}}},
    {.definition = {"compression.zstd.level", kInt, "3",
                    "The compression level if compression.type is zstd: -131072 to 22.", -131'072,
                    22},
     .synonyms = {{"compression.zstd.level"}}},
    {.definition = {"constraints", kString, "",
                    "The constraints enforced on SQL writes to a table, such as users_email_key "
                    "UNIQUE (email). Set by CREATE TABLE and ALTER TABLE."},
     .synonyms = {}},
    {.definition = {"debezium.decimals", kString, "unknown",
                    "The meaning of a string in a numeric column, in change events and keys "
                    "without a schema. base64: Debezium's default, with the scale of the column. "
                    "string: decimal.handling.mode=string.",
                    kNoMinimum, kNoMaximum, "unknown|base64|string"},
     .synonyms = {}},
    {.definition = {"debezium.time.unit", kString, "unknown",
                    "The unit of a number in a TIMESTAMP or TIME column, in change events and keys "
                    "without a schema.",
                    kNoMinimum, kNoMaximum, "unknown|ms|us|ns"},
     .synonyms = {}},
    {.definition = {"delete.retention.ms", kLong, "86400000",
                    "With compaction: how long a tombstone is retained after it was first "
                    "compacted, so that consumers see the deletion.",
                    0},
     .synonyms = {{"log.cleaner.delete.retention.ms"}}},
    {.definition = {"encryption", kString, "none",
                    "per-key: values are encrypted at rest, with one encryption key per record "
                    "key, which `dlog forget` destroys on every node. Fixed at topic creation.",
                    kNoMinimum, kNoMaximum, "none|per-key"},
     .synonyms = {}},
    {.definition = {"errors.deadletterqueue.group.enable", kBoolean, "false",
                    "Accepted but ignored: ACLs decide who may write dead letters to a topic."},
     .synonyms = {}},
    {.definition = {"external.definition", kString, "",
                    "The URL and format of an external table or location, which has no records. "
                    "Set by CREATE EXTERNAL TABLE and CREATE EXTERNAL LOCATION."},
     .synonyms = {}},
    {.definition =
         {"file.delete.delay.ms", kLong, "60000",
          "How long a deleted segment's file stays on disk, so that ongoing reads can finish.", 0},
     .synonyms = {{"log.segment.delete.delay.ms"}}},
    {.definition = {"flush.bytes", kLong, kLongMax,
                    "With write.caching on: fsync a partition after this many unsynced bytes, or "
                    "after 16 MiB if that is less.",
                    1},
     .synonyms = {{"log.flush.interval.bytes"}}},
    {.definition = {"flush.messages", kLong, kLongMax,
                    "With write.caching on: fsync a partition after this many unsynced records. "
                    "With write.caching off, every acknowledged record is already synced.",
                    1},
     .synonyms = {{"log.flush.interval.messages"}}},
    {.definition = {"flush.ms", kLong, kLongMax,
                    "With write.caching on: the maximum time between a write and its fsync. With "
                    "write.caching off, every acknowledged record is already synced.",
                    0},
     .synonyms = {{"log.flush.interval.ms"}, {"log.flush.scheduler.interval.ms"}}},
    {.definition = {"follower.replication.throttled.replicas", kList, "", kThrottled},
     .synonyms = {}},
    {.definition = {"format", kString, "plain",
                    "How a table reads its values. plain: a value is a row. debezium: a value is a "
                    "change event, which sets or deletes a row.",
                    kNoMinimum, kNoMaximum, "plain|debezium"},
     .synonyms = {}},
    {.definition = {"index.interval.bytes", kInt, "4096",
                    "The number of log bytes between two offset index entries. Smaller values mean "
                    "less scanning per lookup but larger indexes.",
                    0},
     .synonyms = {{"log.index.interval.bytes"}}},
    {.definition = {"indexes", kString, "",
                    "The indexes of a table, one per line, such as sales_city_idx btree (city, day "
                    "DESC). Set by CREATE INDEX and DROP INDEX."},
     .synonyms = {}},
    {.definition = {"internal.segment.bytes", kInt, "1073741824",
                    "segment.bytes without its lower limit, for tests.", 1},
     .synonyms = {},
     .is_hidden = true},
    {.definition = {"key.format", kString, "",
                    "How a table's producer spells its keys: a key with its values zeroed, such as "
                    "{\"id\":0}. The node sets it at the first key from Kafka Connect or the "
                    "schema registry. plain prevents that."},
     .synonyms = {}},
    {.definition = {"kind", kString, "stream",
                    "stream: SQL can only append rows. table: it can also update and delete them. "
                    "The default is table if there is a PRIMARY KEY. Set by CREATE TABLE.",
                    kNoMinimum, kNoMaximum, "stream|table"},
     .synonyms = {}},
    {.definition = {"leader.replication.throttled.replicas", kList, "", kThrottled},
     .synonyms = {}},
    {.definition = {"lease.table", kBoolean, "false",
                    "Whether the table's rows are leases, which only the node writes. Set by `dlog "
                    "lease create-table`, or by the first grant. Fixed at topic creation."},
     .synonyms = {}},
    {.definition = {"legal.hold", kString, "",
                    "The name of a legal matter. While it is set, nothing removes the topic or its "
                    "records. It is released only through a node's owner socket."},
     .synonyms = {}},
    {.definition =
         {"live.error", kString, "",
          "The error that stopped this live view from updating. Set and cleared by the node."},
     .synonyms = {}},
    {.definition = {"live.inputs", kString, "",
                    "The topics that live.query reads. Set together with it."},
     .synonyms = {}},
    {.definition = {"live.owner", kString, "",
                    "The user whose privileges live.query runs with: the creator of the topic."},
     .synonyms = {}},
    {.definition = {"live.query", kString, "",
                    "The query whose result is maintained in this topic. Set by CREATE "
                    "MATERIALIZED VIEW and CREATE CONTINUOUS QUERY."},
     .synonyms = {}},
    {.definition = {"local.retention.bytes", kLong, "-2",
                    "With remote.storage.enable: the size of a partition on local disks before "
                    "uploaded segments are deleted there; -2 means retention.bytes.",
                    -2},
     .synonyms = {{"log.local.retention.bytes"}}},
    {.definition = {"local.retention.ms", kLong, "-2",
                    "With remote.storage.enable: how long uploaded records stay on local disks; -2 "
                    "means retention.ms.",
                    -2},
     .synonyms = {{"log.local.retention.ms"}}},
    {.definition = {"max.compaction.lag.ms", kLong, kLongMax,
                    "With compaction: the maximum time that a record stays uncompacted.", 1},
     .synonyms = {{"log.cleaner.max.compaction.lag.ms"}}},
    {.definition = {"max.decompressed.message.bytes", kInt, "134217728",
                    "The maximum decompressed size of a record batch. Values above 134217728 are "
                    "accepted and treated as 134217728.",
                    1'048'576},
     .synonyms = {{"max.decompressed.message.bytes"}}},
    {.definition = {"max.message.bytes", kInt, "1048588",
                    "The maximum size in bytes of a record batch, as sent by the producer.", 0},
     .synonyms = {{"message.max.bytes"}}},
    {.definition = {"message.timestamp.after.max.ms", kLong, "3600000",
                    "How far a record's timestamp may be ahead of the broker's clock; later "
                    "records are rejected. Ignored if message.timestamp.type is LogAppendTime.",
                    0},
     .synonyms = {{"log.message.timestamp.after.max.ms"}}},
    {.definition = {"message.timestamp.before.max.ms", kLong, kLongMax,
                    "How far a record's timestamp may be behind the broker's clock; older records "
                    "are rejected. Ignored if message.timestamp.type is LogAppendTime.",
                    0},
     .synonyms = {{"log.message.timestamp.before.max.ms"}}},
    {.definition =
         {"message.timestamp.type", kString, "CreateTime",
          "CreateTime keeps the producer's timestamps; LogAppendTime uses the time of the append.",
          kNoMinimum, kNoMaximum, "CreateTime|LogAppendTime"},
     .synonyms = {{"log.message.timestamp.type"}}},
    {.definition = {"metrics.pack.after.ms", kLong, "-1",
                    "For dlog_metrics: the age at which records move to dlog_metrics__packs, where "
                    "PromQL and metric_samples() read them; -1 for never.",
                    -1},
     .synonyms = {}},
    {.definition = {"metrics.pack.source", kString, "",
                    "The id that ties dlog_metrics to its packs. Set by the node on both topics."},
     .synonyms = {}},
    {.definition = {"min.cleanable.dirty.ratio", kDouble, "0.5",
                    "With compaction: a partition is compacted once this fraction of its closed "
                    "segments is uncompacted.",
                    0, 1},
     .synonyms = {{"log.cleaner.min.cleanable.ratio"}}},
    {.definition = {"min.compaction.lag.ms", kLong, "0",
                    "With compaction: the minimum time that a record stays uncompacted.", 0},
     .synonyms = {{"log.cleaner.min.compaction.lag.ms"}}},
    {.definition = {"min.insync.replicas", kInt, "1",
                    "The minimum number of in-sync replicas for a write with acks=all.", 1},
     .synonyms = {{"min.insync.replicas"}}},
    {.definition = {"mirror.origin", kString, "",
                    "The original topic that this one was copied from, so that live views and "
                    "checkpoints continue from it. Fixed at topic creation."},
     .synonyms = {}},
    {.definition = {"mirror.source", kString, "",
                    "The log that this topic mirrors. While it is set, produce requests are "
                    "rejected. Set and cleared by dlog mirror and dlog backup restore."},
     .synonyms = {}},
    {.definition = {"mirror.writer", kString, "",
                    "If set, only the producer with this transactional id may write. Set and "
                    "cleared by dlog topic repartition."},
     .synonyms = {}},
    {.definition = {"model", kString, "log",
                    "How SQL interprets the records. log: each record is a row. table: the latest "
                    "record of each key is a row, which UPDATE and DELETE change; it needs a "
                    "PRIMARY KEY in schema, and is the default if there is one. document: like "
                    "table, with the whole value in the only non-key column. facts, graph: like "
                    "table, with the columns defined by CREATE FACTS or CREATE GRAPH.",
                    kNoMinimum, kNoMaximum, "log|table|document|facts|graph"},
     .synonyms = {}},
    {.definition = {"partition.ranges", kString, "",
                    "With partitioning=range: the hash range of each partition, and the barriers "
                    "of sealed ones. Set by the controller."},
     .synonyms = {}},
    {.definition = {"partitioning", kString, "hash",
                    "hash: producers choose the partitions, as in Kafka. range: each partition has "
                    "a range of key hashes, and can be split and merged; keyed records need DLog's "
                    "clients. Fixed at topic creation.",
                    kNoMinimum, kNoMaximum, "hash|range"},
     .synonyms = {}},
    {.definition = {"partitions.max", kInt, "64",
                    "The autopilot splits no partition once this many are open.", 1, 256},
     .synonyms = {}},
    {.definition = {"partitions.merge.bytes.per.second", kLong, "0",
                    "With partitioning=range: the autopilot merges two neighbors that together "
                    "receive less than this. 0 never merges.",
                    0},
     .synonyms = {}},
    {.definition = {"partitions.min", kInt, "1",
                    "The autopilot merges no partitions while only this many are open.", 1, 256},
     .synonyms = {}},
    {.definition = {"partitions.split.bytes.per.second", kLong, "0",
                    "With partitioning=range: the autopilot splits a partition that receives more "
                    "than this. 0 never splits.",
                    0},
     .synonyms = {}},
    {.definition = {"pipeline.definition", kString, "",
                    "The function or trigger that this topic stores. Set by dlog function deploy "
                    "and dlog trigger create."},
     .synonyms = {}},
    {.definition = {"pipeline.enabled", kString, "",
                    "The function or trigger runs while this is the id of its topic, so a copy "
                    "starts paused. Set and cleared by the commands resume and pause."},
     .synonyms = {}},
    {.definition = {"pipeline.owner", kString, "",
                    "The user whose privileges the function or trigger runs with: the creator of "
                    "the topic."},
     .synonyms = {}},
    {.definition = {"preallocate", kBoolean, "false",
                    "Whether a new segment file is preallocated at its full size.", kNoMinimum,
                    kNoMaximum, "", "true=segment preallocation is not supported"},
     .synonyms = {{"log.preallocate"}}},
    {.definition =
         {"read.quorum", kString, "none",
          "The number of replicas that must confirm a partition's end offset before a read is "
          "served. If it and write.quorum together exceed the replication factor, every read sees "
          "all acknowledged writes. none: leaders rely on their lease, and followers may lag.",
          kNoMinimum, kNoMaximum, "none|majority|1|2|3|4|5|6|7|8|9|10|11|12|13|14|15|16"},
     .synonyms = {}},
    {.definition = {"remote.copy.lag.bytes", kLong, "-1",
                    "Records are uploaded once this many newer bytes follow them, or after "
                    "remote.copy.lag.ms; -1 means local.retention.bytes.",
                    -1},
     .synonyms = {{"log.remote.copy.lag.bytes"}}},
    {.definition = {"remote.copy.lag.ms", kLong, "0",
                    "Records are uploaded once they are this old, or after remote.copy.lag.bytes; "
                    "-1 means local.retention.ms.",
                    -1},
     .synonyms = {{"log.remote.copy.lag.ms"}}},
    {.definition = {"remote.log.copy.disable", kBoolean, "false",
                    "true stops uploads. Uploaded records stay readable until they expire."},
     .synonyms = {}},
    {.definition = {"remote.log.delete.on.disable", kBoolean, "false",
                    "Must be true to turn remote.storage.enable off, which deletes the topic's "
                    "objects and the records that are only there."},
     .synonyms = {}},
    {.definition = {"remote.source", kString, "",
                    "The topic of another cluster whose objects hold this topic's history. Set by "
                    "dlog tier recover. Fixed at topic creation."},
     .synonyms = {}},
    {.definition = {"remote.storage.enable", kBoolean, "false",
                    "Whether records are copied to the object store that tier.url names."},
     .synonyms = {}},
    {.definition = {"replication.mode", kString, "partition",
                    "partition: every replica stores all records. record: each batch is stored on "
                    "write.quorum of the live replicas, and the others keep only a placeholder. "
                    "Fixed at topic creation.",
                    kNoMinimum, kNoMaximum, "partition|record"},
     .synonyms = {}},
    {.definition = {"retention.bytes", kLong, "-1",
                    "The maximum size of a partition before its oldest segments are deleted; -1 "
                    "for no limit.",
                    -1},
     .synonyms = {{"log.retention.bytes"}}},
    {.definition = {"retention.lock.ms", kLong, "-1",
                    "The age from which retention and compaction may remove the records of a "
                    "locked topic. -1 keeps all records."},
     .synonyms = {}},
    {.definition = {"retention.lock.until", kString, "",
                    "A date such as 2035-01-01. No request removes the topic or its records while "
                    "this is set, and before that date the lock can only be extended."},
     .synonyms = {}},
    {.definition =
         {"retention.ms", kLong, "604800000",
          "How long records are retained before their segments are deleted; -1 for no limit.", -1},
     .synonyms = {{"log.retention.ms"},
                  {"log.retention.minutes", kMsPerMinute},
                  {"log.retention.hours", kMsPerHour}},
     .broker_default = "168"},
    {.definition = {"rule", kString, "",
                    "A CEL condition that every record must satisfy, such as value.amount > 0."},
     .synonyms = {}},
    {.definition =
         {"schema", kString, "",
          "The SQL columns of the record values, which are JSON objects, such as user_id BIGINT, "
          "action VARCHAR. With id BIGINT PRIMARY KEY, or PRIMARY KEY (a, b) at the end, these "
          "columns form the record key, and the latest record of each key is a row."},
     .synonyms = {}},
    {.definition = {"schema.undeclared.members", kString, "keep",
                    "With schema.validation: the treatment of JSON members that have no column. A "
                    "table's default is reject, except for change events and registered schemas.",
                    kNoMinimum, kNoMaximum, "keep|reject"},
     .synonyms = {}},
    {.definition = {"schema.validation", kBoolean, "false",
                    "Whether to reject records that do not match the columns, the constraints, or "
                    "the topic's subjects in the schema registry. The default is true for a table, "
                    "and for a stream with constraints."},
     .synonyms = {}},
    {.definition = {"segment.bytes", kInt, "1073741824",
                    "The size at which a segment is closed and a new one is started.", 1'048'576},
     .synonyms = {{"log.segment.bytes"}}},
    {.definition =
         {"segment.index.bytes", kInt, "10485760",
          "The maximum size of a segment's offset index. A full index closes the segment.", 4},
     .synonyms = {{"log.index.size.max.bytes"}}},
    {.definition = {"segment.jitter.ms", kLong, "0",
                    "The maximum random jitter subtracted from segment.ms, so that partitions do "
                    "not all close their segments at once.",
                    0},
     .synonyms = {{"log.roll.jitter.ms"}, {"log.roll.jitter.hours", kMsPerHour}},
     .broker_default = "0"},
    {.definition = {"segment.ms", kLong, "604800000",
                    "The age at which a segment is closed even when it is not full.", 1},
     .synonyms = {{"log.roll.ms"}, {"log.roll.hours", kMsPerHour}},
     .broker_default = "168"},
    {.definition = {"sequence", kString, "",
                    "Makes the topic an SQL sequence with these options, such as START 1 INCREMENT "
                    "1. Set by CREATE SEQUENCE and ALTER SEQUENCE."},
     .synonyms = {}},
    {.definition = {"sql.authors", kString, "",
                    "The users who wrote the view and the column defaults. Set by the cluster. "
                    "Delete it to become their author."},
     .synonyms = {}},
    {.definition = {"sql.dependencies", kString, "",
                    "The objects and columns that a view, live query or function uses, and their "
                    "present names. Set by its CREATE statement, and by renames."},
     .synonyms = {}},
    {.definition = {"sql.object", kString, "",
                    "The kind and definition of a SQL object that has no records: a database, "
                    "schema, enum, domain or function. Set by its CREATE statement."},
     .synonyms = {}},
    {.definition = {"tunnel.peers", kBoolean, "false",
                    "Whether WireGuard gateways trust the records of _dlog_tunnel. Set by the "
                    "gateway that creates the topic."},
     .synonyms = {}},
    {.definition =
         {"unclean.leader.election.enable", kBoolean, "false",
          "Whether a partition that has had no quorum for five seconds elects a leader among the "
          "remaining replicas. Acknowledged records that they lack are lost. The broker default "
          "does not apply to verified topics, replication.mode=record, __transaction_state or "
          "__tiers."},
     .synonyms = {{"unclean.leader.election.enable"}}},
    {.definition = {"verification", kBoolean, "false",
                    "Whether each partition has a Merkle tree, which proves that a record is in "
                    "the log and that the log is append-only. Fixed at topic creation."},
     .synonyms = {}},
    {.definition = {"view", kString, "",
                    "A SELECT statement that makes the topic a view. SQL sessions started "
                    "afterwards see its rows instead of the topic's."},
     .synonyms = {}},
    {.definition = {"view.columns", kString, "",
                    "The names and types of a view's columns, and a hash of the query that has "
                    "them. Set by CREATE VIEW."},
     .synonyms = {}},
    {.definition = {"write.caching", kBoolean, "false",
                    "false: a record is acknowledged after fsync. true: it is acknowledged once it "
                    "is in the page cache, as in Kafka; a power failure may then lose the latest "
                    "acknowledged records."},
     .synonyms = {{"write.caching"}}},
    {.definition =
         {"write.quorum", kString, "majority",
          "The number of replicas that must have a record on stable storage before it is "
          "acknowledged. majority: records survive the loss of fewer than half of the replicas. "
          "Lower values need unclean.leader.election.enable=true or replication.mode=record, "
          "because elections would need more than a majority. With all replicas, no record is lost "
          "while one survives, but "
          "any replica that is down blocks all writes.",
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
static_assert(is_ordered(), "find_topic_config uses binary search");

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

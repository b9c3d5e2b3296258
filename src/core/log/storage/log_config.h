/// The topic configuration of a partition's log, with Kafka's names, units and defaults.
#pragma once

#include <cstdint>

#include "base/compaction_strategy.h"

namespace dlog::storage {

enum class TimestampType : std::uint8_t { kCreateTime, kLogAppendTime };

/// The tiered storage settings of a topic (KIP-405, KIP-950, KIP-1241).
struct TierConfig {
    bool is_enabled = false;          ///< remote.storage.enable
    bool is_copy_disabled = false;    ///< remote.log.copy.disable
    bool deletes_on_disable = false;  ///< remote.log.delete.on.disable
    bool has_source = false;          ///< remote.source: history from another cluster's objects
    std::int64_t local_retention_ms = -2;     ///< local.retention.ms, -2 for retention.ms
    std::int64_t local_retention_bytes = -2;  ///< local.retention.bytes, -2 for retention.bytes
    std::int64_t copy_lag_ms = 0;             ///< remote.copy.lag.ms
    std::int64_t copy_lag_bytes = -1;         ///< remote.copy.lag.bytes

    bool operator==(const TierConfig&) const = default;
};

struct LogConfig {
    std::int64_t segment_bytes = std::int64_t{1} << 30;           ///< segment.bytes
    std::int64_t segment_ms = std::int64_t{7} * 24 * 3600'000;    ///< segment.ms
    std::int64_t segment_jitter_ms = 0;                           ///< segment.jitter.ms
    std::int64_t index_interval_bytes = 4096;                     ///< index.interval.bytes
    std::int64_t segment_index_bytes = std::int64_t{10} << 20;    ///< segment.index.bytes
    std::int64_t retention_ms = std::int64_t{7} * 24 * 3600'000;  ///< retention.ms, -1 no limit
    std::int64_t retention_bytes = -1;                            ///< retention.bytes, -1 no limit
    bool deletes_old = true;                         ///< cleanup.policy contains "delete"
    bool compacts = false;                           ///< cleanup.policy contains "compact"
    std::int64_t delete_retention_ms = 86'400'000;   ///< delete.retention.ms
    std::int64_t min_compaction_lag_ms = 0;          ///< min.compaction.lag.ms
    std::int64_t max_compaction_lag_ms = INT64_MAX;  ///< max.compaction.lag.ms
    double min_cleanable_dirty_ratio = 0.5;          ///< min.cleanable.dirty.ratio
    std::int64_t flush_messages = INT64_MAX;         ///< flush.messages, under write_caching
    std::int64_t flush_bytes = INT64_MAX;            ///< flush.bytes, under write_caching
    std::int64_t flush_ms = INT64_MAX;               ///< flush.ms, under write_caching
    bool write_caching = false;  ///< write.caching: acknowledge before the bytes are synced
    std::int64_t max_message_bytes = 1'048'588;                 ///< max.message.bytes
    TimestampType timestamp_type = TimestampType::kCreateTime;  ///< message.timestamp.type
    /// replication.mode=record: the log may have placeholder batches.
    bool spreads_records = false;
    bool has_read_quorum = false;                         ///< read.quorum is set
    bool is_copy = false;                                 ///< mirror.source is set
    std::int64_t producer_id_expiration_ms = 86'400'000;  ///< producer.id.expiration.ms
    CompactionStrategy strategy = {};                     ///< compaction.strategy
    TierConfig tier = {};

    bool operator==(const LogConfig&) const = default;
};

}  // namespace dlog::storage

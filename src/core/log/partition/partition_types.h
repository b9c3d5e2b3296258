/// The request and result types of a partition.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/hybrid_time.h"
#include "base/ids.h"
#include "base/log_integrity.h"
#include "base/time.h"
#include "port/disk.h"
#include "port/net.h"
#include "port/task.h"
#include "storage/aborted_transactions.h"
#include "storage/leader_epochs.h"

namespace dlog::partition {

/// Why an operation on a partition failed.
enum class Error : std::uint8_t {
    kClosed,  ///< The partition was removed, or the node is stopping.
    /// The disk is full and the append was dropped. Appends resume when space is freed.
    kStorageFull,
    kStorageFailed,       ///< An I/O error. The server log has details.
    kOffsetOutOfRange,    ///< Below the log start or above the log's end.
    kCorrupt,             ///< The data at this offset is corrupt on disk.
    kOutOfOrderSequence,  ///< KIP-98: a gap in the producer's sequence numbers.
    kFencedProducer,      ///< KIP-98: a newer epoch of this producer id has written.
    kFencedCoordinator,   ///< KIP-98: a newer coordinator has ended a transaction of the producer.
    kInvalidTransactionState,  ///< A non-transactional batch during the producer's transaction.
    kBatchTooLarge,            ///< Larger than segment.bytes.
    kEpochTooNew,              ///< The caller's leader epoch is newer than this replica's.
    kTimedOut,                 ///< The outcome was unknown at the deadline.
    kNotLeader,                ///< Another replica is the leader, or was at the time of the append.
    kOutOfReach,    ///< No replica with the records is reachable, or a repair is pending.
    kReadOnly,      ///< A produce to a mirror topic, or a mirror append to another topic.
    kFilesMissing,  ///< The last segment or the whole directory has been deleted.
    kDamaged,       ///< The replica's log cannot be trusted, and no leader is known to copy.
    kReplaced,      ///< Internal: compaction replaced the segment, so plan the read again.
    kRemoteFailed,  ///< The records are only in tiered storage, which cannot be read now.
};

[[nodiscard]] std::string_view error_name(Error error);
[[nodiscard]] Error error_of(port::DiskError error);

template <class T>
using Result = std::expected<T, Error>;

/// Persists crash recovery's finding that a replicated log is not intact. Returns false if it
/// cannot, and the log then stays unchanged and closed.
using DamageHandler = std::function<port::Task<bool>(LogIntegrity)>;

/// What a Raft group contributes to the crash recovery of its log.
struct RaftEvidence {
    /// The journaled leader epochs. A batch's checksum does not cover its own.
    storage::EpochList epochs = {};
    /// Set if other replicas can make up for lost records.
    DamageHandler on_damage = {};
};

/// Identifies a partition and determines its directory.
struct PartitionKey {
    /// The topic's first name, which a rename does not change.
    std::string topic;
    TopicId topic_id;
    PartitionId partition;
};

/// An append that has its offsets but is not committed yet. `partition.committed(admitted)` waits
/// for that.
struct Admitted {
    Offset base_offset;  ///< kNoOffset for a duplicate whose original offset is no longer known.
    Offset next_offset;  ///< One past the batch's last record.
    Timestamp log_append_time = kNoTimestamp;  ///< Set under message.timestamp.type=LogAppendTime.
    Offset log_start_offset;
    std::uint64_t generation = 0;  ///< The log's rollback counter at the time of the append.
    LeaderEpoch leader_epoch = kNoEpoch;
    /// The timestamp of the batch. For a duplicate, an upper bound.
    HybridTime time = {};
};

/// The isolation level of a read (KIP-98).
enum class Isolation : std::uint8_t {
    kUncommitted,
    /// Only records before the last stable offset. Aborted records are included, and
    /// `ReadResult::aborted` identifies them.
    kCommitted,
    /// Like kCommitted, but up to the high watermark. The reader must have a cut, which tells it
    /// the open transactions to skip.
    kCut,
};

/// A component that needs records to stay on the local disk (`Partition::keep_from`).
enum class Holder : std::uint8_t {
    /// Retention and compaction keep the records. Initially it holds none.
    kLedger,
    /// The records are not known to be in tiered storage. Local retention keeps them, and
    /// compaction keeps their tombstones and markers. It holds all of them initially, and again
    /// whenever remote.storage.enable changes.
    kTier,
};

struct ReadRequest {
    Offset from;
    std::size_t max_bytes = 0;
    /// Serve the first batch whole even when it is larger than max_bytes (KIP-74).
    bool at_least_one = false;
    /// Only batches that end at or before this offset (default: the high watermark). Replication
    /// sets it to read past the high watermark, and may then also read before the log start.
    /// `Partition::read` then returns the local log as stored, and never reads tiered storage.
    std::optional<Offset> limit = {};
    Isolation isolation = Isolation::kUncommitted;
    /// If false, a read of tiered storage continues in the background, and the result is empty and
    /// `is_pending`. Repeat the request after `TieredLog::downloads` has changed.
    bool waits_for_tier = true;
};

/// Record batches ready to be written to a connection. The last may be partial if it comes from a
/// file.
struct ReadResult {
    std::vector<port::OutPart> parts;
    std::size_t size_bytes = 0;
    Offset next_offset = kNoOffset;  ///< The end offset of the batches, if there are any.
    Offset high_watermark;
    Offset last_stable_offset;
    Offset log_start_offset;
    /// The aborted transactions that may have records in what was read; not for kUncommitted.
    std::vector<storage::AbortedTransaction> aborted = {};
    bool is_pending = false;  ///< See `ReadRequest::waits_for_tier`.
};

struct TimestampOffset {
    Offset offset = kNoOffset;
    Timestamp timestamp = kNoTimestamp;
    LeaderEpoch leader_epoch = kNoEpoch;
};

struct EpochEnd {
    LeaderEpoch epoch = kNoEpoch;
    Offset end_offset = kNoOffset;
};

/// The last writes of an idempotent producer to this partition (KIP-98).
struct ProducerStatus {
    ProducerId id;
    ProducerEpoch epoch;
    std::int32_t last_sequence = -1;
    Timestamp last_timestamp = kNoTimestamp;  ///< The maximum timestamp of the last batch.
    std::int32_t coordinator_epoch = -1;      ///< From the last end marker, or -1.
    Offset marker_offset = kNoOffset;         ///< The offset of the last end marker.
    Offset transaction_start = kNoOffset;     ///< The first offset of the open transaction.
};

/// The result of `Partition::scrub`.
struct Scrubbed {
    Offset next_offset;  ///< The offset at which to continue.
    std::uint64_t size_bytes = 0;
};

struct PartitionStatus {
    Offset log_start_offset;
    Offset high_watermark;
    Offset log_end_offset;
    std::uint64_t size_bytes = 0;
    std::uint64_t segment_count = 0;
    LeaderEpoch leader_epoch;
    Offset local_log_start_offset = {};
};

}  // namespace dlog::partition

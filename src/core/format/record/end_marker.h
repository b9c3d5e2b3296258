/// Transaction markers: the control batches that end a transaction in a partition (KIP-98),
/// in Kafka's format with an optional commit timestamp (docs/formats/commit-index.md).
#pragma once

#include <cstdint>

#include "base/buffer.h"
#include "base/bytes.h"
#include "base/hybrid_time.h"
#include "base/ids.h"
#include "base/time.h"
#include "record/batch.h"
#include "record/error.h"
#include "record/reader.h"

namespace dlog::record {

struct EndMarker {
    ProducerId producer_id;
    ProducerEpoch producer_epoch;
    /// The leader epoch of the transaction coordinator's log when it wrote the marker.
    std::int32_t coordinator_epoch = 0;
    bool is_commit = false;  ///< Otherwise the transaction is aborted.
    /// 0 for an abort, and in markers of an administrator and of Apache Kafka.
    HybridTime commit_time = {};
    bool operator==(const EndMarker&) const = default;
};

/// Builds the control batch that the partition leader appends.
[[nodiscard]] Buffer build_end_marker(const EndMarker& marker, Timestamp now);

/// Parses a whole control batch. Fails with kControlBatch for another control type (Kafka uses some
/// in its internal logs), kBadCount if compaction has emptied it, and kBadAttributes for a data
/// batch.
[[nodiscard]] Result<EndMarker> read_end_marker(ByteView batch);
/// Reads the only record of a control batch.
[[nodiscard]] Result<EndMarker> end_marker_of(const BatchHeader& batch, const Record& record);

}  // namespace dlog::record

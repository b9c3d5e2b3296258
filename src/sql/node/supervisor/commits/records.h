/// Assigns the records of a commit to partitions, and packs them into batches.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "base/buffer.h"
#include "base/hybrid_time.h"
#include "base/ids.h"
#include "base/time.h"
#include "client/error.h"
#include "contract/error.h"
#include "node/core.h"
#include "node/expected_definition.h"
#include "record/builder.h"
#include "supervisor/commits/grouping.h"
#include "wire/ipc/messages/log.h"

namespace dlog::supervisor {

/// The records of one message by partition. It refers to the message, which must outlive it.
struct RoutedRecords {
    struct Share {
        std::string topic_name;
        /// Indexes into the message's records.
        std::vector<std::size_t> records = {};
        /// The index of each record among those of its topic.
        std::vector<std::int32_t> positions = {};
        Footprint::Load load = {};
        /// The definition for which the records were built; negative if it is not checked.
        std::int64_t version = -1;
    };
    const ipc::WriteRecords* message = nullptr;
    /// The timestamp of the records that have none.
    Timestamp now;
    std::map<Destination, Share> shares = {};

    [[nodiscard]] bool is_one_batch() const;
    /// The caller sets `since`.
    [[nodiscard]] Footprint footprint() const;
};

/// Partitions by key as Kafka's Java client does. Keyless records share one partition per topic.
/// Each record's topic index must be valid in `message`.
[[nodiscard]] contract::Result<RoutedRecords> route_records(const node::Core& core,
                                                            const ipc::WriteRecords& message);

/// The records that one producer epoch has in a partition.
struct WrittenSpan {
    std::string topic_name;
    std::int64_t record_count = 0;
    /// Records of other producers may lie between these offsets.
    Offset first = kNoOffset;
    Offset end = kNoOffset;
    /// The leader epoch of the records, or kNoEpoch if it is not certain.
    LeaderEpoch epoch = kNoEpoch;
    /// Set if the topic uses LogAppendTime.
    Timestamp log_append_time = kNoTimestamp;
    /// The timestamp of the last batch. A Produce response does not report it.
    std::optional<HybridTime> time = {};
    /// The offset of the transaction's marker, if it is known and has the same leader epoch.
    Offset marker = kNoOffset;
    bool has_marker = false;
};
using WrittenSpans = std::map<Destination, WrittenSpan>;

/// A batch on its way to a partition.
struct CommitBatch {
    Destination destination;
    /// Never modified, so that a retry is a duplicate and is not written twice.
    Buffer bytes;
    /// Has its offsets once the batch is written.
    WrittenSpan span;
    node::ExpectedDefinition definition = {};
    /// The result of the last attempt, if it failed.
    std::optional<client::Error> error = {};
    /// An attempt had an unknown outcome.
    bool may_be_written = false;

    [[nodiscard]] bool is_written() const { return span.first != kNoOffset; }
};

/// Packs the records of `commits`, in that order, into as few batches as possible. `spec` names the
/// producer. Sequence numbers continue after the records in `earlier`.
[[nodiscard]] std::vector<CommitBatch> build_batches(std::span<const RoutedRecords* const> commits,
                                                     record::BatchSpec spec,
                                                     const WrittenSpans& earlier);

/// Returns the locations of the records of `commits[index]`, given the `written` batches of all
/// `commits`. It omits a topic unless all its records and markers are located.
[[nodiscard]] ipc::Appended locate_records(std::span<const RoutedRecords* const> commits,
                                           std::size_t index, const WrittenSpans& written,
                                           bool is_transaction);

}  // namespace dlog::supervisor

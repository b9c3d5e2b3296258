/// The batches of one partition that a producer is sending to the leader.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/backoff.h"
#include "base/buffer.h"
#include "base/hash_ranges.h"
#include "base/ids.h"
#include "base/time.h"
#include "client/error.h"
#include "record/builder.h"

namespace dlog::client {

/// The producer id and epoch that a batch carries.
struct ProducerIdentity {
    ProducerId id = kNoProducer;
    ProducerEpoch epoch{-1};
};

struct AccumulatorPartition;
class Connection;

struct PendingBatch {
    explicit PendingBatch(const record::BatchSpec& spec) : builder(spec) {}

    record::BatchBuilder builder;
    std::vector<std::uint64_t> tags;
    Instant created_at;
    std::size_t memory_bytes = 0;            ///< its share of the producer's memory limit
    AccumulatorPartition* origin = nullptr;  ///< nullptr if the batch is not from an accumulator
    bool is_sealed = false;                  ///< The batch accepts no more records.
    bool is_pinned = false;                  ///< The caller chose the partition of a record.
    std::uint64_t number = 0;                ///< its position in the partition's send order
    Buffer bytes;                            ///< empty until the batch is built
    std::int32_t base_sequence = -1;
    std::uint32_t tries = 0;
    /// An attempt ended without a definite result, so the batch may have been written.
    bool is_unknown = false;
    std::optional<Error> last_error;

    [[nodiscard]] std::int32_t record_count() const {
        return static_cast<std::int32_t>(tags.size());
    }
    [[nodiscard]] bool is_numbered() const { return base_sequence >= 0; }
};
using PendingBatchPtr = std::unique_ptr<PendingBatch>;

/// Writes the producer's identity, the sequence and a new CRC into the bytes of a built
/// batch.
void number_batch(MutableBytes batch, const ProducerIdentity& identity, std::int32_t base_sequence);

/// Divides a batch that was not written among the writable partitions, and keeps the order of its
/// records. Those without a key stay together. The first part takes over `origin` and the memory.
[[nodiscard]] std::map<std::int32_t, PendingBatchPtr> reroute_batch(PendingBatch& batch,
                                                                    const HashRanges& ranges,
                                                                    std::uint64_t random);

/// The batches waiting to be sent or retried, in order. The last one may still accept records.
struct BatchQueue {
    std::string topic;
    std::int32_t partition = 0;
    std::deque<PendingBatchPtr> waiting;
    std::uint32_t in_flight = 0;
    const Connection* connection = nullptr;  ///< used by all in-flight batches
    bool is_begun = false;  ///< A batch has been written with the current producer id and epoch.
    std::uint64_t next_number = 0;
    std::int32_t next_sequence = 0;
    Instant retry_at;
    Backoff backoff;

    /// Reinserts a sent batch at its original position, for a retry.
    void put_back(PendingBatchPtr batch);
};

}  // namespace dlog::client

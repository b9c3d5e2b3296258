/// Collects records into batches, one open batch per partition, for a sender on another thread.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/random.h"
#include "base/time.h"
#include "client/error.h"
#include "client/producer/batch_queue.h"
#include "client/producer/partitioner.h"
#include "codec/compression.h"

namespace dlog::client {

struct ProducerRecord;

struct AccumulatorConfig {
    codec::Compression compression = codec::Compression::kNone;
    Partitioning partitioning = Partitioning::kMurmur2;
    Duration linger = milliseconds(5);
    std::size_t batch_bytes_max = 256 << 10;
    std::size_t memory_bytes_max = 32 << 20;
    /// The maximum number of batches per partition that the sender may hold. At this limit, the
    /// open batch keeps filling even after its linger time.
    std::uint32_t in_flight_max = 5;
    std::uint64_t seed = 0;
    bool is_transactional = false;
};

/// A partition's state in the accumulator. Its address stays valid as long as the accumulator.
struct AccumulatorPartition {
    std::string topic;
    std::int32_t partition = 0;
    PendingBatchPtr open;
    std::uint32_t with_sender = 0;
    std::size_t last_batch_bytes = 0;    ///< an estimate for the next batch
    std::size_t last_batch_records = 0;  ///< an estimate for the next batch
    bool is_listed = false;
};

/// Has no clock, lock or thread. If threads share one, their owner must guard it.
class Accumulator {
  public:
    explicit Accumulator(const AccumulatorConfig& config) : config_(config), random_(config.seed) {}
    Accumulator(const Accumulator&) = delete;
    Accumulator& operator=(const Accumulator&) = delete;

    enum class Append : std::uint8_t {
        kTaken,
        kTakenAndDue,   ///< Wake the sender: a batch is full, or a new batch was started.
        kFull,          ///< Not appended: the buffer is full.
        kUnknownTopic,  ///< Not appended: call `set_partition_count` first.
    };
    /// `now` is used for a record without a timestamp. An error means that the record can never be
    /// sent.
    [[nodiscard]] Result<Append> append(const ProducerRecord& record, Timestamp now);

    /// Returns nothing if the count is unknown.
    [[nodiscard]] std::optional<std::int32_t> partition_count(std::string_view topic);
    /// `ranges` must come from `Producer::ranges_of`. A change seals the topic's open batches, so
    /// that the sender gets them before any record that follows the new layout. Returns true in
    /// that case.
    bool set_partition_count(std::string_view topic, std::int32_t count, HashRangesPtr ranges = {});

    /// Removes and returns the batches that are full or older than `linger`, or all if `all` is
    /// set, in order per partition. A batch's age counts from the first call that sees it, so that
    /// `append` needs no clock. Sets `wake_at` to the time when the next batch is due.
    [[nodiscard]] std::vector<PendingBatchPtr> take_due(Instant now, bool all, Instant& wake_at);
    /// Call it when a taken batch is delivered or has failed. Returns true if that made the open
    /// batch of its partition due.
    bool release(AccumulatorPartition& place, std::size_t records, std::size_t memory_bytes);
    /// Call it instead for a part of a taken batch that has no origin (`reroute_batch`).
    void release(std::size_t records);

    /// Records that are neither delivered nor failed.
    [[nodiscard]] std::uint64_t records() const { return records_; }
    [[nodiscard]] std::size_t memory_bytes() const { return memory_bytes_; }

  private:
    struct Topic {
        std::int32_t partition_count = 0;
        HashRangesPtr ranges;
        std::unique_ptr<Partitioner> partitioner;
        std::vector<std::unique_ptr<AccumulatorPartition>>
            places;  ///< by partition; null if unused
    };

    [[nodiscard]] Topic* known_topic(std::string_view name);
    [[nodiscard]] AccumulatorPartition& place_of(Topic& topic, std::string_view name,
                                                 std::int32_t partition);
    void begin_batch(AccumulatorPartition& place);
    void seal(AccumulatorPartition& place);

    const AccumulatorConfig config_;
    Random random_;
    std::map<std::string, Topic, std::less<>> topics_;
    /// The topic of the last record, since successive records often have the same one.
    std::string_view last_name_;
    Topic* last_topic_ = nullptr;
    std::vector<PendingBatchPtr> full_;
    std::vector<AccumulatorPartition*> listed_;  ///< partitions that have, or had, an open batch
    std::uint64_t records_ = 0;
    std::size_t memory_bytes_ = 0;
};

}  // namespace dlog::client

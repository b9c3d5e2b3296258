/// The producer: collects records into batches, sends them to the partition leaders, and retries
/// failures in order. An idempotent producer never writes a record twice.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/time.h"
#include "client/cluster.h"
#include "client/error.h"
#include "client/producer/batch_queue.h"
#include "codec/compression.h"
#include "port/task.h"
#include "record/reader.h"

namespace dlog::client {

enum class Acks : std::int16_t { kNone = 0, kLeader = 1, kAll = -1 };

class SendTracer;

struct ProducerConfig {
    Acks acks = Acks::kAll;
    /// Adds sequence numbers so that the broker discards duplicates (KIP-98). Requires kAll.
    bool is_idempotent = true;
    codec::Compression compression = codec::Compression::kNone;
    /// How long a batch waits for more records before it is sent.
    Duration linger = milliseconds(5);
    std::size_t batch_bytes_max = 256 << 10;
    std::size_t request_bytes_max = 1 << 20;
    /// Memory for undelivered records; `send` waits while it is full.
    std::size_t memory_bytes_max = 32 << 20;
    /// In-flight requests per broker. At most 5, because brokers track a producer's last five
    /// batches.
    std::uint32_t in_flight_max = 5;
    /// The longest time from `send` to success or failure.
    Duration delivery_timeout = seconds(120);
    bool may_create_topics = true;
    /// If not empty, records are written in transactions with this id. Requires is_idempotent.
    std::string transactional_id = {};
    /// The coordinator aborts a transaction that is open for longer.
    Duration transaction_timeout = seconds(60);
    /// Optional. The tracer must outlive the producer's requests.
    SendTracer* tracer = nullptr;
};

class Transactions;

struct ProducerRecord {
    std::string_view topic;
    /// -1: chosen by the key like Kafka's Java client, or sticky without a key. With
    /// partitioning=range, only such records follow a split or merge.
    std::int32_t partition = -1;
    Timestamp timestamp = kNoTimestamp;  ///< kNoTimestamp: now
    std::optional<ByteView> key;
    std::optional<ByteView> value;
    std::span<const record::RecordHeader> headers;
    /// Passed back to the listener.
    std::uint64_t tag = 0;

    /// Returns a slight overestimate of the record's size in a batch.
    [[nodiscard]] std::size_t estimated_bytes() const;
};

/// The largest record that can be sent. Brokers have much lower limits.
inline constexpr std::size_t kRecordBytesMax = std::size_t{1} << 30;

/// Kafka has one code for all storage errors; a DLog node names a full disk in the message.
[[nodiscard]] bool is_disk_full(const Error& error);
/// Whether a batch may have been written although its request failed with this error.
[[nodiscard]] bool leaves_unknown(const Error& error);
[[nodiscard]] Error too_large(std::size_t record_bytes);
[[nodiscard]] Error no_such_partition(const ProducerRecord& record, std::int32_t partition_count);

/// The outcome of one batch.
struct Delivery {
    std::string_view topic;
    std::int32_t partition = 0;
    /// The records' tags in the order of their offsets.
    std::span<const std::uint64_t> tags;
    /// The first record's offset, or kNoOffset if the broker did not report it (acks=0, or a
    /// duplicate batch).
    Offset base_offset = kNoOffset;
    /// nullptr if the records are written.
    const Error* error = nullptr;
    /// With an error: the records may or may not have been written.
    bool is_unknown = false;
    /// The accumulator partition that the batch came from, and the memory charged to the batch.
    /// If a split or merge has divided the batch, only one of its parts has them.
    AccumulatorPartition* origin = nullptr;
    std::size_t memory_bytes = 0;
};

class DeliveryListener {
  public:
    virtual ~DeliveryListener() = default;
    /// Called on the producer's core. It must not call the producer, but may wake its callers.
    virtual void delivered(const Delivery& delivery) = 0;
};

/// Belongs to one core. Call `start` first, and `co_await close()` before destroying it.
/// Invariants: the batches of a partition are sent in order, and a failed batch is retried before
/// later ones; a batch keeps its sequence numbers while its outcome is unknown. If a sequenced
/// batch fails permanently, sequences restart under a new producer id once nothing is in flight.
/// With a transactional id, the transaction fails instead, and `transactions` manages the identity.
class Producer {
  public:
    Producer(Cluster& cluster, ProducerConfig config, DeliveryListener& listener);
    Producer(const Producer&) = delete;
    Producer& operator=(const Producer&) = delete;
    ~Producer();

    void start();
    /// Copies the record into a batch if there is buffer space and the topic's metadata is cached.
    /// If this returns false, call `ready`. An error means that the record can never be sent.
    [[nodiscard]] Result<bool> try_send(const ProducerRecord& record);
    /// Queues batches from an accumulator, in order per partition. The accumulator limits their
    /// memory.
    void submit(std::vector<PendingBatchPtr> batches);
    /// Returns the layout by which to route the topic's next records, or null if it has none. It
    /// follows `topic` once the earlier records for the sealed partitions are settled. It may call
    /// the listener.
    [[nodiscard]] HashRangesPtr ranges_of(const TopicInfo& topic);
    /// Waits until `try_send` may succeed for `topic`.
    [[nodiscard]] port::Task<Result<void>> ready(std::string topic);
    /// Calls `ready` and `try_send`. The record's memory must stay valid until this returns.
    [[nodiscard]] port::Task<Result<void>> send(ProducerRecord record);
    /// Sends everything now and waits until all of it is delivered or has failed.
    [[nodiscard]] port::Task<void> flush();
    /// Fails the undelivered records, and waits until no request is in flight.
    [[nodiscard]] port::Task<void> close();

    [[nodiscard]] std::uint64_t undelivered_records() const;
    /// Requires a transactional id. Records are accepted only while a transaction is open.
    [[nodiscard]] Transactions& transactions();

  private:
    class Impl;
    std::unique_ptr<Impl> impl_;
};

}  // namespace dlog::client

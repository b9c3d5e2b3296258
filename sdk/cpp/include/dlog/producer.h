/// The producer. It collects records into batches, sends them to the partition leaders, and retries
/// failures. With idempotence, the default, retries neither reorder nor duplicate records.
///
///     auto producer = client.producer({.compression = dlog::Compression::kLz4});
///     producer->send({.topic = "orders", .key = "42", .value = "paid"});
///     if (auto flushed = producer->flush(10s); !flushed) complain(flushed.error().text.c_str());
#pragma once

#include <coroutine>
#include <cstddef>
#include <cstdint>
#include <utility>

#include "dlog/partitioner.h"
#include "dlog/record.h"
#include "dlog/result.h"
#include "dlog/time.h"

namespace dlog {

namespace sdk {
class ProducerCore;
}

/// The acknowledgement that a record needs to count as delivered (Kafka's acks).
enum class Acks : std::int8_t {
    kNone = 0,    ///< No acknowledgement: a record counts as delivered once it is sent.
    kLeader = 1,  ///< The leader has the record.
    kAll = -1,    ///< All in-sync replicas have the record.
};

/// The compression codec of record batches (Kafka's compression.type).
enum class Compression : std::uint8_t { kNone, kGzip, kSnappy, kLz4, kZstd };

/// Options for `Client::producer` and `Client::transactional_producer`.
struct ProducerOptions {
    Acks acks = Acks::kAll;
    /// Adds sequence numbers so that the broker discards duplicates (KIP-98). Requires Acks::kAll.
    bool is_idempotent = true;
    Compression compression = Compression::kNone;
    /// How long a batch waits for more records before it is sent.
    TimeSpan linger = TimeSpan::milliseconds(5);
    /// Soft size limits of a batch before compression (1 to 2^30) and of a produce request.
    std::size_t batch_bytes_max = 256 << 10;
    std::size_t request_bytes_max = 1 << 20;
    /// The buffer size for undelivered records. `send` blocks while the buffer is full.
    std::size_t buffer_bytes_max = 32 << 20;
    /// How long `send` blocks for buffer space or topic metadata, and how long each transaction
    /// call blocks for the brokers.
    TimeSpan block_max = TimeSpan::seconds(60);
    /// The maximum time from `send` to the delivery report, including retries (KIP-91).
    TimeSpan delivery_timeout = TimeSpan::seconds(120);
    /// The maximum number of in-flight requests per broker, from 1 to 5.
    std::uint32_t in_flight_max = 5;
    Partitioning partitioning = Partitioning::kMurmur2;
    /// A custom partitioner that overrides `partitioning`. It must outlive the producer.
    Partitioner* partitioner = nullptr;
    /// Lets the broker create a missing topic (if its auto.create.topics.enable allows it).
    bool may_create_topics = true;
    /// The coordinator aborts a transaction that is open for longer than this. It also caps the
    /// `delivery_timeout` of a TransactionalProducer, and has no effect on other producers.
    TimeSpan transaction_timeout = TimeSpan::seconds(60);
};

/// The location of a delivered record. `offset` is -1 if the broker did not report it: with
/// Acks::kNone, or for a batch that it recognised as a duplicate.
struct Delivery {
    std::int32_t partition = -1;
    std::int64_t offset = -1;
};

/// Receives the delivery report of a record, exactly once. The callback runs on the client thread,
/// so it must not block; it may call `try_send`. This is the cheapest kind of report.
class DeliveryObserver {
  public:
    virtual void delivered(const Result<Delivery>& outcome) = 0;

  protected:
    ~DeliveryObserver() = default;
};

class DeliveryAwaiter;

/// Writes records asynchronously. Thread-safe. Records that one thread sends to one partition keep
/// their order.
class Producer {
  public:
    Producer(Producer&& other) noexcept;
    Producer& operator=(Producer&& other) noexcept;
    /// Calls `close` with a timeout of 10 seconds and ignores its error.
    ~Producer();

    /// Copies the record into the buffer. Success means queued, not delivered: `flush` reports
    /// delivery failures. Blocks for up to `block_max` for buffer space or topic metadata, then
    /// fails with kTimedOut; on the client thread it fails with kWouldBlock instead of blocking.
    /// Also fails with kBadRequest (invalid partition), kBroker (unknown topic) or kClosed.
    Result<void> send(const ProducerRecord& record) { return take(record, nullptr, true); }
    /// Like `send(record)`, and reports the outcome to `observer` unless `send` itself fails. The
    /// observer must stay alive until then.
    Result<void> send(const ProducerRecord& record, DeliveryObserver& observer) {
        return take(record, &observer, true);
    }
    /// Like `send(record)`, and calls `callback` with the outcome on the client thread:
    ///     producer.send(record, [](const auto& outcome) { if (!outcome) … });
    template <class Callback>
        requires requires(Callback& c, const Result<Delivery>& outcome) { c(outcome); }
    Result<void> send(const ProducerRecord& record, Callback callback);

    /// Like `send`, but never blocks. Fails with kWouldBlock if the buffer is full or the topic's
    /// metadata is not cached yet; in the second case it also requests the metadata.
    Result<void> try_send(const ProducerRecord& record) { return take(record, nullptr, false); }
    Result<void> try_send(const ProducerRecord& record, DeliveryObserver& observer) {
        return take(record, &observer, false);
    }

    /// For coroutines: `Result<Delivery> written = co_await producer.deliver(record);`. Waits for
    /// buffer space without blocking a thread. The coroutine resumes on the client thread; the
    /// record's memory must stay valid until then. See also <dlog/future.h>.
    [[nodiscard]] DeliveryAwaiter deliver(const ProducerRecord& record);

    /// Sends all buffered records now, and blocks until each is delivered or has failed. Returns
    /// kTimedOut, or else the first failure since the last flush of a record without an observer.
    Result<void> flush(TimeSpan timeout);
    /// Flushes for up to `timeout`, fails the remaining records, and returns the result of the
    /// flush. Later sends fail with kClosed.
    Result<void> close(TimeSpan timeout);

    /// Returns the number of queued or in-flight records. Does not block.
    [[nodiscard]] std::uint64_t undelivered_records() const;

  protected:
    explicit Producer(sdk::ProducerCore* core) : core_(core) {}
    [[nodiscard]] sdk::ProducerCore* core() const { return core_; }

  private:
    friend class Client;
    friend class DeliveryAwaiter;
    Result<void> take(const ProducerRecord& record, DeliveryObserver* observer, bool may_block);
    /// Queues the record now, or as soon as there is buffer space.
    Result<void> queue(const ProducerRecord& record, DeliveryObserver& observer);

    sdk::ProducerCore* core_ = nullptr;
};

/// The awaitable that `Producer::deliver` returns. Await it immediately.
class [[nodiscard]] DeliveryAwaiter final : private DeliveryObserver {
  public:
    DeliveryAwaiter(Producer& producer, const ProducerRecord& record)
        : producer_(producer), record_(record) {}
    DeliveryAwaiter(const DeliveryAwaiter&) = delete;
    DeliveryAwaiter& operator=(const DeliveryAwaiter&) = delete;

    [[nodiscard]] bool await_ready() const { return false; }
    bool await_suspend(std::coroutine_handle<> waiter) {
        waiter_ = waiter;
        // Once the record is queued, the client thread may resume and destroy this object.
        Result<void> taken = producer_.queue(record_, *this);
        if (taken) return true;
        outcome_ = std::unexpected(std::move(taken).error());
        return false;
    }
    Result<Delivery> await_resume() { return std::move(outcome_); }

  private:
    void delivered(const Result<Delivery>& outcome) override {
        outcome_ = outcome;
        waiter_.resume();
    }

    Producer& producer_;
    const ProducerRecord record_;
    std::coroutine_handle<> waiter_;
    Result<Delivery> outcome_;
};

inline DeliveryAwaiter Producer::deliver(const ProducerRecord& record) {
    return DeliveryAwaiter(*this, record);
}

namespace detail {

/// An observer that calls its callback, then deletes itself.
template <class Callback>
class CallbackObserver final : public DeliveryObserver {
  public:
    explicit CallbackObserver(Callback callback) : callback_(std::move(callback)) {}
    void delivered(const Result<Delivery>& outcome) override {
        callback_(outcome);
        delete this;
    }

  private:
    Callback callback_;
};

}  // namespace detail

template <class Callback>
    requires requires(Callback& c, const Result<Delivery>& outcome) { c(outcome); }
Result<void> Producer::send(const ProducerRecord& record, Callback callback) {
    auto* observer = new detail::CallbackObserver<Callback>(std::move(callback));
    Result<void> taken = take(record, observer, true);
    if (!taken) delete observer;
    return taken;
}

}  // namespace dlog

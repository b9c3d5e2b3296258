/// The consumer. The members of a consumer group share the partitions of their topics, and the
/// group stores their committed offsets:
///
///     auto consumer = client.consumer({.on_missing_offset = dlog::MissingOffset::kBeginning,
///                                      .group = {.id = "billing"}});
///     consumer->subscribe({"orders"});
///     while (auto records = consumer->poll(100ms)) handle(*records);
///
/// Without a group, the caller assigns the partitions and their start offsets:
///
///     auto consumer = client.consumer();
///     consumer->assign_topic("orders", dlog::From::beginning());
///     while (auto records = consumer->poll(100ms)) {
///         for (const dlog::Record& record : *records) use(record.key.text(), record.value.text());
///     }
#pragma once

#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <string_view>

#include "dlog/record.h"
#include "dlog/result.h"
#include "dlog/time.h"

namespace dlog {

namespace sdk {
class ConsumerCore;
class RecordsCore;
}  // namespace sdk

/// The offset reset policy (Kafka's auto.offset.reset). It applies if the next offset is out of
/// range, for example after retention, or if the group has no committed offset.
enum class MissingOffset : std::uint8_t {
    kFail,       ///< `poll` returns an error. Call `seek` to continue.
    kBeginning,  ///< Continue at the log start offset.
    kEnd,        ///< Continue at the end of the log.
};

/// The isolation level (KIP-98): which transactional records a consumer reads.
enum class Isolation : std::uint8_t {
    kReadUncommitted,  ///< All records up to the high watermark.
    /// Skips the records of aborted transactions, and reads only up to the last stable offset,
    /// where the first open transaction begins.
    kReadCommitted,
};

/// Identifies a partition. It does not own `topic`.
struct TopicPartition {
    std::string_view topic;
    std::int32_t partition = 0;
    friend bool operator==(const TopicPartition&, const TopicPartition&) = default;
};

/// The partitions passed to a RebalanceObserver. The list is valid only during the callback.
class PartitionList {
  public:
    PartitionList(const TopicPartition* first, std::size_t size) : first_(first), size_(size) {}
    [[nodiscard]] const TopicPartition* begin() const { return first_; }
    [[nodiscard]] const TopicPartition* end() const { return first_ + size_; }
    [[nodiscard]] std::size_t size() const { return size_; }

  private:
    const TopicPartition* first_;
    std::size_t size_;
};

/// Receives rebalance callbacks, like Kafka's ConsumerRebalanceListener. They run inside `poll` and
/// `close`, on the calling thread, and may call any consumer function except those two.
class RebalanceObserver {
  public:
    /// Reports newly assigned partitions, possibly none. Call `seek` to set their start offsets.
    virtual void assigned(PartitionList partitions) = 0;
    /// The partitions are reassigned after this returns. Until then, `commit_sync` still works.
    virtual void revoked(PartitionList partitions) = 0;
    /// Reports partitions lost after a poll or session timeout. It is too late to commit them.
    virtual void lost(PartitionList partitions) { revoked(partitions); }

  protected:
    ~RebalanceObserver() = default;
};

/// The partition assignment strategy of a classic group. All members need one in common.
enum class Assignor : std::uint8_t {
    kRange,  ///< "range": each member gets consecutive partitions of each topic.
    /// "cooperative-sticky" (KIP-429): moves as few partitions as balance allows. The other
    /// partitions are still consumed during a rebalance.
    kCooperativeSticky,
    /// Offers "range" and "cooperative-sticky", like the Java client. Use it to migrate a group.
    kRangeOrCooperativeSticky,
};

/// The rebalance protocol (Kafka's group.protocol).
enum class GroupProtocol : std::uint8_t {
    kClassic,  ///< The group leader assigns the partitions.
    /// The broker assigns them, and sets the session timeout and heartbeat interval (KIP-848).
    kConsumer,
};

/// Consumer group options. The timeouts and `heartbeat_interval` must be positive.
struct GroupOptions {
    /// Kafka's group.id. If it is empty, the consumer belongs to no group.
    Text id = {};
    /// Makes the consumer a static member (KIP-345), which keeps its partitions if it restarts
    /// within `session_timeout`. The id must be unique in the group.
    Text instance_id = {};
    GroupProtocol protocol = GroupProtocol::kClassic;
    Assignor assignor = Assignor::kRangeOrCooperativeSticky;
    /// A member that sends no heartbeat for this long is removed from the group.
    TimeSpan session_timeout = TimeSpan::seconds(45);
    TimeSpan heartbeat_interval = TimeSpan::seconds(3);
    /// A member that does not call `poll` for this long loses its partitions (KIP-62).
    TimeSpan poll_interval_max = TimeSpan::seconds(300);
    /// Auto-commit: `poll` commits the offsets of earlier polls once per `commit_interval`. A
    /// rebalance and `close` also commit them.
    bool commits_by_itself = true;
    TimeSpan commit_interval = TimeSpan::seconds(5);
    /// Optional. The observer must outlive the consumer.
    RebalanceObserver* observer = nullptr;
};

/// Options for `Client::consumer`.
struct ConsumerOptions {
    /// How long the broker may delay a fetch response while it waits for `fetch_bytes_min` bytes.
    TimeSpan fetch_wait_max = TimeSpan::milliseconds(500);
    std::int32_t fetch_bytes_min = 1;
    /// Soft size limits of a fetch response, in total and per partition (KIP-74).
    std::int32_t fetch_bytes_max = 50 << 20;
    std::int32_t partition_bytes_max = 1 << 20;
    /// Prefetching pauses when this many bytes are buffered for `poll`.
    std::size_t queued_bytes_max = 16 << 20;
    /// A soft limit: `poll` returns whole batches, and stops once it has this many records.
    std::size_t poll_records_max = 1000;
    /// In a topic with partitioning=range, a group without an offset always starts at the
    /// beginning.
    MissingOffset on_missing_offset = MissingOffset::kFail;
    Isolation isolation = Isolation::kReadUncommitted;
    GroupOptions group = {};
};

/// The position at which to start reading a partition.
class From {
  public:
    enum class Kind : std::uint8_t { kBeginning, kEnd, kOffset, kTime };

    [[nodiscard]] static From beginning() { return From(Kind::kBeginning, 0); }
    /// Reads only records that are written from now on.
    [[nodiscard]] static From end() { return From(Kind::kEnd, 0); }
    [[nodiscard]] static From offset(std::int64_t offset) { return From(Kind::kOffset, offset); }
    /// Starts at the first record with a timestamp at or after `time`, or at the end if none has.
    [[nodiscard]] static From time(TimePoint time) { return From(Kind::kTime, time.ms); }

    [[nodiscard]] Kind kind() const { return kind_; }
    /// The offset, or the time in milliseconds since the Unix epoch.
    [[nodiscard]] std::int64_t number() const { return number_; }

  private:
    From(Kind kind, std::int64_t number) : kind_(kind), number_(number) {}
    Kind kind_;
    std::int64_t number_;
};

/// The result of a `poll`. Owns the memory that its records refer to. The records of each partition
/// are in offset order.
class Records {
  public:
    Records(Records&& other) noexcept;
    Records& operator=(Records&& other) noexcept;
    ~Records();

    [[nodiscard]] const Record* begin() const { return first_; }
    [[nodiscard]] const Record* end() const { return first_ + size_; }
    [[nodiscard]] std::size_t size() const { return size_; }
    [[nodiscard]] bool empty() const { return size_ == 0; }

  private:
    friend class sdk::ConsumerCore;
    explicit Records(sdk::RecordsCore* core);
    sdk::RecordsCore* core_ = nullptr;
    const Record* first_ = nullptr;
    std::size_t size_ = 0;
};

/// Reads records, which the client thread prefetches. Not thread-safe, except for `wake_up`. Calls
/// on an unassigned partition, and group calls without a group id, fail with kBadRequest.
class Consumer {
  public:
    Consumer(Consumer&& other) noexcept;
    Consumer& operator=(Consumer&& other) noexcept;
    /// Calls `close` and ignores its error.
    ~Consumer();

    /// Replaces the subscription with these topics, without blocking. `poll` then takes part in the
    /// group's rebalances and calls the observer. Each partition starts at the group's committed
    /// offset. Fails with kBadRequest if the list is empty or `assign` was used.
    [[nodiscard]] Result<void> subscribe(std::initializer_list<std::string_view> topics) {
        return subscribe(topics.begin(), topics.size());
    }
    [[nodiscard]] Result<void> subscribe(const std::string_view* topics, std::size_t count);
    /// Replaces the subscription with all topics whose whole name matches the RE2 regular
    /// expression, including topics created later. In the classic protocol, the client matches
    /// non-internal topics every `ClientOptions::metadata_age_max`. With KIP-848 the broker matches
    /// them. Fails with kBadRequest if the pattern is invalid.
    [[nodiscard]] Result<void> subscribe_pattern(std::string_view pattern);

    /// Commits the current position of every assigned partition, and blocks until the coordinator
    /// responds. Fails with kBroker if it rejects the commit, for example after a rebalance.
    [[nodiscard]] Result<void> commit_sync();
    /// Commits one partition. `offset` is the offset of the next record to read.
    [[nodiscard]] Result<void> commit_sync(const TopicPartition& partition, std::int64_t offset);
    /// Like `commit_sync()`, but does not block. A later `poll` returns a failure, unless the
    /// failure is retriable or caused by a rebalance.
    [[nodiscard]] Result<void> commit_async();

    /// Seeks every assigned partition to its committed offset, or applies `on_missing_offset` if it
    /// has none. Blocks. Use it after a transaction was aborted.
    [[nodiscard]] Result<void> rewind();

    /// Commits if auto-commit is on, and leaves the group; a static member keeps its membership.
    /// Blocks. Afterwards `poll` returns kClosed. If the commit or the leave request fails, the
    /// consumer is still closed, and the first error is returned.
    Result<void> close();

    /// Adds all current partitions of the topic to the assignment. Blocks to look up the offsets.
    /// Fails with kBadRequest after `subscribe`. With partitioning=range, parents are read before
    /// their children, and later children are added until a partition is unassigned.
    [[nodiscard]] Result<void> assign_topic(std::string_view topic, From from);
    /// Like `assign_topic`, for one partition. If it is already assigned, this seeks to `from`.
    [[nodiscard]] Result<void> assign(const TopicPartition& partition, From from);
    /// Stops reading the partition and drops its prefetched records. Ignores unassigned ones.
    void unassign(const TopicPartition& partition);
    /// Shorthand for `assign_topic(topic, From::time(time))`.
    [[nodiscard]] Result<void> consume_from_timestamp(std::string_view topic, TimePoint time) {
        return assign_topic(topic, From::time(time));
    }

    /// Returns the prefetched records, or blocks for up to `timeout` until some arrive. On timeout
    /// it returns an empty result, or a retriable error if the brokers are unavailable. A partition
    /// error (offset out of range, kCorrupt) is returned once; that partition is then not fetched
    /// until you call `assign` or `seek`.
    [[nodiscard]] Result<Records> poll(TimeSpan timeout);
    /// Makes the current or next `poll` return instead of waiting. Any thread may call it.
    void wake_up();

    /// Moves the position of an assigned partition. Blocks if the offset must be looked up.
    [[nodiscard]] Result<void> seek(const TopicPartition& partition, From from);
    /// Returns the offset of the next record that `poll` will return. Does not block.
    [[nodiscard]] Result<std::int64_t> position(const TopicPartition& partition) const;
    /// Returns the high watermark from the last fetch response, or -1 before the first one. With
    /// kReadCommitted it returns the last stable offset.
    [[nodiscard]] Result<std::int64_t> high_watermark(const TopicPartition& partition) const;
    /// `poll` returns no records of the partition until `resume`. The position is unchanged.
    [[nodiscard]] Result<void> pause(const TopicPartition& partition);
    /// Resumes fetching a paused partition from its position.
    [[nodiscard]] Result<void> resume(const TopicPartition& partition);

  private:
    friend class Client;
    friend class Table;
    friend class TransactionalProducer;
    explicit Consumer(sdk::ConsumerCore* core) : core_(core) {}
    sdk::ConsumerCore* core_ = nullptr;
};

}  // namespace dlog

/// A small in-memory log for tests of the SQL engine and its front ends.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "contract/log.h"
#include "contract/testing_locks.h"

namespace dlog::contract {

/// Thread-safe. Offsets are dense until `erase` or a transaction makes gaps. Commit timestamps come
/// from the wall clock, and are unrelated to the records' timestamps.
class TestingLog : public Log {
  public:
    /// Records without a timestamp start at 2020-01-01T00:00:00Z and are one second apart.
    static constexpr std::int64_t kStartMs = 1577836800000;

    void add_topic(Topic topic);
    /// Appends to one partition. With a `producer`, the records join its open transaction, or begin
    /// one. Otherwise they are visible immediately.
    void append(std::string_view topic, std::int32_t partition, std::vector<NewRecord> records,
                std::int64_t producer = kNoTransaction);
    /// Appends a record that has only a value.
    void append(std::string_view topic, std::int32_t partition, std::string value,
                std::int64_t producer = kNoTransaction);
    /// These end the producer's open transaction. Its marker takes an offset in each partition.
    /// Without markers, the next cut has the same end, like one between a decision and its markers.
    void commit(std::int64_t producer, bool has_markers = true);
    void abort(std::int64_t producer);
    /// Returns a commit timestamp that is after all earlier changes and before all later ones.
    [[nodiscard]] std::int64_t now_ns();
    /// Removes the records that records before `end` supersede, and sets `compacted_end`.
    void compact(std::string_view topic, std::int32_t partition, std::int64_t end);
    /// Cuts in this interval fail with 72000, as in a gap that a crash has left.
    void lose_timestamps(std::int64_t from_ns, std::int64_t to_ns);
    /// The topic's cuts have no `has_commit_times`, like those of a restored topic.
    void mark_copied(std::string_view topic);
    /// Requests for the topic's cuts fail with 57P03, as if a partition had no leader.
    void set_available(std::string_view topic, bool is_available);
    /// Removes one record, as compaction does.
    void erase(std::string_view topic, std::int32_t partition, std::int64_t offset);
    /// Simulates a restore from an old copy: truncates the partition at `end` and starts a new
    /// leader epoch.
    void lose_end(std::string_view topic, std::int32_t partition, std::int64_t end);
    /// Every later call for this topic fails with 42501.
    void forbid(std::string_view topic);

    /// Later transactions get no locks, so their conflicts are found at commit.
    void disable_locks() { has_locks_ = false; }
    [[nodiscard]] TestingLockTable& locks() { return *locks_; }

    /// The number of records that cursors have returned.
    [[nodiscard]] std::int64_t records_read() const { return records_read_; }
    /// The number of calls of `ranges` and `ranges_at`, and of the latter alone.
    [[nodiscard]] std::int64_t calls_of_ranges() const { return calls_of_ranges_; }
    [[nodiscard]] std::int64_t calls_of_ranges_at() const { return calls_of_ranges_at_; }
    /// The largest batch passed to a writer in one call.
    [[nodiscard]] std::size_t greatest_write() const { return greatest_write_; }
    /// The records of all partitions, in the order of partitions.
    [[nodiscard]] std::vector<NewRecord> records(std::string_view topic);
    [[nodiscard]] std::map<std::string, std::string> settings(std::string_view topic);

    Result<std::vector<TopicPtr>> topics() override;
    Result<TopicPtr> find(std::string_view name) override;
    Result<TopicPtr> find_at(std::string_view name, std::int64_t time_ns) override;
    Result<std::vector<TopicPtr>> dropped_topics() override;
    Result<TopicCuts> ranges(std::span<const TopicPtr> topics) override;
    Result<SnapshotRanges> ranges_at(std::span<const TopicPtr> topics,
                                     const std::optional<Snapshot>& snapshot) override;
    Result<std::vector<std::int64_t>> first_at(const TopicPtr& topic,
                                               std::int64_t timestamp_ms) override;
    std::unique_ptr<Cursor> read(Scan scan) override;
    Result<bool> still_has(const TopicPtr& topic, std::int32_t partition,
                           const ReadMark& read) override;
    std::unique_ptr<Writer> write() override;
    std::shared_ptr<Locks> begin_locks() override { return has_locks_ ? locks_->begin() : nullptr; }
    Result<TopicPtr> create_hidden(NewTopic topic) override;
    Result<void> create(NewTopic topic) override;
    Result<void> drop(const TopicPtr& topic) override;
    Result<void> alter(const TopicPtr& topic, TopicChange change) override;
    Result<void> delete_before(const TopicEnds& ends) override;
    Result<void> check_create(const NewTopic& topic) override;
    Result<void> check_drop(const TopicPtr& topic) override;
    Result<void> check_alter(const TopicPtr& topic, TopicChange change) override;

  private:
    friend class TestingWriter;
    friend class TestingCursor;

    struct Transaction {
        static constexpr std::int64_t kOpen = INT64_MAX;
        std::int64_t producer = 0;
        std::int64_t end_ns = kOpen;
        bool is_aborted = false;
    };
    using TransactionPtr = std::shared_ptr<Transaction>;
    /// A record that owns its memory.
    struct Stored {
        [[nodiscard]] bool is_aborted() const { return transaction && transaction->is_aborted; }
        [[nodiscard]] bool is_committed() const {
            return !transaction || (transaction->end_ns != Transaction::kOpen && !is_aborted());
        }

        TransactionPtr transaction;
        std::int32_t epoch = 0;
        NewRecord source;
        std::vector<Header> headers;
        Record view;
    };
    using StoredPtr = std::shared_ptr<const Stored>;
    struct Partition {
        std::vector<StoredPtr> records;
        std::int64_t first = 0;
        std::int64_t end = 0;
        std::int64_t compacted_end = 0;
        /// The end offset after each append, keyed by timestamp.
        std::map<std::int64_t, std::int64_t> ends;
        /// Keyed by first offset.
        std::map<std::int64_t, TransactionPtr> transactions;
    };
    struct State {
        TopicPtr topic;
        std::map<std::string, std::string> settings;
        std::vector<Partition> partitions;
        /// The earlier definitions, oldest first.
        std::vector<TopicPtr> history;
        bool is_copied = false;
        bool is_available = true;
    };

    std::vector<StoredPtr> append_locked(std::vector<NewRecord> records,
                                         const TransactionPtr& transaction = nullptr);
    void end_transaction(std::int64_t producer, bool is_aborted, bool has_markers);
    std::int64_t tick_locked();
    [[nodiscard]] OffsetRange cut_of(const Partition& partition, std::int64_t time_ns) const;
    Result<TopicCuts> cuts_locked(std::span<const TopicPtr> topics, std::int64_t time_ns);
    /// Checks each record's expected offset against the latest record of its key.
    Result<void> check_locked(const std::vector<NewRecord>& records);
    /// Finds the topic by id, under any name. Null if it was deleted.
    State* find_locked(const Topic& topic);
    Result<State*> state_locked(const Topic& topic);
    /// Like `state_locked`, but fails if the version is outdated.
    Result<State*> current_locked(const Topic& topic);
    TopicPtr create_locked(NewTopic topic, bool is_hidden);
    Result<void> check_changes_locked(std::span<const CatalogChange> changes);
    void follow_renames_locked(std::span<const CatalogChange> changes);
    /// Their commit timestamp is that of the last tick.
    void apply_changes_locked(std::span<const CatalogChange> changes);
    Result<std::vector<std::int64_t>> find_latest(const Topic& topic,
                                                  std::span<const std::string> keys);

    const std::shared_ptr<TestingLockTable> locks_ =
        std::make_shared<TestingLockTable>(std::bind_front(&TestingLog::find_latest, this));
    std::atomic<bool> has_locks_ = true;
    std::mutex mutex_;
    std::int64_t clock_ns_ = 0;
    std::pair<std::int64_t, std::int64_t> gap_ns_ = {0, 0};
    /// Keyed by producer.
    std::map<std::int64_t, TransactionPtr> open_;
    /// Keyed by `Topic::address`.
    std::map<std::string, State, std::less<>> topics_;
    std::set<std::string, std::less<>> forbidden_;
    std::int64_t next_partition_ = 0;
    std::int32_t epoch_ = 0;
    std::atomic<std::int64_t> records_read_ = 0;
    std::atomic<std::int64_t> calls_of_ranges_ = 0;
    std::atomic<std::int64_t> calls_of_ranges_at_ = 0;
    std::atomic<std::size_t> greatest_write_ = 0;
};

}  // namespace dlog::contract

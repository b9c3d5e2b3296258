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

/// Thread-safe. Offsets are dense until `erase` makes gaps, as compaction does.
class TestingLog : public Log {
  public:
    /// Records without a timestamp start at 2020-01-01T00:00:00Z and are one second apart.
    static constexpr std::int64_t kStartMs = 1577836800000;

    void add_topic(Topic topic);
    /// Appends to one partition. The records are visible immediately.
    void append(std::string_view topic, std::int32_t partition, std::vector<NewRecord> records);
    /// Appends a record that has only a value.
    void append(std::string_view topic, std::int32_t partition, std::string value);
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
    [[nodiscard]] std::int64_t calls_of_ranges() const { return calls_of_ranges_; }
    /// The largest batch passed to a writer in one call.
    [[nodiscard]] std::size_t greatest_write() const { return greatest_write_; }
    /// The records of all partitions, in the order of partitions.
    [[nodiscard]] std::vector<NewRecord> records(std::string_view topic);
    [[nodiscard]] std::map<std::string, std::string> settings(std::string_view topic);

    Result<std::vector<TopicPtr>> topics() override;
    Result<TopicPtr> find(std::string_view name) override;
    Result<std::vector<std::vector<OffsetRange>>> ranges(std::span<const TopicPtr> topics) override;
    Result<std::vector<std::int64_t>> first_at(const TopicPtr& topic,
                                               std::int64_t timestamp_ms) override;
    std::unique_ptr<Cursor> read(Scan scan) override;
    Result<bool> still_has(const TopicPtr& topic, std::int32_t partition,
                           const ReadMark& read) override;
    std::unique_ptr<Writer> write() override;
    std::shared_ptr<Locks> begin_locks() override { return has_locks_ ? locks_->begin() : nullptr; }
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

    /// A record that owns its memory.
    struct Stored {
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
    };
    struct State {
        TopicPtr topic;
        std::map<std::string, std::string> settings;
        std::vector<Partition> partitions;
    };

    std::vector<StoredPtr> append_locked(std::vector<NewRecord> records);
    /// Checks each record's expected offset against the latest record of its key.
    Result<void> check_locked(const std::vector<NewRecord>& records);
    Result<State*> state_locked(std::string_view topic);
    Result<std::vector<std::int64_t>> find_latest(const Topic& topic,
                                                  std::span<const std::string> keys);

    const std::shared_ptr<TestingLockTable> locks_ =
        std::make_shared<TestingLockTable>(std::bind_front(&TestingLog::find_latest, this));
    std::atomic<bool> has_locks_ = true;
    std::mutex mutex_;
    std::map<std::string, State, std::less<>> topics_;
    std::set<std::string, std::less<>> forbidden_;
    std::int64_t next_partition_ = 0;
    std::int32_t epoch_ = 0;
    std::atomic<std::int64_t> records_read_ = 0;
    std::atomic<std::int64_t> calls_of_ranges_ = 0;
    std::atomic<std::size_t> greatest_write_ = 0;
};

}  // namespace dlog::contract

/// Virtual log sequence numbers (VLSNs), which restore one writer's order across the partitions of
/// a topic (docs/guides/models/counters-ids-and-locks.md). They also work with Apache Kafka.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "dlog/producer.h"
#include "dlog/record.h"
#include "dlog/result.h"

namespace dlog {

/// Numbers its records from 0, in the header `dlog-vlsn`. Not thread-safe.
class VlsnWriter {
  public:
    /// `producer` must outlive the writer. `name` must be new to the topic, unless `first`
    /// continues its numbers exactly: readers drop a number that they have seen.
    VlsnWriter(Producer& producer, std::string_view topic, std::int32_t partition_count,
               std::string_view name, std::int64_t first = 0)
        : producer_(producer),
          topic_(topic),
          name_(name),
          partition_count_(partition_count),
          next_(first) {}

    /// Queues a record, and returns its number. A key selects the partition as usual; without one
    /// it is the number modulo the partition count. Fails like `Producer::send`.
    Result<std::int64_t> send(Bytes key, Bytes value, HeaderList headers = {});

  private:
    Producer& producer_;
    std::string topic_;
    std::string name_;
    std::int32_t partition_count_;
    std::int64_t next_;
};

/// A copy of a consumed record.
struct OrderedRecord {
    std::int32_t partition = -1;
    std::int64_t offset = -1;
    TimePoint timestamp;
    std::optional<std::string> key;
    std::optional<std::string> value;
    std::vector<std::pair<std::string, std::optional<std::string>>> headers;
};

/// Restores each writer's order from the records of all partitions of one topic. Not thread-safe.
class VlsnReader {
  public:
    /// `pending_max` limits the records that are held back, and the number of writers.
    explicit VlsnReader(std::size_t pending_max = 100'000);
    VlsnReader(VlsnReader&& other) noexcept;
    VlsnReader& operator=(VlsnReader&& other) noexcept;
    ~VlsnReader();

    /// Sets a writer's next number, for a reader that does not start at the beginning.
    void resume(std::string_view writer, std::int64_t number);
    /// Returns the records that are now in order. A record without a VLSN is returned at once, and
    /// a duplicate is dropped. Fails with kLimitExceeded, or kBadRequest for a malformed header.
    [[nodiscard]] Result<std::vector<OrderedRecord>> add(const Record& record);
    /// Gives up on the missing records, and returns those that were held back.
    [[nodiscard]] std::vector<OrderedRecord> skip_gaps();
    /// The number of records that are held back. Commit offsets only while it is 0.
    [[nodiscard]] std::size_t pending() const;

  private:
    struct State;
    std::unique_ptr<State> state_;
};

}  // namespace dlog

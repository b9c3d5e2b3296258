/// Reads a compacted topic as keys and values, using SQL. A topic with a PRIMARY KEY is read from
/// the node's row store; any other topic is scanned in full for each query.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "client/cluster.h"
#include "client/error.h"
#include "client/sql_session.h"
#include "port/task.h"

namespace dlog::client {

/// The latest record of a key, now or as of a given time.
struct KeyEntry {
    std::string key;
    std::string value;
    Offset version = kNoOffset;  ///< the record's offset
    Timestamp timestamp = kNoTimestamp;
};

/// Belongs to one core. One call at a time. Reuses its SQL session, and opens a new one if the
/// broker has closed it.
class KeyReader {
  public:
    /// With `uses_record_time`, `get` compares `as_of` with record timestamps.
    KeyReader(Cluster& cluster, std::string topic, bool uses_record_time = false)
        : cluster_(cluster), topic_(std::move(topic)), uses_record_time_(uses_record_time) {}

    /// Returns the entries of the keys that exist, sorted by key. With `as_of`, returns them as of
    /// that time.
    [[nodiscard]] port::Task<Result<std::vector<KeyEntry>>> get(std::vector<std::string> keys,
                                                                std::optional<Timestamp> as_of,
                                                                Instant deadline);
    /// Returns a statement that selects the entries whose keys start with $1, sorted by key, with
    /// the columns that `entry_of` reads.
    [[nodiscard]] port::Task<Result<std::string>> scan_text(std::optional<Timestamp> as_of,
                                                            Instant deadline);
    /// Returns the key's partition in a table with a PRIMARY KEY. Returns nullopt for other topics,
    /// whose producers may choose any partition.
    [[nodiscard]] port::Task<Result<std::optional<std::int32_t>>> partition_of(std::string key,
                                                                               Instant deadline);
    /// The node's warnings about the last successful `get`.
    [[nodiscard]] const std::vector<std::string>& warnings() const { return warnings_; }
    void close() { session_.reset(); }

  private:
    [[nodiscard]] std::string select(std::string_view condition,
                                     std::optional<Timestamp> as_of) const;
    port::Task<Result<void>> prepare(Instant deadline);
    port::Task<Result<std::vector<KeyEntry>>> try_get(const std::vector<std::string>* keys,
                                                      std::optional<Timestamp> as_of,
                                                      Instant deadline);

    Cluster& cluster_;
    const std::string topic_;
    const bool uses_record_time_;
    std::vector<std::string> warnings_;
    std::unique_ptr<SqlSession> session_;
    /// True if the topic has a PRIMARY KEY. Valid only after a session has been opened.
    bool has_rows_ = false;
};

/// Converts an SQL error to the closest Kafka error.
[[nodiscard]] Error error_of(const SqlFailure& failure);

/// Returns nothing if the row's columns are not those of an entry.
[[nodiscard]] std::optional<KeyEntry> entry_of(const SqlRow& row);

}  // namespace dlog::client

/// Reads a compacted topic as keys and values, in SQL. A topic with a PRIMARY KEY shows the rows
/// that the node has of it; any other one is read to its end for each answer.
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

/// The newest record of a key, or the one that it had at a time.
struct KeyEntry {
    std::string key;
    std::string value;
    Offset version = kNoOffset;  ///< the record's offset
    Timestamp timestamp = kNoTimestamp;
};

/// Belongs to one core. One call at a time. Keeps its session, and opens another one if the broker
/// has ended it.
class KeyReader {
  public:
    KeyReader(Cluster& cluster, std::string topic) : cluster_(cluster), topic_(std::move(topic)) {}

    /// The entries of those keys that are there, in the order of the keys; with `as_of`, as they
    /// were then.
    [[nodiscard]] port::Task<Result<std::vector<KeyEntry>>> get(std::vector<std::string> keys,
                                                                std::optional<Timestamp> as_of,
                                                                Instant deadline);
    /// A statement for the entries whose keys begin with $1, in the order of the keys. Its columns
    /// are those that `entry_of` reads.
    [[nodiscard]] port::Task<Result<std::string>> scan_text(std::optional<Timestamp> as_of,
                                                            Instant deadline);
    /// The partition where a table with a PRIMARY KEY has the key's row. Returns nothing for other
    /// topics, whose producers may choose any.
    [[nodiscard]] port::Task<Result<std::optional<std::int32_t>>> partition_of(std::string key,
                                                                               Instant deadline);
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
    std::unique_ptr<SqlSession> session_;
    /// The topic has a PRIMARY KEY. Known once there is a session.
    bool has_rows_ = false;
};

/// The failure of a statement as Kafka would say it.
[[nodiscard]] Error error_of(const SqlFailure& failure);

/// Returns nothing if the row's columns are not those of an entry.
[[nodiscard]] std::optional<KeyEntry> entry_of(const SqlRow& row);

}  // namespace dlog::client

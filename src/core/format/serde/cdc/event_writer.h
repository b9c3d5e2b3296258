/// Writes a table's changes as Debezium's events, in JSON without an embedded schema.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "schema/columns.h"
#include "serde/cdc/logical_types.h"

namespace dlog::cdc {

/// Debezium's values of `op`.
enum class Operation : char {
    kRead = 'r',
    kCreate = 'c',
    kUpdate = 'u',
    kDelete = 'd',
    kTruncate = 't',
};

struct CommitTime {
    std::int64_t ns = 0;  ///< since 1970
    /// False if the commit timestamp is not known, and `ns` is the best estimate.
    bool is_exact = false;
};

struct Change {
    Operation operation = Operation::kTruncate;
    /// JSON objects with the table's columns by name, as SQL writes them. Empty for no row.
    std::string_view before = {};
    std::string_view after = {};
    /// The position of the change in the table's topic, or -1.
    std::int32_t partition = -1;
    std::int64_t offset = -1;
    CommitTime committed = {};
};

class EventWriter {
  public:
    EventWriter(std::string_view table, std::span<const schema::Column> columns);

    /// Returns Connect's key for a row. A view without key columns has only `record_key`.
    [[nodiscard]] std::string key(std::string_view row, std::string_view record_key) const;
    [[nodiscard]] std::string value(const Change& change, std::int64_t now_ms) const;

  private:
    struct Member {
        std::string quoted_name;
        Kind kind = Kind::kOther;
        bool is_array = false;
        bool is_key = false;
    };
    void append_row(std::string& to, std::string_view row, bool is_key) const;

    std::string quoted_table_;
    std::vector<Member> members_;
};

}  // namespace dlog::cdc

/// The rows of a live query as records, and the place where a refresh finds and changes them.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "types/json_column.h"
#include "streaming/live_plan.h"
#include "streaming/pinned_log.h"

namespace dlog::duck {

/// A view's topic, or the memory of a subscription. A refresh changes each key at most once, and
/// finds the rows as they were when it began. Its functions throw.
class LiveStore {
  public:
    virtual ~LiveStore() = default;
    /// The rows that have these keys, in any order. No two rows have the same `offset`.
    virtual std::vector<RowImage> find(const std::vector<std::string>& keys) = 0;
    /// Removes all rows but the new ones and those that `find` has given these offsets, in order.
    virtual void keep_only(const std::vector<std::int64_t>& offsets) = 0;
    /// The records name no topic.
    virtual void put(std::vector<contract::NewRecord> rows) = 0;
    virtual void remove(std::vector<RowImage> rows) = 0;
    /// Takes records that came after their windows were closed, as rows of `late_fields`.
    virtual void set_aside(std::vector<contract::NewRecord> rows) = 0;
};

/// The columns of the table that names late records. It has no values: a rule for a prefix may let
/// somebody read it who may not read the input.
const std::vector<contract::Field>& late_fields();

/// The keys of records for `count` columns from `first` on. One column gives its text, in which
/// `\N` is NULL, and a backslash at the start is doubled. Several give a JSON array, and none `[]`.
std::vector<std::string> keys_in(duckdb::DataChunk& rows, std::size_t first, std::size_t count);

/// Makes records of rows. A value is a JSON object with a member for each column, also if it is
/// NULL.
class RowEncoder {
  public:
    /// For the answers of `LivePlan::rows`.
    explicit RowEncoder(const LivePlan& plan);
    /// For rows of these columns.
    explicit RowEncoder(const std::vector<contract::Field>& fields);

    std::vector<contract::NewRecord> encode(duckdb::ClientContext& context, duckdb::DataChunk& rows);
    /// The places of the columns that become members.
    [[nodiscard]] const std::vector<std::size_t>& places() const { return places_; }

  private:
    /// The columns of a continuous query that are parts of the record itself.
    struct RecordParts {
        std::size_t key = 0;
        std::size_t timestamp = 0;
        std::optional<std::size_t> value = {};
        std::optional<std::size_t> headers = {};
    };
    void add_member(const std::string& name, std::size_t place);
    void add_record_parts(const LivePlan& plan);
    void set_record_parts(duckdb::DataChunk& rows, std::vector<contract::NewRecord>& records) const;

    std::vector<JsonColumn> members_;
    std::vector<std::size_t> places_;
    std::size_t first_key_ = 0;
    std::size_t key_count_ = 0;
    std::optional<RecordParts> parts_;
};

}  // namespace dlog::duck

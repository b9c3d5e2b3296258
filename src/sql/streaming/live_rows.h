/// Encodes the rows of a live query as records, and defines the store that a refresh updates.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "duck/types/json_column.h"
#include "session/streamsession/pinned_log.h"
#include "streaming/live_plan.h"

namespace dlog::duck {

using KeyFilter = std::function<bool(std::string_view key)>;

/// A view's topic, or a subscription's memory. A refresh changes each key at most once, so it sees
/// the rows as of its start. The functions throw on error.
class LiveStore {
  public:
    virtual ~LiveStore() = default;
    /// The rows that have these keys, in any order. No two rows have the same `offset`.
    virtual std::vector<RowImage> find(const std::vector<std::string>& keys) = 0;
    /// Removes the rows whose keys pass the filter, except the new ones and those that `find`
    /// returned with these sorted offsets.
    virtual void keep_only(const std::vector<std::int64_t>& offsets, const KeyFilter& among) = 0;
    /// The records' `topic` is unset.
    virtual void put(std::vector<contract::NewRecord> rows) = 0;
    virtual void remove(std::vector<RowImage> rows) = 0;
    /// Stores records that arrived after their windows closed, as rows of `late_fields`.
    virtual void set_aside(std::vector<contract::NewRecord> rows) = 0;
};

/// The columns of the table of late records. It holds no record values, because a prefix ACL may
/// grant read access to it without access to the input.
const std::vector<contract::Field>& late_fields();

/// Returns record keys built from `count` columns starting at `first`. One column yields its text,
/// with `\N` for NULL and a leading backslash doubled. Several yield a JSON array, and none `[]`.
std::vector<std::string> keys_in(duckdb::DataChunk& rows, std::size_t first, std::size_t count);
/// Returns the record keys of the plan's rows. A declared key is encoded as a table's primary key,
/// and throws 23502 for a NULL.
std::vector<std::string> keys_in(duckdb::DataChunk& rows, std::size_t first, const LivePlan& plan);

/// Returns the start of the window in a record key of a plan that keeps windows, or kNoTime.
std::int64_t window_start_in(std::string_view key, const LivePlan& plan);

/// Fills the first columns of `chunk` with the plan's columns of at most one chunk of rows.
void decode_rows(duckdb::ClientContext& context, const LivePlan& plan,
                 const std::vector<RowImage>& rows, duckdb::DataChunk& chunk);

/// Encodes rows as records. A value is a JSON object with a member for every column, including
/// NULLs.
class RowEncoder {
  public:
    /// Encodes the results of `LivePlan::rows`. The plan must outlive the encoder.
    explicit RowEncoder(const LivePlan& plan);
    /// Encodes rows that have these columns.
    explicit RowEncoder(const std::vector<contract::Field>& fields);

    std::vector<contract::NewRecord> encode(duckdb::ClientContext& context,
                                            duckdb::DataChunk& rows);
    /// The indexes of the columns that become JSON members.
    [[nodiscard]] const std::vector<std::size_t>& places() const { return places_; }

  private:
    /// The columns of a continuous query that map to the record's key, timestamp, value and
    /// headers.
    struct RecordParts {
        std::size_t key = 0;
        std::size_t timestamp = 0;
        std::optional<std::size_t> value = {};
        std::optional<std::size_t> headers = {};
    };
    void add_member(const std::string& name, std::size_t place);
    void add_record_parts(const LivePlan& plan);
    void set_record_parts(duckdb::DataChunk& rows, std::vector<contract::NewRecord>& records) const;

    const LivePlan* plan_ = nullptr;
    std::vector<JsonColumn> members_;
    std::vector<std::size_t> places_;
    std::size_t first_key_ = 0;
    std::size_t key_count_ = 0;
    std::optional<RecordParts> parts_;
};

}  // namespace dlog::duck

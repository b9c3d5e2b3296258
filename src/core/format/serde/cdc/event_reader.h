/// Turns Debezium's change events into rows. In a table without events, it only unwraps the rows
/// that have an embedded schema.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <utility>

#include "serde/cdc/logical_types.h"
#include "serde/cdc/table_format.h"

namespace dlog::cdc {

/// The views are valid until the reader's next call.
struct EventRow {
    /// A JSON object. It has a null `data()` if the event deletes the row.
    std::string_view row;
    /// The first reason why the row lacks a column, without a final period. Empty if there is none.
    std::string_view error = {};
};

/// A row store keeps only a record's key and value, so a row's error is stored in its first member.
[[nodiscard]] std::string row_with_error(const EventRow& read);
/// The inverse. The row of the result is `row` itself if it has no error, and else in `memory`.
[[nodiscard]] EventRow split_error(std::string_view row, std::string& memory);

/// Not thread-safe. It parses an embedded schema only if it differs from the previous event's.
class EventReader {
  public:
    explicit EventReader(TableFormatPtr format) : format_(std::move(format)) {}

    /// For `is_typed`, see `Assumptions`.
    [[nodiscard]] EventRow read(std::string_view event, bool is_typed);

  private:
    /// Removes the wrapper with the schema, if the event has one, and selects the encodings.
    std::string_view unwrap(std::string_view event, bool is_typed);
    void choose_encodings(std::string_view schema, bool is_typed);
    [[nodiscard]] Encoding encoding_of(const std::string& member, std::string_view value) const;
    void write_row(std::string_view after, std::string_view before);

    TableFormatPtr format_;
    /// The wrapper's text before the payload, or an empty string, for which `encodings_` is valid.
    std::string wrapper_;
    bool is_typed_ = false;
    /// The embedded schema's encodings, by member name.
    std::map<std::string, Encoding, std::less<>> encodings_;
    std::string row_;
    std::string error_;
};

}  // namespace dlog::cdc

/// Validates records against their topic's columns. It rejects every record for which SQL would
/// report an `_error`, and NULL in a NOT NULL column.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "schema/columns.h"
#include "schema/value_type.h"

namespace dlog::schema {

/// Immutable, so any thread may use it. Its messages name the column, and have no final period.
class ValueRules {
  public:
    /// The treatment of JSON members that no column or struct field reads. One that only differs in
    /// spelling from an absent column is always rejected. `kConverted` keeps them, and is for a
    /// value that DLog has converted from a schema or an event, so that its spelling is beyond
    /// doubt.
    enum class Undeclared : std::uint8_t { kKeep, kReject, kConverted };

    /// If `is_document`, the one column besides the key holds the whole value.
    explicit ValueRules(const Schema& schema, bool is_document = false);

    /// Returns the reason why the value is invalid, or nothing if it is valid. If a valid `key` is
    /// given, the members of the key columns must be absent, or agree with it.
    [[nodiscard]] std::optional<std::string> find_value_error(
        std::string_view value, Undeclared undeclared = Undeclared::kKeep,
        std::optional<std::string_view> key = {}) const;
    /// Returns the reason why the record key is invalid for the PRIMARY KEY, or nothing if it is
    /// valid or there is no primary key. A single-column key is plain text and a composite key is a
    /// JSON array. Both must be in SQL's canonical form, or several keys could identify one row.
    [[nodiscard]] std::optional<std::string> find_key_error(std::string_view key) const;

    [[nodiscard]] bool has_key() const { return !key_.empty(); }

  private:
    class Row;

    /// Returns the position in `columns_`, or its size.
    [[nodiscard]] std::size_t find_member(std::string_view member) const;

    std::vector<ValueType> columns_;
    /// Positions in `columns_`: of the key columns, and of all in the order of their members.
    std::vector<std::size_t> key_;
    std::vector<std::size_t> by_member_;
    /// The positions of the NOT NULL columns outside the key.
    std::vector<std::size_t> required_;
    /// The name and the member of each column outside the key, in lowercase, with its position.
    std::multimap<std::string, std::size_t> by_lowercase_;
    /// The members of generated columns, which SQL does not read, and of dropped ones. Sorted.
    std::vector<std::string> generated_;
    std::vector<std::string> dropped_;
    /// Why no value can be validated. Empty if values can.
    std::string obstacle_;
    bool is_document_;
};

/// Returns the reason why a column is NULL although the record has a similar member.
[[nodiscard]] std::string misspelled_member_text(std::string_view column, std::string_view member,
                                                 std::string_view found);

/// Returns the first NOT NULL column that is absent or null in a JSON object, or null.
[[nodiscard]] const Column* find_null_violation(const std::vector<Column>& columns,
                                                std::string_view object);

}  // namespace dlog::schema

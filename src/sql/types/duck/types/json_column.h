/// Serializes the cells of a column as JSON object members, both for records and for query output.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>

#include "duck/duckdb.h"

namespace dlog::duck {

/// Reads a whole vector at a time, since a `duckdb::Value` per cell would dominate the cost.
class JsonColumn {
  public:
    explicit JsonColumn(std::string_view name);

    /// The vector must stay alive until its cells have been written.
    void read(duckdb::ClientContext& context, duckdb::Vector& vector, duckdb::idx_t count);
    bool is_null(duckdb::idx_t row) const {
        return !cells_.validity.RowIsValid(cells_.sel->get_index(row));
    }
    /// Whether the column is JSON or JSONB, in which `null` is a value.
    bool is_json() const { return is_json_; }
    /// Returns the cell's string. The column must have a string type, and the cell must not be
    /// NULL.
    std::string_view text(duckdb::idx_t row) const;
    /// Appends `"user_id":7`, or `"user_id":null`.
    void write(duckdb::idx_t row, std::string& to) const;

  private:
    /// The JSON type of the cells.
    enum class Form : std::uint8_t {
        kBool,
        kInteger,   ///< a signed integer of up to 64 bits
        kUnsigned,  ///< an unsigned integer of up to 64 bits
        kRaw,       ///< a string that is already JSON
        kText,      ///< a JSON string
        kFloat,     ///< a number, or a string if it is NaN or infinite
        kDecimal,   ///< a number, or a string if most readers would lose digits
    };
    static Form form_of(const duckdb::LogicalType& type);
    static void write_float(std::string_view text, std::string& to);
    void write_decimal(std::string_view text, std::string& to) const;

    std::string prefix_;  ///< the member's name, such as `"user_id":`
    Form form_ = Form::kText;
    bool is_numeric_ = false;
    bool is_json_ = false;
    std::uint8_t width_ = 0;  ///< size of an integer in bytes
    duckdb::UnifiedVectorFormat cells_;
    std::unique_ptr<duckdb::Vector> cast_;
};

/// Appends a JSON object with one member per column. NULLs are included, except in JSON columns.
void write_object(std::span<const JsonColumn> columns, duckdb::idx_t row, std::string& to);

}  // namespace dlog::duck

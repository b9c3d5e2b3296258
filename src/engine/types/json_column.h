/// Cells of a column as members of JSON objects: the same in records as wherever a row is shown.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>

#include "duck/duckdb.h"

namespace dlog::duck {

/// Reads a vector at a time, since a `duckdb::Value` for each cell costs more than all the rest.
class JsonColumn {
  public:
    explicit JsonColumn(std::string_view name);

    /// The vector lives as long as its cells are written.
    void read(duckdb::ClientContext& context, duckdb::Vector& vector, duckdb::idx_t count);
    bool is_null(duckdb::idx_t row) const {
        return !cells_.validity.RowIsValid(cells_.sel->get_index(row));
    }
    /// Whether the column is JSON or JSONB, in which `null` is a value.
    bool is_json() const { return is_json_; }
    /// Returns a text. The column must hold texts, and the row must not be NULL.
    std::string_view text(duckdb::idx_t row) const;
    /// Appends `"user_id":7`, or `"user_id":null`.
    void write(duckdb::idx_t row, std::string& to) const;

  private:
    /// The JSON type of the cells.
    enum class Form : std::uint8_t {
        kBool,
        kInteger,   ///< signed, of up to 64 bits
        kUnsigned,  ///< of up to 64 bits
        kRaw,       ///< a text that is JSON already
        kText,      ///< a JSON string
        kFloat,     ///< a number, or a string if it is NaN or infinite
        kDecimal,   ///< a number, or a string if most readers would lose digits
    };
    static Form form_of(const duckdb::LogicalType& type);
    static void write_float(std::string_view text, std::string& to);
    void write_decimal(std::string_view text, std::string& to) const;

    std::string prefix_;  ///< `"user_id":`
    Form form_ = Form::kText;
    bool is_numeric_ = false;
    bool is_json_ = false;
    std::uint8_t width_ = 0;  ///< bytes of an integer
    duckdb::UnifiedVectorFormat cells_;
    std::unique_ptr<duckdb::Vector> cast_;
};

/// Appends an object with a member for each column, also for NULLs, except those of JSON columns.
void write_object(std::span<const JsonColumn> columns, duckdb::idx_t row, std::string& to);

}  // namespace dlog::duck

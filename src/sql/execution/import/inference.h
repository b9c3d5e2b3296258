/// Infers column types that hold every sampled value exactly.
///
/// The types are those of DuckDB's readers, except where they would change a value:
/// - an integer beyond BIGINT is a HUGEINT, and a number with more digits than a DOUBLE holds is a
///   DECIMAL, or TEXT beyond 38 digits;
/// - a number with a leading zero or plus sign is TEXT;
/// - a timestamp with nanoseconds is a TIMESTAMP_NS, or TEXT if it has a zone;
/// - a date such as 01/02/2026 is TEXT, unless the sample shows whether days or months come first.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "contract/import_command.h"
#include "duck/duckdb.h"

namespace dlog::duck {

/// A summary of the values of one column, member or array.
struct ValueShape {
    enum Kind : std::uint16_t {
        kBoolean = 1,
        kNumber = 2,
        kMoment = 4,
        kTime = 8,
        kText = 16,
        kObject = 32,
        kArray = 64,
        kNonfinite = 128,  ///< NaN or an infinity, in CSV
        kJson = 256,       ///< too deep or too varied for a nested type
    };
    std::uint16_t kinds = 0;
    /// The sample has a value, so later values do not change the shape.
    bool is_sampled = false;
    bool is_from_json = false;

    std::int64_t integer_digits = 0;
    std::int64_t fraction_digits = 0;
    bool are_integers = true;
    bool fit_bigint = true;
    bool fit_double = true;

    bool has_times = false;
    bool has_zones = false;
    bool has_nanoseconds = false;
    bool fit_nanoseconds = true;
    /// The decoder of records reads all these dates and times.
    bool fit_records = true;
    bool fit_day_first = true;
    bool fit_month_first = true;
    bool has_year_last = false;

    /// In the order of their first appearance.
    std::vector<std::pair<std::string, std::unique_ptr<ValueShape>>> members;
    std::unique_ptr<ValueShape> element;
    /// The types that Parquet and Arrow files declare.
    std::vector<duckdb::LogicalType> declared;
};

/// The shapes of all columns of an import, by their exact names in the files.
class TypeInference {
  public:
    /// PostgreSQL's limit.
    static constexpr std::size_t kColumnsMax = 1600;

    /// The reference stays valid. Throws if there are too many columns.
    ValueShape& column(std::string_view name);

    static void observe_field(std::string_view text, ValueShape& shape);
    /// `value` must have been read with NUMBER_AS_RAW. After the sample, only members that had no
    /// value so far are observed.
    void observe_json(duckdb_yyjson::yyjson_val* value, ValueShape& shape, bool is_in_sample,
                      int depth = 0);

    /// Resolves kAuto, unless the sample fits both orders or neither.
    [[nodiscard]] contract::DateOrder date_order(contract::DateOrder requested) const;
    /// Returns a type for the columns with these names, or SQLNULL if none has a value.
    [[nodiscard]] duckdb::LogicalType type_of(duckdb::ClientContext& context,
                                              const std::vector<std::string>& names,
                                              contract::DateOrder order) const;

  private:
    /// Returns null, and makes `object` JSON, if it cannot have another member.
    ValueShape* member(ValueShape& object, std::string_view name, std::size_t position);

    std::map<std::string, ValueShape, std::less<>> columns_;
    std::size_t member_count_ = 0;
};

/// Returns the type as in CREATE TABLE.
[[nodiscard]] std::string column_type_text(const duckdb::LogicalType& type);

}  // namespace dlog::duck

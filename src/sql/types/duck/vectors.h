/// Helpers that read and write strings in DuckDB vectors, and fill scalar function results.
#pragma once

#include <cstddef>
#include <optional>
#include <string_view>

#include "duck/duckdb.h"

namespace dlog::duck {

/// Read access to the cells of a string column.
class Texts {
  public:
    Texts(duckdb::Vector& vector, std::size_t count) { vector.ToUnifiedFormat(count, format_); }

    /// Returns nothing if the cell is NULL.
    std::optional<std::string_view> at(std::size_t row) const {
        const auto index = format_.sel->get_index(row);
        if (!format_.validity.RowIsValid(index)) return std::nullopt;
        const auto& text = duckdb::UnifiedVectorFormat::GetData<duckdb::string_t>(format_)[index];
        return std::string_view(text.GetData(), text.GetSize());
    }

  private:
    duckdb::UnifiedVectorFormat format_;
};

inline void set_text(duckdb::Vector& vector, std::size_t row, std::string_view text) {
    duckdb::FlatVector::GetData<duckdb::string_t>(vector)[row] =
        duckdb::StringVector::AddString(vector, text.data(), text.size());
}

/// Calls `write(row)` for each row, which returns false for NULL. If all arguments are constants,
/// one call is enough, unless the function is volatile.
template <class Write>
void fill(duckdb::DataChunk& input, duckdb::Vector& result, const Write& write,
          bool is_volatile = false) {
    const bool is_constant = !is_volatile && input.AllConstant();
    const std::size_t count = is_constant ? 1 : input.size();
    for (std::size_t row = 0; row < count; ++row)
        if (!write(row)) duckdb::FlatVector::SetNull(result, row, true);
    if (is_constant) result.SetVectorType(duckdb::VectorType::CONSTANT_VECTOR);
}

}  // namespace dlog::duck

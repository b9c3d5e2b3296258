/// Ranges and multiranges (PostgreSQL 15 §8.17), selected by the type of their bounds. The
/// functions follow the conventions of `binary.h`.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "pgtypes/fields.h"
#include "pgtypes/style.h"
#include "pgtypes/types.h"

namespace dlog::pgtypes {

/// Integer and date ranges are canonicalized to the form `[lower,upper)`.
[[nodiscard]] bool append_range(std::string& to, const PgType& bounds, std::string_view text,
                                const Style& style);
[[nodiscard]] std::optional<std::string> range_text(const PgType& bounds, FieldReader& bytes);

/// Sorts the ranges, and joins those that overlap or touch.
[[nodiscard]] bool append_multirange(std::string& to, const PgType& bounds, std::string_view text,
                                     const Style& style);
[[nodiscard]] std::optional<std::string> multirange_text(const PgType& bounds, FieldReader& bytes);

}  // namespace dlog::pgtypes

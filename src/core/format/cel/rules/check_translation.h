/// Translates the condition of a CHECK constraint into CEL, so that the node can enforce it without
/// an SQL engine.
#pragma once

#include <cstddef>
#include <expected>
#include <string>
#include <string_view>

#include "cel/rules/row_type.h"

namespace dlog::rules {

inline constexpr std::size_t kTranslationBytesMax = 32 << 10;

/// Returns a rule over `value` that holds unless SQL's result is FALSE. Fails for whatever CEL
/// might evaluate differently. The error message has no final period.
[[nodiscard]] std::expected<std::string, std::string> translate_check(std::string_view condition,
                                                                      const RowType& row);

}  // namespace dlog::rules

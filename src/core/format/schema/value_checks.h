/// Predicts whether SQL can read one JSON value as a type. Internal to this module.
#pragma once

#include <cstdint>
#include <string_view>

#include "schema/value_type.h"

namespace dlog::schema {

/// The deepest JSON that is validated. The parser is recursive.
inline constexpr int kValueDepthMax = 2048;

/// In order of severity.
enum class Fit : std::uint8_t {
    kFits,
    kHasUndeclared,  ///< It fits, but has a member that its struct lacks.
    kTooLong,
    kOpaque,  ///< Only the SQL engine can tell.
    kMisfit,
};

/// `json` must be valid, and have no surrounding whitespace. A value that fits is always readable.
/// Some rare spellings of the less common types are readable, but do not fit.
[[nodiscard]] Fit fit_of_json(std::string_view json, const ValueType& type);
/// Like `fit_of_json`, for the content of a string. The text of a document is not checked.
[[nodiscard]] Fit fit_of_text(std::string_view text, const ValueType& type);

}  // namespace dlog::schema

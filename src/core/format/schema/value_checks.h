/// Predicts whether SQL can read one JSON value as a type.
#pragma once

#include <cstdint>
#include <functional>
#include <string_view>

#include "schema/value_type.h"

namespace dlog::schema {

/// The deepest JSON that is validated. The parser is recursive.
inline constexpr int kValueDepthMax = 2048;

/// In order of severity.
enum class Fit : std::uint8_t {
    kFits,
    kHasUndeclared,  ///< It fits, but has a member that its struct lacks.
    /// Bytes such as `\x00ff`, which are one escape and two letters, but look like hexadecimal.
    kAmbiguous,
    kTooLong,
    kOpaque,  ///< Only the SQL engine can tell.
    kMisfit,
};

/// Whether a number in an interval has more than six decimal places, which makes it a misfit.
[[nodiscard]] bool has_submicroseconds(std::string_view interval);

/// Whether this text of a BLOB is `Fit::kAmbiguous`.
[[nodiscard]] bool looks_hexadecimal(std::string_view text);

/// For a record in which no column has a value: returns the remedy if it is a row in one of Kafka
/// Connect's envelopes, and else an empty view. `has` says whether it has an undeclared member.
[[nodiscard]] std::string_view envelope_fault(const std::function<bool(std::string_view)>& has);

/// `json` must be valid, and have no surrounding whitespace. A value that fits is always readable.
/// Some rare spellings of the less common types are readable, but do not fit.
[[nodiscard]] Fit fit_of_json(std::string_view json, const ValueType& type);
/// Like `fit_of_json`, for the content of a string. The text of a document is not checked.
[[nodiscard]] Fit fit_of_text(std::string_view text, const ValueType& type);

}  // namespace dlog::schema

/// The tokens of CEL. Internal to this module.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace dlog::cel {

struct Token {
    enum class Kind : std::uint8_t {
        kEnd,
        kInvalid,
        kWord,
        kQuotedName,  ///< in backticks
        kSign,
        kInt,
        kUint,
        kDouble,
        kString,
        kBytes,
    };
    Kind kind = Kind::kEnd;
    std::string_view text;
    /// The decoded content of a quoted token, or why the token is invalid.
    std::string content = {};
};

/// Consumes whitespace, comments and one token.
[[nodiscard]] Token take_token(std::string_view& rest);

}  // namespace dlog::cel

/// Traces the position of an error from a rewritten statement back to the client's text.
#pragma once

#include <cstdint>
#include <string_view>

namespace dlog::parser {

/// Positions count characters from 1, and 0 means none. Returns 0 unless the token at `position`
/// occurs equally often in both texts, or they are the same before or after it.
[[nodiscard]] std::uint32_t original_position(std::string_view original, std::string_view rewritten,
                                              std::uint32_t position);

}  // namespace dlog::parser

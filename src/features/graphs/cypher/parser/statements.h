/// Splits a script into queries at its semicolons.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace dlog::cypher {

/// Returns the queries without their semicolons. Skips pieces that contain only whitespace and
/// comments.
[[nodiscard]] std::vector<std::string> split_statements(std::string_view text);

}  // namespace dlog::cypher

/// Divides a text of several queries at its semicolons.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace dlog::cypher {

/// The queries without the semicolons between them. Blanks and comments alone are no query.
[[nodiscard]] std::vector<std::string> split_statements(std::string_view text);

}  // namespace dlog::cypher

/// From the text of PromQL to a tree whose types are checked.
#pragma once

#include <cstddef>
#include <expected>
#include <string>
#include <string_view>
#include <vector>

#include "promql/tree.h"

namespace dlog::promql {

inline constexpr std::size_t kQueryBytesMax = 256 * 1024;
inline constexpr std::size_t kTokensMax = 20'000;
/// Limits a query's tree, so that recursion over it is safe. `a + b + c` has the depth 3.
inline constexpr std::size_t kDepthMax = 250;
/// Regular expressions that are more than a list of texts: in a query, and in one selector.
inline constexpr std::size_t kPatternsMax = 200;
inline constexpr std::size_t kSelectorPatternsMax = 20;

/// The error is in Prometheus' words: `1:9: parse error: unclosed left parenthesis`.
[[nodiscard]] std::expected<Expr, std::string> parse(std::string_view text);

/// Reads a selector without a range or modifiers, as the parameter `match[]` has it.
[[nodiscard]] std::expected<Matchers, std::string> parse_selector(std::string_view text);

/// The matchers of each selector in the tree.
[[nodiscard]] std::vector<Matchers> selectors_of(const Expr& expr);

}  // namespace dlog::promql

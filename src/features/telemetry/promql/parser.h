/// Parses PromQL into a type-checked syntax tree.
#pragma once

#include <cstddef>
#include <expected>
#include <string>
#include <string_view>
#include <vector>

#include "telemetry/promql/tree.h"

namespace dlog::promql {

inline constexpr std::size_t kQueryBytesMax = 256 * 1024;
inline constexpr std::size_t kTokensMax = 20'000;
/// Limits the tree depth, so that recursion is safe. `a + b + c` has depth 3.
inline constexpr std::size_t kDepthMax = 250;
/// Limits on regular expressions per query and per selector. Lists of literals do not count.
inline constexpr std::size_t kPatternsMax = 200;
inline constexpr std::size_t kSelectorPatternsMax = 20;

/// Errors use Prometheus' wording: `1:9: parse error: unclosed left parenthesis`.
[[nodiscard]] std::expected<Expr, std::string> parse(std::string_view text);

/// Parses a selector without a range or modifiers, as used in the `match[]` parameter.
[[nodiscard]] std::expected<Matchers, std::string> parse_selector(std::string_view text);

/// The matchers of each selector in the tree.
[[nodiscard]] std::vector<Matchers> selectors_of(const Expr& expr);

}  // namespace dlog::promql

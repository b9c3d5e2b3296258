/// "Did you mean" suggestions for misspelled names.
#pragma once

#include <span>
#include <string>
#include <string_view>

namespace dlog {

/// The number of insertions, deletions, substitutions and adjacent swaps that turn `a` into `b`.
[[nodiscard]] int edit_distance(std::string_view a, std::string_view b);

/// Returns the name closest to `wanted`, or an empty view if every name differs in more than a
/// third of the characters.
[[nodiscard]] std::string_view nearest_name(std::string_view wanted,
                                            std::span<const std::string> names);

}  // namespace dlog

/// Topic subscription patterns (KIP-848), in RE2 syntax as in Kafka.
#pragma once

#include <cstddef>
#include <expected>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace dlog::pattern {

/// The maximum pattern length in bytes.
inline constexpr std::size_t kPatternBytesMax = 4'096;

/// Returns an error message if the pattern is invalid or would need too much memory or time.
[[nodiscard]] std::expected<void, std::string> check_pattern(std::string_view pattern);

/// Returns the names that fully match the pattern, in input order. Returns nothing if the pattern
/// is invalid or too slow for these names; matching is abandoned after a few milliseconds.
[[nodiscard]] std::optional<std::vector<std::string>> matching_names(
    std::string_view pattern, const std::vector<std::string_view>& names);

}  // namespace dlog::pattern

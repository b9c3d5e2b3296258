/// Locates public conformance suites, which are subdirectories of $DLOG_SUITES:
///
///     TEST_CASE("..." * doctest::skip(!has_public_suite("blake3"))) { ... }
///
/// Each such test must check its number of cases, so that an incomplete suite fails.
#pragma once

#include <cstdlib>
#include <filesystem>
#include <string_view>

namespace dlog {

/// Returns an empty path if DLOG_SUITES is unset or empty.
[[nodiscard]] inline std::filesystem::path public_suite_path(std::string_view name) {
    const char* const root = std::getenv("DLOG_SUITES");
    if (root == nullptr || *root == '\0') return {};
    return std::filesystem::path(root) / name;
}

[[nodiscard]] inline bool has_public_suite(std::string_view name) {
    std::error_code ignored;
    return std::filesystem::is_directory(public_suite_path(name), ignored);
}

}  // namespace dlog

/// Parses numbers in the syntax of `std::from_chars`: no whitespace, no plus sign, no `0x`.
/// The optional `base` is for integers only.
#pragma once

#include <charconv>
#include <optional>
#include <string_view>

namespace dlog {

/// Returns true if all of `text` is a number that fits. After a failure, `number` may hold the
/// value of a prefix.
[[nodiscard]] bool parse_into(std::string_view text, auto& number, auto... base) {
    const auto [end, error] = std::from_chars(text.begin(), text.end(), number, base...);
    return error == std::errc() && end == text.end();
}

/// Returns nothing unless all of `text` is a number that fits.
template <class Number>
[[nodiscard]] std::optional<Number> parse_as(std::string_view text, auto... base) {
    Number number{};
    return parse_into(text, number, base...) ? std::optional(number) : std::nullopt;
}

/// Returns the number at the start of `text`, or `otherwise` if there is none that fits.
template <class Number>
[[nodiscard]] Number parse_prefix(std::string_view text, Number otherwise = 0) {
    std::from_chars(text.begin(), text.end(), otherwise);
    return otherwise;
}

}  // namespace dlog

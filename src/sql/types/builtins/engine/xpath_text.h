/// XPath string and number functions (§4.2, §4.4). Strings are UTF-8.
#pragma once

#include <string>
#include <string_view>

namespace dlog::duck::xpath {

inline constexpr std::string_view kWhitespace = " \t\r\n";

/// Returns NaN if the string is not a number.
double parse_number(std::string_view text);
std::string number_to_string(double number);
double round_half_up(double number);

std::string normalize_space(std::string_view text);
/// Returns the characters at the 1-based positions [`start`, `end`). Both may be any double.
std::string_view substring(std::string_view text, double start, double end);
std::string translate(std::string_view text, std::string_view from, std::string_view to);

}  // namespace dlog::duck::xpath

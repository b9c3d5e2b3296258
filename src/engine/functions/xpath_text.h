/// XPath's functions of texts and numbers (§4.2, §4.4). Characters are those of UTF-8.
#pragma once

#include <string>
#include <string_view>

namespace dlog::duck::xpath {

inline constexpr std::string_view kWhitespace = " \t\r\n";

/// NaN for what is no number.
double parse_number(std::string_view text);
std::string show_number(double number);
double round_half_up(double number);

std::string normalize_space(std::string_view text);
/// The characters at the positions from `start` on, before `end`. Both may be any number.
std::string_view substring(std::string_view text, double start, double end);
std::string translate(std::string_view text, std::string_view from, std::string_view to);

}  // namespace dlog::duck::xpath

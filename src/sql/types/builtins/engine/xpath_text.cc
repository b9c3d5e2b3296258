#include "builtins/engine/xpath_text.h"

#include <array>
#include <charconv>
#include <cmath>
#include <cstdio>
#include <limits>
#include <map>

#include "base/utf8.h"

namespace dlog::duck::xpath {
namespace {}  // namespace

double parse_number(std::string_view text) {
    constexpr double kNone = std::numeric_limits<double>::quiet_NaN();
    const std::size_t first = text.find_first_not_of(kWhitespace);
    if (first == std::string_view::npos) return kNone;
    text = text.substr(first, text.find_last_not_of(kWhitespace) - first + 1);
    // XPath allows no plus sign and no exponent, nor the "inf" and "nan" that C++ accepts.
    if (text.find_first_not_of("0123456789.", text.starts_with('-') ? 1 : 0) !=
        std::string_view::npos)
        return kNone;
    double number = 0;
    const auto read =
        std::from_chars(text.data(), text.data() + text.size(), number, std::chars_format::fixed);
    return read.ec == std::errc() && read.ptr == text.data() + text.size() ? number : kNone;
}

std::string number_to_string(double number) {
    if (std::isnan(number)) return "NaN";
    if (std::isinf(number)) return number > 0 ? "Infinity" : "-Infinity";
    if (number == 0) return "0";
    // Round to 16 significant digits, so that 0.1 + 0.2 prints as 0.3.
    std::array<char, 32> short_text{};
    (void)std::snprintf(short_text.data(), short_text.size(), "%.15e", number);
    double rounded = 0;
    std::from_chars(short_text.data(), short_text.data() + short_text.size(), rounded);
    std::array<char, 400> text{};
    const auto written =
        std::to_chars(text.data(), text.data() + text.size(), rounded, std::chars_format::fixed);
    return {text.data(), written.ptr};
}

double round_half_up(double number) {
    return std::floor(number + 0.5);
}

std::string normalize_space(std::string_view text) {
    std::string result;
    while (true) {
        const std::size_t begin = text.find_first_not_of(kWhitespace);
        if (begin == std::string_view::npos) return result;
        text.remove_prefix(begin);
        const std::string_view word = text.substr(0, text.find_first_of(kWhitespace));
        if (!result.empty()) result += ' ';
        result += word;
        text.remove_prefix(word.size());
    }
}

std::string_view substring(std::string_view text, double start, double end) {
    const char* first = nullptr;
    std::size_t size = 0;
    // Comparisons with NaN are false, as §4.2 requires.
    for (double position = 1; !text.empty(); ++position) {
        const std::string_view character = take_character(text).bytes;
        if (!(position >= start && position < end)) continue;
        if (first == nullptr) first = character.data();
        size += character.size();
    }
    return {first, size};
}

std::string translate(std::string_view text, std::string_view from, std::string_view to) {
    std::map<std::string_view, std::string_view> changes;
    while (!from.empty()) {
        const std::string_view old = take_character(from).bytes;
        changes.try_emplace(old, to.empty() ? std::string_view() : take_character(to).bytes);
    }
    std::string result;
    while (!text.empty()) {
        const std::string_view character = take_character(text).bytes;
        const auto change = changes.find(character);
        result += change == changes.end() ? character : change->second;
    }
    return result;
}

}  // namespace dlog::duck::xpath

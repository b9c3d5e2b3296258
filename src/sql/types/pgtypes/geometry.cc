#include "pgtypes/geometry.h"

#include <algorithm>
#include <cstdint>
#include <utility>
#include <vector>

#include "pgtypes/numbers.h"

namespace dlog::pgtypes {

namespace {

/// Parses comma-separated numbers. Brackets must match, but are otherwise ignored.
std::optional<std::vector<double>> numbers_in(std::string_view text) {
    constexpr std::string_view kOpening = "([{<";
    constexpr std::string_view kClosing = ")]}>";
    constexpr std::size_t kDepthMax = 2;
    std::vector<double> numbers;
    std::string expected;
    Scanner scanner(text);
    do {
        for (scanner.skip_whitespace(); kOpening.contains(scanner.peek());
             scanner.skip_whitespace()) {
            expected += kClosing[kOpening.find(scanner.take_some(1))];
        }
        const auto number = number_in<double>(
            scanner.take_while([&](char c) { return c != ',' && !kClosing.contains(c); }));
        if (!number || expected.size() > kDepthMax) return std::nullopt;
        numbers.push_back(*number);
        for (; !expected.empty() && scanner.take(expected.back()); scanner.skip_whitespace()) {
            expected.pop_back();
        }
    } while (scanner.take(','));
    if (!scanner.at_end() || !expected.empty()) return std::nullopt;
    return numbers;
}

std::string number_text(FieldReader& bytes) {
    char text[kFloatBytesMax];
    return {text, print_float(text, bytes.get<double>())};
}

std::string points_text(FieldReader& bytes, std::size_t count) {
    std::string text;
    for (; count > 0 && !bytes.has_failed(); --count) {
        text += (text.empty() ? "(" : ",(") + number_text(bytes) + ',';
        text += number_text(bytes) + ')';
    }
    return text;
}

}  // namespace

bool append_shape(std::string& to, std::string_view type, std::string_view text) {
    auto read = numbers_in(text);
    if (!read) return false;
    std::vector<double>& numbers = *read;
    if (type == "path" || type == "polygon") {
        if (numbers.size() % 2 != 0) return false;
        if (type == "path") to += trim(text, kWhitespace).starts_with('[') ? '\0' : '\1';
        put(to, static_cast<std::int32_t>(numbers.size() / 2));
    } else if (numbers.size() != (type == "point"                   ? 2U
                                  : type == "lseg" || type == "box" ? 4U
                                                                    : 3U)) {
        return false;
    }
    if (type == "circle" && numbers[2] < 0) return false;
    if (type == "line" && numbers[0] == 0 && numbers[1] == 0) return false;
    // The upper right corner comes first.
    if (type == "box" && numbers[0] < numbers[2]) std::swap(numbers[0], numbers[2]);
    if (type == "box" && numbers[1] < numbers[3]) std::swap(numbers[1], numbers[3]);
    for (const double number : numbers) put(to, number);
    return true;
}

std::optional<std::string> shape_text(std::string_view type, FieldReader& bytes) {
    if (type == "point") return points_text(bytes, 1);
    if (type == "box") return points_text(bytes, 2);
    if (type == "lseg") return '[' + points_text(bytes, 2) + ']';
    if (type == "circle") {
        const std::string center = points_text(bytes, 1);
        return '<' + center + ',' + number_text(bytes) + '>';
    }
    if (type == "line") {
        std::string text = "{";
        for (const char behind : {',', ',', '}'}) text += number_text(bytes) + behind;
        return text;
    }
    const bool is_open = type == "path" && bytes.get<std::uint8_t>() == 0;
    const std::string points = points_text(bytes, bytes.get<std::uint32_t>());
    if (points.empty()) return std::nullopt;
    return is_open ? '[' + points + ']' : '(' + points + ')';
}

}  // namespace dlog::pgtypes

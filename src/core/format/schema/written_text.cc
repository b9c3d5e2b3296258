#include "schema/written_text.h"

#include <array>
#include <charconv>
#include <cstddef>
#include <string_view>

namespace dlog::schema {

namespace {

template <class T>
std::string shortest_text(T number) {
    constexpr int kFixedMin = -4;
    constexpr int kFixedMax = 15;
    std::array<char, 32> buffer{};
    const auto end = std::to_chars(buffer.data(), buffer.data() + buffer.size(), number,
                                   std::chars_format::scientific)
                         .ptr;
    std::string_view shortest(buffer.data(), end);
    const std::size_t e = shortest.find('e');
    if (e == std::string_view::npos) return std::string(shortest);  // inf, nan
    int exponent = 0;
    const char* const sign = shortest.data() + e + 1;
    std::from_chars(sign + (*sign == '+' ? 1 : 0), end, exponent);
    if (exponent < kFixedMin || exponent > kFixedMax) return std::string(shortest);

    std::string written = shortest.starts_with('-') ? "-" : "";
    shortest.remove_prefix(written.size());
    std::string digits(1, shortest.front());
    if (shortest[1] == '.') digits += shortest.substr(2, shortest.find('e') - 2);
    if (exponent < 0) {
        digits.insert(0, static_cast<std::size_t>(-exponent), '0');
        exponent = 0;
    }
    const auto whole = static_cast<std::size_t>(exponent) + 1;
    if (digits.size() <= whole) digits.append(whole + 1 - digits.size(), '0');
    return written + digits.substr(0, whole) + '.' + digits.substr(whole);
}

}  // namespace

std::string written_float(float number) {
    return shortest_text(number);
}

std::string written_float(double number) {
    return shortest_text(number);
}

}  // namespace dlog::schema

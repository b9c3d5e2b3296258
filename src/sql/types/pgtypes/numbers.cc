#include "pgtypes/numbers.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>
#include <cstdint>
#include <utility>

#include "base/ascii.h"
#include "pgtypes/fields.h"

namespace dlog::pgtypes {

namespace {

/// Values of the sign field in a numeric's header.
constexpr std::uint16_t kNegative = 0x4000;
constexpr std::uint16_t kNotANumber = 0xC000;
constexpr std::uint16_t kInfinitySign = 0xD000;
constexpr std::uint16_t kMinusInfinitySign = 0xF000;
constexpr std::size_t kNumericHeadBytes = 8;
constexpr std::size_t kGroupDigits = 4;
/// Enough digit groups for any double, on either side of the point. PostgreSQL's limit of 131,072
/// digits would let a few input bytes produce a huge string.
constexpr int kGroupsMax = 100;

struct NamedNumeric {
    std::string_view text;
    std::uint16_t sign;
};
constexpr std::array<NamedNumeric, 3> kNamed = {
    {{"NaN", kNotANumber}, {"Infinity", kInfinitySign}, {"-Infinity", kMinusInfinitySign}}};

char* copy(std::string_view text, char* at) {
    return std::ranges::copy(text, at).out;
}

/// Uses an exponent only for very large or small values. `digits` is the type's guaranteed
/// precision.
template <class T>
char* print_digits(char* at, T number, int digits, int extra_digits) {
    if (std::isnan(number)) return copy("NaN", at);
    if (std::isinf(number)) return copy(number > 0 ? "Infinity" : "-Infinity", at);
    char* const most = at + kFloatBytesMax;
    if (extra_digits <= 0) {
        const int precision = std::max(digits + extra_digits, 1);
        return std::to_chars(at, most, number, std::chars_format::general, precision).ptr;
    }
    char* const end = std::to_chars(at, most, number, std::chars_format::scientific).ptr;
    const char* const mark = std::find(at, end, 'e');
    int exponent = 0;
    std::from_chars(mark[1] == '+' ? mark + 2 : mark + 1, end, exponent);
    if (exponent < -4 || exponent >= digits) return end;
    return std::to_chars(at, most, number, std::chars_format::fixed).ptr;
}

void append_numeric_head(std::string& to, std::int16_t groups, std::int16_t weight,
                         std::uint16_t sign, std::int16_t scale) {
    put(to, groups);
    put(to, weight);
    put(to, sign);
    put(to, scale);
}

bool is_digits(std::string_view text) {
    return std::ranges::all_of(text, is_digit);
}

}  // namespace

char* print_float(char* at, float number, int extra_digits) {
    return print_digits(at, number, 6, extra_digits);
}

char* print_float(char* at, double number, int extra_digits) {
    return print_digits(at, number, 15, extra_digits);
}

bool append_numeric(std::string& to, std::string_view text) {
    for (const NamedNumeric& named : kNamed) {
        if (text != named.text) continue;
        append_numeric_head(to, 0, 0, named.sign, 0);
        return true;
    }
    const bool is_negative = text.starts_with('-');
    if (is_negative) text.remove_prefix(1);
    const std::size_t point = std::min(text.find('.'), text.size());
    std::string_view whole = text.substr(0, point);
    const std::string_view fraction = text.substr(std::min(point + 1, text.size()));
    const bool is_number = is_digits(whole) && is_digits(fraction) && text.size() < INT16_MAX &&
                           whole.size() + fraction.size() > 0;
    if (!is_number) return false;
    whole.remove_prefix(std::min(whole.find_first_not_of('0'), whole.size()));

    // Pad both ends with zeros to form complete groups.
    std::string digits((kGroupDigits - whole.size() % kGroupDigits) % kGroupDigits, '0');
    digits += whole;
    const std::size_t whole_groups = digits.size() / kGroupDigits;
    digits += fraction;
    digits.append((kGroupDigits - digits.size() % kGroupDigits) % kGroupDigits, '0');
    std::size_t first = 0;
    std::size_t end = digits.size() / kGroupDigits;
    const auto is_zero = [&](std::size_t group) {
        return std::string_view(digits).substr(group * kGroupDigits, kGroupDigits) == "0000";
    };
    while (end > first && is_zero(end - 1)) --end;
    while (first < end && is_zero(first)) ++first;
    const bool is_nothing = first == end;
    const int weight = static_cast<int>(whole_groups) - static_cast<int>(first) - 1;
    append_numeric_head(to, static_cast<std::int16_t>(end - first),
                        static_cast<std::int16_t>(is_nothing ? 0 : weight),
                        is_negative && !is_nothing ? kNegative : 0,
                        static_cast<std::int16_t>(fraction.size()));
    for (std::size_t group = first; group < end; ++group) {
        std::int16_t number = 0;
        for (std::size_t at = 0; at < kGroupDigits; ++at) {
            number =
                static_cast<std::int16_t>(number * 10 + digits[group * kGroupDigits + at] - '0');
        }
        put(to, number);
    }
    return true;
}

std::optional<std::string> numeric_text(std::string_view bytes) {
    if (bytes.size() < kNumericHeadBytes) return std::nullopt;
    const auto field = [&](std::size_t at) {
        return load_big_endian<std::int16_t>(as_bytes(bytes).data() + at * sizeof(std::int16_t));
    };
    const int groups = field(0);
    const int weight = field(1);
    const auto sign = static_cast<std::uint16_t>(field(2));
    const int scale = field(3);
    if (groups < 0 || bytes.size() != kNumericHeadBytes + std::size_t{2} * groups) {
        return std::nullopt;
    }
    for (const NamedNumeric& named : kNamed) {
        if (sign == named.sign) return std::string(named.text);
    }
    if (sign != 0 && sign != kNegative) return std::nullopt;
    if (weight > kGroupsMax || weight < -kGroupsMax || scale < 0 ||
        scale > kGroupsMax * static_cast<int>(kGroupDigits)) {
        return std::nullopt;
    }
    std::string text;
    const auto add_group = [&](int group) {
        const int at = weight - group;
        const int number = at >= 0 && at < groups ? field(4 + at) : 0;
        std::string digits = std::to_string(std::clamp(number, 0, 9999));
        text.append(kGroupDigits - digits.size(), '0');
        text += digits;
    };
    for (int group = std::max(weight, 0); group >= 0; --group) add_group(group);
    text.erase(0, std::min(text.find_first_not_of('0'), text.size() - 1));
    if (sign == kNegative) text.insert(0, 1, '-');
    if (scale == 0) return text;
    text += '.';
    const std::size_t end = text.size() + static_cast<std::size_t>(scale);
    for (int group = -1; text.size() < end; --group) add_group(group);
    text.resize(end);
    return text;
}

std::strong_ordering compare_numerics(std::string_view one, std::string_view other) {
    const auto rank_and_weight = [](std::string_view bytes) {
        FieldReader head(bytes);
        const bool is_zero = head.get<std::int16_t>() == 0;
        const int weight = head.get<std::int16_t>();
        const auto sign = head.get<std::uint16_t>();
        const int rank = sign == kNotANumber          ? 3
                         : sign == kInfinitySign      ? 2
                         : sign == kMinusInfinitySign ? -2
                         : sign == kNegative          ? -1
                                                      : (is_zero ? 0 : 1);
        return std::pair(rank, rank < 0 ? -weight : weight);
    };
    const auto first = rank_and_weight(one);
    if (const auto order = first <=> rank_and_weight(other); order != 0) return order;
    if (first.first < 0) std::swap(one, other);
    return one.substr(kNumericHeadBytes) <=> other.substr(kNumericHeadBytes);
}

}  // namespace dlog::pgtypes

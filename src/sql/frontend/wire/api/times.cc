#include "wire/api/times.h"

#include <algorithm>
#include <cmath>
#include <cstddef>

#include "base/parse_number.h"
#include "base/split.h"
#include "base/time_text.h"

namespace dlog::api {

namespace {

struct Unit {
    std::string_view name;
    Duration length;
};
constexpr Unit kUnits[] = {
    {"ns", nanoseconds(1)},     {"us", microseconds(1)},     {"µs", microseconds(1)},
    {"μs", microseconds(1)},    {"ms", milliseconds(1)},     {"s", seconds(1)},
    {"m", seconds(60)},         {"h", seconds(3'600)},       {"d", seconds(86'400)},
    {"w", seconds(7 * 86'400)}, {"y", seconds(365 * 86'400)}};
constexpr std::string_view kNumberCharacters = "0123456789.";
/// Slightly below the maximum of int64.
constexpr std::int64_t kNsMax = 9'200'000'000'000'000'000;

/// Returns the sub-millisecond part of a valid RFC 3339 time, in nanoseconds.
std::int64_t ns_below_ms(std::string_view time) {
    const std::size_t point = time.find('.');
    if (point == std::string_view::npos) return 0;
    std::string_view digits = time.substr(point + 1);
    digits = digits.substr(0, digits.find_first_not_of(kNumberCharacters));
    std::int64_t ns = 0;
    for (std::size_t at = 3; at < 9; ++at)
        ns = ns * 10 + (at < digits.size() ? digits[at] - '0' : 0);
    return ns;
}

}  // namespace

std::optional<double> parse_number(std::string_view text) {
    const auto number = parse_as<double>(text);
    return number && std::isfinite(*number) ? number : std::nullopt;
}

std::optional<Duration> parse_duration(std::string_view text) {
    if (text == "0") return Duration();
    if (text.empty()) return std::nullopt;
    long double ns = 0;
    while (!text.empty()) {
        const auto count =
            parse_number(take_front(text, text.find_first_not_of(kNumberCharacters)));
        const std::string_view name = take_front(text, text.find_first_of(kNumberCharacters));
        const Unit* const unit = std::ranges::find(kUnits, name, &Unit::name);
        if (!count || unit == std::end(kUnits)) return std::nullopt;
        ns += static_cast<long double>(*count) * static_cast<long double>(unit->length.ns);
    }
    if (ns > kNsMax) return std::nullopt;
    return Duration{std::llround(ns)};
}

std::optional<Duration> parse_duration_or_seconds(std::string_view text) {
    const auto number = parse_number(text);
    if (!number) return parse_duration(text);
    if (*number < 0 || *number * 1e9 > static_cast<double>(kNsMax)) return std::nullopt;
    return Duration{std::llround(*number * 1e9)};
}

std::optional<std::int64_t> parse_time_us(std::string_view text) {
    long double us = 0;
    if (const auto number = parse_number(text)) {
        us = static_cast<long double>(*number) * 1e6L;
    } else if (const auto ms = parse_rfc3339(text)) {
        us = static_cast<long double>(*ms * 1'000 + ns_below_ms(text) / 1'000);
    } else {
        return std::nullopt;
    }
    return std::llround(std::clamp<long double>(us, kEarliestUs, kLatestUs));
}

std::optional<std::int64_t> parse_rfc3339_ns(std::string_view text) {
    const auto ms = parse_rfc3339(text);
    if (!ms) return std::nullopt;
    if (*ms < 0) return 0;
    return std::min(*ms, kNsMax / 1'000'000) * 1'000'000 + ns_below_ms(text);
}

}  // namespace dlog::api

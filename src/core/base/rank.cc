#include "base/rank.h"

#include <algorithm>
#include <bit>
#include <charconv>
#include <cmath>
#include <limits>
#include <string>

#include "base/assert.h"
#include "base/decimal.h"
#include "base/parse_number.h"
#include "base/trim.h"

namespace dlog {

namespace {

using StrategyKind = CompactionStrategy::Kind;

/// KIP-280 specifies eight big-endian bytes. Decimal digits are accepted too, because command-line
/// tools can only send text.
Rank rank_of_header(std::string_view header) {
    if (header.empty()) return kLowestRank;
    if (const auto number = parse_as<std::int64_t>(header)) return rank_of_integer(*number);
    if (header.size() != sizeof(std::int64_t)) return kLowestRank;
    std::uint64_t bits = 0;
    for (const char byte : header) bits = bits << 8 | static_cast<std::uint8_t>(byte);
    return rank_of_integer(static_cast<std::int64_t>(bits));
}

/// Clients often quote decimal numbers, so quoted numbers are accepted too.
std::string_view unquoted_number(std::string_view text) {
    text = trim(text);
    if (text.size() >= 2 && text.front() == '"' && text.back() == '"') {
        text = text.substr(1, text.size() - 2);
    }
    return text;
}

Rank rank_of_number(std::string_view text) {
    const auto number = parse_as<double>(text);
    return number && std::isfinite(*number) ? rank_of_double(*number) : kLowestRank;
}

/// Returns the position of the quote that ends the string at `start`, or the text's size.
std::size_t string_end(std::string_view json, std::size_t start) {
    std::size_t at = start + 1;
    while (at < json.size() && json[at] != '"') at += json[at] == '\\' ? 2 : 1;
    return std::min(at, json.size());
}

/// Returns the text of the first top-level member with this name if it is a number; otherwise
/// returns some non-numeric text. Does not validate the rest of the JSON.
std::string_view find_member(std::string_view json, std::string_view name) {
    json = trim(json);
    if (!json.starts_with('{')) return {};
    std::size_t depth = 1;
    bool is_name = true;
    for (std::size_t at = 1; at < json.size() && depth > 0; ++at) {
        const char sign = json[at];
        if (sign == '{' || sign == '[') ++depth;
        if (sign == '}' || sign == ']') --depth;
        if (sign == ',' && depth == 1) is_name = true;
        if (sign != '"') continue;
        const std::size_t end = string_end(json, at);
        if (is_name && end < json.size() && json.substr(at + 1, end - at - 1) == name) {
            const std::string_view rest = trim(json.substr(end + 1));
            return rest.starts_with(':') ? rest.substr(1, rest.find_first_of(",}") - 1) : "";
        }
        is_name = false;
        at = end;
    }
    return {};
}

std::string_view ranked_number(const CompactionStrategy& strategy, std::string_view value) {
    return unquoted_number(strategy.source.empty() ? value : find_member(value, strategy.source));
}

}  // namespace

std::optional<CompactionStrategy> parse_strategy(std::string_view name, std::string_view header,
                                                 std::string_view field, std::string_view rule) {
    name = trim(name);
    if (name.empty() || name == "offset") return CompactionStrategy{};
    if (name == "first") return CompactionStrategy{StrategyKind::kFirst};
    if (name == "timestamp") return CompactionStrategy{StrategyKind::kTimestamp};
    if (name == "header")
        return CompactionStrategy{StrategyKind::kHeader, std::string(trim(header))};
    if (name == "value") return CompactionStrategy{StrategyKind::kValue, std::string(trim(field))};
    if (name == "rule") return CompactionStrategy{StrategyKind::kRule, std::string(trim(rule))};
    return std::nullopt;
}

Rank rank_of_double(double number) {
    // IEEE 754 bit patterns increase with the magnitude. +0 and -0 get the same rank.
    const auto bits = std::bit_cast<Rank>(number == 0 ? 0.0 : number);
    return number < 0 ? ~bits : bits | Rank{1} << 63;
}

Rank rank_of(const CompactionStrategy& strategy, const RankInput& record) {
    if (!record.value) return kLowestRank;
    switch (strategy.kind) {
        case StrategyKind::kOffset:
            break;
        case StrategyKind::kFirst:
            return rank_of_first(record.offset);
        case StrategyKind::kTimestamp:
            return rank_of_integer(record.timestamp_ms);
        case StrategyKind::kHeader:
            return rank_of_header(record.header);
        case StrategyKind::kValue:
            return rank_of_number(ranked_number(strategy, *record.value));
        case StrategyKind::kRule:
            DLOG_ASSERT(strategy.rule != nullptr);
            return strategy.rule->rank(*record.value, record.headers).value_or(kLowestRank);
    }
    return kLowestRank;
}

bool is_rank_rounded(const CompactionStrategy& strategy, std::string_view value) {
    using Limits = std::numeric_limits<double>;
    if (strategy.kind != StrategyKind::kValue) return false;
    const std::string_view text = ranked_number(strategy, value);
    if (std::ssize(text) <= Limits::digits10) return false;
    const auto number = parse_as<double>(text);
    if (!number || !std::isfinite(*number)) return false;
    const std::string digits = split_number(text).value().digits();
    const auto prints_alike = [&](auto... precision) {
        char printed[32];
        const auto written = std::to_chars(printed, std::end(printed), *number,
                                           std::chars_format::scientific, precision...);
        return split_number({printed, written.ptr}).value().digits() == digits;
    };
    // Programs print a double either in shortest form or with %.17g. From 2^53 upward, these two
    // forms can be different integers.
    return !prints_alike() &&
           !(std::fabs(*number) < 0x1p53 && prints_alike(Limits::max_digits10 - 1));
}

}  // namespace dlog

#include "telemetry/promql/template/functions.h"

#include <algorithm>
#include <array>
#include <cmath>
#include <compare>
#include <cstdint>
#include <optional>

#include "base/hex.h"
#include "base/joined.h"
#include "base/result.h"
#include "base/time_text.h"
#include "base/utf8.h"
#include "strings/pattern/search.h"
#include "strings/unicode/text.h"
#include "telemetry/promql/text.h"

namespace dlog::gotemplate {

namespace {

using Arguments = std::span<const Value>;
using Prefixes = std::array<std::string_view, 8>;

constexpr std::size_t kMany = 32;
/// Regular expression functions cost more steps, because each call compiles its pattern.
constexpr std::size_t kPatternSteps = 200;

constexpr Prefixes kLarge = {"k", "M", "G", "T", "P", "E", "Z", "Y"};
constexpr Prefixes kBinary = {"ki", "Mi", "Gi", "Ti", "Pi", "Ei", "Zi", "Yi"};
constexpr Prefixes kSmall = {"m", "u", "n", "p", "f", "a", "z", "y"};

std::optional<double> as_number(const Value& value) {
    if (const auto* const number = std::get_if<double>(&value)) return *number;
    if (const auto* const whole = std::get_if<std::int64_t>(&value)) {
        return static_cast<double>(*whole);
    }
    return std::nullopt;
}

/// Also parses strings, because `humanize` accepts label values.
Result<double> number_in(const Value& value) {
    if (const auto number = as_number(value)) return *number;
    const std::string text = text_of(value);
    if (const auto number = promql::parse_value(text)) return *number;
    return unexpected('"' + text + "\" is not a number");
}

std::string four_digits(double number) {
    const Value value = number;
    return formatted("%.4g", {&value, 1}).value_or("");
}

std::string scaled_down(double number, double factor, const Prefixes& prefixes) {
    std::string_view prefix;
    for (std::size_t i = 0; i < prefixes.size() && std::abs(number) >= factor; ++i) {
        prefix = prefixes[i];
        number /= factor;
    }
    return four_digits(number).append(prefix);
}

std::string humanize(double number) {
    if (number == 0 || std::abs(number) >= 1) return scaled_down(number, 1'000, kLarge);
    std::string_view prefix;
    for (std::size_t i = 0; i < kSmall.size() && std::abs(number) < 1; ++i) {
        prefix = kSmall[i];
        number *= 1'000;
    }
    return four_digits(number).append(prefix);
}

std::string humanize_1024(double number) {
    return scaled_down(number, 1'024, kBinary);
}

std::string humanize_duration(double seconds) {
    if (std::abs(seconds) < 60) return humanize(seconds) + 's';
    if (std::abs(seconds) > 9e18) return four_digits(seconds) + 's';
    const auto whole = static_cast<std::int64_t>(std::abs(seconds));
    std::string text = seconds < 0 ? "-" : "";
    if (whole >= 86'400) text += std::to_string(whole / 86'400) + "d ";
    if (whole >= 3'600) text += std::to_string(whole / 3'600 % 24) + "h ";
    return text + std::to_string(whole / 60 % 60) + "m " + std::to_string(whole % 60) + 's';
}

/// Formats like "2015-06-23 13:19:44.128 +0000 UTC". Go limits times to 64 bits of nanoseconds.
std::string humanize_timestamp(double seconds) {
    if (std::abs(seconds) > 9.2e9) return four_digits(seconds);
    std::string text = utc_text({static_cast<std::int64_t>(seconds * 1e9) / 1'000'000});
    std::ranges::replace(text, 'T', ' ');
    text.resize(text.find_last_not_of("0Z") + 1);
    if (text.ends_with('.')) text.pop_back();
    return text + " +0000 UTC";
}

template <std::string (*kWrite)(double)>
Result<Value> humanized(Arguments arguments) {
    DLOG_TRY_ASSIGN(const double number, number_in(arguments[0]));
    return std::isfinite(number) ? kWrite(number) : four_digits(number);
}

Result<Value> humanize_percentage(Arguments arguments) {
    DLOG_TRY_ASSIGN(const double number, number_in(arguments[0]));
    return four_digits(number * 100) + '%';
}

template <std::string (*kConvert)(std::string_view)>
Result<Value> convert_case(Arguments arguments) {
    return kConvert(text_of(arguments[0]));
}

Result<Value> strip_port(Arguments arguments) {
    const std::string text = text_of(arguments[0]);
    const std::size_t colon = text.rfind(':');
    if (colon == std::string::npos) return text;
    const std::string host = text.substr(0, colon);
    if (host.starts_with('[') && host.ends_with(']')) return host.substr(1, host.size() - 2);
    return host.contains(':') ? text : host;
}

/// Inserts a space between two operands if neither is a string.
Result<Value> print(Arguments arguments) {
    std::string text;
    bool was_text = true;
    for (const Value& value : arguments) {
        const bool is_text = std::holds_alternative<std::string>(value);
        if (!is_text && !was_text) text += ' ';
        text += text_of(value);
        was_text = is_text;
    }
    return text;
}

Result<Value> print_formatted(Arguments arguments) {
    DLOG_TRY_ASSIGN(std::string text, formatted(text_of(arguments[0]), arguments.subspan(1)));
    return text;
}

Result<Value> length(Arguments arguments) {
    if (const auto* const text = std::get_if<std::string>(arguments.data())) {
        return static_cast<std::int64_t>(text->size());
    }
    if (const auto* const labels = std::get_if<const Labels*>(arguments.data())) {
        return static_cast<std::int64_t>((*labels)->size());
    }
    return unexpected<std::string>("expected a string or labels");
}

Result<Value> label_by_name(Arguments arguments) {
    const auto* const labels = std::get_if<const Labels*>(arguments.data());
    if (labels == nullptr) return unexpected<std::string>("expected labels and a name");
    return std::string(label_of(**labels, text_of(arguments[1])));
}

/// Unlike Go, this allows comparing a float with an integer.
Result<std::partial_ordering> order_of(const Value& left, const Value& right) {
    if (as_number(left) && as_number(right)) return *as_number(left) <=> *as_number(right);
    if (left.index() == right.index()) return text_of(left) <=> text_of(right);
    return unexpected<std::string>("incompatible types for comparison");
}

/// `eq` is true if its first argument equals any other. The other comparisons take two arguments.
template <bool (*kHolds)(std::partial_ordering)>
Result<Value> compare(Arguments arguments) {
    for (const Value& other : arguments.subspan(1)) {
        DLOG_TRY_ASSIGN(const std::partial_ordering order, order_of(arguments[0], other));
        if (kHolds(order)) return true;
    }
    return false;
}

/// `and` returns its first false argument and `or` its first true one; otherwise the last.
template <bool kWanted>
Result<Value> first_that_is(Arguments arguments) {
    const auto found = std::ranges::find(arguments, kWanted, is_true);
    return found == arguments.end() ? arguments.back() : *found;
}

Result<Value> match(Arguments arguments) {
    DLOG_TRY_ASSIGN(const auto search, pattern::Search::make(text_of(arguments[0]), false));
    std::string_view found;
    return search.find(text_of(arguments[1]), 0, {&found, 1});
}

void append_replacement(std::string& to, std::span<const pattern::Search::Piece> pieces,
                        std::span<const std::string_view> groups) {
    for (const auto& piece : pieces) {
        if (to.size() > kTextBytesMax) return;
        to += piece.group ? groups[*piece.group] : piece.text;
    }
}

Result<Value> replace_all(Arguments arguments) {
    DLOG_TRY_ASSIGN(const auto search, pattern::Search::make(text_of(arguments[0]), false));
    const std::string replacement = text_of(arguments[1]);
    const auto pieces = search.parse_replacement(replacement);
    const std::string text = text_of(arguments[2]);
    std::vector<std::string_view> groups(search.group_count() + 1);
    std::string result;
    std::size_t copied = 0;
    std::size_t from = 0;
    while (from <= text.size() && result.size() <= kTextBytesMax &&
           search.find(text, from, groups)) {
        const auto begin = static_cast<std::size_t>(groups[0].data() - text.data());
        const std::size_t end = begin + groups[0].size();
        result.append(text, copied, begin - copied);
        // An empty match immediately after another match is ignored.
        if (end > copied || begin == 0) append_replacement(result, pieces, groups);
        copied = end;
        from = std::max(end, from + 1);
        while (from < text.size() && !begins_character(text[from])) ++from;
    }
    return result.append(text, copied);
}

Result<Value> escape(Arguments arguments) {
    return query_escaped(text_of(arguments[0]));
}

constexpr Function kFunctions[] = {
    {"and", 1, kMany, first_that_is<false>},
    {"eq", 2, kMany, compare<std::is_eq>},
    {"ge", 2, 2, compare<std::is_gteq>},
    {"gt", 2, 2, compare<std::is_gt>},
    {"humanize", 1, 1, humanized<humanize>},
    {"humanize1024", 1, 1, humanized<humanize_1024>},
    {"humanizeDuration", 1, 1, humanized<humanize_duration>},
    {"humanizePercentage", 1, 1, humanize_percentage},
    {"humanizeTimestamp", 1, 1, humanized<humanize_timestamp>},
    {"index", 2, 2, label_by_name},
    {"le", 2, 2, compare<std::is_lteq>},
    {"len", 1, 1, length},
    {"lt", 2, 2, compare<std::is_lt>},
    {"match", 2, 2, match, kPatternSteps},
    {"ne", 2, 2, compare<std::is_neq>},
    {"not", 1, 1, [](Arguments one) -> Result<Value> { return !is_true(one[0]); }},
    {"or", 1, kMany, first_that_is<true>},
    {"print", 0, kMany, print},
    {"printf", 1, kMany, print_formatted},
    {"reReplaceAll", 3, 3, replace_all, kPatternSteps},
    {"stripPort", 1, 1, strip_port},
    {"title", 1, 1, convert_case<unicode::capitalize_words>},
    {"toLower", 1, 1, convert_case<unicode::to_simple_lower>},
    {"toUpper", 1, 1, convert_case<unicode::to_simple_upper>},
    {"urlQueryEscape", 1, 1, escape},
    {"urlquery", 1, 1, escape},
};

}  // namespace

const Function* find_function(std::string_view name) {
    const Function* const found = std::ranges::find(kFunctions, name, &Function::name);
    return found == std::end(kFunctions) ? nullptr : found;
}

std::string function_names() {
    return joined(kFunctions, ", ", [](const Function& function) { return function.name; });
}

std::string query_escaped(std::string_view text) {
    std::string escaped = percent_encoded(text, " ");
    std::ranges::replace(escaped, ' ', '+');
    return escaped;
}

}  // namespace dlog::gotemplate

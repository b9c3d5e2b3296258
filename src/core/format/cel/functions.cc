#include "cel/functions.h"

#include <algorithm>
#include <charconv>
#include <cmath>
#include <cstring>
#include <string>
#include <vector>

#include "base/ascii.h"
#include "base/hex.h"
#include "base/joined.h"
#include "base/json.h"
#include "base/parse_number.h"
#include "base/text.h"
#include "base/utf8.h"
#include "cel/operators.h"
#include "cel/program.h"
#include "cel/times.h"

namespace dlog::cel {

namespace {

// --- Operators

template <char kSign>
Value call_arithmetic(Arguments a, Evaluation& evaluation) {
    return calculate(kSign, a[0], a[1], evaluation);
}

template <bool (*kHolds)(std::partial_ordering)>
Value call_order(Arguments a, Evaluation& evaluation) {
    const auto order = order_of(a[0], a[1], evaluation);
    return order ? Value::boolean(kHolds(*order)) : inapplicable();
}

template <bool kIsEqual>
Value call_equality(Arguments a, Evaluation& evaluation) {
    const Value same = equals(a[0], a[1], evaluation);
    return same.is_error() ? same : Value::boolean(same.as_bool() == kIsEqual);
}

template <Value (*kOperator)(Value, Value, Evaluation&)>
Value call_binary(Arguments a, Evaluation& evaluation) {
    return kOperator(a[0], a[1], evaluation);
}

Value call_has(Arguments a, Evaluation& evaluation) {
    return a[1].is(Type::kMap) ? is_in(a[0], a[1], evaluation)
                               : no_overload("has", a.last(1), evaluation);
}

Value call_not(Arguments a, Evaluation& /*evaluation*/) {
    return a[0].is(Type::kBool) ? Value::boolean(!a[0].as_bool()) : inapplicable();
}

Value call_negate(Arguments a, Evaluation& evaluation) {
    if (a[0].is(Type::kDouble)) return Value::real(-a[0].as_double()).in(a[0].form());
    if (!a[0].is(Type::kInt) && !a[0].is(Type::kDecimal)) return inapplicable();
    return calculate('-', Value::integer(0), a[0], evaluation);
}

// --- Conversions

/// Formats a number or a time.
std::string scalar_text(Value value) {
    if (value.is(Type::kInt)) return std::to_string(value.as_int());
    if (value.is(Type::kUint)) return std::to_string(value.as_uint());
    if (value.is(Type::kDecimal)) return decimal_text(value.as_decimal());
    if (!value.is(Type::kDouble)) return time_text(value);
    // The sign of a NaN depends on the processor.
    if (std::isnan(value.as_double())) return "nan";
    char text[32];
    return {text, std::to_chars(text, std::end(text), value.as_double()).ptr};
}

/// Returns a string's text for parsing, without the plus sign that `from_chars` rejects.
std::string_view number_text(Value string, Evaluation& evaluation) {
    const std::string_view text = string.text();
    evaluation.charge(4 + text.size());
    return text.starts_with('+') && !text.starts_with("+-") ? text.substr(1) : text;
}

template <class Integer>
Value call_integer(Arguments a, Evaluation& evaluation) {
    constexpr bool kIsSigned = std::is_signed_v<Integer>;
    std::optional<__int128> whole;
    if (a[0].is(Type::kString)) {
        whole = parse_as<Integer>(number_text(a[0], evaluation));
        if (!whole) return error_about("not an integer in range: ", a[0].text(), evaluation);
    } else if (a[0].is(Type::kDouble)) {
        // The specification excludes -2^63, which may be the result of rounding.
        const double x = a[0].as_double();
        if ((kIsSigned ? x > -0x1p63 : x >= 0) && x < 0x1p64) whole = static_cast<__int128>(x);
    } else if (is_number(a[0])) {
        whole = whole_part(*as_exact_decimal(a[0], evaluation));
    } else if (kIsSigned && a[0].is(Type::kTimestamp)) {
        whole = a[0].as_int();
    } else {
        return inapplicable();
    }
    if (!whole || *whole != static_cast<Integer>(*whole)) return Value::error("integer overflow");
    return kIsSigned ? Value::integer(static_cast<std::int64_t>(*whole))
                     : Value::unsigned_integer(static_cast<std::uint64_t>(*whole));
}

Value call_double(Arguments a, Evaluation& evaluation) {
    if (is_number(a[0])) return Value::real(as_nearest_double(a[0], evaluation));
    if (!a[0].is(Type::kString)) return inapplicable();
    const auto number = parse_as<double>(number_text(a[0], evaluation));
    return number ? Value::real(*number) : error_about("not a double: ", a[0].text(), evaluation);
}

Value call_decimal(Arguments a, Evaluation& evaluation) {
    if (!is_number(a[0]) && !a[0].is(Type::kString)) return inapplicable();
    const auto number = is_number(a[0]) ? as_exact_decimal(a[0], evaluation)
                                        : parse_exact_decimal(number_text(a[0], evaluation));
    return number ? Value::decimal(evaluation.keep(*number))
                  : Value::error("not a decimal of up to 38 digits");
}

Value call_string(Arguments a, Evaluation& evaluation) {
    if (a[0].is(Type::kString)) return a[0];
    if (a[0].is(Type::kBool)) return Value::string(a[0].as_bool() ? "true" : "false");
    if (a[0].is(Type::kBytes)) {
        if (!evaluation.charge(a[0].text().size() / 2)) return exhausted();
        return is_utf8(a[0].text()) ? Value::string(a[0].text())
                                    : Value::error("the bytes are not valid UTF-8");
    }
    if (!is_number(a[0]) && !a[0].is(Type::kTimestamp) && !a[0].is(Type::kDuration))
        return inapplicable();
    evaluation.charge(kConversionSteps);
    return Value::string(evaluation.join({scalar_text(a[0])}));
}

Value call_bytes(Arguments a, Evaluation& /*evaluation*/) {
    if (!a[0].is(Type::kString) && !a[0].is(Type::kBytes)) return inapplicable();
    return Value::bytes(a[0].text());
}

Value call_bool(Arguments a, Evaluation& evaluation) {
    static constexpr std::string_view kWords[] = {"1",     "0",    "t",     "f",    "true",
                                                  "false", "TRUE", "FALSE", "True", "False"};
    if (a[0].is(Type::kBool)) return a[0];
    if (!a[0].is(Type::kString)) return inapplicable();
    const auto* const word = std::ranges::find(kWords, a[0].text());
    if (word == std::end(kWords)) return error_about("not a bool: ", a[0].text(), evaluation);
    return Value::boolean((word - kWords) % 2 == 0);
}

Value call_timestamp(Arguments a, Evaluation& evaluation) {
    if (a[0].is(Type::kTimestamp)) return a[0];
    if (a[0].is(Type::kInt)) return Value::timestamp(a[0].as_int(), 0);
    if (!a[0].is(Type::kString)) return inapplicable();
    evaluation.charge(a[0].text().size());
    const auto time = parse_timestamp(a[0].text());
    if (time && time->offset_seconds) return Value::timestamp(time->seconds, time->nanos);
    return error_about("not a timestamp like 2026-01-31T10:00:00Z: ", a[0].text(), evaluation);
}

Value call_duration(Arguments a, Evaluation& evaluation) {
    if (a[0].is(Type::kDuration)) return a[0];
    if (!a[0].is(Type::kString)) return inapplicable();
    if (!evaluation.charge(4 * a[0].text().size())) return exhausted();
    if (const auto nanos = parse_duration(a[0].text())) return Value::duration(*nanos);
    return error_about("not a duration like 1h30m, up to 292 years: ", a[0].text(), evaluation);
}

Value call_type(Arguments a, Evaluation& /*evaluation*/) {
    return Value::type_value(a[0].type());
}

Value call_dyn(Arguments a, Evaluation& /*evaluation*/) {
    return a[0];
}

template <TimeField kField>
Value call_time_field(Arguments a, Evaluation& evaluation) {
    const bool has_zone = a.size() == 2;
    const bool is_duration = a[0].is(Type::kDuration) && kField >= TimeField::kHours && !has_zone;
    if ((!is_duration && !a[0].is(Type::kTimestamp)) || (has_zone && !a[1].is(Type::kString)))
        return inapplicable();
    evaluation.charge(4);
    const auto offset = has_zone ? parse_zone(a[1].text()) : 0;
    if (offset) return Value::integer(field_of(a[0], kField, *offset));
    return error_about("not UTC or an offset like +01:00: ", a[1].text(), evaluation);
}

// --- Strings and containers

Value call_size(Arguments a, Evaluation& evaluation) {
    const Value value = expand(a[0], evaluation);
    if (value.is_error()) return value;
    if (value.is(Type::kBytes)) return Value::integer(std::ssize(value.text()));
    if (value.is(Type::kList)) return Value::integer(std::ssize(value.elements()));
    if (value.is(Type::kMap)) return Value::integer(std::ssize(value.elements()) / 2);
    if (!value.is(Type::kString)) return inapplicable();
    evaluation.charge_bytes(value.text().size());
    return Value::integer(static_cast<std::int64_t>(count_characters(value.text())));
}

/// Applies a function whose arguments are all strings, and whose time is linear in their size.
template <Value (*kFunction)(std::string_view, std::string_view, Evaluation&)>
Value call_on_strings(Arguments a, Evaluation& evaluation) {
    if (!a.front().is(Type::kString) || !a.back().is(Type::kString)) return inapplicable();
    if (!evaluation.charge_bytes(a.back().text().size())) return exhausted();
    return kFunction(a.front().text(), a.back().text(), evaluation);
}

/// Unlike `string_view::find`, `memmem` does not take quadratic time on crafted input.
std::size_t find_part(std::string_view text, std::string_view part, Evaluation& evaluation) {
    if (part.empty()) return 0;
    if (part.size() > text.size()) return text.npos;
    const auto* const found =
        static_cast<const char*>(::memmem(text.data(), text.size(), part.data(), part.size()));
    const auto at = found == nullptr ? text.npos : static_cast<std::size_t>(found - text.data());
    evaluation.charge(2 + std::min(at, text.size()) / 2);
    return at;
}

Value text_contains(std::string_view text, std::string_view part, Evaluation& evaluation) {
    return Value::boolean(find_part(text, part, evaluation) != text.npos);
}

Value text_starts(std::string_view text, std::string_view part, Evaluation& /*evaluation*/) {
    return Value::boolean(text.starts_with(part));
}

Value text_ends(std::string_view text, std::string_view part, Evaluation& /*evaluation*/) {
    return Value::boolean(text.ends_with(part));
}

template <char (*kConvert)(char)>
Value text_in_case(std::string_view text, std::string_view /*same*/, Evaluation& evaluation) {
    const std::span<char> converted = evaluation.allocate<char>(text.size());
    std::ranges::transform(text, converted.begin(), kConvert);
    return Value::string({converted.data(), converted.size()});
}

Value text_split(std::string_view text, std::string_view separator, Evaluation& evaluation) {
    Growing<Value> parts;
    while (!separator.empty() || !text.empty()) {
        if (!evaluation.charge_bytes(separator.size())) return exhausted();
        const std::size_t end = separator.empty() ? character_position(text, 1)
                                                  : find_part(text, separator, evaluation);
        parts.push(Value::string(text.substr(0, end)), evaluation);
        if (end == text.npos) break;
        text.remove_prefix(end + separator.size());
    }
    return Value::list(parts.all());
}

Value call_substring(Arguments a, Evaluation& evaluation) {
    if (!a[0].is(Type::kString) || !a[1].is(Type::kInt) || !a.back().is(Type::kInt))
        return inapplicable();
    const std::string_view text = a[0].text();
    if (!evaluation.charge_bytes(3 * text.size())) return exhausted();
    // A negative index becomes a huge one.
    const std::size_t size = count_characters(text);
    const std::size_t end = a.size() == 3 ? a[2].as_uint() : size;
    if (a[1].as_uint() > end || end > size) return Value::error("the substring is out of range");
    return Value::string(text.substr(0, character_position(text, end))
                             .substr(character_position(text, a[1].as_uint())));
}

constexpr Function::Style kGlobal = Function::kGlobal;
constexpr Function::Style kMethod = Function::kMethod;

constexpr Function kFunctions[] = {
    {"+", kGlobal, 2, 2, false, call_arithmetic<'+'>},
    {"-", kGlobal, 2, 2, false, call_arithmetic<'-'>},
    {"*", kGlobal, 2, 2, false, call_arithmetic<'*'>},
    {"/", kGlobal, 2, 2, false, call_arithmetic<'/'>},
    {"%", kGlobal, 2, 2, false, call_arithmetic<'%'>},
    {"-", kGlobal, 1, 1, false, call_negate},
    {"!", kGlobal, 1, 1, true, call_not},
    {"==", kGlobal, 2, 2, true, call_equality<true>},
    {"!=", kGlobal, 2, 2, true, call_equality<false>},
    {"<", kGlobal, 2, 2, true, call_order<std::is_lt>},
    {"<=", kGlobal, 2, 2, true, call_order<std::is_lteq>},
    {">", kGlobal, 2, 2, true, call_order<std::is_gt>},
    {">=", kGlobal, 2, 2, true, call_order<std::is_gteq>},
    {"in", kGlobal, 2, 2, true, call_binary<is_in>},
    {"[]", kGlobal, 2, 2, true, call_binary<element_at>},
    {"has", kGlobal, 2, 2, true, call_has},
    {"bool", kGlobal, 1, 1, true, call_bool},
    {"bytes", kGlobal, 1, 1, false, call_bytes},
    {"decimal", kGlobal, 1, 1, false, call_decimal},
    {"double", kGlobal, 1, 1, false, call_double},
    {"duration", kGlobal, 1, 1, false, call_duration},
    {"dyn", kGlobal, 1, 1, true, call_dyn},
    {"int", kGlobal, 1, 1, false, call_integer<std::int64_t>},
    {"string", kGlobal, 1, 1, false, call_string},
    {"timestamp", kGlobal, 1, 1, false, call_timestamp},
    {"type", kGlobal, 1, 1, false, call_type},
    {"uint", kGlobal, 1, 1, false, call_integer<std::uint64_t>},
    {"size", Function::kEither, 1, 1, false, call_size},
    {"contains", kMethod, 2, 2, true, call_on_strings<text_contains>},
    {"endsWith", kMethod, 2, 2, true, call_on_strings<text_ends>},
    {"lowerAscii", kMethod, 1, 1, false, call_on_strings<text_in_case<lower_ascii>>},
    {"split", kMethod, 2, 2, false, call_on_strings<text_split>},
    {"startsWith", kMethod, 2, 2, true, call_on_strings<text_starts>},
    {"substring", kMethod, 2, 3, false, call_substring},
    {"upperAscii", kMethod, 1, 1, false, call_on_strings<text_in_case<upper_ascii>>},
    {"getDate", kMethod, 1, 2, false, call_time_field<TimeField::kDate>},
    {"getDayOfMonth", kMethod, 1, 2, false, call_time_field<TimeField::kDayOfMonth>},
    {"getDayOfWeek", kMethod, 1, 2, false, call_time_field<TimeField::kDayOfWeek>},
    {"getDayOfYear", kMethod, 1, 2, false, call_time_field<TimeField::kDayOfYear>},
    {"getFullYear", kMethod, 1, 2, false, call_time_field<TimeField::kFullYear>},
    {"getHours", kMethod, 1, 2, false, call_time_field<TimeField::kHours>},
    {"getMilliseconds", kMethod, 1, 2, false, call_time_field<TimeField::kMilliseconds>},
    {"getMinutes", kMethod, 1, 2, false, call_time_field<TimeField::kMinutes>},
    {"getMonth", kMethod, 1, 2, false, call_time_field<TimeField::kMonth>},
    {"getSeconds", kMethod, 1, 2, false, call_time_field<TimeField::kSeconds>},
};

/// Sorts the entries, so that equal maps have the same text.
std::string map_text(std::span<const Value> entries, Evaluation& evaluation) {
    std::vector<std::string> texts;
    for (std::size_t i = 0; i < entries.size(); i += 2) {
        texts.push_back(to_text(entries[i], evaluation) + ": ");
        texts.back() += to_text(entries[i + 1], evaluation);
    }
    std::ranges::sort(texts);
    return '{' + joined(texts) + '}';
}

}  // namespace

std::span<const Function> all_functions() {
    return kFunctions;
}

std::string to_text(Value value, Evaluation& evaluation) {
    value = expand(value, evaluation);
    const bool has_text = value.is(Type::kString) || value.is(Type::kBytes);
    if (!evaluation.charge(kConversionSteps + (has_text ? value.text().size() : 0))) return "...";
    const auto element_text = [&](Value element) { return to_text(element, evaluation); };
    const auto escape = [](char c) { return "\\x" + hex(static_cast<std::uint8_t>(c), 2); };
    switch (value.type()) {
        case Type::kNull:
            return "null";
        case Type::kBool:
            return value.as_bool() ? "true" : "false";
        case Type::kInt:
            return scalar_text(value);
        case Type::kUint:
            return scalar_text(value) + 'u';
        case Type::kDouble: {
            const std::string text = scalar_text(value);
            if (!std::isfinite(value.as_double())) return "double(\"" + text + "\")";
            return text.find_first_of(".e") == text.npos ? text + ".0" : text;
        }
        case Type::kDecimal:
            return "decimal(\"" + scalar_text(value) + "\")";
        case Type::kTimestamp:
            return "timestamp(\"" + scalar_text(value) + "\")";
        case Type::kDuration:
            return "duration(\"" + scalar_text(value) + "\")";
        case Type::kString:
            return json_string(value.text());
        case Type::kBytes:
            return "b\"" + joined(value.text(), "", escape) + '"';
        case Type::kList:
            return '[' + joined(value.elements(), ", ", element_text) + ']';
        case Type::kMap:
            return map_text(value.elements(), evaluation);
        case Type::kType:
            return std::string(name_of(value.as_type()));
        case Type::kError:
            break;
    }
    return "error: " + std::string(value.text());
}

}  // namespace dlog::cel

#include "schema/value_checks.h"

#include <algorithm>
#include <cmath>
#include <string>
#include <utility>
#include <vector>

#include "base/ascii.h"
#include "base/json_cursor.h"
#include "base/parse_number.h"
#include "base/time_text.h"
#include "base/trim.h"
#include "base/utf8.h"
#include "schema/text_cast.h"

namespace dlog::schema {

namespace {

using enum ValueType::Kind;

/// The limits of builtins/jsonb.h, and of pgvector.
constexpr std::size_t kJsonbDepthMax = 1000;
constexpr std::size_t kJsonbExponentDigitsMax = 3;
constexpr std::size_t kJsonbAddedDigitsMax = 1 << 20;
constexpr std::size_t kVectorDimensionsMax = 16'000;

Fit fit_if(bool fits) {
    return fits ? Fit::kFits : Fit::kMisfit;
}

Fit fit_of_length(std::size_t length, const ValueType& type) {
    if (length > type.length_max.value_or(length)) return Fit::kTooLong;
    return fit_if(length >= type.length_min);
}

/// Returns true if the number neither overflows nor underflows the type.
template <class Float>
bool is_finite_as(std::string_view number) {
    const auto value = parse_as<Float>(number);
    return value && std::isfinite(*value);
}

/// DuckDB would read "1e999" as infinity, and "1e-999" as zero. `text` is a valid float.
bool is_in_float_range(std::string_view text, const ColumnType& type) {
    std::string number;
    for (const char c : trim(text))
        if (c != '_' && c != '+') number += c;
    if (std::ranges::none_of(number, is_digit)) return true;
    return type.name == "FLOAT" ? is_finite_as<float>(number) : is_finite_as<double>(number);
}

/// Whether the seconds have no more fractional digits than the n of a type such as TIMESTAMP(n).
bool fits_precision(std::string_view time, const ValueType& type) {
    return !type.key_type.modifier ||
           std::cmp_less_equal(second_fraction(time).size(), *type.key_type.modifier);
}

/// Whether SQL would round the text, which is a valid decimal.
bool is_rounded(std::string_view text, const ColumnType& type) {
    const auto plain = plain_number(trim(text), 0);
    // It has too many digits for an exact decimal, or underscores.
    if (!plain) return text.contains("e-") || text.contains("E-") || text.size() > type.width;
    return plain->contains('.') && plain->size() - plain->find('.') > type.scale + 1U;
}

bool fits_scalar(std::string_view text, const ValueType& type) {
    if (!fits_text(text, type.scalar)) return false;
    if (type.scalar.kind == TypeKind::kFloat) return is_in_float_range(text, type.scalar);
    if (type.scalar.kind == TypeKind::kDecimal) return !is_rounded(text, type.scalar);
    return type.scalar.kind != TypeKind::kTimestamp || fits_precision(text, type);
}

/// A fast path of `is_decimal`, for a JSON number that needs no rounding.
bool is_short_decimal(std::string_view number, const ColumnType& type) {
    if (number.starts_with('-')) number.remove_prefix(1);
    const std::size_t point = std::min(number.find('.'), number.size());
    return point + type.scale <= type.width && number.size() - point <= type.scale + 1U &&
           std::ranges::all_of(number, [](char c) { return c <= '9'; });
}

/// DuckDB reads a nested number with an exponent or a fraction as a double, which may round it.
bool fits_number(std::string_view number, const ColumnType& type, bool is_nested) {
    switch (type.kind) {
        case TypeKind::kInteger:
            if (const auto value = parse_as<std::int64_t>(number)) {
                return *value >= type.least &&
                       (*value < 0 || static_cast<std::uint64_t>(*value) <= type.greatest);
            }
            return (!is_nested || std::ranges::all_of(number, is_digit)) &&
                   is_whole_number(number, type.least, type.greatest);
        case TypeKind::kFloat:
            return type.name == "FLOAT" ? is_finite_as<float>(number)
                                        : is_finite_as<double>(number);
        case TypeKind::kDecimal:
            return is_short_decimal(number, type) ||
                   (fits_text(number, type) && !is_rounded(number, type));
        case TypeKind::kBoolean:
            return !is_nested && (number == "0" || number == "-0" || number == "1");
        default:
            return !is_nested && std::ranges::all_of(number, is_digit) && fits_text(number, type);
    }
}

bool is_huge_integer(std::string_view text) {
    constexpr std::string_view kMagnitudeOfLeast = "170141183460469231731687303715884105728";
    const bool is_negative = text.starts_with('-');
    text.remove_prefix(is_negative ? 1 : 0);
    const auto order =
        std::pair(text.size(), text) <=> std::pair(kMagnitudeOfLeast.size(), kMagnitudeOfLeast);
    return !text.empty() && std::ranges::all_of(text, is_digit) &&
           (order < 0 || (order == 0 && is_negative));
}

bool is_blob(std::string_view text) {
    for (std::size_t at = 0; at < text.size(); ++at) {
        if (static_cast<unsigned char>(text[at]) >= 0x80) return false;
        if (text[at] != '\\') continue;
        if (at + 3 >= text.size() || text[at + 1] != 'x' || !is_hex_digit(text[at + 2]) ||
            !is_hex_digit(text[at + 3]))
            return false;
        at += 3;
    }
    return true;
}

/// PostgreSQL and DuckDB allow offsets up to 15:59.
bool is_time_with_zone(std::string_view text) {
    const std::size_t sign = text.find_last_of("+-");
    if (sign == text.npos) return !text.contains(' ') && is_time(text, true);
    const std::string_view offset = text.substr(sign + 1);
    for (std::size_t at = 3; at < offset.size(); at += 3)
        if (offset[at - 1] != ':' || offset[at] > '5' || at + 1 == offset.size()) return false;
    return offset.size() % 3 == 2 && offset.substr(0, 2) <= "15" && is_time(text, true);
}

/// The size of an interval's unit, in one of its three fields.
struct IntervalUnit {
    std::string_view name;
    std::size_t field;
    double size;
};

constexpr IntervalUnit kIntervalUnits[] = {
    {"year", 0, 12},         {"month", 0, 1},      {"mon", 0, 1},      {"week", 1, 7},
    {"day", 1, 1},           {"hour", 2, 3.6e9},   {"minute", 2, 6e7}, {"second", 2, 1e6},
    {"millisecond", 2, 1e3}, {"microsecond", 2, 1}};

/// Accepts `-100:05:06.5`.
bool is_interval_time(std::string_view text) {
    constexpr std::size_t kHourDigitsMax = 9;
    if (text.starts_with('-')) text.remove_prefix(1);
    const std::size_t colon = text.find(':');
    return colon > 0 && colon <= kHourDigitsMax && text.size() >= colon + 6 &&
           std::ranges::all_of(text.substr(0, colon), is_digit) && text[colon + 3] == ':' &&
           is_digit(text.back()) && !text.substr(colon).contains('+') &&
           !text.substr(colon).contains('-') &&
           is_time("00" + std::string(text.substr(colon)), false);
}

/// Accepts the forms that PostgreSQL and DuckDB print, such as `1 year -2 days 04:05:06`.
bool is_interval(std::string_view text) {
    constexpr double kFieldMax[] = {INT32_MAX, INT32_MAX, 5e18};
    double fields[] = {0, 0, 0};
    const auto take_word = [&] {
        const std::string_view word = text.substr(0, text.find(' '));
        text = trim(text.substr(word.size()), " ");
        return word;
    };
    do {
        const std::string_view number = take_word();
        if (number.contains(':')) return text.empty() && is_interval_time(number);
        std::string_view name = take_word();
        if (name.ends_with('s')) name.remove_suffix(1);
        const auto* const unit = std::ranges::find(kIntervalUnits, name, &IntervalUnit::name);
        const auto count = parse_as<double>(number);
        if (unit == std::end(kIntervalUnits) || !count || !is_digit(number.back()) ||
            !is_digit(number[number.starts_with('-') ? 1 : 0]) ||
            number.find_first_not_of(name == "second" ? "-0123456789." : "-0123456789") !=
                number.npos)
            return false;
        fields[unit->field] += std::abs(*count) * unit->size;
        if (fields[unit->field] > kFieldMax[unit->field]) return false;
    } while (!text.empty());
    return true;
}

/// JSONB expands an exponent into digits, of which it has a limited number.
bool has_small_exponents(std::string_view json) {
    constexpr std::size_t kNumberBytesMax = 10'000;
    std::size_t added_digits = 0;
    while (!json.empty()) {
        const bool is_number = is_digit(json[0]);
        const std::size_t size = is_number || json[0] == '"' ? json_value_size(json) : 1;
        const std::string_view token = json.substr(0, size);
        const std::size_t sign = is_number ? token.find_last_of("eE+-") : token.npos;
        if (sign != token.npos)
            added_digits += parse_as<std::size_t>(token.substr(sign + 1)).value_or(0);
        if ((is_number && size > kNumberBytesMax) || added_digits > kJsonbAddedDigitsMax ||
            (sign != token.npos && size - sign - 1 > kJsonbExponentDigitsMax))
            return false;
        json.remove_prefix(size);
    }
    return true;
}

Fit fit_of_vector(std::string_view json, const ValueType& type) {
    if (!json.starts_with('[')) return Fit::kMisfit;
    std::size_t count = 0;
    for (JsonChildren elements(json); const auto element = elements.next(); ++count)
        if (!is_finite_as<float>(element->value)) return Fit::kMisfit;
    return fit_if(count <= kVectorDimensionsMax && fit_of_length(count, type) == Fit::kFits);
}

/// For the text of an array in a key. A JSON document has too many spellings.
Fit fit_of_array_text(std::string_view text, const ValueType& type) {
    const ValueType& part = type.parts[0];
    if (part.kind >= kVector || part.kind == kJson) return Fit::kOpaque;
    const auto elements = split_array(text);
    if (!elements || fit_of_length(elements->size(), type) != Fit::kFits) return Fit::kMisfit;
    Fit fit = Fit::kFits;
    for (const auto& element : *elements)
        if (element) fit = std::max(fit, fit_of_text(*element, part));
    return fit;
}

Fit fit_of_value(std::string_view json, const ValueType& type, bool is_nested);

Fit fit_of_container(std::string_view json, const ValueType& type) {
    if (!json.starts_with(type.kind == kList ? '[' : '{')) return Fit::kMisfit;
    Fit fit = Fit::kFits;
    std::vector<std::string> names;
    std::size_t count = 0;
    for (JsonChildren children(json); const auto child = children.next(); ++count) {
        auto part = type.parts.begin();
        if (type.kind != kList) names.push_back(string_in(child->key));
        if (type.kind == kStruct) {
            part = std::ranges::lower_bound(type.parts, names.back(), {}, &ValueType::member);
            if (part != type.parts.end() && part->member != names.back()) part = type.parts.end();
        } else if (type.kind == kMap) {
            fit = std::max(fit, fit_of_text(names.back(), type.parts[1]));
            // Two spellings of one key are a duplicate.
            names.back() = key_text(names.back(), type.parts[1].key_type).value_or(names.back());
        }
        fit = std::max(fit, part == type.parts.end() ? Fit::kHasUndeclared
                                                     : fit_of_value(child->value, *part, true));
    }
    std::ranges::sort(names);
    if (std::ranges::adjacent_find(names) != names.end()) return Fit::kMisfit;
    return fit_of_length(count, type) == Fit::kFits ? fit : Fit::kMisfit;
}

Fit fit_of_value(std::string_view json, const ValueType& type, bool is_nested) {
    if (json == "null" || type.kind == kJson) return Fit::kFits;
    if (type.kind == kOpaque) return Fit::kOpaque;
    if (type.kind == kJsonb) {
        // In a list or struct, SQL writes a document as a string.
        const std::string text = is_nested && json[0] == '"' ? string_in(json) : "";
        JsonCursor cursor(text);
        if (!cursor.take_value(kValueDepthMax).empty() && cursor.is_at_end()) json = text;
        return fit_if(json_depth(json) <= kJsonbDepthMax && has_small_exponents(json));
    }
    if (type.kind >= kList) return fit_of_container(json, type);
    if (json[0] == '"') {
        const bool is_text = type.kind == kScalar && type.scalar.kind == TypeKind::kText;
        if (is_text && json.size() - 2 <= type.length_max.value_or(SIZE_MAX)) return Fit::kFits;
        // Within a list or struct, DuckDB reads only an integer's own spelling.
        if (is_nested && type.kind == kScalar && type.scalar.kind == TypeKind::kInteger) {
            const std::string_view text = json.substr(1, json.size() - 2);
            return fit_if(key_text(text, type.key_type) == text);
        }
        return json.contains('\\') ? fit_of_text(string_in(json), type)
                                   : fit_of_text(json.substr(1, json.size() - 2), type);
    }
    if (type.kind == kVector) return fit_of_vector(json, type);
    if (type.kind == kHugeInteger) return fit_if(!is_nested && is_huge_integer(json));
    if (type.kind != kScalar) return Fit::kMisfit;
    if (type.scalar.kind == TypeKind::kText) return fit_of_length(count_characters(json), type);
    if (json[0] == 't' || json[0] == 'f') return fit_if(type.scalar.kind == TypeKind::kBoolean);
    return fit_if(json[0] != '[' && json[0] != '{' && fits_number(json, type.scalar, is_nested));
}

}  // namespace

std::string_view envelope_fault(const std::function<bool(std::string_view)>& has) {
    if (has("schema") && has("payload"))
        return "the row is wrapped in a schema, which only a table with Kafka Connect's keys "
               "reads: set value.converter.schemas.enable=false in the connector";
    if (has("op") && has("before") && has("after"))
        return "the value is a change event: it needs a table with a PRIMARY KEY and "
               "format=debezium";
    return {};
}

bool has_submicroseconds(std::string_view interval) {
    // Several fields may have a fraction.
    for (std::size_t point = interval.rfind('.'); point != interval.npos;
         point = interval.rfind('.')) {
        if (second_fraction(interval).size() > 6) return true;
        interval = interval.substr(0, point);
    }
    return false;
}

bool looks_hexadecimal(std::string_view text) {
    return text.size() > 4 && text.size() % 2 == 0 && text.starts_with("\\x") &&
           std::ranges::all_of(text.substr(2), is_hex_digit);
}

Fit fit_of_json(std::string_view json, const ValueType& type) {
    return fit_of_value(json, type, false);
}

Fit fit_of_text(std::string_view text, const ValueType& type) {
    switch (type.kind) {
        case kScalar:
            if (type.scalar.kind != TypeKind::kText) return fit_if(fits_scalar(text, type));
            if (type.is_padded) text = text.substr(0, text.find_last_not_of(' ') + 1);
            return type.length_max ? fit_of_length(count_characters(text), type) : Fit::kFits;
        case kJson:
        case kJsonb:
            return Fit::kFits;
        case kHugeInteger:
            return fit_if(is_huge_integer(text));
        case kTime:
            return fit_if(is_time(text, false) && fits_precision(text, type));
        case kTimeWithZone:
            return fit_if(is_time_with_zone(text) && fits_precision(text, type));
        case kInterval:
            return fit_if(is_interval(text) && fits_precision(text, type) &&
                          !has_submicroseconds(text));
        case kBlob:
            return looks_hexadecimal(text) ? Fit::kAmbiguous : fit_if(is_blob(text));
        case kBits:
            if (text.empty() || text.find_first_not_of("01") != text.npos) return Fit::kMisfit;
            return fit_of_length(text.size(), type);
        case kEnum:
            return fit_if(std::ranges::binary_search(type.labels, text));
        case kVector: {
            JsonCursor cursor(text);
            const std::string_view json = cursor.take_value(1);
            return cursor.is_at_end() ? fit_of_vector(json, type) : Fit::kMisfit;
        }
        case kList:
            return fit_of_array_text(text, type);
        default:
            return Fit::kOpaque;
    }
}

}  // namespace dlog::schema

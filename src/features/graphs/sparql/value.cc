#include "graphs/sparql/value.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>
#include <limits>

#include "base/ascii.h"
#include "base/trim.h"
#include "graphs/sparql/date_time.h"
#include "graphs/sparql/term.h"

namespace dlog::sparql {

namespace {

/// A supported XML Schema datatype, with its value range if it is an integer type.
struct KnownType {
    std::string_view name;
    ValueKind kind = ValueKind::kOther;
    std::int64_t least = std::numeric_limits<std::int64_t>::min();
    std::int64_t most = std::numeric_limits<std::int64_t>::max();
};

constexpr std::array kTypes = {
    KnownType{"integer", ValueKind::kInteger},
    KnownType{"decimal", ValueKind::kDecimal},
    KnownType{"double", ValueKind::kDouble},
    KnownType{"boolean", ValueKind::kBoolean},
    KnownType{"dateTime", ValueKind::kDateTime},
    KnownType{"date", ValueKind::kDate},
    KnownType{"float", ValueKind::kFloat},
    KnownType{"string", ValueKind::kText},
    KnownType{"int", ValueKind::kInteger, INT32_MIN, INT32_MAX},
    KnownType{"long", ValueKind::kInteger},
    KnownType{"short", ValueKind::kInteger, INT16_MIN, INT16_MAX},
    KnownType{"byte", ValueKind::kInteger, INT8_MIN, INT8_MAX},
    KnownType{"nonNegativeInteger", ValueKind::kInteger, 0},
    KnownType{"positiveInteger", ValueKind::kInteger, 1},
    KnownType{"nonPositiveInteger", ValueKind::kInteger, INT64_MIN, 0},
    KnownType{"negativeInteger", ValueKind::kInteger, INT64_MIN, -1},
    KnownType{"unsignedLong", ValueKind::kInteger, 0},
    KnownType{"unsignedInt", ValueKind::kInteger, 0, UINT32_MAX},
    KnownType{"unsignedShort", ValueKind::kInteger, 0, UINT16_MAX},
    KnownType{"unsignedByte", ValueKind::kInteger, 0, UINT8_MAX},
};

const KnownType* find_type(std::string_view datatype) {
    if (!datatype.starts_with(kXsd)) return nullptr;
    const auto* const found =
        std::ranges::find(kTypes, datatype.substr(kXsd.size()), &KnownType::name);
    return found == kTypes.end() ? nullptr : found;
}

bool read_integer(std::string_view text, const KnownType& type, Value& value) {
    if (text.starts_with('+')) text.remove_prefix(1);
    const char* const end = text.data() + text.size();
    const auto read = std::from_chars(text.data(), end, value.integer);
    if (read.ec == std::errc()) {
        return read.ptr == end && value.integer >= type.least && value.integer <= type.most;
    }
    // Integers beyond 64 bits are stored as decimals, within the range of `XsdDecimal`.
    const auto decimal = text.contains('.') ? std::nullopt : XsdDecimal::parse(text);
    if (!decimal) return false;
    value.kind = ValueKind::kDecimal;
    value.decimal = *decimal;
    return type.most == INT64_MAX && (type.least == INT64_MIN || !decimal->is_negative());
}

bool read_double(std::string_view text, double& value) {
    if (text == "INF" || text == "+INF" || text == "-INF") {
        value = text[0] == '-' ? -std::numeric_limits<double>::infinity()
                               : std::numeric_limits<double>::infinity();
        return true;
    }
    if (text == "NaN") {
        value = std::numeric_limits<double>::quiet_NaN();
        return true;
    }
    if (text.find_first_not_of("0123456789+-.eE") != std::string_view::npos) return false;
    if (text.starts_with('+')) text.remove_prefix(1);
    const auto read = std::from_chars(text.data(), text.data() + text.size(), value);
    if (read.ec == std::errc::result_out_of_range) {
        // Underflow becomes 0, and overflow becomes infinity.
        const bool is_small = text.find("e-") != text.npos || text.find("E-") != text.npos;
        value = is_small ? 0 : std::numeric_limits<double>::infinity();
        if (text.starts_with('-')) value = -value;
        return true;
    }
    return read.ec == std::errc() && read.ptr == text.data() + text.size();
}

/// Parses a literal's lexical form into `value`. Returns false if it is invalid for the datatype.
bool understand(std::string_view text, const KnownType& type, Value& value) {
    value.kind = type.kind;
    text = trim(text);
    switch (type.kind) {
        case ValueKind::kText:
            return true;
        case ValueKind::kBoolean:
            value.integer = text == "true" || text == "1" ? 1 : 0;
            return value.integer == 1 || text == "false" || text == "0";
        case ValueKind::kInteger:
            return read_integer(text, type, value);
        case ValueKind::kDecimal:
            if (const auto decimal = XsdDecimal::parse(text)) {
                value.decimal = *decimal;
                return true;
            }
            return false;
        case ValueKind::kFloat:
        case ValueKind::kDouble:
            return read_double(text, value.number);
        default:
            return parse_moment(text, type.kind == ValueKind::kDate).has_value();
    }
}

}  // namespace

Value read_value(std::string_view term) {
    const auto view = view_term(term);
    Value value{.source = term};
    if (!view) return {};
    if (view->kind != TermKind::kLiteral) {
        value.kind = view->kind == TermKind::kIri ? ValueKind::kIri : ValueKind::kBlank;
    } else if (!view->language.empty()) {
        value.kind = ValueKind::kLanguageText;
    } else if (view->datatype.empty()) {
        value.kind = ValueKind::kText;
    } else {
        const KnownType* const type = find_type(view->datatype);
        if (type == nullptr || !understand(view->text, *type, value))
            value.kind = ValueKind::kOther;
    }
    return value;
}

Value typed_value(std::string text, std::string_view datatype) {
    const KnownType* const type = find_type(datatype);
    Value value;
    if (type == nullptr || !understand(text, *type, value)) {
        value.kind = ValueKind::kOther;
    }
    value.text = std::move(text);
    value.tag = datatype;
    return value;
}

Value text_value(std::string text) {
    return {.kind = ValueKind::kText, .text = std::move(text)};
}
Value language_value(std::string text, std::string_view language) {
    return {
        .kind = ValueKind::kLanguageText, .text = std::move(text), .tag = lower_ascii(language)};
}
Value iri_value(std::string iri) {
    return {.kind = ValueKind::kIri, .text = std::move(iri)};
}
Value boolean_value(bool value) {
    return {.kind = ValueKind::kBoolean, .integer = value ? 1 : 0};
}
Value integer_value(std::int64_t value) {
    return {.kind = ValueKind::kInteger, .integer = value};
}
Value decimal_value(XsdDecimal value) {
    return {.kind = ValueKind::kDecimal, .decimal = value};
}
Value double_value(double value, ValueKind kind) {
    if (kind == ValueKind::kFloat) value = static_cast<double>(static_cast<float>(value));
    return {.kind = kind, .number = value};
}

std::string double_text(double value) {
    if (std::isnan(value)) return "NaN";
    if (std::isinf(value)) return value < 0 ? "-INF" : "INF";
    const double size = std::abs(value);
    std::array<char, 64> digits{};
    const bool is_plain = size == 0 || (size >= 1e-6 && size < 1e6);
    const auto written =
        std::to_chars(digits.data(), digits.data() + digits.size(), value,
                      is_plain ? std::chars_format::fixed : std::chars_format::scientific);
    std::string text(digits.data(), written.ptr);
    if (is_plain) return text;
    // 1e+10 is 1.0E10 in XML Schema.
    const std::size_t exponent = text.find('e');
    std::string power = text.substr(exponent + 1);
    text.resize(exponent);
    if (!text.contains('.')) text += ".0";
    if (power.starts_with('+')) power.erase(0, 1);
    const std::size_t sign = power.starts_with('-') ? 1 : 0;
    while (power.size() > sign + 1 && power[sign] == '0') power.erase(sign, 1);
    return text + "E" + power;
}

std::string lexical_text(const Value& value) {
    if (!value.source.empty()) {
        const auto view = view_term(value.source);
        return view->kind == TermKind::kLiteral ? unescaped(view->text) : std::string(view->text);
    }
    if (!value.text.empty()) return value.text;
    switch (value.kind) {
        case ValueKind::kBoolean:
            return value.integer == 0 ? "false" : "true";
        case ValueKind::kInteger:
            return std::to_string(value.integer);
        case ValueKind::kDecimal:
            return value.decimal.text();
        case ValueKind::kFloat: {
            std::array<char, 32> digits{};
            const auto number = static_cast<float>(value.number);
            if (!std::isfinite(number)) return double_text(value.number);
            // Use the shortest representation that round-trips as a float.
            const auto end =
                std::to_chars(digits.data(), digits.data() + digits.size(), number).ptr;
            double short_number = 0;
            std::from_chars(digits.data(), end, short_number);
            return double_text(short_number);
        }
        case ValueKind::kDouble:
            return double_text(value.number);
        default:
            return {};
    }
}

std::string language_of(const Value& value) {
    if (value.kind != ValueKind::kLanguageText) return {};
    return lower_ascii(value.source.empty() ? value.tag : view_term(value.source)->language);
}

std::string datatype_of(const Value& value) {
    if (value.kind == ValueKind::kLanguageText) return std::string(kRdf) + "langString";
    if (!value.source.empty()) {
        const std::string_view datatype = view_term(value.source)->datatype;
        if (!datatype.empty()) return std::string(datatype);
    } else if (!value.tag.empty()) {
        return value.tag;
    }
    const auto* const type = std::ranges::find(kTypes, value.kind, &KnownType::kind);
    return std::string(kXsd) + std::string(type == kTypes.end() ? "string" : type->name);
}

std::string term_of(const Value& value) {
    if (!value.source.empty()) return std::string(value.source);
    if (value.kind == ValueKind::kIri) return iri_term(value.text);
    if (value.kind == ValueKind::kBlank) return "_:" + value.text;
    if (value.kind == ValueKind::kLanguageText) return language_term(value.text, value.tag);
    return typed_term(lexical_text(value), datatype_of(value));
}

double number_of(const Value& value) {
    if (value.kind == ValueKind::kInteger) return static_cast<double>(value.integer);
    return value.kind == ValueKind::kDecimal ? value.decimal.number() : value.number;
}

XsdDecimal decimal_of(const Value& value) {
    return value.kind == ValueKind::kInteger ? XsdDecimal(value.integer) : value.decimal;
}

std::optional<bool> truth_of(const Value& value) {
    switch (value.kind) {
        case ValueKind::kBoolean:
        case ValueKind::kInteger:
            return value.integer != 0;
        case ValueKind::kDecimal:
            return !value.decimal.is_zero();
        case ValueKind::kFloat:
        case ValueKind::kDouble:
            return value.number != 0 && !std::isnan(value.number);
        case ValueKind::kText:
            return !lexical_text(value).empty();
        case ValueKind::kOther: {
            // An ill-typed boolean or number is false.
            const KnownType* const type = find_type(datatype_of(value));
            if (type != nullptr && type->kind >= ValueKind::kBoolean &&
                type->kind <= ValueKind::kDouble) {
                return false;
            }
            return std::nullopt;
        }
        default:
            return std::nullopt;
    }
}

}  // namespace dlog::sparql

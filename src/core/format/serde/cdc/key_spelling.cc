#include "serde/cdc/key_spelling.h"

#include <algorithm>
#include <charconv>
#include <cmath>
#include <utility>

#include "base/ascii.h"
#include "base/json_cursor.h"
#include "base/json_text.h"
#include "base/parse_number.h"
#include "base/result.h"
#include "base/utf8.h"
#include "schema/temporal.h"
#include "serde/cdc/connect_times.h"

namespace dlog::cdc {

namespace {

using schema::KeyKind;
using Spelled = std::optional<std::string>;

constexpr std::string_view kUppercaseUuid = R"("FFFFFFFF")";

bool is_bare_scalar(std::string_view json) {
    if (json == "true" || json == "false") return true;
    JsonCursor cursor(json);
    return !json.empty() && (json[0] == '-' || is_digit(json[0])) &&
           cursor.take_value(0).size() == json.size();
}

bool is_float(const schema::KeyType& type) {
    return type.kind == KeyKind::kReal || type.kind == KeyKind::kDouble;
}

/// Returns the digits after the decimal point.
std::string_view fraction_in(std::string_view text) {
    if (!text.contains('.')) return {};
    text.remove_prefix(text.find('.') + 1);
    return text.substr(0, text.find_first_not_of("0123456789"));
}

std::string zero_fraction(std::size_t digits) {
    return digits == 0 ? "" : '.' + std::string(digits, '0');
}

std::string decimal_pattern(std::string_view text, bool is_bare, const schema::KeyType& type) {
    const std::string_view fraction = fraction_in(text);
    const bool has_scale = type.kind == KeyKind::kDecimal && !type.is_unconstrained();
    if (fraction.ends_with('0') || (has_scale && std::ssize(fraction) == type.scale))
        return '0' + zero_fraction(fraction.size());
    // A double has at least one fractional digit.
    return is_bare && has_scale && !fraction.empty() ? "0.0" : "0";
}

std::string time_pattern(std::string_view text, const schema::KeyType& type) {
    const auto value = schema::parse_temporal(text);
    // Debezium pads only the fraction of a TIMESTAMPTZ, to the column's precision.
    const bool is_padded = type.kind == KeyKind::kTimestampTz;
    if (value && value->infinity != 0 && is_padded) {
        const auto digits = static_cast<std::size_t>(std::clamp(type.modifier.value_or(6), 0, 6));
        return "0000-00-00T00:00:00" + zero_fraction(digits) + 'Z';
    }
    if (!value || schema::key_text(text, type) == text) return {};
    std::string pattern = value->days ? "0000-00-00" : "";
    if (value->days && value->nanos) pattern += text.contains('T') ? 'T' : ' ';
    if (value->nanos) pattern += "00:00:00";
    const std::string_view fraction = fraction_in(text);
    if (fraction.ends_with('0') || (is_padded && text.ends_with('Z')))
        pattern += zero_fraction(fraction.size());
    for (const std::string_view zone : {"Z", "+00", "+0000", "+00:00"})
        if (text.ends_with(zone)) pattern += zone;
    return pattern;
}

/// Returns the pattern of a string, without quotes.
std::string string_pattern(std::string_view text, const schema::KeyType& type) {
    switch (type.kind) {
        case KeyKind::kChar: {
            // A value of the full length does not show whether others are padded. PostgreSQL's are.
            const std::size_t length = count_characters(text);
            const bool is_full = std::cmp_equal(length, type.modifier.value_or(1));
            return std::string(is_full || text.ends_with(' ') ? length : 0, ' ');
        }
        case KeyKind::kUuid:
            return text.find_first_of("ABCDEF") == text.npos ? "" : string_in(kUppercaseUuid);
        case KeyKind::kInterval:
            return text.starts_with('P') ? "P0" : "";
        default:
            if (type.kind >= KeyKind::kDate && type.kind <= KeyKind::kTimestampTz)
                return time_pattern(text, type);
            return type.is_number() && text.contains('.') ? decimal_pattern(text, false, type) : "";
    }
}

/// Writes a string as Jackson does, which escapes the characters that need two UTF-16 units.
std::string jackson_string(std::string_view text) {
    std::string plain;
    append_json_string(plain, text);
    std::string escaped;
    for (std::string_view rest = plain; !rest.empty();) {
        const auto [bytes, code] = take_character(rest);
        if (code < 0x10000 || code == kNoCharacter) {
            escaped += bytes;
            continue;
        }
        append_json_escape(escaped, 0xd800 + ((code - 0x10000) >> 10));
        append_json_escape(escaped, 0xdc00 + (code & 0x3ff));
    }
    return escaped;
}

/// Writes a number as `Double.toString` does since Java 19.
template <class T>
Spelled java_float(std::string_view text) {
    const auto number = parse_as<T>(text);
    if (!number) return std::nullopt;
    if (std::isnan(*number)) return "\"NaN\"";
    if (std::isinf(*number)) return *number > 0 ? "\"Infinity\"" : "\"-Infinity\"";
    const T size = std::abs(*number);
    if (size == 0 || (size >= static_cast<T>(1e-3) && size < static_cast<T>(1e7)))
        return schema::plain_number(text, 1);
    char buffer[32];
    constexpr auto kScientific = std::chars_format::scientific;
    std::string digits(buffer, std::to_chars(buffer, std::end(buffer), *number, kScientific).ptr);
    if (!digits.contains('.'))
        digits.assign(buffer, std::to_chars(buffer, std::end(buffer), *number, kScientific, 1).ptr);
    const std::size_t e = digits.find('e');
    return digits.substr(0, e) + (digits[e + 1] == '-' ? "E-" : "E") +
           std::to_string(parse_prefix<int>(digits.substr(e + 2)));
}

/// Returns the digits of a plain number as Java's `BigInteger.toByteArray` does.
std::string unscaled_bytes(std::string_view plain) {
    unsigned __int128 number = 0;
    for (const char c : plain)
        if (is_digit(c)) number = number * 10 + static_cast<unsigned>(c - '0');
    if (plain.starts_with('-')) number = -number;
    std::string bytes;
    for (int shift = 120; shift >= 0; shift -= 8) bytes += static_cast<char>(number >> shift);
    while (bytes.size() > 1 &&
           static_cast<std::int8_t>(bytes[0]) == static_cast<std::int8_t>(bytes[1]) >> 7)
        bytes.erase(0, 1);
    return bytes;
}

/// Returns a bit string as Debezium does: a little-endian number without leading zeros.
std::string bytes_of_bits(std::string_view bits) {
    bits.remove_prefix(std::min(bits.find('1'), bits.size()));
    std::string bytes((bits.size() + 7) / 8, '\0');
    for (std::size_t i = 0; i < bits.size(); ++i)
        if (bits[bits.size() - 1 - i] == '1') bytes[i / 8] |= static_cast<char>(1 << i % 8);
    return bytes;
}

std::string binary_json(std::string_view bytes, const Encoding& encoding) {
    const std::string text = schema::blob_text(bytes);
    return jackson_string(encoding.is_typed ? text : base64_of_blob(text));
}

Spelled write_decimal(const KeySpelling& spelling, std::string_view text) {
    const auto& [type, encoding, pattern] = spelling;
    if (pattern.starts_with('{')) {
        const Spelled plain = schema::plain_number(text, 0);
        if (!plain) return std::nullopt;
        return "{\"scale\":" + std::to_string(fraction_in(*plain).size()) +
               ",\"value\":" + binary_json(unscaled_bytes(*plain), encoding) + '}';
    }
    const bool is_string = pattern.starts_with('"');
    if (is_string && encoding.strings == Strings::kBase64) {
        const int scale = encoding.scale.value_or(0);
        Spelled plain = schema::plain_number(
            text, static_cast<std::size_t>(std::clamp(scale, 0, kDecimalScaleMax)));
        if (!plain) return std::nullopt;
        for (int i = scale; i < 0 && plain->ends_with('0'); ++i) plain->pop_back();
        return binary_json(unscaled_bytes(*plain), encoding);
    }
    if (!is_string && is_float(type))
        return type.kind == KeyKind::kReal ? java_float<float>(text) : java_float<double>(text);
    const Spelled plain = schema::plain_number(text, fraction_in(pattern).size());
    return plain && is_string ? jackson_string(*plain) : plain;
}

Spelled write_time(const KeySpelling& spelling, std::string_view text) {
    const auto& [type, encoding, pattern] = spelling;
    if (pattern.starts_with('{'))
        return object_of_time(text, encoding.kind, find_member(pattern, "precision"));
    if (!pattern.starts_with('"')) return count_of_time(text, encoding);
    const Spelled string = string_of_time(text, encoding.kind, string_in(pattern));
    return string ? Spelled(jackson_string(*string)) : std::nullopt;
}

KeySpelling element_spelling(const KeySpelling& array) {
    const auto first = JsonChildren(array.pattern).next();
    return {array.type.element(), array.encoding, std::string(first ? first->value : "")};
}

Result<std::string> read_array(const KeySpelling& element, std::string_view json) {
    if (!json.starts_with('[')) return std::unexpected("it is not an array");
    schema::ArrayElements texts;
    for (JsonChildren values(json); const auto value = values.next();) {
        auto& text = texts.emplace_back();
        if (value->value == "null") continue;
        DLOG_TRY_ASSIGN(text, element.read(value->value));
    }
    return schema::join_array(texts);
}

Spelled write_array(const KeySpelling& element, std::string_view text) {
    const auto texts = schema::split_array(text);
    if (!texts) return std::nullopt;
    std::string json = "[";
    for (const auto& one : *texts) {
        const Spelled value = one ? element.write(*one) : "null";
        if (!value) return std::nullopt;
        json.append(json.size() > 1 ? "," : "").append(*value);
    }
    return json + ']';
}

}  // namespace

std::string KeySpelling::pattern_of(std::string_view json, const schema::KeyType& type) {
    if (type.is_array && json.starts_with('[')) {
        for (JsonChildren elements(json); const auto element = elements.next();)
            if (element->value != "null")
                return '[' + pattern_of(element->value, type.element()) + ']';
        return "[]";
    }
    if (json.starts_with('{')) {
        const auto precision = parse_as<int>(find_member(json, "precision"));
        return precision ? "{\"precision\":" + std::to_string(*precision) + '}' : "{}";
    }
    if (is_bare_scalar(json))
        return type.kind == KeyKind::kDecimal ? decimal_pattern(json, true, type) : "0";
    if (!json.starts_with('"')) return "null";
    const std::string text = string_in(json);
    if (is_float(type) && (text == "NaN" || text.ends_with("Infinity"))) return "0";
    return '"' + string_pattern(text, type) + '"';
}

std::string KeySpelling::find_fault() const {
    if (type.is_array && pattern == "[]")
        return "an array without a value does not show how its elements are spelled: set "
               "key.format";
    if (type.is_array && !type.is_nested && pattern.starts_with('['))
        return element_spelling(*this).find_fault();
    const Kind kind = encoding.kind;
    const bool is_string = pattern.starts_with('"');
    const bool is_bare = is_bare_scalar(pattern);
    const bool is_object =
        pattern.starts_with('{') && (kind == Kind::kDecimal || is_temporal(kind));
    if ((!is_string && !is_bare && !is_object) || type.is_array || type.kind == KeyKind::kStruct)
        return "its type is not supported in a key";
    if (is_bare && kind == Kind::kInterval)
        return "a count loses its months and days: set interval.handling.mode=string";
    if (is_bare && is_temporal(kind) && kind != Kind::kDate && !encoding.scale)
        return "its unit is unknown: embed the key's schema, or set debezium.time.unit";
    if (is_string && kind == Kind::kDecimal && encoding.strings == Strings::kUnknown)
        return "it may be a base64 decimal: embed the key's schema, or set debezium.decimals";
    return {};
}

Result<std::string> KeySpelling::read(std::string_view json) const {
    if (json.empty() || json == "null") return std::unexpected("it is null");
    if (type.is_array) return read_array(element_spelling(*this), json);
    std::string text;
    if (encoding.kind == Kind::kJson)
        text = json;
    else
        DLOG_TRY(append_sql_value(text, json, encoding));
    if (text.starts_with('"')) text = string_in(text);
    // This text is canonical already, and `key_text` could take it for hexadecimal.
    if (type.kind == KeyKind::kBytes && encoding.kind == Kind::kBytes) return text;
    if (pattern.starts_with("\" ")) text.erase(text.find_last_not_of(' ') + 1);
    auto canonical = schema::key_text(text, type);
    if (!canonical) return std::unexpected("its type cannot hold the value exactly");
    return *std::move(canonical);
}

std::optional<std::string> KeySpelling::write(std::string_view text) const {
    if (type.is_array) return write_array(element_spelling(*this), text);
    if (is_temporal(encoding.kind)) return write_time(*this, text);
    if (encoding.kind == Kind::kDecimal) return write_decimal(*this, text);
    const bool is_bits = encoding.kind == Kind::kBits;
    if (!pattern.starts_with('"')) {
        if (is_bits) return text == "1" ? "true" : "false";
        return is_bare_scalar(text) ? Spelled(text) : std::nullopt;
    }
    if (is_bits && (encoding.is_typed || encoding.strings != Strings::kText))
        return binary_json(bytes_of_bits(text), encoding);
    if (encoding.kind == Kind::kBytes) return binary_json(schema::bytes_of_blob(text), encoding);
    if (pattern == kUppercaseUuid) return jackson_string(upper_ascii(text));
    if (!pattern.starts_with("\" ")) return jackson_string(text);
    const std::size_t length = pattern.size() - 2;
    return jackson_string(
        std::string(text).append(length - std::min(count_characters(text), length), ' '));
}

}  // namespace dlog::cdc

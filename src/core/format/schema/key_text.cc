#include "schema/key_text.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "base/ascii.h"
#include "base/assert.h"
#include "base/calendar.h"
#include "base/decimal.h"
#include "base/hex.h"
#include "base/json_cursor.h"
#include "base/json_tree.h"
#include "base/parse_number.h"
#include "base/row_key.h"
#include "base/text.h"
#include "base/trim.h"
#include "schema/column_type.h"
#include "schema/temporal.h"
#include "schema/written_text.h"

namespace dlog::schema {

namespace {

using KeyText = std::optional<std::string>;

struct NamedKeyKind {
    std::string_view name;  ///< without modifiers
    KeyKind kind;
    int scale = 0;
};

constexpr NamedKeyKind kKeyKinds[] = {
    {"char", KeyKind::kChar},
    {"character", KeyKind::kChar},
    {"bpchar", KeyKind::kChar},
    {"time", KeyKind::kTime, 6},
    {"time without time zone", KeyKind::kTime, 6},
    {"time_ns", KeyKind::kTime, 9},
    {"timetz", KeyKind::kTimeTz, 6},
    {"time with time zone", KeyKind::kTimeTz, 6},
    {"date", KeyKind::kDate},
    {"datetime", KeyKind::kTimestamp, 6},
    {"timestamp", KeyKind::kTimestamp, 6},
    {"timestamp without time zone", KeyKind::kTimestamp, 6},
    {"timestamp_s", KeyKind::kTimestamp, 0},
    {"timestamp_ms", KeyKind::kTimestamp, 3},
    {"timestamp_us", KeyKind::kTimestamp, 6},
    {"timestamp_ns", KeyKind::kTimestamp, 9},
    {"timestamptz", KeyKind::kTimestampTz, 6},
    {"timestamp with time zone", KeyKind::kTimestampTz, 6},
    {"interval", KeyKind::kInterval},
    {"uuid", KeyKind::kUuid},
    {"bytea", KeyKind::kBytes},
    {"blob", KeyKind::kBytes},
    {"binary", KeyKind::kBytes},
    {"varbinary", KeyKind::kBytes},
    {"bit", KeyKind::kBit},
    {"varbit", KeyKind::kVarbit},
    {"bit varying", KeyKind::kVarbit},
    {"json", KeyKind::kJson},
    {"jsonb", KeyKind::kJsonb},
    {"struct", KeyKind::kStruct},
    {"row", KeyKind::kStruct},
    {"map", KeyKind::kStruct},
};

KeyType numeric_key_type(std::string_view sql_type) {
    if (sql_type == "hugeint" || sql_type == "uhugeint") sql_type = "decimal(38,0)";
    const auto type = parse_type(sql_type == "oid" ? "bigint" : sql_type);
    switch (type ? type->kind : TypeKind::kText) {
        case TypeKind::kBoolean:
            return {.kind = KeyKind::kBoolean};
        case TypeKind::kInteger:
            return {.kind = KeyKind::kInteger, .least = type->least, .greatest = type->greatest};
        case TypeKind::kFloat:
            return {.kind = type->name == "FLOAT" ? KeyKind::kReal : KeyKind::kDouble};
        case TypeKind::kDecimal:
            return {.kind = KeyKind::kDecimal, .modifier = type->width, .scale = type->scale};
        default:
            return {};
    }
}

std::string_view without_plus(std::string_view number) {
    return number.substr(number.starts_with('+') && !number.starts_with("+-") ? 1 : 0);
}

KeyText boolean_key(std::string_view text) {
    const std::string word = lower_ascii(text);
    for (const std::string_view yes : {"true", "t", "yes", "y", "on", "1"})
        if (word == yes) return "true";
    for (const std::string_view no : {"false", "f", "no", "n", "off", "0"})
        if (word == no) return "false";
    return std::nullopt;
}

KeyText integer_key(std::string_view text, const KeyType& type) {
    if (const auto number = parse_as<std::int64_t>(text)) {
        const bool fits = *number >= type.least && std::cmp_less_equal(*number, type.greatest);
        return fits ? KeyText(std::to_string(*number)) : std::nullopt;
    }
    const KeyText plain = plain_number(text, 0);
    if (plain && parse_as<std::int64_t>(*plain)) return integer_key(*plain, type);
    const auto large = parse_as<std::uint64_t>(plain.value_or(""));
    return large && *large <= type.greatest ? plain : std::nullopt;
}

KeyText decimal_key(std::string_view text, const KeyType& type) {
    DLOG_ASSERT(type.modifier >= type.scale, type.scale);
    const auto scale = static_cast<std::size_t>(type.scale);
    KeyText plain = plain_number(text, scale);
    if (!plain) return std::nullopt;
    const std::size_t sign = plain->starts_with('-') ? 1 : 0;
    const std::size_t point = std::min(plain->find('.'), plain->size());
    const std::size_t whole_digits = (*plain)[sign] == '0' ? 0 : point - sign;
    if (plain->size() - point > scale + 1 ||
        std::cmp_greater(whole_digits, *type.modifier - type.scale))
        return std::nullopt;
    if (type.modifier == type.scale) plain->erase(sign, 1);
    return plain;
}

template <class T>
KeyText float_key(std::string_view text) {
    const auto number = parse_as<T>(without_plus(text));
    if (!number) return std::nullopt;
    // Equal values have one key, whatever the sign of their zero or NaN.
    if (*number != *number) return "nan";
    return written_float(*number == 0 ? T{0} : *number);
}

KeyText temporal_key(std::string_view text, const KeyType& type) {
    constexpr std::int64_t kDayMin = days_of({-290'308, 12, 22});
    constexpr std::int64_t kDayMax = days_of({294'247, 1, 9});
    using enum KeyKind;
    auto value = parse_temporal(text);
    if (!value) return std::nullopt;
    const bool is_time = type.kind == kTime || type.kind == kTimeTz;
    const bool has_zone = type.kind == kTimeTz || type.kind == kTimestampTz;
    if (value->infinity != 0) return is_time ? std::nullopt : KeyText(temporal_text(*value));
    if (is_time == value->days.has_value() || (!has_zone && value->offset_s.value_or(0) != 0) ||
        std::ssize(fraction_text(value->nanos.value_or(0))) > type.scale + 1)
        return std::nullopt;
    if (type.kind == kDate) {
        if (value->nanos.value_or(0) != 0 || std::abs(*value->days) >= INT32_MAX)
            return std::nullopt;
        value->nanos.reset();
    } else if (!is_time) {
        value = in_utc(*value);
        if (value->days < kDayMin || value->days > kDayMax) return std::nullopt;
    }
    value->offset_s = has_zone ? std::optional(value->offset_s.value_or(0)) : std::nullopt;
    return temporal_text(*value);
}

/// SQL compares intervals as if a month had 30 days, and a day 24 hours.
KeyText interval_key(std::string_view text) {
    constexpr std::int64_t kDayMicros = kDayNanos / 1000;
    const auto interval = parse_interval(text);
    if (!interval) return std::nullopt;
    const __int128 micros =
        __int128{interval->months * 30 + interval->days} * kDayMicros + interval->micros;
    const auto days = static_cast<std::int64_t>(micros / kDayMicros);
    if (!std::in_range<std::int32_t>(days / 30)) return std::nullopt;
    return interval_text({days / 30, days % 30, static_cast<std::int64_t>(micros % kDayMicros)});
}

KeyText uuid_key(std::string_view text) {
    if (text.starts_with('{') && text.ends_with('}')) text = text.substr(1, text.size() - 2);
    std::string digits = lower_ascii(text);
    std::erase(digits, '-');
    if (digits.size() != 32 || !std::ranges::all_of(digits, is_hex_digit)) return std::nullopt;
    for (const std::size_t position : {20U, 16U, 12U, 8U}) digits.insert(position, 1, '-');
    return digits;
}

std::string bytes_key(std::string_view text) {
    if (!text.starts_with("\\x") || text.size() % 2 != 0 ||
        !std::ranges::all_of(text.substr(2), is_hex_digit))
        return blob_text(bytes_of_blob(text));
    std::string bytes;
    for (std::size_t at = 2; at < text.size(); at += 2)
        bytes += static_cast<char>(hex_value(text[at]) * 16 + hex_value(text[at + 1]));
    return blob_text(bytes);
}

/// Appends PostgreSQL's text of a JSONB value, without trailing zeros in its numbers. It is
/// recursive, and the parser has limited the depth.
bool append_jsonb_key(std::string& to, const JsonValue& json) {
    using enum JsonValue::Kind;
    if (json.is(kNumber)) {
        const KeyText number = plain_number(json.text, 0);
        to += number.value_or("");
        return number.has_value();
    }
    if (!json.is(kArray) && !json.is(kObject)) {
        append_json(to, json);
        return true;
    }
    std::vector<const JsonValue*> children;
    for (const JsonValue& child : json.children) children.push_back(&child);
    // The parser has sorted the names bytewise.
    std::ranges::stable_sort(children, {}, [](const JsonValue* one) { return one->name.size(); });
    to += json.is(kObject) ? '{' : '[';
    for (const JsonValue* const child : children) {
        if (child != children.front()) to += ", ";
        if (json.is(kObject)) {
            append_json_string(to, child->name);
            to += ": ";
        }
        if (!append_jsonb_key(to, *child)) return false;
    }
    to += json.is(kObject) ? '}' : ']';
    return true;
}

KeyText jsonb_key(std::string_view text) {
    const auto json =
        parse_json(text, {.duplicates = JsonOptions::Duplicates::kKeepLast, .values_max = 100'000});
    std::string key;
    return json && append_jsonb_key(key, *json) ? KeyText(std::move(key)) : std::nullopt;
}

/// The characters that DuckDB quotes in an element.
constexpr std::string_view kArraySigns = "\"'(),:=[]{}";
constexpr std::string_view kArraySpaces = " \t\n\v\f\r";

/// Removes a quoted element from the start of the text.
KeyText take_quoted_element(std::string_view& text) {
    std::string element;
    for (std::size_t at = 1; at < text.size(); ++at) {
        if (text[at] == text[0]) {
            text.remove_prefix(at + 1);
            return element;
        }
        if (text[at] == '\\' && at + 1 < text.size()) ++at;
        element += text[at];
    }
    return std::nullopt;
}

KeyText array_key(std::string_view text, const KeyType& type) {
    auto elements = split_array(text);
    if (!elements) return std::nullopt;
    for (KeyText& element : *elements) {
        if (!element) continue;
        element = type.kind == KeyKind::kBytes ? blob_text(bytes_of_blob(*element))
                                               : key_text(*element, type.element());
        if (!element) return std::nullopt;
    }
    return join_array(*elements);
}

std::expected<std::string, std::string> encode_columns(std::string_view key,
                                                       std::span<const Column> columns,
                                                       KeyText (*encode)(std::string_view,
                                                                         const KeyType&)) {
    const auto count = std::ranges::count(columns, true, &Column::is_key);
    if (count == 0) return std::string(key);
    auto texts = split_key(key, static_cast<std::size_t>(count));
    if (!texts)
        return std::unexpected("the key is not a JSON array of length " + std::to_string(count));
    std::vector<KeyType> types;
    for (const Column& column : columns) {
        if (!column.is_key) continue;
        std::string& text = (*texts)[types.size()];
        KeyText canonical = encode(text, types.emplace_back(key_type_of(column.type)));
        if (!canonical)
            return std::unexpected(column.name + ": the key is not a valid " + column.type);
        text = *std::move(canonical);
    }
    return join_key(*texts, types);
}

}  // namespace

KeyType key_type_of(std::string_view sql_type) {
    std::string_view element = trim(sql_type);
    int dimensions = 0;
    for (; element.ends_with(']') && element.contains('['); ++dimensions)
        element = trim(element.substr(0, element.rfind('[')));
    const std::string declared = lower_ascii(element);
    std::string name = declared;
    std::optional<int> modifier;
    if (const std::size_t open = name.find('('), close = name.rfind(')');
        open < close && close != name.npos) {
        modifier = parse_as<std::uint32_t>(trim(name.substr(open + 1, close - open - 1)));
        name = std::string(trim(name.substr(0, open))) + name.substr(close + 1);
    }
    const auto* const named = std::ranges::find(kKeyKinds, name, &NamedKeyKind::name);
    KeyType type = named == std::end(kKeyKinds)
                       ? numeric_key_type(declared)
                       : KeyType{.kind = named->kind, .modifier = modifier, .scale = named->scale};
    type.is_array = dimensions > 0;
    type.is_nested = dimensions > 1 || (type.is_array && type.kind == KeyKind::kStruct);
    return type;
}

bool have_same_keys(std::string_view first_type, std::string_view second_type) {
    const auto form = [](const KeyType& type) {
        // DuckDB prints 0.5 as .5 if the type has no whole digits.
        return std::tuple(type.kind == KeyKind::kInteger ? KeyKind::kDecimal : type.kind,
                          type.is_array, type.scale,
                          type.kind == KeyKind::kDecimal && type.modifier == type.scale);
    };
    const KeyType first = key_type_of(first_type);
    return first.kind != KeyKind::kStruct && form(first) == form(key_type_of(second_type));
}

std::optional<std::string> key_text(std::string_view text, const KeyType& type) {
    const auto unchanged_if = [&](bool is_valid) {
        return is_valid ? KeyText(text) : std::nullopt;
    };
    if (type.kind == KeyKind::kBytes && !type.is_array) return bytes_key(text);
    if (!is_utf8(text)) return std::nullopt;
    if (type.is_nested) return unchanged_if(text.starts_with('['));
    if (type.is_array) return array_key(text, type);
    switch (type.kind) {
        case KeyKind::kChar:
            return KeyText(text.substr(0, text.find_last_not_of(' ') + 1));
        case KeyKind::kBoolean:
            return boolean_key(trim(text));
        case KeyKind::kInteger:
            return integer_key(trim(text), type);
        case KeyKind::kDecimal:
            return decimal_key(trim(text), type);
        case KeyKind::kReal:
            return float_key<float>(trim(text));
        case KeyKind::kDouble:
            return float_key<double>(trim(text));
        case KeyKind::kDate:
        case KeyKind::kTime:
        case KeyKind::kTimeTz:
        case KeyKind::kTimestamp:
        case KeyKind::kTimestampTz:
            return temporal_key(text, type);
        case KeyKind::kInterval:
            return interval_key(text);
        case KeyKind::kUuid:
            return uuid_key(trim(text));
        case KeyKind::kBit:
        case KeyKind::kVarbit:
            return unchanged_if(!text.empty() && text.find_first_not_of("01") == text.npos);
        case KeyKind::kJson:
            return unchanged_if(is_json_text(text));
        case KeyKind::kJsonb:
            return jsonb_key(text);
        case KeyKind::kStruct:
            return unchanged_if(text.starts_with('{'));
        default:
            return KeyText(text);
    }
}

std::string join_key(std::span<const std::string> texts, std::span<const KeyType> types) {
    DLOG_ASSERT(!texts.empty() && texts.size() == types.size(), texts.size(), types.size());
    if (texts.size() == 1) return texts[0];
    std::string key;
    for (std::size_t i = 0; i < texts.size(); ++i)
        append_key_column(key, texts[i], types[i].is_number());
    return key + ']';
}

std::optional<std::vector<std::string>> split_key(std::string_view key, std::size_t column_count) {
    if (column_count == 1) return std::vector{std::string(key)};
    if (!key.starts_with('[') || !is_json_text(key)) return std::nullopt;
    std::vector<std::string> texts;
    for (JsonChildren parts(key); const auto part = parts.next();) {
        if (part->value == "null" || texts.size() == column_count) return std::nullopt;
        texts.push_back(part->value.starts_with('"') ? string_in(part->value)
                                                     : std::string(part->value));
    }
    return texts.size() == column_count ? std::optional(std::move(texts)) : std::nullopt;
}

std::string join_array(std::span<const std::optional<std::string>> elements) {
    std::string text = "[";
    for (const KeyText& element : elements) {
        if (&element != elements.data()) text += ", ";
        if (!element || (!element->empty() && trim(*element, kArraySpaces) == *element &&
                         element->find_first_of(kArraySigns) == text.npos &&
                         !equal_ignoring_case(*element, "null"))) {
            text += element.value_or("NULL");
            continue;
        }
        text += '\'';
        for (const char c : *element) text.append(c == '\'' || c == '\\' ? "\\" : "").push_back(c);
        text += '\'';
    }
    return text + ']';
}

std::optional<ArrayElements> split_array(std::string_view text) {
    text = trim(text, kArraySpaces);
    if (!text.starts_with('[') || !text.ends_with(']')) return std::nullopt;
    text = trim(text.substr(1, text.size() - 2), kArraySpaces);
    ArrayElements elements;
    for (bool has_more = !text.empty(); has_more;) {
        if (text.starts_with('\'') || text.starts_with('"')) {
            if (!elements.emplace_back(take_quoted_element(text))) return std::nullopt;
        } else {
            const std::string_view word =
                trim(text.substr(0, text.find_first_of(",\"'[]{}")), kArraySpaces);
            if (word.empty()) return std::nullopt;
            elements.push_back(equal_ignoring_case(word, "null") ? KeyText() : KeyText(word));
            text.remove_prefix(word.size());
        }
        text = trim(text, kArraySpaces);
        has_more = text.starts_with(',');
        if (has_more) text = trim(text.substr(1), kArraySpaces);
    }
    return text.empty() ? std::optional(std::move(elements)) : std::nullopt;
}

std::expected<std::string, std::string> encode_key(std::string_view key,
                                                   std::span<const Column> columns) {
    return encode_columns(key, columns, key_text);
}

bool is_encoded_key(std::string_view key, std::span<const Column> columns) {
    const auto encode = [](std::string_view text, const KeyType& type) {
        return type.kind == KeyKind::kBytes && !type.is_array
                   ? KeyText(blob_text(bytes_of_blob(text)))
                   : key_text(text, type);
    };
    return encode_columns(key, columns, encode) == key;
}

std::optional<std::string> plain_number(std::string_view text, std::size_t scale_min) {
    auto number = parse_exact_decimal(without_plus(text));
    if (!number) return std::nullopt;
    for (; number->scale > 0 && number->units % 10 == 0; --number->scale) number->units /= 10;
    std::string plain = decimal_text(*number);
    const auto scale = static_cast<std::size_t>(number->scale);
    if (scale < scale_min) plain.append(scale == 0 ? "." : "").append(scale_min - scale, '0');
    return plain;
}

std::string blob_text(std::string_view bytes) {
    std::string text;
    for (const char c : bytes) {
        const auto byte = static_cast<std::uint8_t>(c);
        if (byte >= ' ' && byte <= '~' && c != '\\' && c != '\'' && c != '"')
            text += c;
        else
            text += "\\x" + upper_ascii(hex(byte, 2));
    }
    return text;
}

std::string bytes_of_blob(std::string_view text) {
    std::string bytes;
    while (!text.empty()) {
        const auto escaped = text.starts_with("\\x") && text.size() >= 4
                                 ? parse_as<std::uint8_t>(text.substr(2, 2), 16)
                                 : std::nullopt;
        bytes += escaped ? static_cast<char>(*escaped) : text[0];
        text.remove_prefix(escaped ? 4 : 1);
    }
    return bytes;
}

}  // namespace dlog::schema

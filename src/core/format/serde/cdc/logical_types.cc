#include "serde/cdc/logical_types.h"

#include <algorithm>

#include "base/bytes.h"
#include "base/json_cursor.h"
#include "base/json_text.h"
#include "base/parse_number.h"
#include "base/result.h"
#include "base/trim.h"
#include "crypto/digest/base64.h"
#include "schema/key_text.h"
#include "serde/cdc/connect_times.h"

namespace dlog::cdc {

namespace {

__extension__ using Unscaled = unsigned __int128;

constexpr int kArrayDepthMax = 6;  // PostgreSQL's limit
/// An empty string stands for this many zeros.
constexpr int kBitsMax = 1024;

struct NamedEncoding {
    std::string_view name;
    Encoding encoding;
};

constexpr NamedEncoding kLogicalTypes[] = {
    {"org.apache.kafka.connect.data.Decimal", {Kind::kDecimal, {}, Strings::kBase64}},
    {"org.apache.kafka.connect.data.Date", {Kind::kDate}},
    {"org.apache.kafka.connect.data.Time", {Kind::kTime, 3}},
    {"org.apache.kafka.connect.data.Timestamp", {Kind::kTimestamp, 3}},
    {"io.debezium.data.VariableScaleDecimal", {Kind::kDecimal}},
    {"io.debezium.time.Date", {Kind::kDate}},
    {"io.debezium.time.Time", {Kind::kTime, 3}},
    {"io.debezium.time.MicroTime", {Kind::kTime, 6}},
    {"io.debezium.time.NanoTime", {Kind::kTime, 9}},
    {"io.debezium.time.Timestamp", {Kind::kTimestamp, 3}},
    {"io.debezium.time.MicroTimestamp", {Kind::kTimestamp, 6}},
    {"io.debezium.time.NanoTimestamp", {Kind::kTimestamp, 9}},
};

Result<std::string> bytes_in(std::string_view quoted, Strings strings) {
    if (strings == Strings::kText) return schema::bytes_of_blob(string_in(quoted));
    const auto bytes = digest::from_base64(string_in(quoted));
    if (!bytes || strings != Strings::kBase64)
        return std::unexpected("the value is not base64: set binary.handling.mode=bytes");
    return std::string(as_text(*bytes));
}

/// Debezium sends one bit as a boolean, and more as a little-endian number.
Result<std::string> bits_text(std::string_view json, const Encoding& encoding) {
    if (json == "true" || json == "false") return json == "true" ? "1" : "0";
    const std::string text = string_in(json);
    const bool is_binary = encoding.is_typed || encoding.strings == Strings::kBase64;
    if (!text.empty() && text.find_first_not_of("01") == text.npos &&
        (encoding.scale ? std::ssize(text) == *encoding.scale : !is_binary))
        return text;
    if (!encoding.scale)
        return std::unexpected(
            "Debezium drops the leading zeros of a bit string: declare the column as BIT(n), with "
            "at most 1024 bits, or as BYTEA");
    DLOG_TRY_ASSIGN(const std::string bytes,
                    bytes_in(json, encoding.is_typed ? Strings::kText : Strings::kBase64));
    std::string bits(static_cast<std::size_t>(*encoding.scale), '0');
    for (std::size_t i = 0; i < 8 * bytes.size(); ++i) {
        if ((bytes[i / 8] >> i % 8 & 1) == 0) continue;
        if (i >= bits.size()) return std::unexpected("the value has more bits than the column");
        bits[bits.size() - 1 - i] = '1';
    }
    return bits;
}

/// `bytes` is a big-endian integer in two's complement.
Result<std::string> decimal_text(std::string_view bytes, std::optional<int> scale) {
    if (!scale || *scale < -kDecimalScaleMax || *scale > kDecimalScaleMax)
        return std::unexpected(
            "the decimal's scale is unknown: declare the column as NUMERIC(p, s)");
    if (bytes.empty() || bytes.size() > sizeof(Unscaled))
        return std::unexpected("a decimal must have 1 to 38 digits");
    const bool is_negative = static_cast<std::int8_t>(bytes[0]) < 0;
    Unscaled number = is_negative ? ~Unscaled{0} : 0;
    for (const char byte : bytes) number = number << 8 | static_cast<std::uint8_t>(byte);
    if (is_negative) number = -number;
    std::string text(number == 0 ? 0 : static_cast<std::size_t>(std::max(-*scale, 0)), '0');
    for (int place = 0; number > 0 || place <= std::max(*scale, 0); ++place, number /= 10) {
        if (place > 0 && place == *scale) text += '.';
        text += static_cast<char>('0' + static_cast<int>(number % 10));
    }
    if (is_negative) text += '-';
    std::ranges::reverse(text);
    return text;
}

Result<std::string> decimal_json(std::string_view json, const Encoding& encoding) {
    if (json.starts_with('{')) {  // io.debezium.data.VariableScaleDecimal
        const Strings strings = encoding.is_typed ? Strings::kText : Strings::kBase64;
        DLOG_TRY_ASSIGN(const std::string bytes, bytes_in(find_member(json, "value"), strings));
        return decimal_text(bytes, parse_as<int>(find_member(json, "scale")));
    }
    if (!json.starts_with('"') || encoding.strings == Strings::kText || json == "\"Infinity\"")
        return std::string(json);
    const auto bytes = digest::from_base64(string_in(json));
    if (!bytes) return std::string(json);
    if (encoding.strings == Strings::kBase64) return decimal_text(as_text(*bytes), encoding.scale);
    return std::unexpected(std::string(json.substr(0, 60)) +
                           " may be a base64 decimal: embed the schema, or set debezium.decimals");
}

Result<void> append_converted(std::string& to, std::string_view json, const Encoding& encoding) {
    const bool is_string = json.starts_with('"');
    Result<std::string> text;
    if (encoding.kind == Kind::kDecimal) {
        DLOG_TRY_ASSIGN(const std::string number, decimal_json(json, encoding));
        to += number;
        return {};
    }
    if (is_temporal(encoding.kind)) {
        text = text_of_time(json, encoding);
    } else if (encoding.kind == Kind::kBits) {
        text = bits_text(json, encoding);
    } else if (encoding.kind == Kind::kBytes && is_string) {
        DLOG_TRY_ASSIGN(const std::string bytes, bytes_in(json, encoding.strings));
        text = schema::blob_text(bytes);
    } else if (encoding.kind == Kind::kJson && is_string) {
        const std::string document = string_in(json);
        const std::string_view trimmed = trim(document, " \t\r\n");
        if (trimmed.empty() || json_value_size(trimmed) != trimmed.size())
            return std::unexpected("the string does not hold one JSON document");
        to += trimmed;
        return {};
    } else {
        to += json;
        return {};
    }
    if (!text) return std::unexpected(std::move(text).error());
    append_json_string(to, *text);
    return {};
}

Result<void> append_nested(std::string& to, std::string_view json, const Encoding& encoding,
                           std::size_t bytes_max, int depth) {
    if (to.size() > bytes_max)
        return std::unexpected("the row grows too much when it is converted");
    const bool is_array = json.starts_with('[');
    if (json == "null" || encoding.kind <= Kind::kInteger ||
        (is_array && depth == kArrayDepthMax)) {
        to += json;
        return {};
    }
    if (!is_array) return append_converted(to, json, encoding);
    to += '[';
    for (JsonChildren elements(json); const auto element = elements.next();) {
        if (to.back() != '[') to += ',';
        DLOG_TRY(append_nested(to, element->value, encoding, bytes_max, depth + 1));
    }
    to += ']';
    return {};
}

}  // namespace

std::string_view find_member(std::string_view object, std::string_view name) {
    for (JsonChildren members(object); const auto member = members.next();)
        if (member->key.size() == name.size() + 2 && member->key.substr(1, name.size()) == name)
            return member->value;
    return {};
}

Encoding encoding_of_type(std::string_view sql_type) {
    using schema::KeyKind;
    const schema::KeyType type = schema::key_type_of(sql_type);
    switch (type.kind) {
        case KeyKind::kBoolean:
            return {Kind::kBoolean};
        case KeyKind::kInteger:
            return {Kind::kInteger};
        case KeyKind::kReal:
        case KeyKind::kDouble:
            return {Kind::kDecimal};
        case KeyKind::kDecimal:
            if (type.is_unconstrained()) return {Kind::kDecimal};
            return {Kind::kDecimal, type.scale};
        case KeyKind::kDate:
            return {Kind::kDate};
        case KeyKind::kTime:
            return {Kind::kTime};
        case KeyKind::kTimeTz:
            return {Kind::kTimeTz};
        case KeyKind::kTimestamp:
            return {Kind::kTimestamp};
        case KeyKind::kTimestampTz:
            return {Kind::kTimestampTz};
        case KeyKind::kInterval:
            return {Kind::kInterval};
        case KeyKind::kBytes:
            return {Kind::kBytes};
        case KeyKind::kBit:
            if (type.modifier > 0 && type.modifier <= kBitsMax) return {Kind::kBits, type.modifier};
            return {Kind::kBits};
        case KeyKind::kVarbit:
            return {Kind::kBits};
        case KeyKind::kJsonb:
            // The elements of a JSONB array are strings that hold documents in DLog too.
            return {type.is_array ? Kind::kOther : Kind::kJson};
        case KeyKind::kJson:
            return {Kind::kJson};
        default:
            return {};
    }
}

std::string_view schema_of_elements(std::string_view schema) {
    for (int depth = 0; depth < kArrayDepthMax && find_member(schema, "type") == "\"array\"";
         ++depth)
        schema = find_member(schema, "items");
    return schema;
}

Encoding encoding_of_schema(std::string_view schema) {
    schema = schema_of_elements(schema);
    const std::string name = string_in(find_member(schema, "name"));
    const auto known = std::ranges::find(kLogicalTypes, name, &NamedEncoding::name);
    if (known == std::end(kLogicalTypes))
        return find_member(schema, "type") == "\"bytes\""
                   ? Encoding{Kind::kBytes, {}, Strings::kBase64}
                   : Encoding{};
    Encoding encoding = known->encoding;
    if (encoding.kind == Kind::kDecimal)
        encoding.scale =
            parse_as<int>(string_in(find_member(find_member(schema, "parameters"), "scale")));
    return encoding;
}

std::vector<std::pair<std::string, std::string_view>> fields_of_schema(std::string_view schema) {
    std::vector<std::pair<std::string, std::string_view>> fields;
    for (JsonChildren all(find_member(schema, "fields")); const auto field = all.next();)
        fields.emplace_back(string_in(find_member(field->value, "field")), field->value);
    return fields;
}

Encoding choose_encoding(const Encoding& column, const std::optional<Encoding>& stated,
                         const Assumptions& assumptions) {
    if (stated && is_temporal(stated->kind)) {
        if (column.kind == Kind::kInteger) return column;
        const bool is_zoned = stated->kind == Kind::kTimestamp && column.kind == Kind::kTimestampTz;
        return {is_zoned ? column.kind : stated->kind, stated->scale};
    }
    if (column.kind == Kind::kBits) {
        const Strings strings = !stated                        ? Strings::kUnknown
                                : stated->kind == Kind::kBytes ? Strings::kBase64
                                                               : Strings::kText;
        return {column.kind, column.scale, strings, assumptions.is_typed};
    }
    if (stated && stated->kind != Kind::kOther) return *stated;
    if (is_temporal(column.kind)) return {column.kind, assumptions.time_scale};
    if (assumptions.is_typed) return {column.kind, {}, Strings::kText, true};
    if (column.kind == Kind::kBytes)
        return {column.kind, {}, stated ? Strings::kUnknown : Strings::kBase64};
    const Strings strings = stated ? Strings::kText : assumptions.decimals;
    // An integer column may hold a source's NUMERIC(p, 0).
    if (column.kind == Kind::kInteger && strings != Strings::kText)
        return {Kind::kDecimal, 0, strings};
    return {column.kind, column.scale, strings};
}

Result<void> append_sql_value(std::string& to, std::string_view json, const Encoding& encoding,
                              std::size_t bytes_max) {
    return append_nested(to, json, encoding, bytes_max, 0);
}

std::string base64_of_blob(std::string_view text) {
    return digest::to_base64(as_bytes(schema::bytes_of_blob(text)));
}

}  // namespace dlog::cdc

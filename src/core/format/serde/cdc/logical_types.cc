#include "serde/cdc/logical_types.h"

#include <algorithm>
#include <span>

#include "base/ascii.h"
#include "base/bytes.h"
#include "base/calendar.h"
#include "base/hex.h"
#include "base/json_cursor.h"
#include "base/json_text.h"
#include "base/parse_number.h"
#include "base/result.h"
#include "base/text.h"
#include "base/trim.h"
#include "crypto/digest/base64.h"
#include "schema/column_type.h"

namespace dlog::cdc {

namespace {

__extension__ using Unscaled = unsigned __int128;

constexpr std::int64_t kSecondsPerDay = 86'400;
constexpr int kScaleMax = 1000;
constexpr int kArrayDepthMax = 6;  // PostgreSQL's limit

/// The JSON values that Debezium sends for PostgreSQL's `infinity` and `-infinity`.
struct Infinities {
    std::string_view positive;
    std::string_view negative;
};

/// The values depend on Debezium's version and on `time.precision.mode`.
constexpr Infinities kInfiniteDates[] = {
    {"2146033979", "-2147472691"},
    {"-2147472692", "-2147472691"},  // Debezium 3.3
    {R"("+5877611-06-21Z")", R"("-5877611-06-22Z")"},
};
constexpr Infinities kInfiniteTimestamps[] = {
    {"9223372036825200000", "-9223372036832400000"},  // the JDBC driver's milliseconds
    {"9223372036854775807", "-9223372036854775808"},  // finer units saturate
    {R"("+292278994-08-16T23:00:00Z")", R"("-292275055-05-16T23:00:00Z")"},
};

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

bool is_temporal(Kind kind) {
    return kind >= Kind::kDate && kind <= Kind::kTimestampTz;
}

std::int64_t power_of_ten(int exponent) {
    return exponent == 0 ? 1 : 10 * power_of_ten(exponent - 1);
}

std::string date_text(std::int64_t days) {
    const CivilDate date = date_of(days);
    return zero_padded(date.year > 0 ? date.year : 1 - date.year, 4) + '-' +
           zero_padded(date.month, 2) + '-' + zero_padded(date.day, 2) +
           (date.year > 0 ? "" : " (BC)");
}

void drop_trailing_zeros(std::string& time) {
    if (!time.contains('.')) return;
    time.erase(time.find_last_not_of('0') + 1);
    if (time.ends_with('.')) time.pop_back();
}

/// `count` must not be negative.
std::string time_text(std::int64_t count, int scale) {
    const std::int64_t seconds = count / power_of_ten(scale);
    std::string text = zero_padded(seconds / 3600, 2) + ':' + zero_padded(seconds / 60 % 60, 2) +
                       ':' + zero_padded(seconds % 60, 2) + '.' +
                       zero_padded(count % power_of_ten(scale), static_cast<std::size_t>(scale));
    drop_trailing_zeros(text);
    return text;
}

Result<std::string> text_of_count(std::string_view number, const Encoding& encoding) {
    const auto count = parse_as<std::int64_t>(number);
    const bool is_date = encoding.kind == Kind::kDate;
    if (!count || (is_date && (*count < INT32_MIN || *count > INT32_MAX)) ||
        (encoding.kind == Kind::kTime && *count < 0))
        return std::unexpected(std::string(number.substr(0, 30)) + " is not a valid date or time");
    if (is_date) return date_text(*count);
    if (!encoding.scale)
        return std::unexpected("the unit of " + std::string(number) +
                               " is unknown: embed the schema, or set debezium.time.unit");
    if (encoding.kind == Kind::kTime) return time_text(*count, *encoding.scale);
    const std::int64_t per_day = kSecondsPerDay * power_of_ten(*encoding.scale);
    return date_text(floor_divide(*count, per_day)) + ' ' +
           time_text((*count % per_day + per_day) % per_day, *encoding.scale) +
           (encoding.kind == Kind::kTimestampTz ? "+00" : "");
}

/// Debezium appends a Z even to the ISO 8601 values of types without a time zone.
std::string text_of_iso_time(std::string text, Kind kind) {
    if (!text.ends_with('Z')) return text;
    text.pop_back();
    std::ranges::replace(text, 'T', ' ');
    if (text.starts_with('+')) text.erase(0, 1);
    drop_trailing_zeros(text);
    return kind == Kind::kTimestampTz ? text + "+00" : text;
}

Result<std::string> text_of_temporal(std::string_view json, const Encoding& encoding) {
    std::span<const Infinities> infinities;
    if (encoding.kind == Kind::kDate)
        infinities = kInfiniteDates;
    else if (encoding.kind != Kind::kTime)
        infinities = kInfiniteTimestamps;
    for (const auto& [positive, negative] : infinities) {
        if (json == positive) return "infinity";
        if (json == negative) return "-infinity";
    }
    if (json.starts_with('"')) return text_of_iso_time(string_in(json), encoding.kind);
    return text_of_count(json, encoding);
}

/// Converts `P1Y2M3DT4H5M6.78S`, and leaves other text unchanged.
std::string text_of_iso_interval(std::string iso) {
    if (!iso.starts_with('P')) return iso;
    std::string text;
    bool is_time = false;
    for (const char c : std::string_view(iso).substr(1)) {
        is_time = is_time || c == 'T';
        if (c == 'Y') text += " years ";
        if (c == 'M') text += is_time ? " minutes " : " months ";
        if (c == 'D') text += " days ";
        if (c == 'H') text += " hours ";
        if (c == 'S') text += " seconds";
        if (!std::string_view("TYMDHS").contains(c)) text += c;
    }
    return text;
}

/// Parses the text of a BLOB, in which `\xFF` is one byte.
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

Result<std::string> bytes_in(std::string_view quoted, Strings strings) {
    if (strings == Strings::kText) return bytes_of_blob(string_in(quoted));
    const auto bytes = digest::from_base64(string_in(quoted));
    if (!bytes || strings != Strings::kBase64)
        return std::unexpected("the value is not base64: set binary.handling.mode=bytes");
    return std::string(as_text(*bytes));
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

/// `bytes` is a big-endian integer in two's complement.
Result<std::string> decimal_text(std::string_view bytes, std::optional<int> scale) {
    if (!scale || *scale < -kScaleMax || *scale > kScaleMax)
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
        text = text_of_temporal(json, encoding);
    } else if (encoding.kind == Kind::kInterval) {
        if (!is_string)
            return std::unexpected(
                "a count of microseconds loses an interval's months and days: set "
                "interval.handling.mode=string");
        text = text_of_iso_interval(string_in(json));
    } else if (encoding.kind == Kind::kBytes && is_string) {
        DLOG_TRY_ASSIGN(const std::string bytes, bytes_in(json, encoding.strings));
        text = blob_text(bytes);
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
                           int depth) {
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
        DLOG_TRY(append_nested(to, element->value, encoding, depth + 1));
    }
    to += ']';
    return {};
}

/// Consumes a number and the sign after it. Too many digits give a wrong value, not an overflow.
std::int64_t take_field(std::string_view& text, std::size_t digits) {
    const std::int64_t number = parse_prefix<std::uint16_t>(text.substr(0, digits));
    text.remove_prefix(std::min(digits + 1, text.size()));
    return number;
}

/// Returns the digits after the decimal point that precedes `text`, cut or padded to `count`.
std::string fraction_digits(std::string_view text, std::size_t count) {
    std::string digits(text.substr(0, text.find_first_not_of("0123456789")));
    digits.resize(count, '0');
    return digits;
}

}  // namespace

std::string_view find_member(std::string_view object, std::string_view name) {
    for (JsonChildren members(object); const auto member = members.next();)
        if (member->key.size() == name.size() + 2 && member->key.substr(1, name.size()) == name)
            return member->value;
    return {};
}

Encoding encoding_of_type(std::string_view sql_type) {
    const std::string type = lower_ascii(trim(sql_type.substr(0, sql_type.find('['))));
    const auto parsed = schema::parse_type(type);
    const bool has_zone = type.contains("tz") || type.contains("with time zone");
    if (type.starts_with("timestamp") || type == "datetime")
        return {has_zone ? Kind::kTimestampTz : Kind::kTimestamp};
    if (type.starts_with("time")) return {has_zone ? Kind::kOther : Kind::kTime};
    if (type.starts_with("interval")) return {Kind::kInterval};
    if (type == "bytea" || type == "binary" || type == "varbinary" || type == "blob")
        return {Kind::kBytes};
    // The elements of a JSONB array are strings that hold documents in DLog too.
    if (type == "json" || (type == "jsonb" && !sql_type.contains('['))) return {Kind::kJson};
    switch (parsed ? parsed->kind : schema::TypeKind::kText) {
        case schema::TypeKind::kBoolean:
            return {Kind::kBoolean};
        case schema::TypeKind::kInteger:
            return {Kind::kInteger};
        case schema::TypeKind::kDate:
            return {Kind::kDate};
        case schema::TypeKind::kFloat:
            return {Kind::kDecimal};
        case schema::TypeKind::kDecimal:
            // NUMERIC without modifiers is stored as (38,18), whatever the source's scale is.
            if (parsed->width == 38 && parsed->scale == 18) return {Kind::kDecimal};
            return {Kind::kDecimal, parsed->scale};
        default:
            return {};
    }
}

Encoding encoding_of_schema(std::string_view schema) {
    for (int depth = 0; depth < kArrayDepthMax && find_member(schema, "type") == "\"array\"";
         ++depth)
        schema = find_member(schema, "items");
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

Result<void> append_sql_value(std::string& to, std::string_view json, const Encoding& encoding) {
    return append_nested(to, json, encoding, 0);
}

std::string count_of_time(std::string_view text, const Encoding& encoding) {
    std::int64_t days = 0;
    if (encoding.kind != Kind::kTime)
        days = days_of({take_field(text, 4), take_field(text, 2), take_field(text, 2)});
    if (encoding.kind == Kind::kDate) return std::to_string(days);
    std::int64_t count = days * kSecondsPerDay;
    for (const std::int64_t seconds : {3600, 60, 1}) count += seconds * take_field(text, 2);
    const int scale = encoding.scale.value_or(0);
    const auto fraction =
        parse_prefix<std::int64_t>(fraction_digits(text, static_cast<std::size_t>(scale)));
    if (__builtin_mul_overflow(count, power_of_ten(scale), &count) ||
        __builtin_add_overflow(count, fraction, &count))
        return "0";
    return std::to_string(count);
}

std::string base64_of(std::string_view text, Kind kind) {
    if (kind == Kind::kBytes) return digest::to_base64(as_bytes(bytes_of_blob(text)));
    Unscaled number = 0;
    for (const char c : text)
        if (is_digit(c)) number = number * 10 + static_cast<unsigned>(c - '0');
    if (text.starts_with('-')) number = -number;
    std::string bytes;
    for (int shift = 120; shift >= 0; shift -= 8) bytes += static_cast<char>(number >> shift);
    // Java's BigInteger.toByteArray omits the bytes that only repeat the sign.
    while (bytes.size() > 1 &&
           static_cast<std::int8_t>(bytes[0]) == static_cast<std::int8_t>(bytes[1]) >> 7)
        bytes.erase(0, 1);
    return digest::to_base64(as_bytes(bytes));
}

std::string zoned_timestamp(std::string_view text, std::size_t digits) {
    constexpr std::size_t kDateBytes = 10;
    constexpr std::size_t kSecondsEnd = 19;
    if (text.size() <= kSecondsEnd || text[kDateBytes] != ' ' || text.contains('(') ||
        !text.ends_with("+00"))
        return std::string(text);
    std::string iso(text.substr(0, kSecondsEnd));
    iso[kDateBytes] = 'T';
    if (digits > 0) iso += '.' + fraction_digits(text.substr(kSecondsEnd + 1), digits);
    return iso + 'Z';
}

}  // namespace dlog::cdc

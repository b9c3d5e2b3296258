#include "serde/cdc/key_format.h"

#include <algorithm>
#include <utility>

#include "base/ascii.h"
#include "base/json_cursor.h"
#include "base/json_text.h"
#include "base/parse_number.h"
#include "base/row_key.h"
#include "base/text.h"
#include "base/utf8.h"
#include "schema/column_type.h"

namespace dlog::cdc {

namespace {

constexpr std::string_view kSchemaIdPrefix = "schema-id:";

/// JsonConverter wraps a key like this if `schemas.enable` is true.
bool has_embedded_schema(std::string_view json) {
    return find_member(json, "schema").starts_with('{') && !find_member(json, "payload").empty();
}

/// Returns the key's values in order. A key that is not an object has one, without a name.
std::vector<JsonChild> values_of_key(std::string_view json) {
    if (has_embedded_schema(json)) json = find_member(json, "payload");
    if (!json.starts_with('{')) return {{.key = {}, .value = json}};
    std::vector<JsonChild> values;
    for (JsonChildren members(json); const auto member = members.next();) values.push_back(*member);
    return values;
}

std::optional<Encoding> stated_key_encoding(std::string_view json, std::string_view quoted_name) {
    if (!has_embedded_schema(json)) return std::nullopt;
    const std::string_view schema = find_member(json, "schema");
    for (const auto& [name, field] : fields_of_schema(schema))
        if (name == string_in(quoted_name)) return encoding_of_schema(field);
    return encoding_of_schema(schema);
}

bool is_zoned_pattern(std::string_view value) {
    return value.size() >= 22 && value[11] == 'T' && value.ends_with("Z\"");
}

bool is_bare_scalar(std::string_view json) {
    if (json == "true" || json == "false") return true;
    if (json.starts_with('-')) json.remove_prefix(1);
    const bool has_leading_zero = json.size() > 1 && json[0] == '0' && is_digit(json[1]);
    return !json.empty() && is_digit(json[0]) && !has_leading_zero &&
           json.find_first_not_of("0123456789.eE+-") == json.npos;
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

/// Returns the reason why values of this JSON type cannot be converted, or an empty string.
std::string find_slot_fault(std::string_view value, const Encoding& encoding) {
    const bool is_string = value.starts_with('"');
    if ((!is_string && !is_bare_scalar(value)) || encoding.kind == Kind::kJson ||
        encoding.kind == Kind::kInterval || (encoding.kind == Kind::kBytes && encoding.is_typed))
        return "its type is not supported in a key";
    if (!is_string && encoding.kind >= Kind::kTime && !encoding.scale)
        return "its unit is unknown: embed the key's schema, or set debezium.time.unit";
    if (is_string && encoding.kind == Kind::kDecimal && encoding.strings == Strings::kUnknown)
        return "it may be a base64 decimal: embed the key's schema, or set debezium.decimals";
    return {};
}

}  // namespace

bool KeyFormat::is_structured(std::string_view key, std::span<const schema::Column> columns) {
    if (!key.starts_with('{')) return false;
    const auto names_key_column = [&](const JsonChild& value) {
        const auto column =
            std::ranges::find(columns, string_in(value.key), &schema::Column::member);
        return value.key.empty() || (column != columns.end() && column->is_key);
    };
    if (std::ranges::any_of(values_of_key(key), names_key_column)) return true;
    // Any other key is valid in a text column.
    const auto type = columns.size() == 1 ? schema::parse_type(columns[0].type) : std::nullopt;
    return has_embedded_schema(key) && !(type && type->kind == schema::TypeKind::kText);
}

std::string KeyFormat::setting_for(std::string_view json, std::optional<std::int32_t> schema_id) {
    std::string setting;
    if (schema_id) setting = std::string(kSchemaIdPrefix) + std::to_string(*schema_id) + ' ';
    const char* copied = json.data();
    for (const auto& [name, value] : values_of_key(json)) {
        setting.append(copied, value.data());
        copied = value.data() + value.size();
        if (value.starts_with('"') && is_zoned_pattern(value) &&
            value.find_first_not_of("\"0123456789-T:.Z") == value.npos) {
            for (const char c : value) setting += is_digit(c) ? '0' : c;
        } else {
            setting += value.starts_with('"') ? "\"\"" : is_bare_scalar(value) ? "0" : "null";
        }
    }
    return setting.append(copied, json.data() + json.size());
}

Result<KeyFormat> KeyFormat::of(std::string_view setting, std::span<const schema::Column> columns,
                                Assumptions assumptions) {
    KeyFormat format;
    if (setting.starts_with(kSchemaIdPrefix) && setting.contains(' ')) {
        setting.remove_prefix(kSchemaIdPrefix.size());
        format.schema_id_ = parse_as<std::int32_t>(setting.substr(0, setting.find(' ')));
        setting.remove_prefix(setting.find(' ') + 1);
    }
    if (setting.empty() || (!setting.starts_with('{') && !format.schema_id_))
        return std::unexpected(
            "it must be plain, or a key with its values zeroed, such as {\"id\":0}");
    assumptions.is_typed = format.schema_id_.has_value();
    std::vector<const schema::Column*> key;
    for (const schema::Column& column : columns) {
        if (!column.is_key) continue;
        key.push_back(&column);
        const Kind kind = encoding_of_type(column.type).kind;
        format.is_number_.push_back(kind >= Kind::kBoolean && kind <= Kind::kDecimal);
    }
    const char* copied = setting.data();
    for (const auto& [quoted, value] : values_of_key(setting)) {
        const std::string name = string_in(quoted);
        const auto found =
            quoted.empty() ? key.begin() : std::ranges::find(key, name, &schema::Column::member);
        const auto column = static_cast<std::size_t>(found - key.begin());
        if (found == key.end() || std::ranges::count(format.slots_, column, &Slot::column) > 0)
            return std::unexpected("the key's member " + std::string(quoted.substr(0, 100)) +
                                   " is not a column of the PRIMARY KEY");
        const Encoding declared = encoding_of_type((*found)->type);
        Slot slot{.before = std::string(copied, value.data()),
                  .column = column,
                  .encoding =
                      choose_encoding(declared, stated_key_encoding(setting, quoted), assumptions),
                  .is_string = value.starts_with('"')};
        if (const std::string fault = find_slot_fault(value, slot.encoding); !fault.empty())
            return std::unexpected("the key column " + (*found)->name +
                                   " cannot be read: " + fault);
        if (declared.kind == Kind::kTimestampTz && is_zoned_pattern(value))
            slot.zoned_digits = std::max<std::size_t>(value.size(), 23) - 23;
        format.slots_.push_back(std::move(slot));
        copied = value.data() + value.size();
    }
    if (format.slots_.size() != key.size())
        return std::unexpected("the key lacks a column of the PRIMARY KEY");
    format.after_.assign(copied, setting.data() + setting.size());
    return format;
}

std::optional<std::string> KeyFormat::Slot::read(std::string_view json) const {
    std::string converted;
    if ((!is_string && !is_bare_scalar(json)) || !append_sql_value(converted, json, encoding))
        return std::nullopt;
    std::string text = converted.starts_with('"') ? string_in(converted) : std::move(converted);
    // Any other spelling of the value would give its row a second stored key.
    if (!is_utf8(text) || write(text) != json) return std::nullopt;
    return text;
}

std::string KeyFormat::Slot::write(std::string_view text) const {
    if (!is_string)
        return encoding.kind >= Kind::kDate ? count_of_time(text, encoding) : std::string(text);
    if (zoned_digits) return jackson_string(zoned_timestamp(text, *zoned_digits));
    const bool is_binary = encoding.kind == Kind::kDecimal || encoding.kind == Kind::kBytes;
    if (is_binary && encoding.strings == Strings::kBase64)
        return jackson_string(base64_of(text, encoding.kind));
    return jackson_string(text);
}

std::optional<std::string> KeyFormat::canonical_of(std::string_view json) const {
    std::vector<std::string> texts(slots_.size());
    for (const Slot& slot : slots_) {
        if (!json.starts_with(slot.before)) return std::nullopt;
        json.remove_prefix(slot.before.size());
        const std::size_t size = json_value_size(json);
        auto text = slot.read(json.substr(0, size));
        if (!text) return std::nullopt;
        texts[slot.column] = *std::move(text);
        json.remove_prefix(size);
    }
    if (json != after_) return std::nullopt;
    if (texts.size() == 1) return std::move(texts[0]);
    std::string key;
    for (std::size_t i = 0; i < texts.size(); ++i)
        append_key_column(key, texts[i], is_number_[i] && is_bare_scalar(texts[i]));
    return key + ']';
}

std::optional<std::string> KeyFormat::json_of(std::string_view canonical) const {
    std::vector<std::string> texts;
    if (slots_.size() == 1) texts.emplace_back(canonical);
    for (JsonChildren parts(canonical); texts.size() < slots_.size();) {
        const auto part = parts.next();
        if (!part) return std::nullopt;
        texts.push_back(part->value.starts_with('"') ? string_in(part->value)
                                                     : std::string(part->value));
    }
    std::string json;
    for (const Slot& slot : slots_) json += slot.before + slot.write(texts[slot.column]);
    json += after_;
    if (canonical_of(json) != canonical) return std::nullopt;
    return json;
}

}  // namespace dlog::cdc

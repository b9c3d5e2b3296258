#include "serde/cdc/key_format.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/json_cursor.h"
#include "base/parse_number.h"
#include "base/result.h"
#include "schema/column_type.h"
#include "schema/key_text.h"
#include "serde/cdc/key_spelling.h"

namespace dlog::cdc {

namespace {

constexpr std::string_view kSchemaIdPrefix = "schema-id:";
/// Precedes that prefix for a JSON Schema, whose keys are spelled like those without a schema.
constexpr std::string_view kJsonSchemaPrefix = "json-";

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

std::vector<schema::Column> key_columns_of(std::span<const schema::Column> columns) {
    std::vector<schema::Column> key;
    std::ranges::copy_if(columns, std::back_inserter(key), &schema::Column::is_key);
    return key;
}

/// Returns the position of a member's column within the primary key, or else the key's size.
std::size_t key_position(std::span<const schema::Column> key, std::string_view quoted_name) {
    if (quoted_name.empty()) return 0;
    return static_cast<std::size_t>(
        std::ranges::find(key, string_in(quoted_name), &schema::Column::member) - key.begin());
}

}  // namespace

struct KeyFormat::Template {
    /// One value of the template.
    struct Slot {
        std::string before;      ///< the template's text since the previous value
        std::size_t column = 0;  ///< the position within the primary key
        std::string name;
        KeySpelling spelling;
    };

    std::vector<Slot> slots;
    std::string after;
    std::vector<schema::KeyType> types;  ///< in the order of the primary key
};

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

std::string KeyFormat::setting_for(std::string_view json, std::span<const schema::Column> columns,
                                   std::optional<std::int32_t> schema_id, bool is_json_schema) {
    std::string setting(is_json_schema ? kJsonSchemaPrefix : "");
    if (schema_id) setting += std::string(kSchemaIdPrefix) + std::to_string(*schema_id) + ' ';
    const std::vector<schema::Column> key = key_columns_of(columns);
    const char* copied = json.data();
    for (const auto& [quoted, value] : values_of_key(json)) {
        const std::size_t column = key_position(key, quoted);
        setting.append(copied, value.data());
        setting += KeySpelling::pattern_of(
            value, column < key.size() ? schema::key_type_of(key[column].type) : schema::KeyType());
        copied = value.data() + value.size();
    }
    return setting.append(copied, json.data() + json.size());
}

Result<KeyFormat> KeyFormat::of(std::string_view setting, std::span<const schema::Column> columns,
                                Assumptions assumptions) {
    KeyFormat format;
    const bool is_json_schema = setting.starts_with(kJsonSchemaPrefix);
    if (is_json_schema) setting.remove_prefix(kJsonSchemaPrefix.size());
    if (setting.starts_with(kSchemaIdPrefix) && setting.contains(' ')) {
        setting.remove_prefix(kSchemaIdPrefix.size());
        format.schema_id_ = parse_as<std::int32_t>(setting.substr(0, setting.find(' ')));
        setting.remove_prefix(setting.find(' ') + 1);
    }
    if (setting.empty() || ((is_json_schema || !setting.starts_with('{')) && !format.schema_id_))
        return std::unexpected(
            "it must be plain, or a key with its values zeroed, such as {\"id\":0}");
    assumptions.is_typed = format.schema_id_ && !is_json_schema;
    const std::vector<schema::Column> key = key_columns_of(columns);
    Template parsed;
    for (const schema::Column& column : key)
        parsed.types.push_back(schema::key_type_of(column.type));
    const char* copied = setting.data();
    for (const auto& [quoted, pattern] : values_of_key(setting)) {
        const std::size_t column = key_position(key, quoted);
        if (column == key.size() ||
            std::ranges::count(parsed.slots, column, &Template::Slot::column) > 0)
            return std::unexpected("the key's member " + std::string(quoted.substr(0, 100)) +
                                   " is not a column of the PRIMARY KEY");
        const Encoding encoding = choose_encoding(
            encoding_of_type(key[column].type), stated_key_encoding(setting, quoted), assumptions);
        KeySpelling spelling{parsed.types[column], encoding, std::string(pattern)};
        if (const std::string fault = spelling.find_fault(); !fault.empty())
            return std::unexpected("the key column " + key[column].name +
                                   " cannot be read: " + fault);
        parsed.slots.push_back(
            {std::string(copied, pattern.data()), column, key[column].name, std::move(spelling)});
        copied = pattern.data() + pattern.size();
    }
    if (parsed.slots.empty() || parsed.slots.size() != key.size())
        return std::unexpected("the key lacks a column of the PRIMARY KEY");
    parsed.after.assign(copied, setting.data() + setting.size());
    format.template_ = std::make_shared<const Template>(std::move(parsed));
    return format;
}

Result<std::string> KeyFormat::read(std::string_view json) const {
    constexpr const char* kOtherShape = "it has another schema, other members or other whitespace";
    std::vector<std::string> texts(template_->slots.size());
    for (const Template::Slot& slot : template_->slots) {
        if (!json.starts_with(slot.before)) return std::unexpected(kOtherShape);
        json.remove_prefix(slot.before.size());
        const std::size_t size = json_value_size(json);
        auto text = slot.spelling.read(json.substr(0, size));
        if (!text) return std::unexpected(slot.name + ": " + text.error());
        texts[slot.column] = *std::move(text);
        json.remove_prefix(size);
    }
    if (json != template_->after) return std::unexpected(kOtherShape);
    return schema::join_key(texts, template_->types);
}

std::optional<std::string> KeyFormat::write(std::string_view canonical) const {
    const auto texts = schema::split_key(canonical, template_->slots.size());
    if (!texts) return std::nullopt;
    std::string json;
    for (const Template::Slot& slot : template_->slots) {
        const auto value = slot.spelling.write((*texts)[slot.column]);
        if (!value) return std::nullopt;
        json.append(slot.before).append(*value);
    }
    return json + template_->after;
}

std::optional<std::string> KeyFormat::canonical_of(std::string_view json) const {
    auto canonical = read(json);
    // Any other spelling of the value would give its row a second stored key.
    if (!canonical || write(*canonical) != json) return std::nullopt;
    return *std::move(canonical);
}

std::optional<std::string> KeyFormat::json_of(std::string_view canonical) const {
    auto json = write(canonical);
    return json && read(*json) == canonical ? json : std::nullopt;
}

}  // namespace dlog::cdc

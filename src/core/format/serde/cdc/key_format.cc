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
#include "serde/frame.h"

namespace dlog::cdc {

namespace {

constexpr std::string_view kSchemaIdPrefix = "schema-id:";
/// Precedes that prefix for a JSON Schema, whose keys are spelled like those without a schema.
constexpr std::string_view kJsonSchemaPrefix = "json-";
constexpr std::string_view kOr = " or ";
/// The number of schemas is limited, because each key is compared with all of them.
constexpr std::size_t kKeySchemasMax = 16;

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

/// Returns the embedded schema of one value, or an empty view.
std::string_view schema_of_value(std::string_view json, std::string_view quoted_name) {
    if (!has_embedded_schema(json)) return {};
    const std::string_view schema = find_member(json, "schema");
    for (const auto& [name, field] : fields_of_schema(schema))
        if (name == string_in(quoted_name)) return field;
    return schema;
}

/// Returns a key's text before its payload, or an empty view unless that has the embedded schema.
std::string_view embedded_prefix(std::string_view json) {
    if (!has_embedded_schema(json)) return {};
    const char* const payload = find_member(json, "payload").data();
    return find_member(json, "schema").data() < payload ? std::string_view(json.data(), payload)
                                                        : "";
}

std::string with_embedded_schema(std::string_view json, std::string_view schema) {
    const std::string_view old = find_member(json, "schema");
    return std::string(json).replace(static_cast<std::size_t>(old.data() - json.data()), old.size(),
                                     schema);
}

/// The parts of a `key.format`. Both lists have the oldest schema first.
struct FormatSetting {
    bool is_json_schema = false;
    std::vector<std::int32_t> schema_ids;
    /// The template with each embedded schema. Framed keys have only one.
    std::vector<std::string> templates;
};

/// Removes `schema-id:N` from the start of the text.
std::optional<std::int32_t> take_schema_id(std::string_view& text) {
    if (!text.starts_with(kSchemaIdPrefix)) return std::nullopt;
    text.remove_prefix(kSchemaIdPrefix.size());
    const std::string_view digits = text.substr(0, text.find(' '));
    text.remove_prefix(digits.size());
    return parse_as<std::int32_t>(digits);
}

/// Removes a JSON value, with the whitespace around it, from the start of the text.
std::string_view take_json(std::string_view& text) {
    const std::size_t start = std::min(text.find_first_not_of(" \t\r\n"), text.size());
    const std::size_t end = start + json_value_size(text.substr(start));
    const std::string_view json = text.substr(0, text.find(kOr, end));
    text.remove_prefix(json.size());
    return json;
}

std::optional<FormatSetting> parse_format_setting(std::string_view text) {
    FormatSetting setting;
    setting.is_json_schema = text.starts_with(kJsonSchemaPrefix);
    if (setting.is_json_schema) text.remove_prefix(kJsonSchemaPrefix.size());
    const auto first_id = take_schema_id(text);
    if (first_id ? text.size() < 2 : setting.is_json_schema || !text.starts_with('{'))
        return std::nullopt;
    if (first_id) setting.schema_ids.push_back(*first_id);
    if (first_id) text.remove_prefix(1);
    const std::string_view first = take_json(text);
    setting.templates.emplace_back(first);
    while (text.starts_with(kOr)) {
        text.remove_prefix(kOr.size());
        if (first_id) {
            const auto id = take_schema_id(text);
            if (!id) return std::nullopt;
            setting.schema_ids.push_back(*id);
            continue;
        }
        if (embedded_prefix(first).empty()) return std::nullopt;
        setting.templates.push_back(with_embedded_schema(first, take_json(text)));
        if (embedded_prefix(setting.templates.back()).empty() ||
            setting.templates.size() > kKeySchemasMax)
            return std::nullopt;
    }
    if (!text.empty() || setting.schema_ids.size() > kKeySchemasMax) return std::nullopt;
    return setting;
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
        /// Connect's type, if the key has a schema. It is "int" for an integer of any width.
        std::string stated_type;
    };

    static Result<Template> of(std::string_view json, std::span<const schema::Column> key,
                               const Assumptions& assumptions);
    /// Whether each value has the same text, and the same meaning, in the two templates.
    [[nodiscard]] bool has_values_of(const Template& other) const {
        return std::ranges::equal(slots, other.slots, [](const Slot& one, const Slot& two) {
            return one.spelling.encoding == two.spelling.encoding &&
                   one.stated_type == two.stated_type;
        });
    }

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
    const std::vector<schema::Column> key = schema::key_columns_of(columns);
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

std::string KeyFormat::with_schema_of(std::string_view setting, std::string_view key) {
    const auto parsed = parse_format_setting(setting);
    if (!parsed) return {};
    const std::string start = std::string(setting).append(kOr);
    if (!parsed->schema_ids.empty()) {
        const auto frame = serde::read_frame(key);
        if (!frame || std::ranges::contains(parsed->schema_ids, frame->schema_id)) return {};
        return start + std::string(kSchemaIdPrefix) + std::to_string(frame->schema_id);
    }
    const std::string_view prefix = embedded_prefix(key);
    const auto has_prefix = [&](const std::string& json) { return json.starts_with(prefix); };
    if (embedded_prefix(parsed->templates[0]).empty() ||
        std::ranges::any_of(parsed->templates, has_prefix))
        return {};
    std::string widened = start + std::string(find_member(key, "schema"));
    // A template that is not closed would swallow the new schema.
    const auto next = parse_format_setting(widened);
    if (next && next->templates.size() == parsed->templates.size()) return {};
    return widened;
}

KeyPrefixes KeyFormat::prefixes_of(std::string_view setting) {
    KeyPrefixes prefixes;
    const auto parsed = setting.contains(kOr) ? parse_format_setting(setting) : std::nullopt;
    if (!parsed || std::max(parsed->schema_ids.size(), parsed->templates.size()) == 1) return {};
    for (const std::int32_t id : parsed->schema_ids)
        serde::append_frame_header(prefixes.all.emplace_back(), id);
    if (!prefixes.all.empty()) return prefixes;
    for (const std::string& json : parsed->templates)
        prefixes.all.emplace_back(embedded_prefix(json));
    return prefixes;
}

Result<KeyFormat::Template> KeyFormat::Template::of(std::string_view json,
                                                    std::span<const schema::Column> key,
                                                    const Assumptions& assumptions) {
    Template parsed;
    for (const schema::Column& column : key)
        parsed.types.push_back(schema::key_type_of(column.type));
    const char* copied = json.data();
    for (const auto& [quoted, pattern] : values_of_key(json)) {
        const std::size_t column = key_position(key, quoted);
        if (column == key.size() || std::ranges::contains(parsed.slots, column, &Slot::column))
            return std::unexpected("the key's member " + std::string(quoted.substr(0, 100)) +
                                   " is not a column of the PRIMARY KEY");
        const std::string_view stated = schema_of_value(json, quoted);
        const Encoding encoding = choose_encoding(
            encoding_of_type(key[column].type),
            stated.empty() ? std::nullopt : std::optional(encoding_of_schema(stated)), assumptions);
        KeySpelling spelling{parsed.types[column], encoding, std::string(pattern)};
        if (const std::string fault = spelling.find_fault(); !fault.empty())
            return std::unexpected("the key column " + key[column].name +
                                   " cannot be read: " + fault);
        const std::string type = string_in(find_member(schema_of_elements(stated), "type"));
        parsed.slots.push_back({std::string(copied, pattern.data()), column, key[column].name,
                                std::move(spelling), type.starts_with("int") ? "int" : type});
        copied = pattern.data() + pattern.size();
    }
    if (parsed.slots.empty() || parsed.slots.size() != key.size())
        return std::unexpected("the key lacks a column of the PRIMARY KEY");
    parsed.after.assign(copied, json.data() + json.size());
    return parsed;
}

Result<KeyFormat> KeyFormat::of(std::string_view setting, std::span<const schema::Column> columns,
                                Assumptions assumptions) {
    const auto parsed = parse_format_setting(setting);
    if (!parsed)
        return std::unexpected(
            "it must be plain, or a key with its values zeroed, such as {\"id\":0}");
    KeyFormat format;
    format.schema_ids_.assign(parsed->schema_ids.rbegin(), parsed->schema_ids.rend());
    if (!format.schema_id()) format.prefixes_ = prefixes_of(setting);
    std::ranges::reverse(format.prefixes_.all);
    assumptions.is_typed = format.schema_id() && !parsed->is_json_schema;
    const std::vector<schema::Column> key = schema::key_columns_of(columns);
    for (const std::string& json : parsed->templates) {
        DLOG_TRY_ASSIGN(Template next, Template::of(json, key, assumptions));
        if (format.template_ && !next.has_values_of(*format.template_))
            return std::unexpected("its schemas spell the same values differently");
        format.template_ = std::make_shared<const Template>(std::move(next));
    }
    return format;
}

std::string KeyFormat::sample_key() const {
    constexpr std::string_view kSamples[] = {
        "-101",       "1",        "0.1",   "2001-02-03 04:05:06",
        "2001-02-03", "04:05:06", "1 day", "a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11"};
    std::vector<std::string> texts;
    for (const schema::KeyType& type : template_->types) {
        std::optional<std::string> text;
        for (const std::string_view sample : kSamples)
            if (!text) text = schema::key_text(sample, type.element());
        texts.push_back(type.is_array ? schema::join_array({&text, 1}) : text.value_or(""));
    }
    return schema::join_key(texts, template_->types);
}

Result<std::string> KeyFormat::read(std::string_view json) const {
    constexpr const char* kOtherShape = "it has another schema, other members or other whitespace";
    std::string scratch;
    json = prefixes_.unify(json, scratch);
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
    std::string scratch;
    json = prefixes_.unify(json, scratch);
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

#include "registry/confluent/schema.h"

#include <algorithm>
#include <utility>

#include "base/bytes.h"
#include "base/hex.h"
#include "base/json_cursor.h"
#include "base/result.h"
#include "crypto/digest/hash.h"
#include "registry/confluent/schema_json.h"

namespace dlog::confluent {

namespace {

/// Copying and printing a JSON value are recursive.
constexpr std::size_t kJsonDepthMax = 32;
constexpr std::size_t kGuidLength = 36;

template <class T>
Result<std::optional<T>> typed_member(const Json& object, const char* name,
                                      bool (*fits)(const Json&), std::string_view type) {
    const auto found = object.find(name);
    if (found == object.end() || found->is_null()) return std::nullopt;
    if (fits(*found)) return std::optional<T>(std::in_place, found->get<T>());
    return fail(Code::kBadRequest,
                "The member \"" + std::string(name) + "\" must be " + std::string(type) + ".");
}

/// Returns the member's JSON text, or an empty string.
Result<std::string> object_text(const Json& object, const char* name) {
    const auto is_object = [](const Json& json) { return json.is_object(); };
    DLOG_TRY_ASSIGN(const auto member, typed_member<Json>(object, name, is_object, "an object"));
    return member ? to_text(*member) : "";
}

Result<std::vector<Reference>> read_references(const Json& object) {
    const auto is_array = [](const Json& json) { return json.is_array(); };
    DLOG_TRY_ASSIGN(const auto all, typed_member<Json>(object, "references", is_array, "an array"));
    std::vector<Reference> references;
    for (const Json& one : all.value_or(Json::array())) {
        DLOG_TRY_ASSIGN(auto name, string_member(one, "name"));
        DLOG_TRY_ASSIGN(auto subject, string_member(one, "subject"));
        DLOG_TRY_ASSIGN(const auto version, integer_member(one, "version"));
        if (!name || !subject || !version) {
            return fail(Code::kInvalidSchema, "A reference needs a name, a subject and a version.");
        }
        references.push_back({*std::move(name), *std::move(subject), *version});
    }
    return references;
}

}  // namespace

Result<Json> parse_json(std::string_view text) {
    if (json_depth(text) > kJsonDepthMax)
        return fail(Code::kBadRequest, "The JSON is nested too deeply.");
    Json json = Json::parse(text, nullptr, /*allow_exceptions=*/false);
    if (json.is_discarded()) return fail(Code::kBadRequest, "The text is not valid JSON.");
    return json;
}

Result<Json> parse_object(std::string_view text) {
    DLOG_TRY_ASSIGN(Json json, parse_json(text));
    if (!json.is_object()) return fail(Code::kBadRequest, "A JSON object is required.");
    return json;
}

std::string to_text(const Json& json) {
    return json.dump(-1, ' ', false, Json::error_handler_t::replace);
}

Result<std::optional<std::string>> string_member(const Json& object, const char* name) {
    const auto fits = [](const Json& json) { return json.is_string(); };
    return typed_member<std::string>(object, name, fits, "a string");
}

Result<std::optional<std::int32_t>> integer_member(const Json& object, const char* name) {
    const auto fits = [](const Json& json) {
        if (json.is_number_unsigned()) return json.get<std::uint64_t>() <= INT32_MAX;
        return json.is_number_integer() && json.get<std::int64_t>() >= INT32_MIN;
    };
    return typed_member<std::int32_t>(object, name, fits, "a 32-bit integer");
}

Result<std::optional<bool>> bool_member(const Json& object, const char* name) {
    const auto fits = [](const Json& json) { return json.is_boolean(); };
    return typed_member<bool>(object, name, fits, "true or false");
}

Result<Schema> read_schema(const Json& object) {
    Schema schema;
    DLOG_TRY_ASSIGN(auto text, string_member(object, "schema"));
    if (!text || text->empty()) {
        return fail(Code::kInvalidSchema, "The member \"schema\" must hold the schema's text.");
    }
    schema.text = *std::move(text);
    DLOG_TRY_ASSIGN(const auto name, string_member(object, "schemaType"));
    const auto type = serde::parse_schema_type(name.value_or("AVRO"));
    if (!type) return fail(Code::kInvalidSchema, "schemaType must be AVRO, PROTOBUF or JSON.");
    schema.type = *type;
    DLOG_TRY_ASSIGN(schema.references, read_references(object));
    DLOG_TRY_ASSIGN(schema.metadata, object_text(object, "metadata"));
    DLOG_TRY_ASSIGN(schema.rule_set, object_text(object, "ruleSet"));
    DLOG_TRY_ASSIGN(const auto guid, string_member(object, "guid"));
    if (guid && guid->size() == kGuidLength) schema.guid = *guid;
    return schema;
}

Json schema_json(const Schema& schema) {
    Json json = {{"schema", schema.text}};
    if (schema.type != serde::SchemaType::kAvro) json["schemaType"] = serde::name_of(schema.type);
    for (const auto& [name, subject, version] : schema.references) {
        json["references"].push_back({{"name", name}, {"subject", subject}, {"version", version}});
    }
    if (!schema.metadata.empty()) json["metadata"] = Json::parse(schema.metadata, nullptr, false);
    if (!schema.rule_set.empty()) json["ruleSet"] = Json::parse(schema.rule_set, nullptr, false);
    if (!schema.guid.empty()) json["guid"] = schema.guid;
    return json;
}

std::size_t Schema::size_bytes() const {
    std::size_t size = text.size() + metadata.size() + rule_set.size();
    for (const Reference& one : references)
        size += sizeof(one) + one.name.size() + one.subject.size();
    return size;
}

bool Schema::has_write_rules() const {
    const auto runs_on_write = [](const Json& rule) {
        const bool is_disabled = bool_member(rule, "disabled").value_or(false).value_or(false);
        return !is_disabled && string_member(rule, "mode").value_or(std::nullopt) != "READ";
    };
    Json rules = parse_object(rule_set).value_or(Json::object());
    return std::ranges::any_of(rules["domainRules"], runs_on_write) ||
           std::ranges::any_of(rules["encodingRules"], runs_on_write);
}

SchemaPtr make_schema(Schema schema) {
    std::string guid = std::exchange(schema.guid, {});
    const std::string text = to_text(schema_json(schema));
    schema.fingerprint = hex(digest::hash_of(digest::Hash::kSha256, as_bytes(text))).substr(0, 32);
    for (const std::size_t at : {20U, 16U, 12U, 8U}) schema.fingerprint.insert(at, 1, '-');
    schema.is_foreign = schema.is_foreign && guid != schema.fingerprint;
    schema.guid = guid.empty() ? schema.fingerprint : std::move(guid);
    return std::make_shared<const Schema>(std::move(schema));
}

}  // namespace dlog::confluent

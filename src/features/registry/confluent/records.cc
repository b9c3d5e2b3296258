#include "registry/confluent/records.h"

#include <utility>

#include "base/ascii.h"
#include "base/json_text.h"
#include "base/result.h"
#include "registry/confluent/schema_json.h"

namespace dlog::confluent {

namespace {

/// Compaction compares keys bytewise, so the members are in the order that Confluent writes.
std::string record_key(std::string_view type, std::string_view subject, std::int32_t version = 0) {
    std::string key = R"({"keytype":")" + std::string(type) + R"(","subject":)";
    if (subject.empty()) {
        key += "null";
    } else {
        append_json_string(key, subject);
    }
    if (version == 0) return key + R"(,"magic":0})";
    return key + R"(,"version":)" + std::to_string(version) + R"(,"magic":1})";
}

EncodedRecord with_subject(std::string key, const std::string& subject, Json value,
                           const std::string& owner = {}) {
    if (value.is_null()) return {std::move(key), std::nullopt};
    if (!subject.empty()) value["subject"] = subject;
    if (!owner.empty()) value["owner"] = owner;
    return {std::move(key), to_text(value)};
}

struct Encoder {
    EncodedRecord operator()(const VersionRecord& record) const {
        Json value;
        if (record.schema != nullptr) {
            value = schema_json(*record.schema);
            // A derived GUID would mark the text as canonical.
            if (record.schema->is_foreign && record.schema->guid == record.schema->fingerprint) {
                value.erase("guid");
            }
            value.update(
                {{"version", record.version}, {"id", record.id}, {"deleted", record.is_deleted}});
        }
        return with_subject(record_key("SCHEMA", record.subject, record.version), record.subject,
                            std::move(value), record.owner);
    }
    EncodedRecord operator()(const DeleteSubjectRecord& record) const {
        return with_subject(record_key("DELETE_SUBJECT", record.subject), record.subject,
                            record.version == 0 ? Json() : Json{{"version", record.version}});
    }
    EncodedRecord operator()(const ClearSubjectRecord& record) const {
        return with_subject(record_key("CLEAR_SUBJECT", record.subject), record.subject,
                            Json::object());
    }
    EncodedRecord operator()(const ConfigRecord& record) const {
        return with_subject(
            record_key("CONFIG", record.subject), record.subject,
            record.config ? config_json(*record.config, "compatibilityLevel") : Json(),
            record.owner);
    }
    EncodedRecord operator()(const ModeRecord& record) const {
        return with_subject(record_key("MODE", record.subject), record.subject,
                            record.mode ? Json{{"mode", *record.mode}} : Json(), record.owner);
    }
    EncodedRecord operator()(const MaxIdRecord& record) const {
        return {R"({"keytype":"NOOP","magic":0})", to_text({{"maxId", record.id}})};
    }
};

std::string owner_in(const Json& value) {
    return string_member(value, "owner").value_or(std::nullopt).value_or("");
}

Result<Record> decode_version(std::string subject, const Json& key, const Json& value) {
    DLOG_TRY_ASSIGN(const auto version, integer_member(key, "version"));
    DLOG_TRY_ASSIGN(const auto id, integer_member(value, "id"));
    if (subject.empty() || version.value_or(0) < 1 || (!value.is_null() && id.value_or(-1) < 0)) {
        return fail(Code::kBadRequest, "The subject, the version or the id is missing.");
    }
    VersionRecord record{std::move(subject), *version};
    if (value.is_null()) return record;
    DLOG_TRY_ASSIGN(const auto is_deleted, bool_member(value, "deleted"));
    DLOG_TRY_ASSIGN(Schema schema, read_schema(value));
    schema.is_foreign = true;
    record.id = *id;
    record.schema = make_schema(std::move(schema));
    record.is_deleted = is_deleted.value_or(false);
    record.owner = owner_in(value);
    return record;
}

}  // namespace

bool is_compatibility_level(std::string_view name) {
    if (name == "NONE") return true;
    if (name.ends_with("_TRANSITIVE")) name = name.substr(0, name.rfind('_'));
    return name == "BACKWARD" || name == "FORWARD" || name == "FULL";
}

bool is_mode(std::string_view name) {
    return name == "READWRITE" || name == "READONLY" || name == "READONLY_OVERRIDE" ||
           name == "IMPORT";
}

Result<Config> read_config(const Json& object, const char* level_member) {
    Config config;
    DLOG_TRY_ASSIGN(const auto level, string_member(object, level_member));
    if (level) config.compatibility = upper_ascii(*level);
    if (level && !is_compatibility_level(*config.compatibility)) {
        return fail(Code::kInvalidCompatibility,
                    "The compatibility level must be NONE, BACKWARD, FORWARD or FULL. The last "
                    "three may end in _TRANSITIVE.");
    }
    DLOG_TRY_ASSIGN(config.normalize, bool_member(object, "normalize"));
    for (const char* name :
         {"alias", "compatibilityGroup", "compatibilityPolicy", "defaultMetadata", "defaultRuleSet",
          "overrideMetadata", "overrideRuleSet", "validateFields", "validateRules"}) {
        const auto found = object.find(name);
        if (found != object.end() && !found->empty() && *found != false && *found != "") {
            config.unsupported = name;
        }
    }
    return config;
}

Json config_json(const Config& config, const char* level_member) {
    Json json = Json::object();
    if (config.compatibility) json[level_member] = *config.compatibility;
    if (config.normalize) json["normalize"] = *config.normalize;
    return json;
}

EncodedRecord encode_record(const Record& record) {
    return std::visit(Encoder{}, record);
}

Result<Record> decode_record(std::string_view key_text,
                             std::optional<std::string_view> value_text) {
    DLOG_TRY_ASSIGN(const Json key, parse_object(key_text));
    DLOG_TRY_ASSIGN(const Json value, value_text ? parse_object(*value_text) : Result<Json>());
    DLOG_TRY_ASSIGN(const auto type, string_member(key, "keytype"));
    DLOG_TRY_ASSIGN(const auto named, string_member(key, "subject"));
    std::string subject = named.value_or("");
    // Each context has its own ids, which would collide with those of the default context.
    if (subject.starts_with(":."))
        return fail(Code::kInvalidSubject, "Contexts are not supported.");
    if (type == "SCHEMA") return decode_version(std::move(subject), key, value);
    if (type == "NOOP") {
        DLOG_TRY_ASSIGN(const auto id, integer_member(value, "maxId"));
        return MaxIdRecord{id.value_or(0)};
    }
    if (type == "DELETE_SUBJECT") {
        DLOG_TRY_ASSIGN(const auto version, integer_member(value, "version"));
        return DeleteSubjectRecord{std::move(subject), version.value_or(0)};
    }
    if (type == "CLEAR_SUBJECT") {
        return value_text ? Record(ClearSubjectRecord{std::move(subject)}) : MaxIdRecord{};
    }
    if (type == "CONFIG") {
        DLOG_TRY_ASSIGN(Config config, read_config(value, "compatibilityLevel"));
        return ConfigRecord{std::move(subject), value_text ? std::optional(config) : std::nullopt,
                            owner_in(value)};
    }
    if (type != "MODE") return fail(Code::kBadRequest, "The key type is unknown.");
    DLOG_TRY_ASSIGN(auto mode, string_member(value, "mode"));
    // An unknown mode, such as FORWARD, must not allow changes.
    if (mode && !is_mode(*mode)) mode = "READONLY";
    return ModeRecord{std::move(subject), std::move(mode), owner_in(value)};
}

}  // namespace dlog::confluent

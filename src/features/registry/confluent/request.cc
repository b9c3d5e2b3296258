#include "registry/confluent/request.h"

#include <algorithm>
#include <array>

#include "base/ascii.h"
#include "base/parse_number.h"
#include "base/result.h"
#include "base/split.h"
#include "base/utf8.h"
#include "registry/confluent/schema_json.h"

namespace dlog::confluent {

namespace {

constexpr std::size_t kSubjectBytesMax = 512;
constexpr const char* kTooLargeText = "The schema exceeds 1 MiB. Split it with references.";

struct Endpoint {
    std::string_view method;
    /// An uppercase segment is a parameter.
    std::string_view path;
    Action action;
    std::string_view audit_name = {};
};

constexpr Endpoint kEndpoints[] = {
    {"GET", "contexts", Action::kListContexts},
    {"GET", "schemas", Action::kListSchemas},
    {"GET", "schemas/types", Action::kListTypes},
    {"GET", "schemas/guids/GUID", Action::kGetSchema},
    {"GET", "schemas/ids/ID", Action::kGetSchema},
    {"GET", "schemas/ids/ID/schema", Action::kGetSchema},
    {"GET", "schemas/ids/ID/subjects", Action::kListSubjectsOfSchema},
    {"GET", "schemas/ids/ID/versions", Action::kListVersionsOfSchema},
    {"GET", "subjects", Action::kListSubjects},
    {"POST", "subjects/SUBJECT", Action::kLookUp},
    {"DELETE", "subjects/SUBJECT", Action::kDeleteSubject, "DeleteSubject"},
    {"GET", "subjects/SUBJECT/metadata", Action::kFindByMetadata},
    {"GET", "subjects/SUBJECT/versions", Action::kListVersions},
    {"POST", "subjects/SUBJECT/versions", Action::kRegister, "RegisterSchema"},
    {"GET", "subjects/SUBJECT/versions/VERSION", Action::kGetVersion},
    {"DELETE", "subjects/SUBJECT/versions/VERSION", Action::kDeleteVersion, "DeleteSchemaVersion"},
    {"GET", "subjects/SUBJECT/versions/VERSION/schema", Action::kGetVersion},
    {"GET", "subjects/SUBJECT/versions/VERSION/referencedby", Action::kListReferrers},
    {"POST", "compatibility/subjects/SUBJECT/versions", Action::kTestCompatibility},
    {"POST", "compatibility/subjects/SUBJECT/versions/VERSION", Action::kTestCompatibility},
    {"GET", "config", Action::kGetConfig},
    {"PUT", "config", Action::kSetConfig, "AlterRegistryConfig"},
    {"DELETE", "config", Action::kDeleteConfig, "DeleteRegistryConfig"},
    {"GET", "config/SUBJECT", Action::kGetConfig},
    {"PUT", "config/SUBJECT", Action::kSetConfig, "AlterRegistryConfig"},
    {"DELETE", "config/SUBJECT", Action::kDeleteConfig, "DeleteRegistryConfig"},
    {"GET", "mode", Action::kGetMode},
    {"PUT", "mode", Action::kSetMode, "AlterRegistryMode"},
    {"DELETE", "mode", Action::kDeleteMode, "DeleteRegistryMode"},
    {"GET", "mode/SUBJECT", Action::kGetMode},
    {"PUT", "mode/SUBJECT", Action::kSetMode, "AlterRegistryMode"},
    {"DELETE", "mode/SUBJECT", Action::kDeleteMode, "DeleteRegistryMode"},
};

bool has_path(const Endpoint& endpoint, const std::vector<std::string>& path) {
    const auto fits = [](std::string_view part, std::string_view segment) {
        return part == segment || part.front() == upper_ascii(part.front());
    };
    return std::ranges::equal(split_at(endpoint.path, '/'), path, fits);
}

Result<void> check_subject(std::string_view subject) {
    if (subject.starts_with(":.") || subject.starts_with(":*:")) {
        return fail(Code::kInvalidSubject, "Contexts are not supported. Use a subject prefix.");
    }
    bool is_valid = !subject.empty() && subject.size() <= kSubjectBytesMax && subject != "*" &&
                    subject != "__GLOBAL";
    while (is_valid && !subject.empty()) {
        const char32_t code = take_character(subject).code;
        is_valid = code != kNoCharacter && code >= ' ' && (code < 0x7f || code > 0x9f);
    }
    if (is_valid) return {};
    return fail(Code::kInvalidSubject,
                "A subject has 1 to 512 bytes of UTF-8 without control characters, and is neither "
                "* nor __GLOBAL.");
}

Result<void> read_segment(std::string_view part, const std::string& segment, Request& request) {
    if (part == "SUBJECT") {
        request.subject = segment;
        return check_subject(segment);
    }
    if (part == "VERSION") {
        request.version = segment == "latest" ? kLatestVersion : parse_as<std::int32_t>(segment);
        if (request.version > 0 || request.version == kLatestVersion) return {};
        return fail(Code::kInvalidVersion, "A version is a positive 32-bit integer, or latest.");
    }
    if (part == "ID") {
        request.id = parse_as<std::int32_t>(segment);
        if (!request.id) return fail(Code::kSchemaNotFound, "A schema id is a 32-bit integer.");
    }
    if (part == "GUID") request.guid = lower_ascii(segment);
    if (part == "schema") request.wants_text = true;
    return {};
}

/// Clients ignore a rule set that they cannot read, or fail on each record.
Result<void> check_rule_set(const Json& body) {
    const auto rule_set = body.find("ruleSet");
    if (rule_set == body.end() || rule_set->is_null()) return {};
    const auto is_rule = [](const Json& rule) {
        return std::ranges::all_of(std::array{"name", "kind", "mode", "type"}, [&](auto member) {
            return string_member(rule, member).value_or(std::nullopt).has_value();
        });
    };
    for (const auto& [name, rules] : rule_set->items()) {
        const bool is_list =
            name == "domainRules" || name == "migrationRules" || name == "encodingRules";
        if (name == "enableAt" ? rules.is_null() || rules == "CLIENT"
                               : is_list && std::ranges::all_of(rules, is_rule) &&
                                     (rules.is_array() || rules.is_null())) {
            continue;
        }
        return fail(Code::kInvalidRuleSet,
                    "The rule set has an invalid member \"" + name.substr(0, 100) +
                        "\". Each rule needs a name, a kind, a mode and a type, and only clients "
                        "run rules. To bind all clients, use: dlog topic alter TOPIC --rule");
    }
    return {};
}

Result<void> read_schema_body(const Json& body, Request& request) {
    DLOG_TRY_ASSIGN(Schema schema, read_schema(body));
    if (schema.size_bytes() > kSchemaBytesMax) return fail(Code::kTooLarge, kTooLargeText);
    if (schema.references.size() > kReferencesMax)
        return fail(Code::kTooLarge, "A schema may refer to 256 others.");
    DLOG_TRY(check_rule_set(body));
    for (const char* name : {"schemaTagsToAdd", "schemaTagsToRemove"}) {
        if (body.contains(name) && !body[name].empty()) {
            return fail(Code::kInvalidSchema, std::string(name) + " is not supported.");
        }
    }
    if (request.action == Action::kRegister) {
        // Clients write "not set" as 0 or -1.
        DLOG_TRY_ASSIGN(const auto id, integer_member(body, "id"));
        DLOG_TRY_ASSIGN(const auto version, integer_member(body, "version"));
        if (id > 0) request.id = id;
        if (version > 0) request.version = version;
    }
    request.guid = std::exchange(schema.guid, {});
    request.schema = make_schema(std::move(schema));
    return {};
}

Result<void> read_body(std::string_view text, Request& request) {
    // This leaves room for escaped quotes and line breaks.
    if (text.size() > 2 * kSchemaBytesMax) return fail(Code::kTooLarge, kTooLargeText);
    DLOG_TRY_ASSIGN(const Json body, parse_object(text));
    if (request.action == Action::kSetMode) {
        DLOG_TRY_ASSIGN(const auto mode, string_member(body, "mode"));
        request.mode = upper_ascii(mode.value_or(""));
        if (is_mode(request.mode)) return {};
        return fail(Code::kInvalidMode,
                    "The mode must be READWRITE, READONLY, READONLY_OVERRIDE or IMPORT.");
    }
    if (request.action != Action::kSetConfig) return read_schema_body(body, request);
    DLOG_TRY_ASSIGN(request.config, read_config(body, "compatibility"));
    if (!request.config.unsupported.empty()) {
        return fail(Code::kNotPermitted,
                    "The setting " + request.config.unsupported + " is not supported.");
    }
    if (request.config != Config()) return {};
    return fail(Code::kInvalidCompatibility, "Set the member \"compatibility\" or \"normalize\".");
}

}  // namespace

std::string_view Request::parameter(std::string_view name) const {
    const auto found = std::ranges::find(parameters, name, &Parameters::value_type::first);
    return found == parameters.end() ? std::string_view() : found->second;
}

bool Request::flag(std::string_view name) const {
    return equal_ignoring_case(parameter(name), "true");
}

Result<Request> parse_request(std::string_view method, const std::vector<std::string>& path,
                              Parameters parameters, std::string_view body) {
    bool is_known_path = false;
    for (const Endpoint& endpoint : kEndpoints) {
        if (!has_path(endpoint, path)) continue;
        is_known_path = true;
        if (endpoint.method != method) continue;
        Request request{.action = endpoint.action,
                        .audit_name = endpoint.audit_name,
                        .parameters = std::move(parameters)};
        const std::vector<std::string_view> parts = split_at(endpoint.path, '/');
        for (std::size_t at = 0; at < parts.size(); ++at) {
            DLOG_TRY(read_segment(parts[at], path[at], request));
        }
        if (method == "POST" || method == "PUT") DLOG_TRY(read_body(body, request));
        return request;
    }
    if (is_known_path) return fail(Code::kWrongMethod, "The path does not support this method.");
    return fail(Code::kNoSuchPath,
                "The schema registry has no such path. In a subject, write / as %2F.");
}

std::string error_json(std::int32_t code, std::string_view message) {
    return to_text({{"error_code", code}, {"message", message}});
}

}  // namespace dlog::confluent

// The requests that change nothing. `decide` has checked the privilege on the request's subject.
#include <algorithm>
#include <ranges>
#include <utility>

#include "access/tenant.h"
#include "base/assert.h"
#include "base/joined.h"
#include "base/parse_number.h"
#include "base/result.h"
#include "registry/confluent/handler.h"

namespace dlog::confluent {

namespace {

constexpr std::size_t kListedBytesMax = 16 << 20;
constexpr std::size_t kSearchedBytesMax = 1 << 20;

/// Applies the parameters `offset` and `limit`.
template <class Item>
std::vector<Item> page_of(const Request& request, std::vector<Item> items) {
    const auto number = [&](std::string_view name, std::size_t otherwise) {
        const auto given = parse_as<std::size_t>(request.parameter(name));
        return std::min(given.value_or(otherwise), items.size());
    };
    items.erase(items.begin(), items.begin() + static_cast<std::ptrdiff_t>(number("offset", 0)));
    items.resize(number("limit", SIZE_MAX));
    return items;
}

bool is_listed(const Request& request, bool is_deleted) {
    return request.flag("deletedOnly") ? is_deleted : !is_deleted || request.flag("deleted");
}

bool has_prefix(const Request& request, std::string_view subject) {
    std::string_view prefix = request.parameter("subjectPrefix");
    // These select all contexts and the default context.
    if (prefix.starts_with(":*:") || prefix.starts_with(":.:")) prefix.remove_prefix(3);
    return subject.starts_with(prefix);
}

/// Applies the parameter `format` to `json`, which describes `schema`.
Result<Json> formatted(const Handler& handler, const SchemaPtr& schema, Json json) {
    const std::string_view format = handler.request.parameter("format");
    if (format == "resolved" && !schema->references.empty()) {
        return fail(Code::kNotPermitted, "format=resolved is not supported. Fetch the references.");
    }
    if (format == "serialized" && schema->type == serde::SchemaType::kProtobuf) {
        DLOG_TRY_ASSIGN(const Analysis* analysis, handler.compile(schema));
        json["schema"] = analysis->serialized;
    }
    return json;
}

Result<Json> formatted(const Handler& handler, const Version& version) {
    return formatted(handler, version.schema, version_json(handler.request.subject, version));
}

Result<std::int32_t> requested_id(const Handler& handler) {
    const State& state = handler.state;
    const Request& request = handler.request;
    std::optional<std::int32_t> id = request.id;
    if (!id) {
        // A GUID is a hash, so a denial would confirm to a tenant a schema that it has guessed.
        const bool may_deny = access::tenant_of_principal(request.user).empty();
        for (const auto& [number, entry] : state.ids()) {
            if (entry.schema->guid != request.guid) continue;
            if ((may_deny && !id) || handler.may_read_id(number)) id = number;
        }
    }
    const std::string name = "Schema " + (request.id ? std::to_string(*id) : request.guid);
    if (!id || state.find_id(*id) == nullptr) {
        return fail(Code::kSchemaNotFound, name + " not found.");
    }
    if (handler.may_read_id(*id)) return *id;
    return fail(Code::kForbidden,
                name + " requires the privilege describe on the topic of one of its subjects.");
}

Result<Json> get_schema(const Handler& handler) {
    DLOG_TRY_ASSIGN(const std::int32_t id, requested_id(handler));
    const SchemaPtr& schema = handler.state.ids().at(id).schema;
    Json json = schema_json(*schema);
    if (handler.request.flag("fetchMaxId")) json["maxId"] = handler.state.max_id();
    return formatted(handler, schema, std::move(json));
}

Result<Json> list_uses(const Handler& handler) {
    DLOG_TRY_ASSIGN(const std::int32_t id, requested_id(handler));
    std::vector<Json> uses;
    for (const auto& [subject, number] : handler.state.ids().at(id).versions) {
        const bool is_deleted = handler.state.find_version(subject, number)->is_deleted;
        if (!is_listed(handler.request, is_deleted) || !handler.may_read(subject)) continue;
        if (handler.request.action == Action::kListVersionsOfSchema) {
            uses.push_back({{"subject", subject}, {"version", number}});
        } else if (uses.empty() || uses.back() != subject) {
            uses.emplace_back(subject);
        }
    }
    return Json(page_of(handler.request, std::move(uses)));
}

Json list_subjects(const Handler& handler) {
    std::vector<std::string_view> names;
    for (const auto& [name, subject] : handler.state.subjects()) {
        const bool is_deleted = std::ranges::all_of(
            subject.versions, [](const auto& version) { return version.second.is_deleted; });
        if (is_listed(handler.request, is_deleted) && has_prefix(handler.request, name) &&
            handler.may_read(name)) {
            names.push_back(name);
        }
    }
    return page_of(handler.request, std::move(names));
}

Result<Json> list_versions(const Handler& handler) {
    DLOG_TRY_ASSIGN(const auto all, handler.existing_versions(is_listed(handler.request, true)));
    std::vector<std::int32_t> numbers;
    for (const Version* const version : all) {
        if (is_listed(handler.request, version->is_deleted)) numbers.push_back(version->number);
    }
    return Json(page_of(handler.request, std::move(numbers)));
}

Result<Json> get_version(const Handler& handler) {
    DLOG_TRY_ASSIGN(const Version* version,
                    handler.requested_version(handler.request.flag("deleted")));
    return formatted(handler, *version);
}

/// Finds the latest version whose metadata has the properties of the parameters `key` and `value`.
Result<Json> find_by_metadata(const Handler& handler) {
    DLOG_TRY_ASSIGN(const auto all, handler.existing_versions(handler.request.flag("deleted")));
    std::vector<std::string> keys;
    std::vector<std::string> values;
    for (const auto& [name, value] : handler.request.parameters) {
        if (name == "key" || name == "value") (name == "key" ? keys : values).push_back(value);
    }
    std::size_t size_bytes = 0;
    for (const Version* const version : all | std::views::reverse) {
        if ((size_bytes += version->schema->metadata.size()) > kSearchedBytesMax)
            return fail(Code::kTooLarge, "Only the latest 1 MiB of metadata can be searched.");
        Json metadata = parse_object(version->schema->metadata).value_or(Json::object());
        const auto has_property = [&](const std::string& key, const std::string& value) {
            return string_member(metadata["properties"], key.c_str()).value_or("") == value;
        };
        if (std::ranges::equal(keys, values, has_property)) return formatted(handler, *version);
    }
    return fail(Code::kSchemaNotFound, "No version has these metadata properties.");
}

Result<Json> list_referrers(const Handler& handler) {
    DLOG_TRY_ASSIGN(const Version* version, handler.requested_version(true));
    std::vector<std::int32_t> ids;
    for (const std::int32_t id : handler.referrers({version->number}, false)) {
        if (handler.may_read_id(id)) ids.push_back(id);
    }
    return Json(page_of(handler.request, std::move(ids)));
}

Result<Json> look_up(const Handler& handler) {
    const bool with_deleted = handler.request.flag("deleted");
    DLOG_TRY(handler.existing_versions(with_deleted));
    DLOG_TRY_ASSIGN(const Schema schema, handler.canonical_schema());
    DLOG_TRY_ASSIGN(const Version* version, handler.find_match(schema, with_deleted));
    if (version != nullptr) return formatted(handler, *version);
    return fail(Code::kSchemaNotFound,
                "Schema not found in " + scope_text(handler.request.subject) + ".");
}

Result<Json> test_compatibility(const Handler& handler) {
    std::vector<const Version*> earlier = handler.predecessors();
    const std::optional<std::int32_t> number = handler.request.version;
    // Any schema is compatible with the latest version of a new subject.
    if (number && (number != kLatestVersion || !earlier.empty())) {
        DLOG_TRY_ASSIGN(const Version* version, handler.requested_version(false));
        earlier = {version};
    }
    DLOG_TRY_ASSIGN(Schema schema, handler.canonical_schema());
    DLOG_TRY_ASSIGN(const auto reasons,
                    handler.incompatibilities(make_schema(std::move(schema)), earlier));
    Json json = {{"is_compatible", reasons.empty()}};
    if (handler.request.flag("verbose")) json["messages"] = reasons;
    return json;
}

Result<Json> get_setting(const Handler& handler) {
    const State& state = handler.state;
    const Request& request = handler.request;
    const bool is_mode = request.action == Action::kGetMode;
    const std::string& subject = request.subject;
    const bool is_set =
        is_mode ? state.modes().contains(subject) : state.configs().contains(subject);
    if (!is_set && subject != kGlobal && !request.flag("defaultToGlobal")) {
        return fail(is_mode ? Code::kNoSubjectMode : Code::kNoSubjectConfig,
                    "There is no such setting for " + scope_text(subject) +
                        ". With defaultToGlobal=true, the response is the global one.");
    }
    if (is_mode) return Json{{"mode", state.mode_of(subject)}};
    return config_json(state.config_of(subject), "compatibilityLevel");
}

}  // namespace

Result<Decision> Handler::list_schemas() const {
    std::vector<std::pair<std::string_view, const Version*>> found;
    const bool is_latest_only = request.flag("latestOnly");
    for (const auto& [name, subject] : state.subjects()) {
        if (!has_prefix(request, name) || !may_read(name)) continue;
        for (const auto& [number, version] : subject.versions) {
            if (!is_listed(request, version.is_deleted)) continue;
            if (is_latest_only && !found.empty() && found.back().first == name) found.pop_back();
            found.emplace_back(name, &version);
        }
    }
    std::vector<std::pair<std::string, Version>> listed;
    std::size_t size_bytes = 0;
    for (const auto& [name, version] : page_of(request, std::move(found))) {
        size_bytes += cost_of(name, *version->schema);
        if (size_bytes > kListedBytesMax) {
            return fail(Code::kTooLarge, "The list exceeds 16 MiB. Use limit and offset.");
        }
        listed.emplace_back(name, *version);
    }
    const auto text_of = [](const auto& one) {
        return to_text(version_json(one.first, one.second));
    };
    return Decision{.body = {},
                    .make_body = [listed = std::move(listed),
                                  text_of] { return '[' + joined(listed, ",", text_of) + ']'; },
                    .made_bytes = size_bytes};
}

Result<Json> Handler::read() const {
    switch (request.action) {
        case Action::kListTypes:
            return Json::array({"JSON", "PROTOBUF", "AVRO"});
        case Action::kListContexts:
            return Json::array({"."});
        case Action::kGetSchema:
            return get_schema(*this);
        case Action::kListSubjectsOfSchema:
        case Action::kListVersionsOfSchema:
            return list_uses(*this);
        case Action::kListSubjects:
            return list_subjects(*this);
        case Action::kListVersions:
            return list_versions(*this);
        case Action::kGetVersion:
            return get_version(*this);
        case Action::kFindByMetadata:
            return find_by_metadata(*this);
        case Action::kListReferrers:
            return list_referrers(*this);
        case Action::kLookUp:
            return look_up(*this);
        case Action::kTestCompatibility:
            return test_compatibility(*this);
        default:
            DLOG_ASSERT(request.action == Action::kGetConfig || request.action == Action::kGetMode);
            return get_setting(*this);
    }
}

}  // namespace dlog::confluent

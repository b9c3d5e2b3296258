#include "registry/confluent/decide.h"

#include <algorithm>

#include "base/result.h"
#include "registry/confluent/handler.h"

namespace dlog::confluent {

using access::Operation;
using access::ResourceType;

std::string_view topic_of(std::string_view subject) {
    const bool has_suffix = subject.ends_with("-key") || subject.ends_with("-value");
    return has_suffix ? subject.substr(0, subject.rfind('-')) : subject;
}

std::string scope_text(std::string_view subject) {
    return subject == kGlobal ? "the registry" : "the subject \"" + std::string(subject) + '"';
}

Json version_json(std::string_view subject, const Version& version) {
    Json json = schema_json(*version.schema);
    json.update({{"subject", subject}, {"version", version.number}, {"id", version.id}});
    return json;
}

bool Handler::may_read(std::string_view subject) const {
    return may(Operation::kDescribe, ResourceType::kTopic, topic_of(subject));
}

bool Handler::may_read_id(std::int32_t id) const {
    return std::ranges::any_of(state.ids().at(id).versions,
                               [this](const auto& version) { return may_read(version.first); });
}

Result<void> Handler::authorize(Operation operation, std::string_view subject) const {
    const bool is_global = subject == kGlobal;
    const std::string name(is_global ? access::kClusterName : topic_of(subject));
    if (may(operation, is_global ? ResourceType::kCluster : ResourceType::kTopic, name)) return {};
    return fail(Code::kForbidden,
                "This requires the privilege " + std::string(access::name_of(operation)) + " on " +
                    (is_global ? "the cluster" : "the topic \"" + name + '"') + ".");
}

std::vector<const Version*> Handler::versions(bool with_deleted) const {
    std::vector<const Version*> found;
    const Subject* const subject = state.find_subject(request.subject);
    if (subject == nullptr) return found;
    for (const auto& [number, version] : subject->versions) {
        if (with_deleted || !version.is_deleted) found.push_back(&version);
    }
    return found;
}

Result<std::vector<const Version*>> Handler::existing_versions(bool with_deleted) const {
    std::vector<const Version*> found = versions(with_deleted);
    if (!found.empty()) return found;
    return fail(Code::kSubjectNotFound, "Subject '" + request.subject + "' not found.");
}

Result<const Version*> Handler::requested_version(bool with_deleted) const {
    DLOG_TRY_ASSIGN(const auto all, existing_versions(with_deleted));
    if (request.version == kLatestVersion) return all.back();
    const auto found = std::ranges::find(all, *request.version, &Version::number);
    if (found != all.end()) return *found;
    return fail(Code::kVersionNotFound, "Version " + std::to_string(*request.version) + " of " +
                                            scope_text(request.subject) + " not found.");
}

std::set<std::int32_t> Handler::referrers(const std::set<std::int32_t>& numbers,
                                          bool with_deleted) const {
    const auto refers = [&](const Reference& reference) {
        return reference.subject == request.subject && numbers.contains(reference.version);
    };
    const auto counts = [&](const auto& version) {
        const auto& [subject, number] = version;
        if (subject == request.subject && numbers.contains(number)) return false;
        return with_deleted || !state.find_version(subject, number)->is_deleted;
    };
    std::set<std::int32_t> ids;
    for (const auto& [id, entry] : state.ids()) {
        if (std::ranges::any_of(entry.schema->references, refers) &&
            std::ranges::any_of(entry.versions, counts)) {
            ids.insert(id);
        }
    }
    return ids;
}

Result<Decision> decide(const State& state, const Request& request, const Authorizer& may,
                        Analyses& analyses) {
    std::size_t reference_budget = 100'000;
    const Handler handler{state, request, may, analyses, reference_budget};
    if (request.action >= Action::kRegister) return handler.change();
    if (request.action == Action::kListSchemas) return handler.list_schemas();
    if (request.subject != kGlobal) {
        DLOG_TRY(handler.authorize(Operation::kDescribe, request.subject));
    }
    DLOG_TRY_ASSIGN(Json json, handler.read());
    return Decision{request.wants_text ? json["schema"].get<std::string>() : to_text(json)};
}

}  // namespace dlog::confluent

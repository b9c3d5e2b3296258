// The requests that write records.
#include <algorithm>
#include <utility>

#include "access/tenant.h"
#include "base/assert.h"
#include "base/joined.h"
#include "base/result.h"
#include "registry/confluent/handler.h"

namespace dlog::confluent {

namespace {

using access::Operation;

/// Each node keeps the whole registry in memory.
constexpr std::size_t kRegistryBytesMax = 256 << 20;
constexpr std::size_t kUserBytesMax = 32 << 20;
constexpr std::size_t kTenantBytesMax = 4 << 20;
constexpr std::size_t kSubjectBytesLimit = 8 << 20;

Result<void> check_writable(const Handler& handler) {
    const std::string mode = handler.state.mode_of(handler.request.subject);
    if (!mode.starts_with("READONLY")) return {};
    return fail(Code::kNotPermitted, "The mode of " + scope_text(handler.request.subject) + " is " +
                                         mode + ". Set it to READWRITE first.");
}

Result<void> check_capacity(const Handler& handler, std::size_t added_bytes) {
    const std::string& user = handler.request.user;
    if (!access::tenant_of_principal(user).empty() &&
        handler.state.size_bytes_of(user) + added_bytes > kTenantBytesMax)
        return fail(Code::kTooLarge,
                    "The tenant has 4 MiB of schemas and settings, which is the limit. Delete "
                    "unused versions permanently.");
    if (handler.state.size_bytes_of(user) + added_bytes > kUserBytesMax &&
        !handler.authorize(Operation::kAlterConfigs, kGlobal)) {
        return fail(
            Code::kTooLarge,
            user +
                " has 32 MiB of schemas and settings, which is the limit without the "
                "privilege alter-configs on the cluster. Delete unused versions permanently.");
    }
    const Subject* const subject = handler.state.find_subject(handler.request.subject);
    const bool is_full = handler.state.size_bytes() + added_bytes > kRegistryBytesMax;
    if (!is_full && (subject ? subject->size_bytes : 0) + added_bytes <= kSubjectBytesLimit)
        return {};
    return fail(Code::kTooLarge,
                std::string(is_full ? "The registry has 256 MiB" : "The subject has 8 MiB") +
                    " of schemas, which is the limit. Delete unused versions permanently.");
}

/// A writer must not loosen the checks on its own records, or the rules that other clients run. A
/// schema's tags select the fields for those, so any new version could.
Result<void> check_may_evolve(const Handler& handler, const Schema& schema) {
    const auto has_rules = [](const Schema& one) { return one.rule_set.contains(R"("kind")"); };
    const auto live = handler.versions(false);
    const bool is_enforced = handler.request.is_enforced;
    if (!is_enforced && !has_rules(schema) && (live.empty() || !has_rules(*live.back()->schema)))
        return {};
    auto allowed = handler.authorize(Operation::kAlterConfigs, handler.request.subject);
    if (!allowed) {
        allowed.error().message +=
            is_enforced ? " It has schema.validation or rules, which a new version could loosen."
                        : " A new version could change how the subject's rule set applies.";
    }
    return allowed;
}

std::int64_t next_version(const Handler& handler) {
    const Subject* const subject = handler.state.find_subject(handler.request.subject);
    return subject == nullptr ? 1 : std::int64_t{subject->versions.rbegin()->first} + 1;
}

/// Returns the version that an import creates. It needs a privilege on the cluster, because an id
/// that one tenant chooses is lost to all others.
Result<Version> imported_version(const Handler& handler, Schema schema) {
    const State& state = handler.state;
    const Request& request = handler.request;
    DLOG_TRY(handler.authorize(Operation::kAlterConfigs, kGlobal));
    if (!request.id) return fail(Code::kNotPermitted, "In the mode IMPORT, a schema needs an id.");
    schema.guid = request.guid;
    const Version version{.number = request.version.value_or(
                              std::min<std::int64_t>(next_version(handler), INT32_MAX)),
                          .id = *request.id,
                          .schema = make_schema(std::move(schema))};
    const IdEntry* const holder = state.find_id(version.id);
    if (holder != nullptr && holder->schema->fingerprint != version.schema->fingerprint) {
        return fail(Code::kNotPermitted,
                    "The id " + std::to_string(version.id) + " belongs to another schema.");
    }
    const Version* const taken = state.find_version(request.subject, version.number);
    if (taken != nullptr && taken->id != version.id) {
        return fail(Code::kIdMismatch, "Version " + std::to_string(version.number) +
                                           " already has the id " + std::to_string(taken->id) +
                                           ".");
    }
    return version;
}

/// Returns the version that a normal registration creates.
Result<Version> evolved_version(const Handler& handler, Schema schema) {
    const State& state = handler.state;
    const Request& request = handler.request;
    const std::int64_t number = next_version(handler);
    if (request.id) return fail(Code::kNotPermitted, "Only the mode IMPORT accepts an id.");
    if (request.version && request.version != number) {
        return fail(Code::kInvalidSchema, "The next version is " + std::to_string(number) + ".");
    }
    const Config config = state.config_of(request.subject);
    if (!config.unsupported.empty()) {
        return fail(Code::kNotPermitted,
                    "Another registry has set " + config.unsupported +
                        ", which is not supported. To remove it, set the compatibility again.");
    }
    // A serializer that registers a new version must not drop the rules, such as an encryption.
    if (const auto live = handler.versions(false); !live.empty()) {
        if (schema.metadata.empty()) schema.metadata = live.back()->schema->metadata;
        if (schema.rule_set.empty()) schema.rule_set = live.back()->schema->rule_set;
    }
    const SchemaPtr made = make_schema(std::move(schema));
    DLOG_TRY_ASSIGN(const auto reasons, handler.incompatibilities(made, handler.predecessors()));
    if (!reasons.empty()) {
        return fail(Code::kIncompatible,
                    "The schema is incompatible with " + scope_text(request.subject) +
                        ", whose compatibility level is " + *config.compatibility + ": " +
                        joined(reasons, "; ") + ".");
    }
    // A reused id would tell a tenant that somebody else has this schema.
    const std::optional<std::int32_t> id =
        state.id_of(*made, access::in_tenant(access::tenant_of_principal(request.user)));
    if (number > INT32_MAX || (!id && state.max_id() == INT32_MAX)) {
        return fail(Code::kNotPermitted, "An import has used the highest id or version.");
    }
    return Version{.number = static_cast<std::int32_t>(number),
                   .id = id ? *id : state.max_id() + 1,
                   .schema = id ? state.ids().at(*id).schema : made};
}

std::string registration_json(const Request& request, const Version& version) {
    // Older clients fail on other members. Newer ones need the rules that the schema has inherited.
    if (!request.accepts_new_members) return to_text({{"id", version.id}});
    const Schema& schema = *version.schema;
    if (schema.metadata != request.schema->metadata ||
        schema.rule_set != request.schema->rule_set) {
        return to_text(version_json(request.subject, version));
    }
    return to_text({{"id", version.id}, {"version", version.number}, {"guid", schema.guid}});
}

Result<Decision> register_schema(const Handler& handler) {
    const State& state = handler.state;
    const Request& request = handler.request;
    DLOG_TRY(handler.authorize(Operation::kWrite, request.subject));
    DLOG_TRY_ASSIGN(Schema schema, handler.canonical_schema());
    // This succeeds in any mode, so that producers keep working.
    DLOG_TRY_ASSIGN(const Version* match, handler.find_match(schema, false));
    if (match != nullptr && request.id.value_or(match->id) == match->id &&
        request.version.value_or(match->number) == match->number) {
        return Decision{registration_json(request, *match)};
    }
    DLOG_TRY(check_writable(handler));
    DLOG_TRY(check_may_evolve(handler, schema));
    const bool is_import = state.mode_of(request.subject) == "IMPORT";
    for (const Reference& reference : schema.references) {
        if (is_import || !state.find_version(reference.subject, reference.version)->is_deleted)
            continue;
        return fail(Code::kInvalidSchema, "The reference " + reference.name + " is deleted.");
    }
    DLOG_TRY_ASSIGN(const Version version, is_import ? imported_version(handler, std::move(schema))
                                                     : evolved_version(handler, std::move(schema)));
    DLOG_TRY(check_capacity(handler, cost_of(request.subject, *version.schema)));
    return Decision{registration_json(request, version),
                    {VersionRecord{request.subject, version.number, version.id, version.schema,
                                   false, request.user}}};
}

/// A soft-deleted schema still decodes old records, so its references must not be hard-deleted.
Result<void> check_unreferenced(const Handler& handler, const std::set<std::int32_t>& numbers) {
    const auto ids = handler.referrers(numbers, handler.request.flag("permanent"));
    if (ids.empty()) return {};
    return fail(Code::kReferenced, "The schema with the id " + std::to_string(*ids.begin()) +
                                       " refers to " + scope_text(handler.request.subject) +
                                       ". Delete that schema first.");
}

/// Returns the records that delete these versions of the subject.
Result<std::vector<Record>> deletion_records(const Handler& handler,
                                             const std::set<std::int32_t>& numbers) {
    const State& state = handler.state;
    const Request& request = handler.request;
    const std::string& subject = request.subject;
    DLOG_TRY(check_unreferenced(handler, numbers));
    const bool is_permanent = request.flag("permanent");
    const bool is_whole = numbers.size() == handler.versions(is_permanent).size();
    std::vector<Record> records;
    if (is_permanent) {
        records.emplace_back(MaxIdRecord{state.max_id()});
        for (const std::int32_t number : numbers)
            records.emplace_back(VersionRecord{subject, number});
        if (is_whole) records.emplace_back(DeleteSubjectRecord{subject});
        return records;
    }
    if (request.version) {
        const Version& version = *state.find_version(subject, *numbers.begin());
        records.emplace_back(VersionRecord{subject, version.number, version.id, version.schema,
                                           true, version.owner});
    } else {
        // Compaction keeps only this record, so it must cover what earlier ones have deleted.
        records.emplace_back(DeleteSubjectRecord{subject, handler.versions(true).back()->number});
    }
    if (is_whole && state.configs().contains(subject)) records.emplace_back(ConfigRecord{subject});
    if (is_whole && state.modes().contains(subject)) records.emplace_back(ModeRecord{subject});
    return records;
}

Result<Decision> delete_versions(const Handler& handler) {
    const Request& request = handler.request;
    DLOG_TRY(handler.authorize(Operation::kDelete, request.subject));
    DLOG_TRY(check_writable(handler));
    const bool is_permanent = request.flag("permanent");
    if (request.is_protected)
        return fail(Code::kNotPermitted,
                    "The subject's topic has a retention lock or a legal hold.");
    DLOG_TRY_ASSIGN(auto chosen, handler.existing_versions(true));
    if (request.version) {
        const bool with_deleted = is_permanent || request.version != kLatestVersion;
        DLOG_TRY_ASSIGN(const Version* version, handler.requested_version(with_deleted));
        chosen = {version};
    }
    std::set<std::int32_t> numbers;
    for (const Version* const version : chosen) {
        if (version->is_deleted == is_permanent) numbers.insert(version->number);
    }
    if (is_permanent && numbers.size() < chosen.size()) {
        return fail(request.version ? Code::kVersionNotSoftDeleted : Code::kSubjectNotSoftDeleted,
                    "A permanent deletion must follow a soft deletion.");
    }
    if (numbers.empty()) {
        return fail(request.version ? Code::kVersionSoftDeleted : Code::kSubjectSoftDeleted,
                    "It is already soft-deleted. To delete it permanently, set permanent=true.");
    }
    DLOG_TRY_ASSIGN(auto records, deletion_records(handler, numbers));
    return Decision{to_text(request.version ? Json(*numbers.begin()) : Json(numbers)),
                    std::move(records)};
}

Result<Decision> delete_namespace(const State& state, std::string_view prefix) {
    std::vector<Record> records;
    const auto is_inside = [&](const Reference& one) { return one.subject.starts_with(prefix); };
    for (const auto& [name, subject] : state.subjects()) {
        for (const auto& [number, version] : subject.versions) {
            if (name.starts_with(prefix)) {
                records.emplace_back(VersionRecord{name, number});
            } else if (std::ranges::any_of(version.schema->references, is_inside)) {
                return fail(Code::kReferenced,
                            "The subject " + name + " refers to one. Delete it first.");
            }
        }
        if (name.starts_with(prefix)) records.emplace_back(DeleteSubjectRecord{name});
    }
    for (const auto& [name, config] : state.configs())
        if (name.starts_with(prefix)) records.emplace_back(ConfigRecord{name});
    for (const auto& [name, mode] : state.modes())
        if (name.starts_with(prefix)) records.emplace_back(ModeRecord{name});
    // The records must fit in one batch. The caller repeats the request until there are none.
    constexpr std::size_t kRecordsMax = 500;
    if (records.size() > kRecordsMax) records.erase(records.begin() + kRecordsMax, records.end());
    if (!records.empty()) records.insert(records.begin(), MaxIdRecord{state.max_id()});
    return Decision{"", std::move(records)};
}

Result<Decision> change_config(const Handler& handler) {
    const State& state = handler.state;
    const Request& request = handler.request;
    const std::string& subject = request.subject;
    DLOG_TRY(handler.authorize(Operation::kAlterConfigs, subject));
    DLOG_TRY(check_writable(handler));
    const auto before = state.configs().find(subject);
    const bool is_set = before != state.configs().end();
    if (request.action == Action::kDeleteConfig) {
        if (!is_set && subject != kGlobal) {
            return fail(Code::kSubjectNotFound, "Subject '" + subject + "' has no own settings.");
        }
        return Decision{to_text(config_json(state.config_of(subject), "compatibilityLevel")),
                        {ConfigRecord{subject}}};
    }
    if (!is_set && subject != kGlobal) DLOG_TRY(check_capacity(handler, 0));
    Config config = request.config;
    if (is_set && !config.compatibility) config.compatibility = before->second.compatibility;
    if (is_set && !config.normalize) config.normalize = before->second.normalize;
    return Decision{to_text(config_json(request.config, "compatibility")),
                    {ConfigRecord{subject, std::move(config), request.user}}};
}

Result<Decision> change_mode(const Handler& handler) {
    const State& state = handler.state;
    const Request& request = handler.request;
    const std::string& subject = request.subject;
    DLOG_TRY(handler.authorize(Operation::kAlterConfigs, subject));
    const bool is_set = state.modes().contains(subject);
    if (request.action == Action::kDeleteMode) {
        if (!is_set && subject != kGlobal) {
            return fail(Code::kSubjectNotFound, "Subject '" + subject + "' has no own mode.");
        }
        return Decision{to_text({{"mode", state.mode_of(subject)}}), {ModeRecord{subject}}};
    }
    if (!is_set && subject != kGlobal) DLOG_TRY(check_capacity(handler, 0));
    if (request.mode == "IMPORT" && state.mode_of(subject) != "IMPORT" && !request.flag("force")) {
        if (subject == kGlobal ? !state.subjects().empty() : !handler.versions(false).empty()) {
            return fail(Code::kNotPermitted,
                        "Cannot import into " + scope_text(subject) +
                            ", because it has schemas. To import anyway, set force=true.");
        }
    }
    return Decision{to_text({{"mode", request.mode}}),
                    {ModeRecord{subject, request.mode, request.user}}};
}

}  // namespace

Result<Decision> Handler::change() const {
    switch (request.action) {
        case Action::kRegister:
            return register_schema(*this);
        case Action::kDeleteSubject:
        case Action::kDeleteVersion:
            return delete_versions(*this);
        case Action::kDeleteNamespace:
            return delete_namespace(state, request.subject);
        case Action::kSetConfig:
        case Action::kDeleteConfig:
            return change_config(*this);
        default:
            DLOG_ASSERT(request.action == Action::kSetMode ||
                        request.action == Action::kDeleteMode);
            return change_mode(*this);
    }
}

}  // namespace dlog::confluent

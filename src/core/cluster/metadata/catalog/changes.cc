// The requests of changes.h. CreateHidden is in topics.cc, where it shares the checks of
// CreateTopics.

#include "metadata/catalog/changes.h"

#include <algorithm>
#include <iterator>
#include <set>
#include <utility>

#include "base/assert.h"
#include "base/result.h"
#include "base/system_topics.h"
#include "metadata/catalog/access_changes.h"
#include "metadata/catalog/domain_copies.h"
#include "metadata/catalog/stored_form.h"
#include "metadata/mirror_source.h"
#include "metadata/relation_names.h"
#include "metadata/settings/retention_lock.h"
#include "metadata/state.h"
#include "metadata/tenants/changes.h"
#include "metadata/topic_config.h"
#include "metadata/topic_name.h"
#include "schema/dependencies.h"
#include "schema/descriptor_settings.h"
#include "schema/namespaces.h"
#include "schema/object.h"

namespace dlog::metadata {

using protocol::ErrorCode;

namespace {

constexpr std::size_t kTopicsPerChangeMax = 10'000;
constexpr std::size_t kOwnerBytesMax = 1024;

const FinishedChange* find_finished(const State& state, ChangeId id) {
    const auto finished = state.finished_changes();
    const auto found = std::ranges::find(finished, id, &FinishedChange::id);
    return found == finished.end() ? nullptr : &*found;
}

bool keeps_name(const TopicState& topic, const Definition& next) {
    return next.visibility == Visibility::kVisible && next.name == topic.name;
}

std::expected<void, Rejection> check_version(const TopicState* topic, std::int64_t expected) {
    if (topic == nullptr) return reject(kCatalogConflict, "A topic of this change was deleted.");
    if (topic->catalog.is_pending()) return std::unexpected(pending_conflict(*topic));
    if (topic->catalog.current.version == expected) return {};
    return reject(kCatalogConflict,
                  "Topic '" + topic->catalog.current.name + "' was changed concurrently.");
}

std::expected<Visibility, Rejection> next_visibility(const Definition& current, Visibility wanted) {
    if (wanted == Visibility::kVisible || wanted == Visibility::kDeleted) return wanted;
    if (wanted == Visibility::kDropped && current.visibility == Visibility::kVisible) return wanted;
    if (wanted == Visibility::kDropped && current.visibility == Visibility::kNew) {
        return Visibility::kDeleted;
    }
    return reject(ErrorCode::kInvalidRequest,
                  "Topic '" + current.name + "' cannot be dropped twice, or become new again.");
}

std::expected<Definition, Rejection> next_definition(const TopicState& topic,
                                                     const TopicChange& change) {
    Definition next = topic.catalog.current;
    ++next.version;
    next.time = {};
    DLOG_TRY_ASSIGN(next.visibility, next_visibility(topic.catalog.current, change.visibility));
    if (!change.name.empty()) next.name = change.name;
    if (change.owner) next.owner = *change.owner;
    if (change.owner && next.owner.size() > kOwnerBytesMax) {
        return reject(ErrorCode::kInvalidRequest, "The owner's name is longer than " +
                                                      std::to_string(kOwnerBytesMax) + " bytes.");
    }
    if (change.start_offsets.empty()) return next;
    if (change.start_offsets.size() != topic.partitions.size()) {
        return reject(kCatalogConflict, "The partition count of '" + next.name + "' has changed.");
    }
    next.start_offsets.resize(topic.partitions.size(), Offset(0));
    for (std::size_t i = 0; i < topic.partitions.size(); ++i) {
        next.start_offsets[i] = std::max(next.start_offsets[i], change.start_offsets[i]);
    }
    return next;
}

bool truncates(const TopicState& topic, const Definition& next) {
    for (std::int32_t i = 0; i < std::ssize(next.start_offsets); ++i) {
        if (next.start_offset(i) > topic.catalog.current.start_offset(i)) return true;
    }
    return false;
}

/// The checks of a topic's next name that do not depend on other topics.
std::expected<void, Rejection> check_renaming(const TopicState& topic, const TopicVersion& next,
                                              const ConfigMap& broker) {
    for (const std::string& name : {topic.name, next.definition.name}) {
        if (!is_written_by_nodes(name) && !name.starts_with(kMirrorJournalPrefix) &&
            name != kTunnelTopicName)
            continue;
        return reject(ErrorCode::kInvalidTopicException,
                      "SQL cannot create, rename or drop the internal topic " + name + ".");
    }
    const bool is_renamed = next.definition.name != topic.catalog.current.name;
    if (!is_renamed && next.definition.visibility != Visibility::kVisible) return {};
    if (auto check = check_name_for_new_topic(next.definition.name); !check) {
        return reject(ErrorCode::kInvalidTopicException, std::move(check.error()));
    }
    if (auto check = check_internal_topic(next.definition.name, next.spec(), broker); !check) {
        return reject(ErrorCode::kInvalidConfig, std::move(check.error()));
    }
    return {};
}

/// Checks the names that the topics have after the change. `leaving` give up their present ones.
std::expected<void, Rejection> check_next_names(const State& state, const PendingChange& change,
                                                const std::set<TopicId>& leaving) {
    RelationNames relations(state, leaving);
    std::set<std::string> taken;
    for (const auto& [id, next] : change.topics) {
        if (next.definition.visibility != Visibility::kVisible) continue;
        const std::string& name = next.definition.name;
        const bool is_new_name = leaving.contains(id);
        if (is_new_name) {
            DLOG_TRY(check_name_is_free(state, name, leaving));
            if (!taken.insert(name).second) {
                return reject(ErrorCode::kTopicAlreadyExists,
                              "Two topics of this change would have the name '" + name + "'.");
            }
        }
        const schema::Descriptor& descriptor = *next.definition.descriptor;
        if (!is_new_name && !needs_name_check(state.topic(id)->descriptor(), descriptor)) continue;
        if (auto check = relations.check(name, descriptor); !check) {
            return reject(ErrorCode::kInvalidTopicException, std::move(check.error()));
        }
        relations.add(name, descriptor);
    }
    return {};
}

bool is_sql_namespace(const TopicState& topic) {
    return schema::is_namespace_kind(schema::object_kind(topic.descriptor().object));
}

/// Whether the change gives a name in the namespace to a topic. A copy follows its source.
bool adds_member(const State& state, const PendingChange& change, std::string_view prefix) {
    return std::ranges::any_of(change.topics, [&](const PendingTopic& one) {
        const TopicPtr topic = state.topic(one.id);
        const Definition& next = one.next.definition;
        return topic != nullptr && next.visibility == Visibility::kVisible &&
               !keeps_name(*topic, next) && schema::is_namespace_member(next.name, prefix) &&
               !topic->configs.contains(kMirrorSourceSetting);
    });
}

std::expected<void, Rejection> check_no_members(const State& state, const TopicState& space,
                                                const std::set<TopicId>& leaving) {
    for (const auto& [id, other] : state.pending_changes())
        if (adds_member(state, *other, space.name)) return std::unexpected(pending_conflict(space));
    for (const auto& [name, topic] : state.topics()) {
        if (leaving.contains(topic->id) || !schema::is_namespace_member(name, space.name)) continue;
        return reject(ErrorCode::kInvalidUpdateVersion,
                      "'" + space.name +
                          "' has objects that were created concurrently, or that "
                          "you may not drop");
    }
    return {};
}

/// A member that outlived its schema or database would silently become a table of `public`. Only
/// the controller can order the DROP of a namespace and the creation of a member.
std::expected<void, Rejection> check_namespaces(const State& state, const PendingChange& change,
                                                const std::set<TopicId>& leaving) {
    for (const auto& [name, space] : state.topics()) {
        const Definition& current = space->catalog.current;
        if (current.visibility == Visibility::kNew || !is_sql_namespace(*space)) continue;
        const auto replaces = [&](const PendingTopic& one) {
            const Definition& next = one.next.definition;
            return next.visibility == Visibility::kVisible && next.name == current.name;
        };
        if (std::ranges::any_of(change.topics, replaces)) continue;
        const TopicPtr holder = state.topic(current.name);
        const bool is_gone = holder == nullptr || leaving.contains(holder->id);
        if (is_gone && holder == space && !space->configs.contains(kMirrorSourceSetting))
            DLOG_TRY(check_no_members(state, *space, leaving));
        if (!adds_member(state, change, current.name)) continue;
        if (is_gone)
            return reject(ErrorCode::kInvalidTopicException,
                          "The schema or database '" + current.name +
                              "' was dropped or renamed. "
                              "Create it again, or choose a name without this prefix.");
        if (holder->catalog.is_pending()) return std::unexpected(pending_conflict(*holder));
    }
    return {};
}

/// Points the topic's stored SQL at the new names of its inputs. That needs no privilege, because
/// the SQL keeps its meaning. Settings that the change gives have those names already.
std::expected<void, Rejection> follow_renames(const schema::Renames& renames,
                                              const TopicChange& change, TopicVersion& next) {
    schema::Descriptor descriptor = *next.definition.descriptor;
    for (const auto& [name, value] :
         schema::settings_after(renames, descriptor.dependencies, descriptor.live.inputs)) {
        if (std::ranges::contains(change.settings, name, &ConfigChange::name)) continue;
        if (auto valid = schema::set_setting(descriptor, name, value); !valid)
            return reject(ErrorCode::kInvalidConfig,
                          "A view cannot follow the rename in " + name + ": " + valid.error());
    }
    next.definition.descriptor = schema::SharedDescriptor(std::move(descriptor));
    return {};
}

std::expected<PendingChange, Rejection> plan_change(const State& state, const Prepare& request,
                                                    const BrokerRules& rules) {
    if (request.id.is_zero() || request.topics.size() > kTopicsPerChangeMax) {
        return reject(ErrorCode::kInvalidRequest, "A change needs an id, and can have at most " +
                                                      std::to_string(kTopicsPerChangeMax) +
                                                      " topics.");
    }
    if (find_finished(state, request.id) != nullptr) {
        return reject(kCatalogConflict, "The change has already finished.");
    }
    const ConfigMap broker = broker_configs(state, rules.node, rules.at_start).effective();
    PendingChange pending{request.id, request.committer, request.now, {}};
    std::set<TopicId> seen;
    std::set<TopicId> leaving;
    const schema::Renames renames = renames_in(state, request.topics);
    for (const TopicChange& change : request.topics) {
        if (!seen.insert(change.id).second) {
            return reject(ErrorCode::kInvalidRequest, "A topic is named twice in the change.");
        }
        const TopicPtr topic = state.topic(change.id);
        DLOG_TRY(check_version(topic.get(), change.expected_version));
        DLOG_TRY(check_may_change_copy(request.author, topic->configs, topic->configs));
        TopicVersion next{.definition = {}, .configs = topic->configs};
        DLOG_TRY_ASSIGN(next.definition, next_definition(*topic, change));
        if (!keeps_name(*topic, next.definition) || truncates(*topic, next.definition))
            DLOG_TRY(check_unprotected(*topic));
        if (!change.settings.empty()) {
            DLOG_TRY_ASSIGN(TopicDraft draft,
                            altered_spec(state, *topic, change.settings, request.author, rules));
            next.configs = std::move(draft.configs);
            next.definition.descriptor = schema::SharedDescriptor(std::move(draft.descriptor));
        }
        if (!renames.empty() && follows_renames(*topic))
            DLOG_TRY(follow_renames(renames, change, next));
        if (!keeps_name(*topic, next.definition)) {
            DLOG_TRY(check_renaming(*topic, next, broker));
            leaving.insert(change.id);
        }
        pending.prepared_at = std::max(pending.prepared_at, topic->catalog.current.time);
        pending.topics.push_back({change.id, std::move(next)});
    }
    DLOG_TRY(check_next_names(state, pending, leaving));
    DLOG_TRY(check_access_changes(state, request.access, request.author));
    pending.access = request.access;
    // A validation covers only one of a transaction's changes.
    if (request.validate_only) return pending;
    if (!leaving.empty()) DLOG_TRY(check_namespaces(state, pending, leaving));
    DLOG_TRY(check_domain_copies(state, pending));
    return pending;
}

}  // namespace

schema::Renames renames_in(const State& state, std::span<const TopicChange> changes) {
    schema::Renames renames;
    for (const TopicChange& change : changes) {
        const TopicPtr topic = state.topic(change.id);
        if (topic != nullptr && !topic->catalog.is_hidden() && !change.name.empty() &&
            change.name != topic->name && change.visibility == Visibility::kVisible)
            renames.emplace(topic->name, change.name);
    }
    return renames;
}

bool follows_renames(const TopicState& topic) {
    return !topic.catalog.is_hidden() && mirror_source_of(topic.configs).empty();
}

Decision<PrepareReply> decide(const State& state, const Prepare& request,
                              const BrokerRules& rules) {
    const auto known = state.pending_changes().find(request.id);
    if (known != state.pending_changes().end()) return {{}, known->second->prepared_at};
    auto pending = plan_change(state, request, rules);
    if (!pending) return {{}, std::unexpected(std::move(pending.error()))};
    if (request.validate_only) return {{}, pending->prepared_at};
    return {{prepare_record(*pending)}, pending->prepared_at};
}

Decision<FinishReply> decide(const State& state, const Finish& request) {
    if (const FinishedChange* known = find_finished(state, request.id)) return {{}, *known};
    FinishedChange outcome{.id = request.id, .is_committed = request.commits};
    const auto found = state.pending_changes().find(request.id);
    if (found == state.pending_changes().end()) {
        if (!request.commits) return {{finish_record(outcome)}, outcome};
        return {{},
                reject(ErrorCode::kInvalidTxnState,
                       "The change is not pending, and its outcome is no longer known.")};
    }
    const PendingChange& pending = *found->second;
    if (request.commits) {
        const HybridTime wanted = request.time == HybridTime{} ? request.now : request.time;
        outcome.time = std::max(wanted, pending.prepared_at + 1);
    }
    Decision<FinishReply> decision{{finish_record(outcome)}, outcome};
    for (const auto& [id, next] : pending.topics) {
        const TopicPtr topic = state.topic(id);
        if (topic == nullptr) continue;
        DLOG_ASSERT(topic->catalog.pending == request.id, topic->name);
        const bool is_deleted = request.commits
                                    ? next.definition.visibility == Visibility::kDeleted
                                    : topic->catalog.current.visibility == Visibility::kNew;
        if (is_deleted) decision.records.emplace_back(removal_record(id));
    }
    if (request.commits)
        std::ranges::move(access_records(state, pending.access),
                          std::back_inserter(decision.records));
    return decision;
}

Decision<Rejection> decide(const State& state, const Purge& request) {
    Decision<Rejection> decision;
    for (const TopicId id : request.topics) {
        const TopicPtr topic = state.topic(id);
        if (topic == nullptr) continue;
        if (topic->catalog.is_pending()) return {{}, pending_conflict(*topic)};
        if (!topic->catalog.is_hidden()) {
            return rejection(kCatalogConflict, "Topic '" + topic->name + "' is not dropped.");
        }
        decision.records.emplace_back(removal_record(id));
    }
    for (const auto& [id, first_version] : request.histories) {
        const TopicPtr topic = state.topic(id);
        if (topic == nullptr || topic->catalog.history.empty()) continue;
        if (const auto allowed = check_unprotected(*topic); !allowed) return {{}, allowed.error()};
        decision.records.emplace_back(expiry_record(id, first_version));
    }
    return decision;
}

Decision<Rejection> decide(const State& state, const LowerStarts& request) {
    const TopicPtr topic = state.topic(request.topic);
    const auto is_expected = check_version(topic.get(), request.expected_version);
    if (!is_expected) return {{}, is_expected.error()};
    CatalogEntry entry = topic->catalog;
    const auto lower = [&](Definition& definition) {
        for (const auto& [partition, end] : request.log_ends) {
            if (end < Offset(0) || definition.start_offset(partition.value) <= end) continue;
            definition.start_offsets[static_cast<std::size_t>(partition.value)] = end;
        }
    };
    lower(entry.current);
    if (entry.current == topic->catalog.current) return {};
    for (TopicVersion& earlier : entry.history) lower(earlier.definition);
    ++entry.current.version;
    return {{entry_record(request.topic, entry)}, {}};
}

Rejection pending_conflict(const TopicState& topic) {
    return {kCatalogConflict,
            "A transaction is changing topic '" + topic.catalog.current.name + "'; retry shortly."};
}

std::expected<void, Rejection> check_alterable(const TopicState& topic) {
    if (topic.catalog.is_pending()) return std::unexpected(pending_conflict(topic));
    if (!topic.catalog.is_hidden()) return {};
    return reject(ErrorCode::kInvalidRequest,
                  "Topic '" + topic.catalog.current.name +
                      "' cannot be altered: it is dropped, or its creation is not committed.");
}

std::expected<void, Rejection> check_name_is_free(const State& state, const std::string& name,
                                                  const std::set<TopicId>& leaving) {
    const TopicPtr holder = state.topic(name);
    if (holder != nullptr && leaving.contains(holder->id)) return {};
    if (holder == nullptr) {
        if (!state.is_reserved(name)) return {};
        return reject(kCatalogConflict,
                      "A transaction is creating a topic named '" + name + "'; retry shortly.");
    }
    return reject(ErrorCode::kTopicAlreadyExists, "Topic '" + name + "' already exists.");
}

bool has_ended(const State& state, const NodeProcess& process) {
    return !state.nodes().contains(process.node) || state.epoch_of(process.node) > process.epoch;
}

}  // namespace dlog::metadata

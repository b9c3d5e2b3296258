#include "supervisor/requests/ddl_calls.h"

#include <string_view>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/result.h"
#include "base/sqlstate.h"
#include "client/admin/admin.h"
#include "contract/log.h"
#include "control/catalog_calls.h"
#include "metadata/mirror_source.h"
#include "node/topic_access.h"
#include "node/topic_authors.h"
#include "schema/external.h"
#include "schema/live.h"
#include "schema/pipeline.h"
#include "statements/grants/roles.h"
#include "supervisor/commits/context.h"
#include "supervisor/detached.h"
#include "supervisor/errors.h"
#include "supervisor/requests/hidden_dependents.h"
#include "supervisor/requests/row_id_checks.h"
#include "supervisor/requests/schema_calls.h"
#include "supervisor/requests/topic_identity.h"
#include "supervisor/topic_settings.h"

namespace dlog::supervisor {

using access::Operation;
using protocol::ErrorCode;

namespace {

using Removal = contract::CatalogChange::Removal;

constexpr const char* kCreateAction = "CreateTopics";
constexpr const char* kDeleteAction = "DeleteTopics";
constexpr const char* kAlterAction = "IncrementalAlterConfigs";
constexpr const char* kTruncateAction = "DeleteRecords";

/// The number of topics that one change of the controller can have.
constexpr std::size_t kCreatedTopicsMax = 10'000;

bool is_uncommitted(const node::TopicView& topic) {
    return topic.topic->catalog.current.visibility == metadata::Visibility::kNew;
}

/// The result of a request to the controller, or of an interrupted wait for it.
contract::Result<void> controller_result(const std::optional<metadata::Rejection>& reply) {
    if (!reply) return std::unexpected(statement_cancelled());
    if (reply->code == ErrorCode::kNone) return {};
    return std::unexpected(catalog_error(*reply));
}

contract::Result<void> check_start_offsets(const node::TopicView& topic, std::size_t count) {
    const std::string& name = topic.topic->catalog.current.name;
    if (!topic.config.cleanup_delete) {
        return contract::fail(
            sqlstate::kFeatureNotSupported, "the records of \"" + name + "\" cannot be deleted",
            topic.config.compacts_rows ? "Its rows have changed. Use DELETE."
                                       : "The topic's cleanup.policy does not include delete.");
    }
    if (count == topic.topic->partitions.size()) return {};
    return std::unexpected(contract::outdated_definition(name));
}

/// A start offset beyond the log's end would hide the rows of this commit, and those of other
/// writers until it ends. The engine is untrusted, and a log may have lost its end since the cut.
port::Task<contract::Result<void>> check_log_ends(NodeLog* log,
                                                  const metadata::TopicChange* change) {
    const metadata::TopicPtr topic = log->core().view->state().topic(change->id);
    std::vector<std::int32_t> raised;
    for (std::int32_t i = 0; topic != nullptr && i < std::ssize(change->start_offsets); ++i) {
        const Offset start = change->start_offsets[static_cast<std::size_t>(i)];
        if (start > topic->catalog.current.start_offset(i)) raised.push_back(i);
    }
    if (raised.empty()) co_return {};
    InternalClient& client = log->client();
    const port::Gate::Hold hold = client.users().enter();
    const EndAtInterrupt watch(client);
    const auto ends =
        co_await client::list_offsets(client.cluster(), topic_address(topic->id), std::move(raised),
                                      client::kLatestOffset, client.cluster().default_deadline());
    if (log->core().view->find(topic->id) == nullptr) {
        co_return std::unexpected(contract::outdated_definition(topic->catalog.current.name));
    }
    if (!ends) co_return std::unexpected(client.error_of(ends.error()));
    for (const client::ListedOffset& end : *ends) {
        if (change->start_offsets.at(static_cast<std::size_t>(end.partition)) <= end.offset)
            continue;
        co_return contract::fail(sqlstate::kSerializationFailure,
                                 "\"" + topic->catalog.current.name +
                                     "\" does not have all the records that are to be deleted");
    }
    co_return {};
}

}  // namespace

ErrorCode audited_outcome(const contract::Result<void>& outcome) {
    if (outcome) return ErrorCode::kNone;
    const std::string& state = outcome.error().sqlstate;
    if (state == sqlstate::kInsufficientPrivilege) return ErrorCode::kTopicAuthorizationFailed;
    if (state == sqlstate::kDuplicateTable) return ErrorCode::kTopicAlreadyExists;
    if (state == sqlstate::kDuplicateObject) return ErrorCode::kDuplicateResource;
    if (state == sqlstate::kTransactionResolutionUnknown) return ErrorCode::kRequestTimedOut;
    return ErrorCode::kTransactionAbortable;
}

port::Task<contract::Result<TopicId>> DdlCalls::create_hidden(ipc::CreateTopic request) {
    node::Core& core = log_.core();
    const access::Caller& caller = log_.privileges().caller();
    metadata::NewTopic topic = new_topic_in<metadata::NewTopic>(std::move(request));
    contract::Result<void> done = log_.check_create(topic.name);
    if (done && !node::authorize_settings(core, caller, topic)) {
        done = std::unexpected(not_allowed("create", topic.name));
    }
    if (!done) {
        Actions denied;
        denied[kCreateAction].insert(topic.name);
        co_await audit(std::move(denied), done);
        co_return std::unexpected(done.error());
    }
    forget_committed();
    if (created_.size() >= kCreatedTopicsMax) {
        co_return contract::fail(sqlstate::kProgramLimitExceeded,
                                 "this session has too many uncommitted tables", "Connect again.");
    }
    const auto partitions =
        topic.partition_count < 0 ? core.config.num_partitions : topic.partition_count;
    DLOG_CO_TRY(co_await admit(static_cast<std::size_t>(partitions)));
    const TopicId id = control::random_id(core);
    metadata::CreateHidden creation{.topics = {}, .author = node::author_of(core, caller)};
    creation.topics.push_back({id, std::move(topic)});
    created_[id] = false;
    const auto reply =
        co_await await_detached(&core,
                                control::create_hidden(&core, std::move(creation),
                                                       core.ports.clock.now() + kCommitStepTimeout),
                                [this] { return log_.is_interrupted(); });
    const bool is_rejected =
        reply && reply->code != ErrorCode::kNone && reply->code != ErrorCode::kRequestTimedOut;
    if (is_rejected) created_.erase(id);
    DLOG_CO_TRY(controller_result(reply));
    created_[id] = true;
    co_return id;
}

port::Task<contract::Result<void>> DdlCalls::purge(std::string name, bool is_check) {
    node::Core& core = log_.core();
    const node::TopicView* const topic = core.view->find(std::string_view(name));
    if (topic == nullptr) co_return {};
    const TopicId id = topic->topic->id;
    // A pending change deletes its new topics if it is discarded, and must keep them otherwise.
    const bool is_rollback = is_uncommitted(*topic) && created_.contains(id);
    if (is_rollback && topic->topic->catalog.is_pending()) co_return {};
    Actions actions;
    contract::Result<void> done;
    if (!is_rollback) {
        actions[kDeleteAction].insert(topic->topic->catalog.current.name);
        done = log_.check_drop(name);
        if (done && !log_.privileges().tenant().empty() &&
            !metadata::mirror_source_of(topic->topic->configs).empty())
            done = contract::fail(sqlstate::kInsufficientPrivilege,
                                  "only an operator can purge a copy");
    }
    if (done && is_check) co_return {};
    if (done) {
        // A rollback follows an interrupt, and its request continues in the background.
        const Instant patience = core.ports.clock.now() + (is_rollback ? kCommitGrace : Duration{});
        done = controller_result(co_await await_detached(
            &core,
            control::purge_topics(&core, {.topics = {id}},
                                  core.ports.clock.now() + kCommitStepTimeout),
            [&] {
                return (is_rollback || log_.is_interrupted()) && core.ports.clock.now() >= patience;
            }));
    }
    if (done) created_.erase(id);
    co_await audit(std::move(actions), done);
    co_return done;
}

port::Task<contract::Result<DdlCalls::Plan>> DdlCalls::plan(const ipc::WriteRecords* request,
                                                            const AccessCalls* roles) {
    Plan plan;
    plan.change.author = node::author_of(log_.core(), log_.privileges().caller());
    for (const Change& change : request->changes) {
        if (change.owner) {
            plan.owners = roles->present_access();
            // `AccessCalls::plan` checks that the commit creates such a role.
            const bool may_be_staged = request->is_check || request->access_count != 0;
            if (may_be_staged && !grants::principal_named(*plan.owners, *change.owner))
                plan.owners = roles->staged_access();
        }
        // The table does not exist before its COMMIT, but its owner must.
        if (request->is_check && change.name.empty() && change.owner) {
            DLOG_CO_TRY(grants::principal_named(*plan.owners, *change.owner));
            continue;
        }
        const contract::Result<void> added = add_change(change, plan);
        if (added) continue;
        if (added.error().sqlstate == sqlstate::kInsufficientPrivilege) {
            co_await audit(std::move(plan.actions), added);
        }
        co_return std::unexpected(added.error());
    }
    if (request->is_check) co_return plan;
    for (const metadata::TopicChange& change : plan.change.topics) {
        DLOG_CO_TRY(co_await check_log_ends(&log_, &change));
    }
    DLOG_CO_TRY(co_await admit(plan.deleted_partitions));
    DLOG_CO_TRY(add_dependents(log_, plan.change.topics));
    co_return plan;
}

contract::Result<void> DdlCalls::add_change(const Change& change, Plan& plan) const {
    const node::Core& core = log_.core();
    const auto found = find_expected(core, change.name, change.id, change.version);
    const node::TopicView* const named = core.view->find(std::string_view(change.name));
    // Authorize first, so that the error does not reveal whether the topic exists.
    if (named != nullptr) DLOG_TRY(authorize(change, *named, plan.actions));
    if (named == nullptr && !log_.may_know(change.name)) {
        return std::unexpected(not_allowed("change", change.name));
    }
    DLOG_TRY_ASSIGN(const node::TopicView* const topic, found);
    // The privileges were checked for this version.
    const metadata::Definition& current = topic->topic->catalog.current;
    if (change.version > current.version) {
        return std::unexpected(contract::outdated_definition(current.name));
    }
    metadata::TopicChange next{.id = topic->topic->id, .expected_version = current.version};
    const auto removal = static_cast<Removal>(change.removal);
    if (removal != Removal::kNone) {
        next.visibility = removal == Removal::kDrop ? metadata::Visibility::kDropped
                                                    : metadata::Visibility::kDeleted;
        DLOG_TRY(check_hidden_dependents(log_, *topic, next));
        plan.deleted_partitions += topic->topic->partitions.size();
        plan.change.topics.push_back(std::move(next));
        return {};
    }
    next.name = change.new_name.value_or("");
    // It would keep running with its owner's privileges, under ACLs that its owner did not choose.
    if (!next.name.empty() && next.name != current.name && !is_uncommitted(*topic) &&
        topic->descriptor().is_live()) {
        if (topic->descriptor().model() != schema::Model::kTable)
            return contract::fail(sqlstate::kFeatureNotSupported,
                                  "a continuous query cannot be renamed");
        if (!log_.owns_live_query(*topic))
            return contract::fail(sqlstate::kInsufficientPrivilege,
                                  "only its owner can rename a materialized view");
    }
    if (!next.name.empty() && next.name != current.name && topic->descriptor().pipeline) {
        return contract::fail(sqlstate::kFeatureNotSupported,
                              "a function or trigger cannot be renamed");
    }
    if (!next.name.empty() && next.name != current.name) {
        const auto& external = topic->descriptor().external;
        if (external && external->kind == schema::External::Kind::kLocation)
            return contract::fail(sqlstate::kFeatureNotSupported, "a location cannot be renamed");
    }
    if (!next.name.empty()) DLOG_TRY(check_subjects_follow(core, *topic, next.name));
    if (change.owner) {
        DLOG_TRY_ASSIGN(next.owner, authorize_owner(*topic, *change.owner, *plan.owners));
    }
    if (!change.start_offsets.empty())
        DLOG_TRY(check_start_offsets(*topic, change.start_offsets.size()));
    for (const std::int64_t start : change.start_offsets) next.start_offsets.emplace_back(start);
    for (const auto& [name, value] : change.settings) {
        next.settings.push_back(
            {.name = name, .operation = metadata::ConfigOperation::kDelete, .value = {}});
        if (value.empty()) continue;
        next.settings.back().operation = metadata::ConfigOperation::kSet;
        next.settings.back().value = as_text(value);
    }
    DLOG_TRY(check_hidden_dependents(log_, *topic, next));
    plan.change.topics.push_back(std::move(next));
    return {};
}

contract::Result<void> DdlCalls::authorize(const Change& change, const node::TopicView& topic,
                                           Actions& actions) const {
    const std::string& name = topic.topic->catalog.current.name;
    const std::string new_name = change.new_name.value_or("").empty() ? name : *change.new_name;
    const bool is_removal = static_cast<Removal>(change.removal) != Removal::kNone;
    if (topic.is_internal) return std::unexpected(not_allowed("change", name));
    const bool is_renamed = !is_removal && new_name != name;
    if (is_uncommitted(topic)) {
        // CREATE could have chosen any of the settings.
        if (!created_.contains(topic.topic->id))
            return std::unexpected(not_allowed("change", name));
        if (is_removal) return {};
        actions[kCreateAction].insert(new_name);
        DLOG_TRY(log_.check_create(new_name));
        return is_renamed ? log_.check_write(new_name) : contract::Result<void>();
    }
    if (is_removal || (is_renamed && !topic.is_hidden())) {
        actions[kDeleteAction].insert(name);
        DLOG_TRY(is_removal ? log_.check_drop(change.name) : log_.check_delete(change.name));
        if (is_removal) return {};
    }
    const bool gets_name = is_renamed || topic.is_hidden();
    if (gets_name) {
        actions[kCreateAction].insert(new_name);
        DLOG_TRY(log_.check_create(new_name));
        DLOG_TRY(log_.check(is_renamed ? Operation::kRead : Operation::kDescribe,
                            is_renamed ? "read" : "restore", change.name));
        if (is_renamed) DLOG_TRY(log_.check_write(new_name));
    }
    const bool is_truncated = !change.start_offsets.empty();
    if (is_truncated) {
        actions[kTruncateAction].insert(name);
        DLOG_TRY(log_.check(Operation::kDelete, "delete records of", change.name));
    }
    if (change.settings.empty() && !change.owner && (gets_name || is_truncated)) return {};
    actions[kAlterAction].insert(name);
    if (change.settings.size() == 1 && !change.owner &&
        only_gives_row_ids(topic, change.settings[0].name, as_text(change.settings[0].value)))
        return log_.check_write(change.name);
    return log_.check(Operation::kAlterConfigs, "change", change.name);
}

contract::Result<std::string> DdlCalls::authorize_owner(const node::TopicView& topic,
                                                        const std::string& role,
                                                        const grants::Access& owners) const {
    const grants::Access access = AccessCalls(log_, access_).present_access();
    const metadata::Definition& current = topic.topic->catalog.current;
    contract::Result<std::string> next = grants::principal_named(owners, role);
    if (grants::is_administrator(access, access.caller) &&
        log_.privileges().may_at_cluster(Operation::kAlter)) {
        return next;
    }
    const metadata::State& state = log_.core().view->state();
    if (!current.owner.empty() && !node::acts_as(state, access.caller, current.owner)) {
        return contract::fail(sqlstate::kInsufficientPrivilege,
                              "must be owner of table " + current.name);
    }
    // A gift of tables would displace the recipient's dropped ones (metadata/catalog/sweep.h).
    if (!next || node::acts_as(state, access.caller, *next)) return next;
    return contract::fail(sqlstate::kInsufficientPrivilege,
                          "must be member of role \"" + role + "\"");
}

port::Task<contract::Result<void>> DdlCalls::admit(std::size_t partitions) {
    node::Core& core = log_.core();
    if (partitions == 0 || !access_.admit_mutations) co_return {};
    while (!access_.admit_mutations(core.id(), log_.privileges().caller(), partitions)) {
        if (log_.is_interrupted() ||
            !co_await core.stopping.pause_for(core.ports.clock, kInterruptInterval)) {
            co_return std::unexpected(statement_cancelled());
        }
    }
    co_return {};
}

port::Task<void> DdlCalls::audit(Actions actions, contract::Result<void> outcome) {
    forget_committed();
    if (!access_.audit) co_return;
    for (auto& [action, topics] : actions) {
        node::AuditedChange event{action, std::move(topics), audited_outcome(outcome)};
        co_await access_.audit(log_.core().id(), log_.privileges().caller(), std::move(event));
    }
}

void DdlCalls::forget_committed() {
    std::erase_if(created_, [this](const auto& created) {
        const auto& [id, is_confirmed] = created;
        const node::TopicView* const topic = log_.core().view->find(id);
        if (topic == nullptr) return is_confirmed;
        return !is_uncommitted(*topic) || topic->topic->catalog.is_pending();
    });
}

port::Task<void> DdlCalls::close() {
    forget_committed();
    if (created_.empty()) co_return;
    node::Core& core = log_.core();
    metadata::Purge request;
    for (const auto& [id, is_confirmed] : std::exchange(created_, {})) request.topics.push_back(id);
    // If this fails, the controller deletes the topics later (metadata/catalog/sweep.h).
    (void)co_await await_detached(
        &core,
        control::purge_topics(&core, std::move(request), core.ports.clock.now() + kCommitTimeout),
        [] { return true; });
}

}  // namespace dlog::supervisor

#include "supervisor/requests/node_log.h"

#include <algorithm>
#include <limits>
#include <map>
#include <optional>
#include <span>
#include <utility>

#include "access/caller_text.h"
#include "access/rules.h"
#include "base/ascii.h"
#include "base/bytes.h"
#include "base/result.h"
#include "base/sqlstate.h"
#include "base/system_topics.h"
#include "base/time_text.h"
#include "base/trim.h"
#include "client/admin/admin.h"
#include "client/admin/delete_records.h"
#include "client/admin/topic_check.h"
#include "client/ranges.h"
#include "contract/node.h"
#include "contract/topic_name.h"
#include "control/catalog_calls.h"
#include "control/metadata_leases.h"
#include "metadata/catalog/changes.h"
#include "metadata/catalog/former_names.h"
#include "metadata/catalog/hidden_names.h"
#include "metadata/catalog/history.h"
#include "metadata/client_quotas.h"
#include "metadata/copy_origin.h"
#include "metadata/topic_config.h"
#include "node/health.h"
#include "node/topic_access.h"
#include "node/value_keys.h"
#include "port/clock.h"
#include "schema/authors.h"
#include "schema/columns.h"
#include "schema/live.h"
#include "snapshots/definitions/leader_checks.h"
#include "statements/grants/roles.h"
#include "supervisor/column_policy.h"
#include "supervisor/detached.h"
#include "supervisor/errors.h"
#include "supervisor/requests/row_id_checks.h"
#include "supervisor/requests/schema_calls.h"
#include "supervisor/requests/topic_identity.h"
#include "supervisor/topic_settings.h"

namespace dlog::supervisor {

using access::Operation;
using access::ResourceType;

namespace {

/// A statement throttled by its quota notices an interrupt within this time.
constexpr Duration kQuotaInterval = milliseconds(50);

/// As long as a cut waits for a leader.
constexpr Duration kPendingChangeWait = seconds(30);
constexpr Duration kCatchUpWait = seconds(5);

contract::Error expired_definition(const std::string& name, HybridTime oldest) {
    constexpr std::int64_t kMillisecond = milliseconds(1).ns;
    return {.sqlstate = sqlstate::kSnapshotTooOld,
            .message = "the definition of \"" + name + "\" at that time is no longer kept",
            .hint = "The earliest readable time is " +
                    utc_text({(oldest.value + kMillisecond - 1) / kMillisecond}) + "."};
}

std::vector<std::int32_t> all_partitions(const node::TopicView& view) {
    std::vector<std::int32_t> partitions;
    for (std::int32_t i = 0; i < view.partition_count(); ++i) partitions.push_back(i);
    return partitions;
}

/// `action` is the verb for the permission error, such as "create".
contract::Result<void> engine_result(client::Result<void> result, const std::string& action,
                                     const std::string& topic) {
    if (result) return {};
    if (result.error().code == metadata::kCatalogConflict) {
        return std::unexpected(catalog_error({result.error().code, result.error().text()}));
    }
    contract::Error error = engine_error(result.error());
    return std::unexpected(
        error.sqlstate == sqlstate::kInsufficientPrivilege ? not_allowed(action, topic) : error);
}

port::Task<contract::Result<void>> alter_as(InternalClient* client, std::string topic,
                                            std::vector<client::SettingChange> changes,
                                            bool is_check) {
    const port::Gate::Hold hold = client->users().enter();
    // An interrupt would leave the outcome of a real change unknown.
    std::optional<EndAtInterrupt> watch;
    if (is_check) watch.emplace(*client);
    auto altered = co_await client::alter_settings(
        client->cluster(), {.kind = client::ConfigTarget::Kind::kTopic, .name = topic},
        std::move(changes), is_check, client->cluster().default_deadline());
    if (is_check && client->is_ended()) co_return std::unexpected(statement_cancelled());
    co_return engine_result(std::move(altered), "change", topic);
}

std::optional<std::int32_t> take_number(std::map<std::string, std::string>& settings,
                                        const std::string& name) {
    const auto found = settings.extract(name);
    if (found.empty()) return std::nullopt;
    const auto number = metadata::parse_integer(found.mapped());
    return static_cast<std::int32_t>(std::clamp<std::int64_t>(number.value_or(0), 0, INT32_MAX));
}

/// A pipeline may contain secrets, so an engine gets only the functions that its user can call.
std::string descriptor_for_engine(const schema::SharedDescriptor& descriptor,
                                  const auto& may_read) {
    if (!descriptor->pipeline) return std::string(descriptor.stored());
    schema::Descriptor shown = *descriptor;
    shown.pipeline_owner.clear();
    if (shown.pipeline->signature.empty() || !may_read()) shown.pipeline.reset();
    return std::string(schema::SharedDescriptor(std::move(shown)).stored());
}

}  // namespace

template <class NewTopic>
NewTopic new_topic_in(ipc::CreateTopic request) {
    NewTopic topic;
    topic.name = std::move(request.name);
    std::map<std::string, std::string> settings;
    for (auto& [name, value] : request.settings)
        settings.emplace(std::move(name), std::move(value));
    const auto partitions = take_number(settings, "partitions");
    const auto replicas = take_number(settings, "replication_factor");
    topic.partition_count = partitions.value_or(-1);
    topic.replication_factor = static_cast<std::int16_t>(replicas.value_or(-1));
    for (auto& [name, value] : settings) topic.configs.emplace_back(name, std::move(value));
    if (!request.schema.empty()) {
        topic.configs.emplace_back(schema::kSetting, as_text(request.schema));
    }
    return topic;
}
template metadata::NewTopic new_topic_in(ipc::CreateTopic request);

std::string_view NodeLog::last_name(std::string_view topic) const {
    const auto id = metadata::hidden_topic_id(topic);
    const node::TopicView* const hidden =
        id && core_.view != nullptr ? core_.view->find(*id) : nullptr;
    return hidden == nullptr ? topic : hidden->topic->catalog.current.name;
}

contract::Error NodeLog::with_table_names(contract::Error error) const {
    const std::string pattern = metadata::hidden_name(TopicId());
    const std::size_t size = pattern.size();
    const std::string prefix = pattern.substr(0, pattern.rfind('-') + 1);
    for (std::string* const text : {&error.message, &error.detail, &error.hint}) {
        for (auto at = text->find(prefix); at != text->npos; at = text->find(prefix, at + 1)) {
            const std::string_view word = std::string_view(*text).substr(at, size);
            const std::string_view name = last_name(word);
            if (name.data() != word.data() && privileges_.may(Operation::kDescribe, name)) {
                text->replace(at, size, name);
            }
        }
    }
    return error;
}

bool NodeLog::may(Operation operation, std::string_view topic) const {
    return privileges_.may(operation, last_name(topic)) &&
           node::may_use_topic(core_.view->state(), core_.config.access, privileges_.caller(),
                               operation, topic);
}

bool NodeLog::is_granted(std::string_view user, contract::Privilege privilege,
                         std::string_view topic) const {
    if (core_.view == nullptr) return false;
    if (user == schema::kUnknownAuthor) {
        return core_.view->state().rules().size() == 0 && core_.config.access.is_open_without_rules;
    }
    const auto caller = user.empty() ? privileges_.caller() : access::parse_caller(user);
    if (!caller) return false;
    const auto allows = [&](Operation operation) {
        return may(Operation::kDescribe, topic) &&
               node::may_use_topic(core_.view->state(), core_.config.access, *caller, operation,
                                   topic);
    };
    switch (privilege) {
        case contract::Privilege::kDescribe:
            return allows(Operation::kDescribe);
        case contract::Privilege::kRead:
            return allows(Operation::kRead);
        case contract::Privilege::kWrite:
            return allows(Operation::kWrite);
        case contract::Privilege::kAlter:
            return allows(Operation::kAlterConfigs);
        case contract::Privilege::kSession: {
            const Privileges author(core_, *caller);
            return author.may_at_cluster(Operation::kAlter) || author.oversees(privileges_);
        }
    }
    return false;
}

bool NodeLog::has_fetch_quota() const {
    const metadata::ClientQuotasPtr& quotas = core_.view->state().client_quotas();
    return quotas != nullptr &&
           quotas->find(metadata::kConsumerByteRate, privileges_.caller().principal.name,
                        std::string(kClientId));
}

contract::Result<void> NodeLog::check_not_new(Operation operation, const std::string& action,
                                              std::string_view topic) const {
    if (privileges_.may(operation, topic)) return {};
    if (!Privileges(core_, privileges_.caller()).may(operation, topic)) return {};
    contract::Error error = not_allowed(action, std::string(topic));
    error.detail = "The ACL that lets you " + action + " it is newer than this session.";
    error.hint = "Connect again.";
    return std::unexpected(std::move(error));
}

ipc::TopicList::TopicData NodeLog::describe(const node::TopicView& view) const {
    ipc::TopicList::TopicData topic;
    const metadata::Definition& definition = view.topic->catalog.current;
    topic.name = view.is_hidden() ? definition.name : view.topic->name;
    if (view.is_hidden()) topic.log_name = view.topic->name;
    topic.version = definition.version;
    topic.defined_ns = definition.time.value;
    // A tenant does not learn the names of operators.
    const std::string_view tenant = privileges_.tenant();
    if (!definition.owner.empty() &&
        (tenant.empty() || tenant == access::tenant_of_principal(definition.owner)))
        topic.owner = grants::shown_name(definition.owner);
    for (const Offset start : definition.start_offsets) topic.start_offsets.push_back(start.value);
    topic.id = id_text(view.topic->id);
    if (const auto origin = metadata::copy_origin_of(view.first_name(), view.topic->configs)) {
        topic.origin_id = id_text(origin->topic_id);
    }
    topic.partition_count = view.partition_count();
    topic.descriptor = descriptor_for_engine(
        definition.descriptor, [&] { return may(Operation::kRead, view.topic->name); });
    // A continuous query from an untrusted backup must not be able to add a WireGuard peer.
    topic.is_internal = view.is_internal ||
                        topic.name == access::in_tenant(view.tenant, kNotificationsTopicName) ||
                        topic.name == kTunnelTopicName;
    topic.is_readable = true;

    topic.history_ms = view.config.min_compaction_lag_ms;
    topic.deletions_ms = view.config.delete_retention_ms;
    topic.strategy = static_cast<std::int8_t>(view.config.compaction_strategy.kind);
    topic.strategy_source = as_bytes(view.config.compaction_strategy.source);
    // With kAlways, the engine would convert every record again, and publish a second table.
    topic.columns = static_cast<std::int8_t>(
        is_remote_iceberg_table(view) ? contract::ColumnPolicy::kAuto : column_policy_of(view));
    // A tenant must not be able to give work to other engines, or to the column builder.
    if (!view.tenant.empty() && view.tenant != privileges_.tenant())
        topic.columns = static_cast<std::int8_t>(contract::ColumnPolicy::kNever);
    topic.cleanup_generation = view.topic->cleanup_generation;
    topic.is_copy = view.config.is_copy;
    topic.tenant_prefix = access::in_tenant(view.tenant);
    if (!view.descriptor().live.owner.empty()) {
        topic.live_error = as_bytes(setting_of(view, schema::kLiveErrorSetting));
        topic.is_own = owns_live_query(view);
    }
    describe_subjects(core_, view.topic->id, topic);
    if (view.config.encrypts_values) {
        const auto erasures = core_.part<node::ValueKeys>().erasure_count(view.topic->id);
        topic.secrecy = std::to_string(erasures.value_or(0));
    }
    return topic;
}

std::int64_t NodeLog::version() const {
    return core_.part<subjects::TopicSubjects>().definitions_version(privileges_.tenant());
}

ipc::TopicList NodeLog::empty_list() const {
    ipc::TopicList list;
    list.version = version();
    if (core_.view == nullptr) return list;
    list.is_metered = has_fetch_quota();
    return list;
}

ipc::TopicList NodeLog::list_dropped() const {
    ipc::TopicList list = empty_list();
    if (core_.view == nullptr) return list;
    for (const metadata::TopicPtr& topic : node::list_dropped_topics(
             core_.view->state(), core_.config.access, privileges_.caller())) {
        if (!may(Operation::kDescribe, topic->name)) continue;
        list.topics.push_back(describe(*core_.view->find(topic->id)));
        list.topics.back().is_readable = may(Operation::kRead, topic->name);
    }
    return list;
}

ipc::TopicList NodeLog::list_one(TopicId id) const {
    ipc::TopicList list = empty_list();
    if (const node::TopicView* const topic = core_.view->find(id))
        list.topics.push_back(describe(*topic));
    return list;
}

contract::Result<ipc::TopicList> NodeLog::find_topic_at(std::string_view name, HybridTime time,
                                                        node::TopicView& earlier) const {
    if (core_.view == nullptr) return empty_list();
    if (const auto id = metadata::hidden_topic_id(name)) {
        // The reserved name of a visible topic selects its last visible definition up to the time.
        const node::TopicView* const topic = core_.view->find(*id);
        if (topic != nullptr && !topic->is_hidden()) {
            const metadata::CatalogEntry& entry = topic->topic->catalog;
            const metadata::Definition* then = &entry.current;
            for (auto next = entry.history.rbegin();
                 then->time > time || then->visibility != metadata::Visibility::kVisible; ++next) {
                if (next == entry.history.rend()) return empty_list();
                time = std::min(time, HybridTime(then->time.value - 1));
                then = &next->definition;
            }
            name = then->name;
        }
    }
    ipc::TopicList list = find_topic(name);
    std::vector<std::string> spellings = {std::string(name), lower_ascii(name)};
    const bool exists = !list.topics.empty();
    if (exists) spellings.push_back(list.topics.front().name);
    list.topics.clear();
    for (const std::string& spelling : spellings) {
        if (!may(Operation::kDescribe, spelling)) continue;
        const metadata::TopicAtTime found = metadata::topic_at(core_.view->state(), spelling, time);
        if (!found) return std::unexpected(expired_definition(spelling, found.error().oldest));
        const node::TopicView* const present = *found ? core_.view->find((*found)->id) : nullptr;
        if (present == nullptr || !may(Operation::kDescribe, present->topic->name)) continue;
        earlier = *present;
        earlier.topic = *found;
        earlier.config =
            metadata::effective_topic_config((*found)->spec(), core_.view->broker_effective());
        // These describe the records that the log has now.
        earlier.config.min_compaction_lag_ms = present->config.min_compaction_lag_ms;
        earlier.config.delete_retention_ms = present->config.delete_retention_ms;
        auto& topic = list.topics.emplace_back(describe(earlier));
        if (topic.name != present->topic->name) topic.log_name = present->topic->name;
        if (*found != present->topic) topic.version = contract::kAnyVersion;
        return list;
    }
    // The engine shows a table as empty before its creation, unless another may have had its name.
    for (const std::string& spelling : spellings) {
        if (!exists || !may(Operation::kDescribe, spelling)) continue;
        const HybridTime since = metadata::name_known_since(core_.view->state(), spelling);
        if (time < since) return std::unexpected(expired_definition(spelling, since));
    }
    return list;
}

bool NodeLog::is_changing(std::string_view name) const {
    if (core_.view == nullptr || core_.view->state().pending_changes().empty()) return false;
    const auto is_pending = [this](std::string_view spelling) {
        const node::TopicView* const topic = core_.view->find(spelling);
        return (topic == nullptr ? core_.view->state().is_reserved(spelling)
                                 : topic->topic->catalog.is_pending()) &&
               may(Operation::kDescribe, spelling);
    };
    return is_pending(name) || is_pending(lower_ascii(name));
}

port::Task<contract::Result<void>> NodeLog::await_settled(std::string name) {
    port::Clock& clock = core_.ports.clock;
    const Instant deadline = clock.now() + kPendingChangeWait;
    while (is_changing(name)) {
        if (is_interrupted()) co_return std::unexpected(statement_cancelled());
        if (clock.now() >= deadline) {
            co_return contract::fail(
                sqlstate::kCannotConnectNow, "a DDL commit on \"" + name + "\" has not finished",
                "The controller or a coordinator is unavailable: see dlog cluster status.");
        }
        (void)co_await core_.part<definitions::LeaderChecks>().metadata_changed().wait_until(
            clock, clock.now() + kInterruptInterval);
    }
    co_return {};
}

port::Task<void> NodeLog::await_definitions(std::vector<std::string> names) {
    const Instant deadline = core_.ports.clock.now() + kCatchUpWait;
    // After a failure the engine finds the same definitions, and its statement fails again.
    (void)co_await await_detached(&core_, control::catch_up_with_controller(&core_, deadline),
                                  [this] { return is_interrupted(); });
    for (std::string& name : names) {
        if (!co_await await_settled(std::move(name))) break;
    }
}

port::Task<contract::Result<void>> NodeLog::await_drops() {
    const std::optional<bool> is_enforced = co_await await_detached(
        &core_, control::enforce_metadata(&core_), [this] { return is_interrupted(); });
    if (!is_enforced) co_return std::unexpected(statement_cancelled());
    if (*is_enforced) co_return {};
    co_return contract::fail(sqlstate::kCannotConnectNow,
                             "cannot confirm that the object is dropped on all nodes",
                             "The controller is unavailable: see dlog cluster status.");
}

ipc::TopicList NodeLog::list_topics() const {
    ipc::TopicList list = empty_list();
    if (core_.view == nullptr) return list;
    const std::string prefix = access::in_tenant(privileges_.tenant());
    for (const auto& [name, topic] : core_.view->state().topics()) {
        if (!name.starts_with(prefix)) continue;
        const node::TopicView* const known = core_.view->find(topic->id);
        if (known == nullptr || known->is_hidden() || !may(Operation::kDescribe, name)) continue;
        list.topics.push_back(describe(*known));
        list.topics.back().is_readable = may(Operation::kRead, known->topic->name);
    }
    return list;
}

ipc::TopicList NodeLog::find_topic(std::string_view name) const {
    ipc::TopicList list = empty_list();
    if (core_.view == nullptr || metadata::is_hidden_name(name)) return list;
    const node::MetadataSnapshot& now = *core_.view;
    const auto may_describe = [&](std::string_view topic) {
        return may(Operation::kDescribe, topic);
    };
    // If the topic exists but is hidden from the user, do not fall back to one that differs in
    // case.
    for (const std::string& exact : {std::string(name), lower_ascii(name)}) {
        if (now.find(std::string_view(exact)) == nullptr) continue;
        if (!may_describe(exact)) return list;
        break;
    }
    const node::TopicView* const known =
        now.find(contract::name_of_topic(now.state().topics(), name, may_describe));
    if (known == nullptr) return list;
    list.topics.push_back(describe(*known));
    list.topics.back().is_writable = may(Operation::kWrite, known->topic->name);
    return list;
}

bool NodeLog::may_know(std::string_view name) const {
    // SQL also resolves topics by their lowercase names.
    return core_.view == nullptr || may(Operation::kDescribe, name) ||
           may(Operation::kDescribe, lower_ascii(name));
}

bool NodeLog::is_current_enough(Operation operation, std::string_view topic) const {
    if (core_.view == nullptr || node::has_metadata_lease(core_)) return true;
    return node::is_current_enough(core_, privileges_.caller(), operation, core_.view->find(topic));
}

contract::Result<void> NodeLog::check_current(Operation operation, std::string_view action,
                                              std::string_view topic) const {
    if (is_current_enough(operation, topic)) return {};
    return outdated_metadata(std::string(action) + " \"" + std::string(topic) + '"');
}

contract::Result<void> NodeLog::check(Operation operation, std::string_view action,
                                      std::string_view topic) const {
    DLOG_TRY(check_current(operation, action, topic));
    if (core_.view != nullptr && may(operation, topic)) return {};
    DLOG_TRY(check_not_new(operation, std::string(action), last_name(topic)));
    // The name of a hidden topic is known only to those who may describe it.
    const bool is_known = core_.view != nullptr && may(Operation::kDescribe, topic);
    return std::unexpected(
        not_allowed(std::string(action), std::string(is_known ? last_name(topic) : topic)));
}

contract::Result<void> NodeLog::check_read(std::string_view topic) const {
    return check(Operation::kRead, "read", topic);
}

contract::Result<void> NodeLog::check_write(std::string_view topic) const {
    return check(Operation::kWrite, "write to", topic);
}

contract::Result<void> NodeLog::check_on_topic_or_cluster(Operation operation,
                                                          std::string_view action,
                                                          std::string_view topic) const {
    DLOG_TRY(check_not_new(operation, std::string(action), last_name(topic)));
    const bool is_ordinary = node::is_covered_by_cluster(topic) && !metadata::is_hidden_name(topic);
    if (is_ordinary && core_.view != nullptr &&
        core_.view->state().rules().may(core_.config.access, privileges_.caller(), operation,
                                        ResourceType::kCluster, access::kClusterName)) {
        return {};
    }
    return check(operation, action, topic);
}

contract::Result<void> NodeLog::check_create(std::string_view topic) const {
    return check_on_topic_or_cluster(Operation::kCreate, "create", topic);
}

contract::Result<void> NodeLog::check_delete(std::string_view topic) const {
    return check_on_topic_or_cluster(Operation::kDelete, "delete", topic);
}

contract::Result<void> NodeLog::check_drop(std::string_view topic) const {
    DLOG_TRY(check_delete(topic));
    if (core_.config.delete_topic_enable) return {};
    return contract::fail(sqlstate::kObjectNotInPrerequisiteState,
                          "cannot drop topics: delete.topic.enable is false on this node");
}

InternalClient& NodeLog::client() {
    if (client_ != nullptr && client_->is_ended()) ended_clients_.push_back(std::move(client_));
    if (client_ == nullptr) {
        client_ =
            std::make_unique<InternalClient>(core_, access_, privileges_.caller(), is_interrupted_);
    }
    return *client_;
}

access::Caller NodeLog::writing_caller() const {
    // Topic ACLs were already checked for the user. Transactional ids need the node's privileges.
    access::Caller writer = privileges_.caller();
    writer.is_owner = true;
    return writer;
}

std::unique_ptr<InternalClient> NodeLog::make_writing_client() {
    return std::make_unique<InternalClient>(core_, access_, writing_caller(), is_interrupted_);
}

port::Task<contract::Result<std::vector<std::int64_t>>> NodeLog::find_offsets(
    std::string topic, std::int64_t timestamp_ms) {
    DLOG_CO_TRY(check_read(topic));
    const node::TopicView* const known = core_.view->find(std::string_view(topic));
    if (known == nullptr) co_return std::unexpected(no_such_topic(topic));
    std::vector<std::int64_t> offsets(static_cast<std::size_t>(known->partition_count()),
                                      std::numeric_limits<std::int64_t>::max());
    InternalClient& client = this->client();
    const port::Gate::Hold hold = client.users().enter();
    const EndAtInterrupt watch(client);
    const auto listed = co_await client::list_offsets(
        client.cluster(), topic_address(known->topic->id), all_partitions(*known),
        Timestamp{std::max<std::int64_t>(timestamp_ms, 0)}, client.cluster().default_deadline(),
        client::Isolation::kReadCut);
    if (!listed) co_return std::unexpected(client.error_of(listed.error()));
    for (const client::ListedOffset& one : *listed) {
        if (one.offset == kNoOffset) continue;
        offsets.at(static_cast<std::size_t>(one.partition)) = one.offset.value;
    }
    co_return offsets;
}

port::Task<contract::Result<bool>> NodeLog::still_has(std::string topic, std::int32_t partition,
                                                      contract::ReadMark read) {
    DLOG_CO_TRY(check_read(topic));
    const node::TopicView* const known = core_.view->find(std::string_view(topic));
    if (known == nullptr || partition < 0 || partition >= known->partition_count()) {
        co_return std::unexpected(no_such_topic(topic));
    }
    std::vector<LeaderEpoch> epochs(static_cast<std::size_t>(partition) + 1, kNoEpoch);
    epochs.back() = LeaderEpoch(read.epoch);
    InternalClient& client = this->client();
    const port::Gate::Hold hold = client.users().enter();
    const EndAtInterrupt watch(client);
    const auto found =
        co_await client::list_epoch_ends(client.cluster(), topic_address(known->topic->id),
                                         std::move(epochs), client.cluster().default_deadline());
    if (!found) co_return std::unexpected(client.error_of(found.error()));
    co_return read.end <= found->back().epoch_end;
}

port::Task<void> NodeLog::charge(std::size_t bytes) {
    port::Clock& clock = core_.ports.clock;
    const auto book = [this](std::size_t booked) {
        return access_.charge(core_.id(), privileges_.caller(), booked);
    };
    const Instant end = clock.now() + book(bytes);
    // Recheck periodically, because the quota may be raised during the wait.
    while (!*is_interrupted_ && clock.now() < end && book(0) > Duration{}) {
        co_await port::sleep_for(clock, std::min(end - clock.now(), kQuotaInterval));
    }
}

port::Task<contract::Result<void>> NodeLog::create(ipc::CreateTopic wanted) {
    DLOG_CO_TRY(check_not_new(Operation::kCreate, "create", wanted.name));
    const bool is_check = wanted.is_check;
    auto topic = new_topic_in<client::NewTopic>(std::move(wanted));
    const std::string name = topic.name;
    InternalClient& client = this->client();
    const port::Gate::Hold hold = client.users().enter();
    if (is_check) {
        const EndAtInterrupt watch(client);
        auto checked = co_await client::check_new_topic(client.cluster(), std::move(topic),
                                                        client.cluster().default_deadline());
        if (client.is_ended()) co_return std::unexpected(statement_cancelled());
        co_return engine_result(std::move(checked), "create", name);
    }
    std::vector<client::NewTopic> topics;
    topics.push_back(std::move(topic));
    const auto created = co_await client::create_topics(client.cluster(), std::move(topics),
                                                        client.cluster().default_deadline());
    co_return engine_result(created ? created->at(0).result : std::unexpected(created.error()),
                            "create", name);
}

port::Task<contract::Result<void>> NodeLog::drop(std::string topic) {
    DLOG_CO_TRY(check_not_new(Operation::kDelete, "delete", topic));
    InternalClient& client = this->client();
    const port::Gate::Hold hold = client.users().enter();
    const auto deleted = co_await client::delete_topics(client.cluster(), {topic},
                                                        client.cluster().default_deadline());
    co_return engine_result(deleted ? deleted->at(0).result : std::unexpected(deleted.error()),
                            "delete", topic);
}

port::Task<contract::Result<void>> NodeLog::alter(std::string topic,
                                                  std::vector<client::SettingChange> changes,
                                                  bool is_check) {
    const node::TopicView* const view = core_.view->find(std::string_view(topic));
    const bool is_for_writer =
        is_check && view != nullptr && changes.size() == 1 &&
        only_gives_row_ids(*view, changes[0].name, changes[0].value.value_or(""));
    DLOG_CO_TRY(is_for_writer ? check_write(topic)
                              : check_not_new(Operation::kAlterConfigs, "change", topic));
    const contract::Result<void> unused = is_check && view != nullptr
                                              ? check_live_queries(core_, *view, changes)
                                              : contract::Result<void>();
    // Kafka's API would demand the privilege to change any setting.
    std::optional<InternalClient> deputy;
    if (is_for_writer)
        deputy.emplace(core_, access_, access::Caller{.principal = {}, .is_owner = true},
                       is_interrupted_);
    const contract::Result<void> altered =
        co_await alter_as(deputy ? &*deputy : &client(), topic, std::move(changes), is_check);
    if (deputy) co_await deputy->close();
    co_return altered ? unused : altered;
}

port::Task<contract::Result<void>> NodeLog::truncate(ipc::TruncateTopic wanted) {
    const std::string action = "delete records of";
    DLOG_CO_TRY(check(Operation::kDelete, action, wanted.name));
    // DeleteRecords does not reach a table that the transaction restores, so COMMIT checks the
    // rest.
    if (metadata::is_hidden_name(wanted.name) && wanted.ends == std::vector<std::int64_t>{0}) {
        co_return {};
    }
    InternalClient& client = this->client();
    const port::Gate::Hold hold = client.users().enter();
    for (std::size_t i = 0; i < wanted.ends.size(); ++i) {
        // In a recreated topic, these offsets would refer to different records.
        if (!is_there(core_, wanted.name, wanted.id)) {
            co_return std::unexpected(was_dropped(wanted.name));
        }
        auto done = co_await client::delete_records(
            client.cluster(), wanted.name, static_cast<std::int32_t>(i),
            Offset(std::max<std::int64_t>(wanted.ends[i], 0)), client.cluster().default_deadline());
        if (!done && done.error().code == protocol::ErrorCode::kPolicyViolation) {
            co_return contract::fail(sqlstate::kFeatureNotSupported,
                                     "the records of \"" + wanted.name + "\" cannot be deleted",
                                     "The topic has a retention lock or a legal hold, or its "
                                     "cleanup.policy does not include delete.");
        }
        DLOG_CO_TRY(engine_result(std::move(done), action, wanted.name));
    }
    co_return contract::Result<void>();
}

void NodeLog::end() {
    set_interrupted(true);
    if (client_ != nullptr) client_->end();
}

port::Task<void> NodeLog::close() {
    if (client_ != nullptr) ended_clients_.push_back(std::move(client_));
    for (auto& client : ended_clients_) co_await client->close();
    ended_clients_.clear();
}

bool NodeLog::owns_live_query(const node::TopicView& view) const {
    const auto owner = access::parse_caller(view.descriptor().live.owner);
    return owner && owner->principal == privileges_.caller().principal &&
           owner->is_owner == privileges_.caller().is_owner;
}

}  // namespace dlog::supervisor

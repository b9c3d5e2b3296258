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
#include "client/admin/admin.h"
#include "client/admin/delete_records.h"
#include "client/admin/topic_check.h"
#include "client/ranges.h"
#include "contract/node.h"
#include "contract/topic_name.h"
#include "keyrings/keyrings.h"
#include "metadata/client_quotas.h"
#include "metadata/column_settings.h"
#include "metadata/copy_origin.h"
#include "metadata/features.h"
#include "metadata/topic_config.h"
#include "port/clock.h"
#include "schema/authors.h"
#include "schema/columns.h"
#include "schema/comments.h"
#include "schema/constraints.h"
#include "schema/indexes.h"
#include "schema/live.h"
#include "schema/sequence.h"
#include "supervisor/column_policy.h"
#include "supervisor/errors.h"
#include "supervisor/requests/topic_identity.h"
#include "supervisor/topic_settings.h"

namespace dlog::supervisor {

using access::Operation;
using access::ResourceType;

namespace {

/// A statement throttled by its quota notices an interrupt within this time.
constexpr Duration kQuotaInterval = milliseconds(50);

std::vector<std::int32_t> all_partitions(const node::TopicView& view) {
    std::vector<std::int32_t> partitions;
    for (std::int32_t i = 0; i < view.partition_count(); ++i) partitions.push_back(i);
    return partitions;
}

/// `action` is the verb for the permission error, such as "create".
contract::Result<void> engine_result(client::Result<void> result, const std::string& action,
                                     const std::string& topic) {
    if (result) return {};
    contract::Error error = engine_error(result.error());
    return std::unexpected(
        error.sqlstate == sqlstate::kInsufficientPrivilege ? not_allowed(action, topic) : error);
}

std::optional<std::int32_t> take_number(std::map<std::string, std::string>& settings,
                                        const std::string& name) {
    const auto found = settings.extract(name);
    if (found.empty()) return std::nullopt;
    const auto number = metadata::parse_integer(found.mapped());
    return static_cast<std::int32_t>(std::clamp<std::int64_t>(number.value_or(0), 0, INT32_MAX));
}

}  // namespace

bool NodeLog::may(Operation operation, std::string_view topic) const {
    const access::Rules& rules = core_.view->state().rules();
    const access::Policy& policy = core_.config.access;
    const access::Caller& caller = privileges_.caller();
    return privileges_.may(operation, topic) &&
           rules.may(policy, caller, operation, ResourceType::kTopic, topic);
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
               core_.view->state().rules().may(core_.config.access, *caller, operation,
                                               ResourceType::kTopic, topic);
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
    topic.name = view.topic->name;
    topic.id = id_text(view.topic->id);
    if (const auto origin = metadata::copy_origin_of(topic.name, view.topic->configs)) {
        topic.origin_id = id_text(origin->topic_id);
    }
    topic.partition_count = view.partition_count();
    topic.schema = as_bytes(setting_of(view, schema::kSetting));
    topic.is_internal = view.is_internal || topic.name == contract::kNotificationsTopic;
    topic.is_readable = true;
    topic.model = metadata::model_of(view.topic->configs);
    topic.history_ms = view.config.min_compaction_lag_ms;
    topic.deletions_ms = view.config.delete_retention_ms;
    topic.strategy = static_cast<std::int8_t>(view.config.compaction_strategy.kind);
    topic.strategy_source = as_bytes(view.config.compaction_strategy.source);
    topic.view = as_bytes(setting_of(view, kViewSetting));
    topic.indexes = as_bytes(setting_of(view, schema::kIndexesSetting));
    topic.columns = static_cast<std::int8_t>(column_policy_of(view));
    topic.cleanup_generation = view.topic->cleanup_generation;
    topic.clustering = as_bytes(setting_of(view, metadata::kClusteringSetting));
    topic.constraints = as_bytes(setting_of(view, schema::kConstraintsSetting));
    topic.comments = as_bytes(setting_of(view, schema::kCommentsSetting));
    topic.sequence = as_bytes(setting_of(view, schema::kSequenceSetting));
    topic.authors = as_bytes(setting_of(view, schema::kAuthorsSetting));
    topic.requires_authors = core_.view->state().feature_level() >= metadata::kRequiredAuthorsLevel;
    topic.needs_hashed_claims =
        core_.view->state().feature_level() < metadata::kOpaqueConstraintsLevel;
    topic.is_copy = view.config.is_copy;
    topic.live_query = as_bytes(setting_of(view, schema::kLiveQuerySetting));
    if (const auto owner = access::parse_caller(setting_of(view, schema::kLiveOwnerSetting))) {
        topic.live_owner = as_bytes(setting_of(view, schema::kLiveOwnerSetting));
        topic.live_inputs = as_bytes(setting_of(view, schema::kLiveInputsSetting));
        topic.live_error = as_bytes(setting_of(view, schema::kLiveErrorSetting));
        topic.is_own = owner->principal == privileges_.caller().principal &&
                       owner->is_owner == privileges_.caller().is_owner;
    }
    if (view.config.encrypts_values) {
        topic.secrecy = core_.part<keyrings::Keyrings>().version_of(view.topic->id);
    }
    return topic;
}

ipc::TopicList NodeLog::list_topics() const {
    ipc::TopicList list;
    list.version = version();
    if (core_.view == nullptr) return list;
    list.is_metered = has_fetch_quota();
    list.has_column_ids = core_.view->state().feature_level() >= metadata::kCommitTimesLevel;
    for (const auto& [name, topic] : core_.view->state().topics()) {
        const node::TopicView* const known = core_.view->find(topic->id);
        if (known == nullptr || !may(Operation::kDescribe, known->topic->name)) continue;
        list.topics.push_back(describe(*known));
        list.topics.back().is_readable = may(Operation::kRead, known->topic->name);
    }
    return list;
}

ipc::TopicList NodeLog::find_topic(std::string_view name) const {
    ipc::TopicList list;
    list.version = version();
    if (core_.view == nullptr) return list;
    list.is_metered = has_fetch_quota();
    list.has_column_ids = core_.view->state().feature_level() >= metadata::kCommitTimesLevel;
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

contract::Result<void> NodeLog::check_read(std::string_view topic) const {
    if (core_.view != nullptr && may(Operation::kRead, topic)) return {};
    DLOG_TRY(check_not_new(Operation::kRead, "read", topic));
    return std::unexpected(not_allowed("read", std::string(topic)));
}

contract::Result<void> NodeLog::check_write(std::string_view topic) const {
    if (core_.view != nullptr && may(Operation::kWrite, topic)) return {};
    DLOG_TRY(check_not_new(Operation::kWrite, "write to", topic));
    return std::unexpected(not_allowed("write to", std::string(topic)));
}

/// DeleteTopics has no validate-only mode, so check locally. The real request still decides.
contract::Result<void> NodeLog::check_drop(std::string_view topic) const {
    DLOG_TRY(check_not_new(Operation::kDelete, "delete", topic));
    const bool is_allowed =
        core_.view != nullptr && (may(Operation::kDelete, topic) ||
                                  core_.view->state().rules().may(
                                      core_.config.access, privileges_.caller(), Operation::kDelete,
                                      ResourceType::kCluster, access::kClusterName));
    if (!is_allowed) return std::unexpected(not_allowed("delete", std::string(topic)));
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
        client.cluster(), std::move(topic), all_partitions(*known),
        Timestamp{std::max<std::int64_t>(timestamp_ms, 0)}, client.cluster().default_deadline(),
        client::Isolation::kReadUncommitted);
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
    const auto found = co_await client::list_epoch_ends(
        client.cluster(), std::move(topic), std::move(epochs), client.cluster().default_deadline());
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
    client::NewTopic topic{.name = std::move(wanted.name)};
    std::map<std::string, std::string> settings;
    for (auto& [name, value] : wanted.settings) settings.emplace(std::move(name), std::move(value));
    const auto partitions = take_number(settings, "partitions");
    const auto replicas = take_number(settings, "replication_factor");
    if (partitions) topic.partition_count = *partitions;
    if (replicas) topic.replication_factor = static_cast<std::int16_t>(*replicas);
    for (auto& [name, value] : settings) topic.configs.emplace_back(name, std::move(value));
    if (!wanted.schema.empty()) {
        topic.configs.emplace_back(schema::kSetting, as_text(wanted.schema));
    }
    const std::string name = topic.name;
    InternalClient& client = this->client();
    const port::Gate::Hold hold = client.users().enter();
    if (wanted.is_check) {
        co_return engine_result(
            co_await client::check_new_topic(client.cluster(), std::move(topic),
                                             client.cluster().default_deadline()),
            "create", name);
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
    DLOG_CO_TRY(check_not_new(Operation::kAlterConfigs, "change", topic));
    InternalClient& client = this->client();
    const port::Gate::Hold hold = client.users().enter();
    co_return engine_result(
        co_await client::alter_settings(
            client.cluster(), {.kind = client::ConfigTarget::Kind::kTopic, .name = topic},
            std::move(changes), is_check, client.cluster().default_deadline()),
        "change", topic);
}

port::Task<contract::Result<void>> NodeLog::truncate(ipc::TruncateTopic wanted) {
    const std::string action = "delete records of";
    DLOG_CO_TRY(check_not_new(Operation::kDelete, action, wanted.name));
    if (core_.view == nullptr || !may(Operation::kDelete, wanted.name)) {
        co_return std::unexpected(not_allowed(action, wanted.name));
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
                                     "The topic's cleanup.policy does not include delete.");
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

}  // namespace dlog::supervisor

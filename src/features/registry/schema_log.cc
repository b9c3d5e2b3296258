#include "registry/schema_log.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "base/log.h"
#include "base/result.h"
#include "base/system_topics.h"
#include "client/admin/admin.h"
#include "client/cluster.h"
#include "client/consumer/fetcher.h"
#include "client/consumer/record_cursor.h"
#include "control/catalog_calls.h"
#include "control/controller_calls.h"
#include "coordination/runtime/transaction_calls.h"
#include "metadata/catalog/hidden_names.h"
#include "metadata/mirror_source.h"
#include "node/core.h"
#include "port/time_slice.h"
#include "protocol/messages/describe_schemas.h"
#include "registry/append.h"
#include "registry/confluent/decide.h"
#include "snapshots/definitions/peer.h"
#include "snapshots/definitions/redefinition.h"

namespace dlog::registry {

using confluent::Code;
using confluent::fail;
using port::Task;

namespace {

/// If the topic is unreachable for this long, the copy is loaded again: it may have missed
/// tombstones.
constexpr Duration kOutageMax = seconds(10);
constexpr Duration kFetchWait = seconds(2);
/// After this time without a response, `propagate` checks whether the node is still alive.
constexpr Duration kNodeWait = seconds(2);
/// More ids than fit into the registry.
constexpr std::int32_t kLostIdsMax = 1'000'000;
/// The changes of this interval share one confirmation.
constexpr Duration kConfirmationDelay = seconds(1);
constexpr std::size_t kChangedTopicsMax = 10'000;

Task<client::Result<void>> catch_up_node(client::Cluster* cluster, NodeId node) {
    DLOG_CO_TRY_ASSIGN(const auto connection, co_await cluster->connection_to(node));
    const Instant deadline = cluster->ports().clock.now() + kNodeWait;
    protocol::DescribeSchemasRequest request;
    request.topic = kSchemasTopicName;
    DLOG_CO_TRY_ASSIGN(const auto response,
                       co_await connection->call(std::move(request), {.deadline = deadline}));
    if (response->error_code == protocol::ErrorCode::kNone) co_return {};
    co_return unexpected(client::broker_error(response->error_code, response->error_message));
}

/// Returns the nodes that have caught up.
Task<client::Result<std::vector<NodeId>>> catch_up_nodes(client::Cluster* cluster,
                                                         Instant deadline) {
    // The metadata lists only the live nodes.
    const std::string topic(kSchemasTopicName);
    cluster->forget_topic(topic);
    DLOG_CO_TRY(co_await cluster->shape_of(topic, deadline));
    const std::vector<NodeId> nodes = cluster->known_brokers();
    for (const NodeId node : nodes) {
        auto done = co_await catch_up_node(cluster, node);
        if (done) continue;
        done.error().detail = "node " + std::to_string(node.value) + ": " + done.error().detail;
        co_return unexpected(done.error());
    }
    co_return nodes;
}

Task<metadata::Rejection> discard_change(bool* has_passed) {
    *has_passed = true;
    co_return metadata::Rejection{protocol::ErrorCode::kRequestTimedOut, "the node is stopping"};
}

/// Raises the version of the topic's definition by a change that is discarded after its barrier. A
/// committed one would enter the topic's history, so a user who may only write could push out the
/// definitions that time travel needs. Returns the reason for a failure, or an empty string.
Task<std::string> raise_version(node::Core* core, metadata::TopicPtr topic) {
    // Statements wait while the change is pending, so do not begin one that cannot finish.
    std::vector<coordinators::LogPlace> places;
    for (std::int32_t i = 0; i < std::ssize(topic->partitions); ++i)
        places.push_back({topic->id, PartitionId(i)});
    for (const auto& leader : co_await coordinators::find_leaders(core, places)) {
        if (!leader) co_return "a partition of the topic " + topic->name + " has no leader";
    }
    metadata::TopicChange change{.id = topic->id,
                                 .expected_version = topic->catalog.current.version};
    bool has_passed = false;
    const auto rejection = co_await definitions::commit_redefinition(
        core, std::move(change), {}, std::bind_front(discard_change, &has_passed));
    const node::TopicView* const after = core->view->find(topic->id);
    const std::int64_t version = topic->catalog.current.version;
    if (after == nullptr || (has_passed && after->topic->catalog.current.version > version))
        co_return "";
    co_return "the topic " + topic->name + " cannot be updated (" + rejection.message + ')';
}

Task<confluent::Result<Offset>> offset_at(client::Cluster* cluster, TopicId topic, Timestamp time,
                                          Instant deadline) {
    const auto listed =
        co_await client::list_offsets(*cluster, metadata::hidden_name(topic), {0}, time, deadline,
                                      client::Isolation::kReadCommitted);
    if (!listed) co_return unavailable(listed.error());
    co_return listed->at(0).offset;
}

}  // namespace

struct SchemaLog::Client {
    Client(const port::Ports& own, const KafkaAccess& access)
        : net(access.make_net()),
          ports{own.clock, own.disk, *net, own.spawn, own.entropy, own.log},
          cluster(ports, {.bootstrap = {access.address},
                          .connection = {.client_id = "dlog-registry"},
                          .request_timeout = kOutageMax,
                          .backoff_min = milliseconds(10),
                          .backoff_max = milliseconds(500),
                          .unknown_topic_tries = 20}) {}

    const std::unique_ptr<port::Net> net;
    const port::Ports ports;
    client::Cluster cluster;
};

struct SchemaLog::Replay {
    std::uint64_t epoch = 0;
    Offset position = {};
    /// Set until the replay has reached the end of the log, and replaces the copy.
    std::optional<confluent::State> loading = confluent::State();
};

SchemaLog::SchemaLog(node::Core& core, KafkaAccess access, std::function<Task<void>()> announce)
    : core_(core), access_(std::move(access)), announce_(std::move(announce)) {}

SchemaLog::~SchemaLog() = default;

SchemaLog::Client& SchemaLog::client() {
    if (client_ == nullptr) client_ = std::make_unique<Client>(core_.ports, access_);
    return *client_;
}

void SchemaLog::find_topic() {
    if (work_.is_closed()) return;
    const node::TopicView* const found = core_.view->find(kSchemasTopicName);
    const auto topic = found == nullptr ? std::nullopt : std::optional(found->topic->id);
    // After an unclean recovery, the copy may have records that the log has lost.
    const auto recovery = topic ? found->partition(0).rescue : consensus::raft::UncleanRecovery();
    const std::int64_t version = topic ? found->topic->catalog.current.version : -1;
    if (std::exchange(version_, version) != version && topic == topic_)
        core_.ports.spawn.spawn(pass_fence(work_.enter()));
    if (topic && !std::exchange(is_confirming_, true))
        core_.ports.spawn.spawn(confirm_propagation(work_.enter()));
    if (topic == topic_ && recovery.id.value == recovery_id_) return;
    topic_ = topic;
    recovery_id_ = recovery.id.value;
    recovered_end_ = recovery.end;
    has_record_after_recovery_ = false;
    ++epoch_;
    {
        const std::lock_guard lock(mutex_);
        loaded_version_ = -1;
        state_ = {};
        ++generation_;
    }
    end_.reset();
    core_.ports.spawn.spawn(publish(work_.enter()));
    if (!std::exchange(is_following_, true)) core_.ports.spawn.spawn(follow(work_.enter()));
}

Task<void> SchemaLog::stop() {
    work_.close();
    if (client_ != nullptr) client_->cluster.close();
    if (peers_ != nullptr) peers_->cluster.close();
    advanced_.notify_all();
    while (work_.held() > 0) co_await work_.left().wait();
}

Task<void> SchemaLog::publish(port::Gate::Hold /*hold*/) {
    // The caller may be in the middle of a metadata change.
    co_await port::yield(core_.ports.spawn);
    advanced_.notify_all();
    if (!work_.is_closed() && !std::exchange(is_confirming_, true))
        core_.ports.spawn.spawn(confirm_propagation(work_.enter()));
    co_await announce_();
}

/// A lookup would also catch up, but `_schemas` may be unavailable by then.
Task<void> SchemaLog::pass_fence(port::Gate::Hold /*hold*/) {
    co_await port::yield(core_.ports.spawn);
    if (topic_) static_cast<void>(co_await catch_up(core_.ports.clock.now() + kOutageMax));
}

Task<void> SchemaLog::follow(port::Gate::Hold /*hold*/) {
    co_await port::yield(core_.ports.spawn);
    while (topic_ && !work_.is_closed()) {
        const std::uint64_t epoch = epoch_;
        client::Cluster& cluster = client().cluster;
        client::Fetcher fetcher(
            cluster, {.wait_max = kFetchWait, .isolation = client::Isolation::kReadCommitted});
        const auto replayed = co_await replay(&fetcher);
        co_await fetcher.close();
        if (replayed || epoch_ != epoch || work_.is_closed()) continue;
        core_.ports.log.info("the schema registry will reload its topic",
                             {{"reason", replayed.error().message}});
        end_.reset();
        static_cast<void>(co_await cluster.wait(seconds(1), kNever));
    }
    is_following_ = false;
}

/// Returns when the topic is no longer `_schemas`, or at an error.
Task<confluent::Result<void>> SchemaLog::replay(client::Fetcher* fetcher) {
    const TopicId topic = *topic_;
    client::Cluster* const cluster = &client().cluster;
    const std::int64_t version = version_;
    Replay replay{.epoch = epoch_};
    DLOG_CO_TRY_ASSIGN(replay.position, co_await offset_at(cluster, topic, client::kEarliestOffset,
                                                           cluster->default_deadline()));
    DLOG_CO_TRY_ASSIGN(const Offset end, co_await offset_at(cluster, topic, client::kLatestOffset,
                                                            cluster->default_deadline()));
    fetcher->assign(metadata::hidden_name(topic), 0, replay.position);
    while (epoch_ == replay.epoch) {
        if (replay.loading && replay.position >= end) {
            const std::lock_guard lock(mutex_);
            state_ = *std::exchange(replay.loading, std::nullopt);
            ++generation_;
            all_changed_at_ = progress();
            loaded_version_ = std::max(loaded_version_.load(), version);
            end_ = replay.position;
            core_.ports.spawn.spawn(publish(work_.enter()));
        }
        const auto polled = co_await fetcher->poll(cluster->default_deadline());
        if (!polled) co_return unavailable(polled.error());
        for (const client::Fetched& fetched : *polled) {
            if (fetched.error) co_return unavailable(*fetched.error);
            DLOG_CO_TRY(co_await apply(&replay, &fetched));
        }
    }
    co_return {};
}

Task<confluent::Result<void>> SchemaLog::apply(Replay* replay, const client::Fetched* fetched) {
    if (fetched->next_offset == replay->position) co_return {};
    std::vector<std::pair<Offset, confluent::Result<confluent::Record>>> records;
    client::RecordCursor cursor(*fetched);
    for (port::TimeSlice slice;; co_await slice.yield_if_due(core_.ports)) {
        const auto next = cursor.next();
        if (!next) co_return unavailable(next.error());
        if (*next == nullptr) break;
        const record::Record& record = **next;
        const auto value = record.value ? std::optional(as_text(*record.value)) : std::nullopt;
        records.emplace_back(record.offset, confluent::decode_record(
                                                as_text(record.key.value_or(ByteView())), value));
    }
    if (epoch_ != replay->epoch) co_return {};
    // Nothing suspends from here on, so readers see each batch whole.
    const std::lock_guard lock(mutex_);
    confluent::State& state = replay->loading ? *replay->loading : state_;
    for (const auto& [offset, record] : records) {
        has_record_after_recovery_ |= offset >= recovered_end_;
        if (record && state.apply(*record)) continue;
        ++skipped_count_;
        core_.ports.log.warn(
            "the schema registry skips a record of _schemas",
            {{"offset", offset},
             {"reason", record ? "Its id belongs to another schema." : record.error().message}});
    }
    replay->position = fetched->next_offset;
    if (replay->loading) co_return {};
    ++generation_;
    for (const auto& [offset, record] : records) {
        if (record) note_change(*record);
    }
    end_ = replay->position;
    core_.ports.spawn.spawn(publish(work_.enter()));
    co_return {};
}

Task<confluent::Result<void>> SchemaLog::catch_up(Instant deadline) {
    if (work_.is_closed()) co_return fail(Code::kStoreError, "The node is stopping.");
    const port::Gate::Hold hold = core_.work.enter();
    // Another node may just have created the topic.
    if (!topic_ && !co_await control::refresh_metadata(core_)) {
        co_return fail(Code::kStoreError, "The cluster's controller is not available.");
    }
    while (topic_ && !work_.is_closed()) {
        const TopicId topic = *topic_;
        const std::int64_t version = version_;
        const auto end =
            co_await offset_at(&client().cluster, topic, client::kLatestOffset, deadline);
        if (topic_ != topic) continue;
        if (!end) co_return unexpected(end.error());
        while (topic_ == topic && !work_.is_closed()) {
            if (end_ >= *end) {
                loaded_version_ = std::max(loaded_version_.load(), version);
                co_return {};
            }
            if (!co_await advanced_.wait_until(core_.ports.clock, deadline)) {
                co_return fail(Code::kStoreError, "This node is still loading the topic _schemas.");
            }
        }
    }
    if (work_.is_closed()) co_return fail(Code::kStoreError, "The node is stopping.");
    co_return {};
}

void SchemaLog::note_change(const confluent::Record& record) {
    std::string_view subject;
    if (const auto* one = std::get_if<confluent::VersionRecord>(&record)) subject = one->subject;
    if (const auto* one = std::get_if<confluent::DeleteSubjectRecord>(&record))
        subject = one->subject;
    if (const auto* one = std::get_if<confluent::ClearSubjectRecord>(&record))
        subject = one->subject;
    const std::string_view topic = confluent::topic_of(subject);
    if (topic == subject) return;
    changed_at_[std::string(topic)] = progress();
    if (changed_at_.size() <= kChangedTopicsMax) return;
    changed_at_.clear();
    fenced_.clear();
    all_changed_at_ = progress();
}

Task<void> SchemaLog::confirm_propagation(port::Gate::Hold /*hold*/) {
    co_await port::yield(core_.ports.spawn);
    const auto is_due = [this] {
        if (work_.is_closed() || !end_ || propagated_ == progress()) return false;
        const metadata::State& state = core_.view->state();
        const auto is_up = [this](const auto& one) { return definitions::is_up(core_, one.first); };
        return state.nodes().size() > 1 && std::ranges::all_of(state.nodes(), is_up);
    };
    while (is_due()) {
        if (!co_await client().cluster.wait(kConfirmationDelay, kNever) || !is_due()) break;
        static_cast<void>(co_await reach_live_nodes(core_.ports.clock.now() + kOutageMax));
    }
    is_confirming_ = false;
}

Task<std::string> SchemaLog::reach_live_nodes(Instant deadline) {
    if (peers_ == nullptr) peers_ = std::make_unique<Client>(core_.ports, access_);
    const std::uint64_t began = progress();
    const auto reached = co_await catch_up_nodes(&peers_->cluster, deadline);
    if (!reached) co_return reached.error().text();
    const auto is_reached = [&](const auto& node) {
        return std::ranges::count(*reached, node.first) > 0;
    };
    if (std::ranges::all_of(core_.view->state().nodes(), is_reached) && propagated_ < began) {
        propagated_ = began;
        std::erase_if(changed_at_, [&](const auto& one) { return one.second <= began; });
        std::erase_if(fenced_, [&](const auto& one) { return one.second <= began; });
    }
    co_return "";
}

Task<confluent::Result<void>> SchemaLog::propagate(std::string subject, Instant deadline) {
    if (work_.is_closed()) co_return fail(Code::kUnknownOutcome, "The node is stopping.");
    if (!topic_ || propagated_ == progress()) co_return {};
    const port::Gate::Hold hold = core_.work.enter();
    client::Cluster* const cluster = &client().cluster;
    for (Backoff backoff;;) {
        const std::string failure = co_await try_propagate(subject, deadline);
        if (failure.empty()) co_return {};
        if (co_await cluster->pause(backoff, deadline)) continue;
        co_return fail(Code::kUnknownOutcome,
                       "The change has been made, but has not reached all nodes: " + failure +
                           ". Retry the request.");
    }
}

Task<std::string> SchemaLog::try_propagate(std::string subject, Instant deadline) {
    const std::string topic(confluent::topic_of(subject));
    // Only a change of its own subjects fences a topic, because that aborts its transactions.
    const std::uint64_t changed_at =
        std::max(all_changed_at_, changed_at_.contains(topic) ? changed_at_.at(topic) : 0);
    if (std::string failure = co_await reach_live_nodes(deadline); !failure.empty())
        co_return failure;
    // Other subjects define no columns, and a read-only registry acknowledges no change.
    if (propagated_ >= changed_at || topic == subject || !check_writable()) co_return "";
    const std::vector names = {std::string(kSchemasTopicName), topic};
    for (const std::string& name : names) {
        if (fenced_.contains(name) && fenced_.at(name) >= changed_at) continue;
        // A topic that gets this name later is defined after the fence of `_schemas`.
        if (name == topic && core_.view->find(name) == nullptr) continue;
        if (!co_await control::catch_up_with_controller(&core_, deadline))
            co_return "a node is down, and the controller is not available";
        const node::TopicView* const found = core_.view->find(name);
        if (found == nullptr) continue;
        const std::string failure = co_await raise_version(&core_, found->topic);
        if (!failure.empty()) co_return "a node is down, and " + failure;
        fenced_[name] = std::max(fenced_[name], changed_at);
    }
    co_return "";
}

confluent::Result<void> SchemaLog::check_writable() const {
    const node::TopicView* const topic = core_.view->find(kSchemasTopicName);
    if (topic == nullptr) return {};
    if (!metadata::mirror_source_of(topic->topic->configs).empty()) {
        return fail(Code::kNotPermitted,
                    "This registry is a read-only mirror. Make the change in the source cluster.");
    }
    const metadata::TopicConfig& config = topic->config;
    if (topic->partition_count() == 1 && config.cleanup_compact && !config.cleanup_delete &&
        !config.compaction_strategy.is_ranked()) {
        return {};
    }
    return fail(Code::kNotPermitted,
                "The topic _schemas needs one partition, cleanup.policy=compact and "
                "compaction.strategy=offset. Alter it, or delete it if it holds no schemas.");
}

Task<confluent::Result<void>> SchemaLog::create_topic() {
    metadata::NewTopic topic;
    topic.name = kSchemasTopicName;
    topic.partition_count = 1;
    // Records are unreadable without their schemas, so these are as safe as the groups' offsets.
    topic.replication_factor = core_.config.offsets_topic_replication_factor;
    // JSON escapes can make a record several times as large as its schema.
    topic.configs = {{"cleanup.policy", "compact"},
                     {"compaction.strategy", "offset"},
                     {"max.message.bytes", "8388608"},
                     // The writer's clock may be ahead of the cluster's.
                     {"message.timestamp.after.max.ms", std::to_string(INT64_MAX)},
                     {"write.caching", "false"}};
    if (co_await control::ensure_topic(core_, std::move(topic))) co_return {};
    co_return fail(Code::kStoreError, "The topic _schemas cannot be created. See the node's log.");
}

Task<confluent::Result<bool>> SchemaLog::append(std::vector<confluent::Record> records,
                                                Instant deadline) {
    if (work_.is_closed()) co_return fail(Code::kStoreError, "The node is stopping.");
    const port::Gate::Hold hold = core_.work.enter();
    DLOG_CO_TRY(check_writable());
    const std::optional<Offset> end = end_;
    if (!topic_) {
        DLOG_CO_TRY(co_await create_topic());
    } else if (end) {
        // Records may still have the ids that an unclean recovery has lost.
        const bool skips_ids = recovery_id_ != 0 && !has_record_after_recovery_;
        const std::int32_t max_id = std::min(state_.max_id(), INT32_MAX - kLostIdsMax);
        if (skips_ids) records = {confluent::MaxIdRecord{max_id + kLostIdsMax}};
        std::vector<confluent::EncodedRecord> encoded;
        for (const confluent::Record& one : records) encoded.push_back(encode_record(one));
        DLOG_CO_TRY_ASSIGN(const bool is_written,
                           co_await append_at(&client().cluster, metadata::hidden_name(*topic_),
                                              *end, std::move(encoded), deadline));
        // This saves the next writer a conflict. The change is made even if it fails.
        if (is_written) {
            ++append_count_;
            for (const confluent::Record& one : records) note_change(one);
            static_cast<void>(co_await catch_up(deadline));
            co_return !skips_ids;
        }
    }
    DLOG_CO_TRY(co_await catch_up(deadline));
    // The records that caused the conflict may not be committed yet.
    if (end_ == end) static_cast<void>(co_await client().cluster.wait(milliseconds(10), deadline));
    co_return false;
}

}  // namespace dlog::registry

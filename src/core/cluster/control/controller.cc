#include "control/controller.h"

#include <algorithm>
#include <type_traits>
#include <utility>

#include "access/tenant.h"
#include "base/assert.h"
#include "base/bytes.h"
#include "base/log.h"
#include "base/random_bytes.h"
#include "base/result.h"
#include "base/system_topics.h"
#include "control/catalog_calls.h"
#include "control/membership.h"
#include "control/metadata_install.h"
#include "control/unclean_recovery.h"
#include "metadata/acls.h"
#include "metadata/catalog/access_changes.h"
#include "metadata/catalog/former_names.h"
#include "metadata/imported_secrets.h"
#include "metadata/records.h"
#include "metadata/recovery/unclean_recovery.h"
#include "metadata/scram_users.h"
#include "metadata/settings/backup_history.h"
#include "metadata/settings/range_partitioning.h"
#include "metadata/signing_keys.h"
#include "metadata/snapshot.h"
#include "metadata/tenants/limits.h"
#include "node/broker_config.h"
#include "node/core.h"
#include "node/log_replay.h"
#include "node/node_config.h"
#include "node/value_keys.h"
#include "partition/hybrid_clock.h"
#include "port/entropy.h"
#include "record/builder.h"
#include "replicas/cluster.h"
#include "replicas/member.h"
#include "replicas/partition_owner.h"

namespace dlog::control {

using metadata::Record;
using metadata::Rejection;
using protocol::ErrorCode;

namespace {

constexpr Duration kLookForLeader = milliseconds(20);
/// The commit timeout of a change. It is shorter than the RPC timeout of other nodes.
constexpr Duration kChangePatience = seconds(5);
constexpr Duration kLookForStop = milliseconds(100);
/// The retry interval after a failed snapshot.
constexpr Duration kSnapshotAgain = seconds(10);

storage::LogConfig metadata_log_config(const node::NodeConfig& node) {
    storage::LogConfig config;
    config.retention_ms = -1;
    config.retention_bytes = -1;
    config.segment_bytes = node.metadata_segment_bytes;
    config.write_caching = false;
    return config;
}

/// The whole state must fit in one batch. Otherwise no snapshot could be written, and the log would
/// grow forever.
std::int64_t snapshot_bytes_max(const node::NodeConfig& node) {
    return std::min<std::int64_t>(node.metadata_segment_bytes, record::kBatchBytesMax);
}

/// Returns the timestamp that a record gives to definitions, or 0.
HybridTime definition_time(const Record& record) {
    if (const auto* one = std::get_if<metadata::CatalogEntryRecord>(&record)) {
        return HybridTime(one->versions.empty() ? 0 : one->versions.back().time);
    }
    if (const auto* one = std::get_if<metadata::NextVersionRecord>(&record)) {
        return HybridTime(one->time);
    }
    const auto* const finish = std::get_if<metadata::FinishRecord>(&record);
    return HybridTime(finish == nullptr ? 0 : finish->time);
}

Rejection not_controller() {
    return {ErrorCode::kNotController, "This node is not the controller; retry shortly."};
}

/// Each change of voters triggers a re-election of the controller. Requests wait for it to finish.
bool is_being_elected(node::Core& home) {
    using consensus::raft::Role;
    if (home.shared.cluster == nullptr) return false;
    const auto replica =
        home.shared.cluster->at(home.id()).replicas().find(replicas::kMetadataGroup);
    if (replica == nullptr || replica->partition()->leadership().knows_committed) return false;
    return replica->group().role() == Role::kCandidate || replica->group().role() == Role::kLeader;
}

Rejection undecided() {
    return {ErrorCode::kRequestTimedOut, "The change timed out; it may still be committed."};
}

/// An operator's ACLs and roles are exempt from the limits of tenants. A tenant could otherwise
/// block a DENY, and with it all later steps of a mirror or restore.
bool is_exempt_change(const metadata::CreateAcls& request) {
    return request.is_from_operator;
}

bool is_exempt_change(const metadata::AlterConfigs& request) {
    return request.author.is_operator() &&
           std::ranges::all_of(request.resources, [](const metadata::AlteredResource& resource) {
               return resource.type == metadata::ConfigResource::kRole;
           });
}

bool is_exempt_change(const auto& /*request*/) {
    return false;
}

/// Finishing a change must not fail, so its access records must fit into a batch with room to
/// spare.
Rejection check_access_size(const metadata::Prepare& request, std::int64_t snapshot_max) {
    constexpr std::int64_t kFramingBytes = 16;
    std::int64_t bytes = 0;
    for (const std::string& one : metadata::encode_access(request.access))
        bytes += kFramingBytes + std::ssize(one);
    if (bytes <= snapshot_max / 8) return {};
    return {ErrorCode::kRecordListTooLarge,
            "The transaction changes too many roles and privileges: split it into several."};
}

/// Encodes a change as one record batch. The buffer is empty if there are no records.
std::expected<Buffer, Rejection> encode_change(const metadata::State& state,
                                               const std::vector<Record>& records, Timestamp now,
                                               std::int64_t log_bytes, std::int64_t snapshot_max) {
    if (records.empty()) return Buffer();
    record::BatchBuilder builder(record::BatchSpec{});
    for (const Record& one : records) {
        const auto bytes = metadata::encode_record(one);
        if (!bytes)
            return std::unexpected(Rejection{ErrorCode::kInvalidRequest, bytes.error().text()});
        builder.append(now, std::nullopt, bytes->view());
    }
    auto batch = builder.build();
    if (!batch) {
        return std::unexpected(
            Rejection{ErrorCode::kInvalidRequest, std::string(record::error_text(batch.error()))});
    }
    // Apart from history, which has its own budget, the state is never larger than the log. So the
    // metadata size limit needs no check while the log is small.
    if (log_bytes + std::ssize(*batch) > metadata::unprivileged_bytes_max(snapshot_max)) {
        if (auto fits = metadata::check_growth(state, records, snapshot_max); !fits) {
            return std::unexpected(Rejection{ErrorCode::kPolicyViolation, std::move(fits.error())});
        }
    }
    return *std::move(batch);
}

/// Estimates the number of items changed by a request or by a part of one.
template <class Part>
std::size_t change_count(const Part& part) {
    std::size_t count = 1;
    [[maybe_unused]] const auto add = [&count](const auto& list) {
        for (const auto& one : list) count += change_count(one);
    };
    if constexpr (requires { part.topics; }) add(part.topics);
    if constexpr (requires { part.partitions.size(); }) add(part.partitions);
    if constexpr (requires { part.configs; }) add(part.configs);
    if constexpr (requires { part.resources; }) add(part.resources);
    if constexpr (requires { part.changes; }) add(part.changes);
    if constexpr (requires { part.access; }) count += part.access.size();
    if constexpr (requires { part.creations; }) add(part.creations);
    // Each filter is matched against all ACLs.
    if constexpr (requires { part.filters; }) count += 16 * part.filters.size();
    if constexpr (requires { part.alterations; }) add(part.alterations);
    if constexpr (requires { part.operations; }) add(part.operations);
    if constexpr (requires { part.upsertions; }) add(part.upsertions);
    if constexpr (requires { part.deletions; }) add(part.deletions);
    return count;
}

/// Small changes are decided on the event loop, so that a busy compute pool does not delay them.
template <class Request>
bool is_large_change(const Request& request) {
    constexpr std::size_t kOnLoopMax = 64;
    return change_count(request) > kOnLoopMax;
}

}  // namespace

port::Task<std::expected<void, std::string>> Controller::open() {
    DLOG_CO_TRY(co_await open_log());
    if (core_.shared.cluster != nullptr) publishes_from_ = Offset(INT64_MAX);
    DLOG_CO_TRY(co_await catch_up());
    core_.ports.spawn.spawn(follow(this));
    co_return {};
}

port::Task<void> Controller::publish_from(Offset end) {
    publishes_from_ = end;
    log_->progress().notify_all();
    while (!has_published_ && !is_closing_) co_await has_folded_.wait();
}

port::Task<std::expected<void, std::string>> Controller::open_log() {
    const auto failed = [](partition::Error error) {
        return std::unexpected("cannot open the metadata log: " +
                               std::string(partition::error_name(error)));
    };
    partition::PartitionKey key{.topic = std::string(kMetadataTopicName),
                                .topic_id = replicas::kMetadataGroup.topic,
                                .partition = PartitionId(0)};
    replicas::Cluster* const cluster = core_.shared.cluster;
    if (cluster == nullptr) {
        auto log = co_await core_.shard.open(std::move(key), metadata_log_config(core_.config),
                                             core_.shared.dir.meta.epoch);
        if (!log) co_return failed(log.error());
        log_ = *std::move(log);
        co_return {};
    }
    std::vector<NodeId> voters = core_.shared.controllers;
    const node::ControllerRecovery& rescue = core_.shared.dir.meta.rescue;
    if (voters.empty() && rescue.count > 0) voters = {rescue.survivor};
    if (voters.empty()) {
        std::vector<NodeId> nodes;
        for (const auto& [node, dir_id] : core_.shared.dir.meta.members) {
            nodes.push_back(node);
        }
        voters = metadata::first_controllers(nodes);
    }
    const replicas::GroupStart start{
        .voters = consensus::make_configuration(voters),
        .refills_among = consensus::make_configuration(voters, voters.size()),
        .rescue = {.id = consensus::raft::RecoveryId(rescue.id), .survivor = rescue.survivor}};
    replicas::Replicas& all = cluster->at(node::kControllerCore).replicas();
    auto replica = co_await all.open(key, metadata_log_config(core_.config), start);
    while (replica == std::unexpected(partition::Error::kDamaged) &&
           co_await core_.stopping.pause_for(core_.ports.clock, kFaultRetryPause)) {
        core_.ports.log.info("waiting for a controller to replace the damaged metadata log");
        replica = co_await all.open(key, metadata_log_config(core_.config), start);
    }
    if (!replica) co_return failed(replica.error());
    log_ = (*replica)->partition();
    update_learners(core_, **replica);
    co_return {};
}

port::Task<void> Controller::close() {
    is_closing_ = true;
    has_folded_.notify_all();
    if (log_ != nullptr) log_->progress().notify_all();
    while (following_.held() > 0) co_await following_.left().wait();
    log_.reset();
}

bool Controller::may_publish(Offset end) const {
    return end >= publishes_from_ && replayer_.is_whole();
}

port::Task<void> Controller::follow(Controller* self) {
    const port::Gate::Hold hold = self->following_.enter();
    const partition::PartitionPtr log = self->log_;
    port::Clock& clock = self->core_.ports.clock;
    while (!self->is_closing_ && !log->is_closed()) {
        const bool is_first_view_due = self->view_ == nullptr && self->may_publish(self->folded_);
        // The high watermark can decrease if this replica loses records that other replicas still
        // have.
        if (self->folded_ >= log->high_watermark() && !is_first_view_due) {
            co_await log->progress().wait();
            continue;
        }
        const auto done = co_await self->catch_up();
        if (done && self->is_snapshot_due()) {
            self->is_taking_snapshot_ = true;
            self->core_.ports.spawn.spawn(take_snapshot(self));
        }
        if (done || self->is_closing_) continue;
        self->core_.ports.log.error("cannot replay the metadata log", {{"error", done.error()}});
        (void)co_await log->progress().wait_until(clock, clock.now() + kFaultRetryPause);
    }
}

port::Task<std::expected<void, std::string>> Controller::catch_up() {
    Offset next = folded_;
    if (next < log_->log_start_offset()) replayer_.skip();
    before_fold_ = replayer_.image();
    auto replayed = co_await node::replay_log(
        core_, log_, &next,
        [this](const record::BatchHeader&, const record::Record& one) { return fold(one); });
    before_fold_.reset();
    // Publish the replayed records even if the rest of the log could not be read.
    if (may_publish(next) && (view_ == nullptr || unpublished_records_ > 0)) co_await publish(next);
    // After a jump to a new log start, the cores are stale until the whole snapshot has arrived.
    if (may_publish(next)) installed_ = next;
    folded_ = next;
    has_folded_.notify_all();
    // Records deleted during the read are not an error: a later snapshot contains their changes.
    if (replayed || next < log_->log_start_offset()) co_return {};
    co_return std::unexpected("metadata log: " + replayed.error());
}

std::expected<void, std::string> Controller::fold(const record::Record& one) {
    const ByteView bytes = one.value.value_or(ByteView{});
    auto known = metadata::decode_record(bytes);
    if (!known) return std::unexpected(known.error().text());
    const auto folded = replayer_.fold(*known, one.offset, bytes.size());
    // A later snapshot or definition must not be older than a definition that this node knows.
    if (const HybridTime time = definition_time(*known); time > HybridTime{}) {
        core_.shard.hybrid_clock().observe(time);
    }
    for (const metadata::TopicPtr& topic : folded.deleted) note_deleted(*topic);
    // Producer id records matter only to the controller, so they need not be published to the other
    // cores.
    const bool is_for_all = !std::holds_alternative<metadata::ProducerIdsRecord>(*known);
    if (folded.is_news && is_for_all) ++unpublished_records_;
    return {};
}

void Controller::note_deleted(const metadata::TopicState& topic) {
    if (core_.shared.cluster != nullptr) core_.shared.cluster->leaders().forget(topic.id);
    // If the cores know the topic, its files are removed when they switch to the next metadata
    // snapshot.
    if (view_ != nullptr && view_->find(topic.id) != nullptr) return;
    deleted_.push_back({.name = topic.catalog.first_name,
                        .id = topic.id,
                        .partition_count = static_cast<std::int32_t>(topic.partitions.size())});
}

bool Controller::is_snapshot_due() const {
    return !is_taking_snapshot_ && core_.ports.clock.now() >= next_snapshot_ && knows_all() &&
           replayer_.is_snapshot_due(core_.config.metadata_snapshot_bytes);
}

/// Appends a compact copy of the state to the log, then deletes all earlier records.
port::Task<void> Controller::take_snapshot(Controller* self) {
    const port::Gate::Hold hold = self->following_.enter();
    const auto decide = [](const metadata::State& state, const metadata::Defaults&) {
        return metadata::Decision<Rejection>{.records = metadata::snapshot_records(state),
                                             .reply = {}};
    };
    const auto [reply, outcome] = co_await self->decide_and_commit(decide, true);
    LogSink& log = self->core_.ports.log;
    if (outcome) {
        const Offset start = self->replayer_.snapshot_at();
        if (self->wait_before_deletion_) co_await self->wait_before_deletion_(start);
        (void)co_await self->log_->delete_records(start);
        log.info("took a snapshot of the cluster metadata",
                 {{"log_start_offset", self->log_->log_start_offset()}});
    } else {
        self->next_snapshot_ = self->core_.ports.clock.now() + kSnapshotAgain;
        log.warn("cannot take a snapshot of the cluster metadata",
                 {{"reason", outcome.error().message}});
    }
    self->is_taking_snapshot_ = false;
}

port::Task<void> Controller::publish(Offset end) {
    // Building the snapshot entry of one topic takes a few microseconds.
    constexpr std::size_t kOnLoopMax = 1024;
    const node::MetadataPtr old = view_;
    node::Viewer viewer{.core_count = core_.ports.spawn.core_count()};
    if (core_.shared.cluster != nullptr) viewer.self = core_.config.node_id;
    const metadata::Image image = replayer_.image();
    auto broker = metadata::broker_configs(*image, core_.config.node_id, core_.config.settings);
    std::size_t changes = std::exchange(unpublished_records_, 0);
    // Every topic inherits defaults from the broker settings, so all topics are rebuilt.
    if (old != nullptr && image->topics().size() > kOnLoopMax &&
        old->broker_effective() != broker.effective()) {
        changes += image->topics().size();
    }
    node::MetadataPtr next;
    const auto build = [&] {
        next = std::make_shared<const node::MetadataSnapshot>(image, std::move(broker), viewer,
                                                              old.get());
    };
    if (changes > kOnLoopMax) {
        co_await core_.ports.spawn.offload(build);
    } else {
        build();
    }
    view_ = std::move(next);
    if (core_.shared.cluster != nullptr) {
        watch_neighbours(core_, *view_);
        fence_old_leaders(core_, old.get(), *view_);
    }
    co_await install_metadata(core_, old, view_, [this, end] { installed_ = end; }, &following_);
    has_published_ = true;
    auto deleted = std::exchange(deleted_, {});
    if (!deleted.empty()) {
        co_await remove_leftovers(core_.ports, core_.config.data_dir, std::move(deleted));
    }
}

port::Task<bool> Controller::await_replay(Offset end, Instant deadline) {
    port::Clock& clock = core_.ports.clock;
    const auto is_done = [&] { return folded_ >= end && (view_ == nullptr || installed_ >= end); };
    while (!is_done() && !is_closing_ && clock.now() < deadline) {
        (void)co_await has_folded_.wait_until(clock, deadline);
    }
    co_return is_done();
}

std::optional<NodeId> Controller::leader() const {
    if (log_ == nullptr) return std::nullopt;
    const partition::Leadership& leadership = log_->leadership();
    if (leadership.is_here) return core_.config.node_id;
    return leadership.leader;
}

port::Task<std::optional<NodeId>> Controller::find_leader(Instant deadline) {
    port::Clock& clock = core_.ports.clock;
    while (!is_closing_ && log_ != nullptr) {
        if (const auto found = leader()) co_return found;
        if (clock.now() >= deadline) break;
        (void)co_await log_->progress().wait_until(
            clock, std::min(deadline, clock.now() + kLookForLeader));
    }
    co_return std::nullopt;
}

bool Controller::knows_all() const {
    return log_->leadership().knows_committed && folded_ >= log_->log_end_offset() &&
           replayer_.is_whole();
}

bool Controller::may_wait(Instant deadline) const {
    return !is_closing_ && !core_.stopping.is_raised() && core_.ports.clock.now() < deadline;
}

port::Task<void> Controller::begin_change(Instant deadline) {
    while (is_changing_) co_await change_ended_.wait();
    is_changing_ = true;
    port::Clock& clock = core_.ports.clock;
    // Wait until all earlier records are committed and applied. They may come from an earlier
    // leader, or from a change that timed out on this leader and can still commit.
    // `log_` is null if an RPC arrives during startup.
    while (log_ != nullptr && (log_->leadership().is_here || is_being_elected(core_)) &&
           !knows_all() && may_wait(deadline)) {
        const bool is_committed =
            log_->leadership().knows_committed && log_->high_watermark() >= log_->log_end_offset();
        port::Notifier& news = is_committed ? has_folded_ : log_->progress();
        (void)co_await news.wait_until(clock, std::min(deadline, clock.now() + kLookForStop));
    }
}

void Controller::end_change() {
    DLOG_ASSERT(is_changing_);
    is_changing_ = false;
    change_ended_.notify_all();
}

/// Waits for the change to commit, in short intervals, because a failed replica would block a
/// change that needs all replicas.
port::Task<partition::Result<void>> Controller::await_commit(partition::Admitted change,
                                                             Instant deadline) {
    const partition::PartitionPtr log = log_;
    port::Clock& clock = core_.ports.clock;
    while (true) {
        const auto outcome =
            co_await log->committed(change, std::min(deadline, clock.now() + kLookForStop));
        const bool is_deposed = !outcome && outcome.error() == partition::Error::kNotLeader;
        if (is_deposed && may_wait(deadline) && is_being_elected(core_)) {
            (void)co_await log->progress().wait_until(clock, clock.now() + kLookForLeader);
            continue;
        }
        const bool is_open = !outcome && outcome.error() == partition::Error::kTimedOut;
        if (!is_open || !may_wait(deadline)) co_return outcome;
    }
}

Controller::Outcome Controller::check_leadership() const {
    if (is_closing_ || log_ == nullptr || !log_->leadership().is_here)
        return std::unexpected(not_controller());
    if (!knows_all()) return std::unexpected(undecided());
    return {};
}

port::Task<Controller::Outcome> Controller::commit(Decider decide, bool is_large, bool is_exempt,
                                                   Instant deadline) {
    port::Clock& clock = core_.ports.clock;
    const std::int64_t snapshot_max = snapshot_bytes_max(core_.config);
    const Outcome could_decide = check_leadership();
    const auto log_bytes = could_decide ? static_cast<std::int64_t>(log_->status().size_bytes) : 0;
    const Timestamp now = core_.shard.wall_now();
    const Offset decided_at = folded_;
    std::expected<Buffer, Rejection> batch;
    const auto prepare = [&](const metadata::State& known) {
        const std::vector<Record> records = decide(known);
        if (auto fits = metadata::check_tenant_limits(known, records, is_exempt); !fits) {
            batch = metadata::reject(ErrorCode::kPolicyViolation, std::move(fits.error()));
            return;
        }
        batch = encode_change(known, records, now, log_bytes, snapshot_max);
    };
    if (is_large || log_bytes > metadata::unprivileged_bytes_max(snapshot_max)) {
        const metadata::Image image = before_fold_ != nullptr ? before_fold_ : replayer_.image();
        const Instant start = clock.now();
        co_await core_.ports.spawn.offload([&] { prepare(*image); });
        deadline = deadline + (clock.now() - start);
    } else {
        prepare(state());
    }
    if (!could_decide) co_return could_decide;
    DLOG_CO_TRY(check_leadership());
    // The decision is stale if a different controller has committed records since.
    if (folded_ != decided_at) co_return std::unexpected(not_controller());
    if (!batch) co_return std::unexpected(std::move(batch).error());
    if (batch->empty()) co_return Outcome{};
    const auto reject = [](partition::Error error) {
        if (error == partition::Error::kNotLeader) return std::unexpected(not_controller());
        if (error == partition::Error::kTimedOut) return std::unexpected(undecided());
        return std::unexpected(Rejection{
            ErrorCode::kKafkaStorageError,
            "The change could not be written: " + std::string(partition::error_name(error)) + "."});
    };
    const auto admitted = log_->append(*std::move(batch), now);
    if (!admitted) co_return reject(admitted.error());
    const auto committed = co_await await_commit(*admitted, deadline);
    if (!committed) co_return reject(committed.error());
    (void)co_await await_replay(admitted->next_offset, kNever);
    co_return Outcome{};
}

metadata::Defaults Controller::defaults() const {
    DLOG_ASSERT(view_ != nullptr);
    const metadata::ConfigMap& settings = view_->broker_effective();
    std::vector<NodeId> down;
    for (const auto& [id, node] : view_->state().nodes()) {
        if (core_.shared.cluster != nullptr && !core_.shared.cluster->leaders().is_heard(id))
            down.push_back(id);
    }
    return {
        .num_partitions = core_.config.num_partitions,
        .replication_factor = static_cast<std::int16_t>(core_.config.default_replication_factor),
        .scatter_width = static_cast<std::size_t>(
            node::integer_setting(settings, node::kScatterWidthSetting).value_or(0)),
        .is_clustered = core_.shared.cluster != nullptr,
        .has_proofs = core_.part<node::ValueKeys>().is_available(),
        .broker = settings,
        .down = std::move(down)};
}

template <class Decide>
auto Controller::decide_and_commit(Decide decide, bool is_large, HybridTime* now, bool is_exempt)
    -> port::Task<std::pair<decltype(decide(state(), defaults()).reply), Outcome>> {
    const Instant deadline = core_.ports.clock.now() + kChangePatience;
    co_await begin_change(deadline);
    if (now != nullptr) *now = core_.shard.hybrid_clock().stamp();
    // Keep the metadata snapshot alive, since the settings refer to it. It is still null while the
    // first nodes of a new cluster register.
    const node::MetadataPtr view = view_;
    const metadata::ConfigMap none;
    const metadata::Defaults settings =
        view == nullptr ? metadata::Defaults{.broker = none} : defaults();
    std::optional<decltype(decide(state(), settings).reply)> reply;
    const auto records_of = [&](const metadata::State& known) {
        auto decision = decide(known, settings);
        metadata::record_former_names(known, now == nullptr ? HybridTime{} : *now,
                                      decision.records);
        reply.emplace(std::move(decision.reply));
        return std::move(decision.records);
    };
    Outcome outcome = co_await commit(records_of, is_large, is_exempt, deadline);
    end_change();
    co_return std::pair{*std::move(reply), std::move(outcome)};
}

namespace {

// When a change was decided but not written, each success in its reply is replaced by the error.

/// Returns true if the deciding node may have had stale state. Its rejections are then unreliable
/// too ("no such topic" may be wrong), and the client must retry.
bool is_undecided(const Rejection& why) {
    return why.code == ErrorCode::kNotController || why.code == ErrorCode::kRequestTimedOut;
}

void reject(Rejection& answer, const Rejection& why) {
    if (answer.code == ErrorCode::kNone || is_undecided(why)) answer = why;
}
void reject(metadata::DeletedTopic& answer, const Rejection& why) {
    reject(answer.rejection, why);
}
void reject(metadata::DeletedAcls& answer, const Rejection& why) {
    reject(answer.rejection, why);
}
template <class Named>
void reject(std::pair<Named, Rejection>& answer, const Rejection& why) {
    reject(answer.second, why);
}
template <class Made>
void reject(std::expected<Made, Rejection>& answer, const Rejection& why) {
    if (answer || is_undecided(why)) answer = std::unexpected(why);
}
template <class Named, class Made>
void reject(std::pair<Named, std::expected<Made, Rejection>>& answer, const Rejection& why) {
    reject(answer.second, why);
}
template <class ReplyType>
void reject(std::vector<ReplyType>& answers, const Rejection& why) {
    for (ReplyType& answer : answers) reject(answer, why);
}

template <class Reply, class Outcome>
Reply told(std::pair<Reply, Outcome> decided) {
    if (!decided.second) reject(decided.first, decided.second.error());
    return std::move(decided.first);
}

}  // namespace

template <class Request>
port::Task<Controller::ReplyTo<Request>> Controller::change(Request request) {
    if constexpr (requires { request.new_secret; }) {
        if (state().secret().empty())
            request.new_secret = as_text(random_bytes<32>(core_.ports.entropy));
    }
    HybridTime now;
    co_return told(co_await decide_and_commit(
        [&](const auto& known, const auto&) { return metadata::decide(known, request); },
        is_large_change(request), std::is_same_v<Request, metadata::DeleteTopics> ? &now : nullptr,
        is_exempt_change(request)));
}

port::Task<metadata::CreateTopicsReply> Controller::change(metadata::CreateTopics request) {
    std::vector<TopicId> ids;
    for (std::size_t i = 0; i < request.topics.size(); ++i) {
        ids.push_back(random_id(core_));
    }
    co_return told(co_await decide_and_commit(
        [&](const auto& known, const auto& settings) {
            return metadata::decide(known, request, settings, ids);
        },
        is_large_change(request), &request.now));
}

port::Task<metadata::CreatePartitionsReply> Controller::change(metadata::CreatePartitions request) {
    co_return told(co_await decide_and_commit(
        [&](const auto& known, const auto& settings) {
            return metadata::decide(known, request, settings);
        },
        is_large_change(request)));
}

metadata::BrokerRules Controller::broker_rules() const {
    return {.node = core_.config.node_id,
            .at_start = core_.config.settings,
            .settings = node::broker_settings(),
            .is_clustered = core_.shared.cluster != nullptr,
            .now = core_.shard.wall_now()};
}

port::Task<metadata::AlterConfigsReply> Controller::change(metadata::AlterConfigs request) {
    const metadata::BrokerRules rules = broker_rules();
    const auto is_redefinition = [](const Record& record) {
        return std::holds_alternative<metadata::NextVersionRecord>(record);
    };
    const auto decide = [&](const auto& known, const auto&) {
        auto decision = metadata::decide(known, request, rules);
        if (std::ranges::none_of(decision.records, is_redefinition)) return decision;
        // A new definition needs Prepare and a barrier, but the caller's metadata showed none.
        decision.records.clear();
        reject(decision.reply, {metadata::kCatalogConflict,
                                "A topic's definition was changed concurrently; retry."});
        return decision;
    };
    co_return told(co_await decide_and_commit(decide, is_large_change(request), nullptr,
                                              is_exempt_change(request)));
}

port::Task<Rejection> Controller::change(metadata::CreateHidden request) {
    co_return told(co_await decide_and_commit(
        [&](const auto& known, const auto& settings) {
            return metadata::decide(known, request, settings);
        },
        is_large_change(request), &request.now));
}

port::Task<metadata::PrepareReply> Controller::change(metadata::Prepare request) {
    const metadata::BrokerRules rules = broker_rules();
    co_return told(co_await decide_and_commit(
        [&](const auto& known, const auto&) -> metadata::Decision<metadata::PrepareReply> {
            Rejection size = check_access_size(request, snapshot_bytes_max(core_.config));
            if (size.code != ErrorCode::kNone) return {{}, std::unexpected(std::move(size))};
            return metadata::decide(known, request, rules);
        },
        is_large_change(request), &request.now));
}

port::Task<metadata::FinishReply> Controller::change(metadata::Finish request) {
    const auto pending = state().pending_changes().find(request.id);
    const bool is_large =
        pending != state().pending_changes().end() && is_large_change(*pending->second);
    co_return told(co_await decide_and_commit(
        [&](const auto& known, const auto&) { return metadata::decide(known, request); }, is_large,
        &request.now));
}

port::Task<metadata::SweepReply> Controller::change(metadata::Sweep request) {
    constexpr std::size_t kTopicsOnLoopMax = 1024;
    request.bytes_max = snapshot_bytes_max(core_.config) / 16;
    co_return told(co_await decide_and_commit(
        [&](const auto& known, const auto& settings) {
            return metadata::decide(known, request, settings);
        },
        state().topics().size() > kTopicsOnLoopMax));
}

std::expected<Offset, Rejection> Controller::read_index() const {
    // The lease shows that no other node has been elected meanwhile (Raft dissertation §6.4.1).
    const bool is_current = !is_closing_ && log_ != nullptr && log_->leadership().is_here &&
                            log_->leadership().knows_committed && log_->may_serve_reads();
    if (!is_current) return std::unexpected(not_controller());
    return log_->high_watermark();
}

port::Task<std::expected<metadata::ProducerIdBlock, ErrorCode>> Controller::allocate_producer_ids(
    metadata::AllocateProducerIds request) {
    auto [block, outcome] = co_await decide_and_commit(
        [&](const auto& known, const auto&) { return metadata::decide(known, request); },
        is_large_change(request));
    if (!outcome) co_return std::unexpected(outcome.error().code);
    co_return block;
}

template port::Task<Rejection> Controller::change(metadata::RegisterNode);
template port::Task<Rejection> Controller::change(metadata::DrainNode);
template port::Task<Rejection> Controller::change(metadata::ResumeNode);
template port::Task<Rejection> Controller::change(metadata::RemoveNode);
template port::Task<Rejection> Controller::change(metadata::UpgradeFeature);
template port::Task<Rejection> Controller::change(metadata::FinishReassignment);
template port::Task<Rejection> Controller::change(metadata::RotateLogKey);
template port::Task<Rejection> Controller::change(metadata::StoreBackupHistory);
template port::Task<Rejection> Controller::change(metadata::RestoreReplicas);
template port::Task<Rejection> Controller::change(metadata::Purge);
template port::Task<Rejection> Controller::change(metadata::LowerStarts);
template port::Task<Rejection> Controller::change(metadata::SetBarriers);
template port::Task<std::vector<Rejection>> Controller::change(metadata::RescuePartitions);
template port::Task<std::vector<Rejection>> Controller::change(metadata::ImportSecrets);
template port::Task<metadata::DeleteTopicsReply> Controller::change(metadata::DeleteTopics);
template port::Task<metadata::CreateAclsReply> Controller::change(metadata::CreateAcls);
template port::Task<metadata::DeleteAclsReply> Controller::change(metadata::DeleteAcls);
template port::Task<metadata::AlterUserScramCredentialsReply> Controller::change(
    metadata::AlterUserScramCredentials);
template port::Task<metadata::TokenReply> Controller::change(metadata::CreateToken);
template port::Task<metadata::TokenReply> Controller::change(metadata::RenewToken);
template port::Task<metadata::TokenReply> Controller::change(metadata::ExpireToken);
template port::Task<metadata::AlterClientQuotasReply> Controller::change(
    metadata::AlterClientQuotas);
template port::Task<metadata::AlterPartitionReassignmentsReply> Controller::change(
    metadata::AlterPartitionReassignments);

}  // namespace dlog::control

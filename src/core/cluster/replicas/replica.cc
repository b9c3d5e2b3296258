#include "replicas/replica.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/backoff.h"
#include "base/log.h"
#include "base/result.h"
#include "consensus/raft/frame.h"
#include "partition/commit_times.h"
#include "partition/hybrid_clock.h"
#include "partition/tiered_log.h"
#include "port/entropy.h"
#include "port/spawn.h"
#include "record/batch.h"
#include "record/builder.h"
#include "replicas/group_journal.h"
#include "storage/leader_epochs.h"
#include "storage/remote_range.h"

namespace dlog::replicas {

namespace raft = consensus::raft;
using partition::Error;
using partition::Partition;
using partition::PartitionPtr;
using partition::ReadRequest;
using partition::Result;
using port::Task;

namespace {

static_assert(record::kBatchBytesMax <= raft::kFrameRecordsMax);

constexpr std::size_t kEpochScanBytes = 1 << 20;
/// A replica is stalled after this many checks without progress: two to four seconds.
constexpr int kStuckChecksMax = 3;
/// The limit if the others have not committed more: all disks may just be busy.
constexpr int kUncommittedChecksMax = 10;

/// Returns the epochs of all batches in the log's files. The log drops epochs before its start
/// offset, but followers receive the whole first segment and check each batch's epoch.
Task<Result<storage::EpochList>> epochs_in_files(const port::Ports* ports, PartitionPtr partition) {
    storage::EpochList epochs;
    for (Offset next = partition->first_offset(); next < partition->log_start_offset();) {
        auto read = co_await partition->read({.from = next,
                                              .max_bytes = kEpochScanBytes,
                                              .at_least_one = true,
                                              .limit = partition->log_end_offset()});
        // Corruption in deleted records must not take the partition offline.
        if (!read && read.error() == Error::kCorrupt) break;
        if (!read) co_return unexpected(read.error());
        if (read->next_offset <= next) co_return unexpected(Error::kCorrupt);
        next = read->next_offset;
        for (port::OutPart& part : read->parts) {
            const auto bytes = co_await port::load(ports->disk, std::move(part));
            if (!bytes) co_return unexpected(Error::kStorageFailed);
            record::BatchSplitter batches(bytes->view());
            for (auto batch = batches.next(); batch && *batch; batch = batches.next()) {
                epochs.append((*batch)->header.leader_epoch, (*batch)->header.base_offset);
            }
        }
    }
    for (const storage::EpochStart& epoch : partition->epochs()) {
        epochs.append(epoch.epoch, epoch.start_offset);
    }
    co_return epochs;
}

/// Builds the initial state of a group that is not in the journal. Any existing records predate it.
raft::GroupState first_state(const storage::EpochList& epochs, const GroupStart& start,
                             NodeId self) {
    raft::GroupState state;
    state.is_newcomer = start.voters.find(self) == nullptr || start.awaits_replicas;
    // A founding voter that first opens after a reassignment must abstain like one that has lost
    // its log, or an election among suspect replicas would wait for it forever.
    if (start.is_current_replica && start.voters.find(self) == nullptr)
        state.integrity = LogIntegrity::kSuspect;
    state.ballot.term = std::max({state.ballot.term, start.rescue.term, start.standalone_epoch});
    state.rescue = start.rescue.id;
    state.epochs.push_back({.term = kNoEpoch, .start = Offset{0}, .configuration = start.voters});
    for (const storage::EpochStart& epoch : epochs.entries()) {
        state.epochs.push_back(
            {.term = epoch.epoch, .start = epoch.start_offset, .configuration = start.voters});
    }
    return state;
}

/// Prepares the state of a replica whose log may have lost its end.
void suspect(const GroupServices& services, const partition::PartitionKey& key,
             raft::GroupState& state) {
    state.raise_term_to_epochs();
    if (state.is_newcomer || !has_other_voters(state, services.self)) return;
    services.ports.log.warn(
        "a replica may have lost acknowledged records: until it has caught up, its vote counts "
        "only if all replicas respond",
        {{"topic", key.topic}, {"partition", key.partition}});
}

const raft::Append* as_append(const raft::Message& message) {
    return std::get_if<raft::Append>(&message);
}

bool has_records(const raft::Append& append) {
    return append.previous.end < append.end.end;
}

/// Splits an Append's records into batches. Returns nullopt if they do not match the message.
std::optional<record::BatchRun> batches_of(const raft::Append& append, const Buffer& records) {
    auto run = record::split_run(records, append.previous.end, append.end.end);
    if (!run) return {};
    const bool is_as_said = std::ranges::all_of(*run, [&](const record::RunBatch& batch) {
        const Offset last = batch.header.next_offset() - 1;
        // The batch's checksum does not cover its epoch.
        return batch.header.leader_epoch == append.term_at(last);
    });
    if (!is_as_said) return {};
    return *std::move(run);
}

/// Returns a live voter with the greatest `rank_of(node)`, which is nullopt for an unsuitable one.
template <class RankOf>
std::optional<NodeId> choose_heir(const Replica& leader, RankOf rank_of) {
    std::vector<NodeId> heirs;
    decltype(rank_of(NodeId())) most;
    for (const auto& [node, follower] : leader.group().followers()) {
        const auto rank = rank_of(node);
        const bool votes = leader.group().history().configuration().voters.find(node) != nullptr;
        if (!rank || rank < most || !votes || !leader.is_live(node)) continue;
        if (std::exchange(most, rank) < rank) heirs.clear();
        heirs.push_back(node);
    }
    if (heirs.empty()) return std::nullopt;
    // Spread a node's partitions over different successors.
    return heirs[static_cast<std::size_t>(leader.partition()->key().partition.value) %
                 heirs.size()];
}

}  // namespace

bool has_other_voters(const raft::GroupState& state, NodeId self) {
    return state.epochs.back().configuration.nodes() != std::vector{self};
}

Task<Result<std::shared_ptr<Replica>>> Replica::open(GroupServices& services,
                                                     PartitionPtr partition, GroupStart start) {
    const raft::GroupId id = group_id_of(partition->key());
    raft::GroupState state;
    const raft::GroupState* const known = services.journal.find(id);
    const bool is_new = known == nullptr;
    const bool is_alone = start.voters.nodes() == std::vector{services.self};
    if (known != nullptr) {
        state = *known;
        DLOG_ASSERT(state.integrity != LogIntegrity::kDamaged, id.partition);
        if (state.integrity == LogIntegrity::kSuspect) suspect(services, partition->key(), state);
    } else {
        DLOG_CO_TRY_ASSIGN(const auto epochs, co_await epochs_in_files(&services.ports, partition));
        state = first_state(epochs, start, services.self);
        // The only replica lost its disk, so no node knows the group's last term. Start above any
        // term that could have been derived from the clock.
        if (is_alone && services.refilling_since) {
            state.ballot.term =
                std::max(state.ballot.term, *services.refilling_since + raft::kClockMarginS);
        }
    }
    if (is_new || state != *known) {
        const auto noted =
            co_await services.journal.note(raft::GroupNote{.group = id, .state = state});
        if (!noted) co_return unexpected(Error::kStorageFailed);
    }
    auto history =
        raft::recover_history(state, partition->first_offset(), partition->log_end_offset());
    if (!history) {
        services.ports.log.error("the Raft journal does not match the partition's log",
                                 {{"topic", partition->key().topic},
                                  {"partition", partition->key().partition},
                                  {"log_end_offset", partition->log_end_offset()}});
        co_return unexpected(Error::kCorrupt);
    }
    // Drop epochs beyond the log's end, or they would be applied to records appended later.
    if (state.epochs.back().term != history->end().term) {
        const auto noted = co_await services.journal.note(
            raft::EpochsNote{.group = id, .keep = history->end(), .epochs = {}});
        if (!noted) co_return unexpected(Error::kStorageFailed);
    }
    const Instant now = services.ports.clock.now();
    // In a new group, one replica campaigns first, with time to retry if the others are not up.
    const Duration head_start =
        services.options.election_stagger + services.options.election_retry * 3;
    const Duration delay = is_new && !start.stands_first ? head_start : Duration{};
    // Neither the log start offset nor the first segment passes the commit offset.
    const raft::LogPosition committed = history->first_position_at(
        std::max(partition->log_start_offset(), partition->first_offset()));
    const bool is_refilling = services.refilling_since && !is_alone;
    auto replica = std::make_shared<Replica>(
        services, std::move(partition),
        raft::Recovered{.ballot = state.ballot,
                        .history = *std::move(history),
                        .commit = committed,
                        .started_at = now + delay,
                        .silent_until = is_new ? now : services.silent_until,
                        .yields_until = is_new ? now : services.yields_until,
                        .refills_among = is_refilling ? std::move(start.refills_among)
                                                      : consensus::Configuration(),
                        .is_newcomer = state.is_newcomer,
                        .spreads_records = start.spreads_records,
                        .is_suspect = state.integrity == LogIntegrity::kSuspect,
                        .rescue = state.rescue});
    replica->partition_->join(*replica);
    replica->update_partition();
    replica->set_alarm();
    co_return replica;
}

Replica::Replica(GroupServices& services, PartitionPtr partition, raft::Recovered recovered)
    : services_(services),
      partition_(std::move(partition)),
      id_(group_id_of(partition_->key())),
      group_(services.self, services.options, recovered, Random(services.ports.entropy.next())),
      alarm_(*this),
      applied_(std::move(recovered.history)),
      stored_(applied_.end()) {
    DLOG_ASSERT(applied_.end().end == partition_->log_end_offset());
}

void Replica::Alarm::fired() {
    const auto self = replica_.shared_from_this();
    self->feed(raft::Tick{});
}

void Replica::received(NodeId from, raft::Message message, Buffer records) {
    // Drop a message whose unclean recovery id differs from this replica's. The state machine would
    // ignore it, but receive_bounds() would accept its offsets.
    if (raft::rescue_of(message) != group_.rescue()) return;
    if (const raft::Append* append = as_append(message); append && has_records(*append))
        check_purged_end(*append);
    if (is_outdated_) return;
    if (const auto* install = std::get_if<raft::Install>(&message);
        install && !storage::decode_install_image(as_bytes(install->state), install->start.end)) {
        services_.ports.log.warn("received a corrupt log state from another node",
                                 {{"node", from},
                                  {"topic", partition_->key().topic},
                                  {"partition", partition_->key().partition}});
        return;
    }
    Event event;
    if (const raft::Append* append = as_append(message); append && has_records(*append)) {
        auto run = batches_of(*append, records);
        if (!run) {
            services_.ports.log.warn("received corrupt records from another node",
                                     {{"node", from},
                                      {"topic", partition_->key().topic},
                                      {"partition", partition_->key().partition},
                                      {"from_offset", append->previous.end},
                                      {"to_offset", append->end.end}});
            return;
        }
        event.received = {.batches = *std::move(run), .times = append->times};
    }
    event.input = raft::Received{.from = from, .message = std::move(message)};
    feed(std::move(event));
}

void Replica::peer_changed(NodeId peer) {
    feed(raft::PeerChanged{.peer = peer});
}
void Replica::link_reset(NodeId peer) {
    feed(raft::LinkReset{.peer = peer});
}
void Replica::hand_over(NodeId to) {
    feed(raft::HandOver{.to = to});
}
bool Replica::hand_over() {
    const auto heir = choose_heir(*this, [this](NodeId node) {
        const bool is_stopping = services_.peers.of(node).phase == raft::NodePhase::kStopping;
        return is_stopping ? std::nullopt : std::optional(group_.followers().at(node).match());
    });
    if (heir) hand_over(*heir);
    return heir.has_value();
}
void Replica::hand_over_if_reach_is_less() {
    const auto heir = choose_heir(*this, [this](NodeId node) {
        const raft::PeerState& peer = services_.peers.of(node);
        const bool is_better = peer.extra_reach > 0 && peer.phase == raft::NodePhase::kServing &&
                               is_held_by(node, expected_);
        return is_better ? std::optional(peer.extra_reach) : std::nullopt;
    });
    if (heir) hand_over(*heir);
}
void Replica::check_for_stall() {
    const bool is_behind = checked_ < group_.commit();
    const bool is_stuck =
        group_.persisted() == checked_ && (is_behind || checked_ < group_.history().end());
    checked_ = group_.persisted();
    stuck_checks_ = is_stuck ? stuck_checks_ + 1 : 0;
    const bool was_stalled = std::exchange(
        is_stalled_, stuck_checks_ >= (is_behind ? kStuckChecksMax : kUncommittedChecksMax));
    if (is_stalled_ && !was_stalled) {
        services_.ports.log.error(
            "a replica does not store its records",
            {{"topic", partition_->key().topic}, {"partition", partition_->key().partition}});
    }
    if (is_stalled_ && is_behind && group_.role() == raft::Role::kLeader) hand_over();
}
void Replica::set_learners(std::vector<NodeId> nodes) {
    feed(raft::SetLearners{.nodes = std::move(nodes)});
}
void Replica::change_voters(std::vector<NodeId> nodes, std::size_t write_quorum) {
    feed(raft::ChangeVoters{.nodes = std::move(nodes), .write_quorum = write_quorum});
}
void Replica::set_possible_voters(consensus::Configuration among) {
    if (group_.is_refilling()) feed(raft::SetPossibleVoters{.among = std::move(among)});
}

void Replica::announce_rebuild() {
    if (!group_.is_refilling() || closing_.is_raised()) return;
    for (const NodeId node : group_.history().configuration().nodes()) {
        if (node == services_.self) continue;
        services_.outbox.send(
            node, id_,
            raft::AppendReply{
                .term = group_.term(), .is_refilling = true, .rescue = group_.rescue()},
            {});
    }
}

bool Replica::is_live(NodeId node) const {
    const raft::PeerState& peer = services_.peers.of(node);
    return peer.is_supported && services_.ports.clock.now() < peer.granted_until;
}

std::vector<NodeId> Replica::holders_of(Offset end) const {
    std::vector<NodeId> nodes{services_.self};
    for (const auto& [node, follower] : group_.followers()) {
        const bool votes = group_.history().configuration().find(node) != nullptr;
        if (votes && follower.match().end >= end && is_live(node)) nodes.push_back(node);
    }
    std::ranges::sort(nodes);
    return nodes;
}

bool Replica::is_held_by(NodeId node, Offset end) const {
    const auto follower = group_.followers().find(node);
    return follower != group_.followers().end() && follower->second.match().end >= end &&
           follower->second.match().term != kNoEpoch && !follower->second.is_refilling();
}

bool Replica::has_other_replicas() const {
    return group_.history().configuration().nodes().size() > 1;
}

std::size_t Replica::live_replicas() const {
    const std::vector<NodeId> voters = group_.history().configuration().nodes();
    return static_cast<std::size_t>(std::ranges::count_if(
        voters, [this](NodeId node) { return node == services_.self || is_live(node); }));
}

void Replica::appended() {
    if (is_proposing_ || closing_.is_raised()) return;
    is_proposing_ = true;
    services_.ports.spawn.spawn(propose(shared_from_this()));
}

/// Proposes the appends of one event loop iteration together.
Task<void> Replica::propose(std::shared_ptr<Replica> self) {
    const port::Gate::Hold hold = self->work_.enter();
    co_await port::yield(self->services_.ports.spawn);
    self->is_proposing_ = false;
    // If this node has lost leadership, its unproposed records are truncated before the log is
    // written to again.
    if (self->closing_.is_raised() || !self->partition_->leadership().is_here) co_return;
    const Offset end = self->partition_->log_end_offset();
    if (end <= self->applied_.end().end) co_return;
    self->applied_.extend(end);
    self->feed(raft::Proposed{.end = end});
    self->stored();
}

void Replica::stored() {
    if (closing_.is_raised()) return;
    // A power loss leaves no trace of unsynced records, so the journal must already warn the next
    // process when the first of them is acknowledged.
    acks_unsynced_ = acks_unsynced_ || partition_->stored_offset() > partition_->synced_offset();
    update_integrity();
    const raft::LogPosition position =
        applied_to(is_noted_suspect_ ? partition_->stored_offset() : partition_->synced_offset());
    const Offset synced = synced_by(services_.self);
    if (position == stored_ && synced == told_synced_) return;
    stored_ = position;
    told_synced_ = synced;
    feed(raft::Persisted{.position = position});
    count_syncs();
}

void Replica::trimmed() {
    if (closing_.is_raised()) return;
    if (group_.role() == raft::Role::kLeader) feed(raft::Remind{});
    const Offset start = partition_->first_offset();
    // A log that is being reset reports its new start separately.
    if (start <= applied_.start().end || start > applied_.end().end) return;
    applied_.trim(start);
    feed(raft::Trimmed{.start = start});
}

bool Replica::may_serve_reads() const {
    return !closing_.is_raised() &&
           group_.may_serve_reads(services_.ports.clock.now(), services_.peers);
}

Instant Replica::promise_reads() {
    if (closing_.is_raised()) return {};
    const Instant until = group_.serves_reads_until(services_.peers);
    promised_until_ = std::max(promised_until_, until);
    return until;
}

/// Wakes readers if the read lease now ends earlier than `promise_reads` reported. Must run before
/// Raft messages are sent, because one may let another replica lead immediately.
void Replica::check_promise() {
    if (promised_until_ == Instant{}) return;
    if (group_.serves_reads_until(services_.peers) >= promised_until_) return;
    promised_until_ = {};
    partition_->bounds().notify_all();
}

void Replica::feed(raft::Input input) {
    feed(Event{.input = std::move(input)});
}

void Replica::feed(Event event) {
    if (closing_.is_raised()) return;
    events_.push_back(std::move(event));
    if (is_stepping_) return;
    is_stepping_ = true;
    if (partition_->config().write_caching) group_.ack_before_sync();
    group_.set_reads_before_commit(partition_->config().has_read_quorum);
    group_.set_install_start(partition_->tier().install_start());
    while (!events_.empty()) {
        Event next = std::move(events_.front());
        events_.pop_front();
        raft::Effects effects =
            group_.step(services_.ports.clock.now(), services_.peers, next.input);
        if (const auto* received = std::get_if<raft::Received>(&next.input)) {
            receive_bounds(*received);
        }
        check_promise();
        perform(std::move(effects), std::move(next));
    }
    is_stepping_ = false;
    update_partition();
    set_alarm();
}

void Replica::perform(raft::Effects effects, Event event) {
    if (effects.ballot) {
        services_.ports.spawn.spawn(persist_ballot(shared_from_this(), *effects.ballot));
    }
    if (effects.install) {
        changes_.push_back({.what = *std::move(effects.install)});
        start_changing();
    }
    for (raft::Outgoing& outgoing : effects.messages) {
        if (auto* const install = std::get_if<raft::Install>(&outgoing.message)) {
            services_.ports.spawn.spawn(
                send_install(shared_from_this(), outgoing.to, std::move(*install)));
            continue;
        }
        add_bounds(outgoing.message);
        add_times(outgoing.to, outgoing.message);
        auto* const append = std::get_if<raft::Append>(&outgoing.message);
        std::vector<Buffer> beside;
        if (append != nullptr && has_records(*append)) {
            beside = std::exchange(event.records, {});
            append->times = std::move(event.times);
        }
        services_.outbox.send(outgoing.to, id_, std::move(outgoing.message), std::move(beside));
    }
    for (const raft::Load& load : effects.loads) {
        services_.ports.spawn.spawn(this->load(shared_from_this(), load));
    }
    if (effects.write) change(*std::move(effects.write), std::move(event.received));
}

void Replica::update_partition() {
    if (closing_.is_raised()) return;
    const bool leads = group_.role() == raft::Role::kLeader && changes_.empty() &&
                       applied_.end().term == group_.term();
    const partition::Leadership leadership{.epoch = group_.term(),
                                           .leader = group_.leader(),
                                           .is_here = leads,
                                           .accepts_appends = leads && group_.accepts_proposals(),
                                           .knows_committed = leads && group_.knows_commits()};
    const bool is_news = leadership != partition_->leadership();
    // Set the commit offset first, because listeners read the high watermark immediately.
    partition_->set_committed(std::min(group_.commit().end, stable_end()));
    partition_->set_leadership(leadership);
    if (is_news) services_.listener.leadership_changed(partition_);
    follow_start();
    update_integrity();
}

void Replica::set_alarm() {
    const Instant deadline = closing_.is_raised() ? kNever : group_.next_deadline();
    if (alarm_.is_armed()) {
        if (alarm_.deadline() == deadline) return;
        services_.ports.clock.disarm(alarm_);
    }
    if (deadline != kNever) services_.ports.clock.arm(alarm_, deadline);
}

void Replica::update_integrity() {
    if (is_noted_suspect_ == may_lose_records() || std::exchange(is_noting_, true)) return;
    services_.ports.spawn.spawn(persist_integrity(shared_from_this()));
}

Task<void> Replica::persist_integrity(std::shared_ptr<Replica> self) {
    const port::Gate::Hold hold = self->work_.enter();
    while (!self->closing_.is_raised()) {
        const bool is_suspect = self->may_lose_records();
        self->is_noted_suspect_ = false;
        const auto noted = co_await self->services_.journal.note(raft::IntegrityNote{
            .group = self->id_,
            .integrity = is_suspect ? LogIntegrity::kSuspect : LogIntegrity::kIntact});
        self->is_noted_suspect_ = noted && is_suspect;
        if (noted && is_suspect == self->may_lose_records()) break;
        if (!noted)
            (void)co_await self->closing_.pause_for(self->services_.ports.clock, kDiskRetry);
    }
    self->is_noting_ = false;
    self->stored();
}

Task<void> Replica::note_clean_close() {
    DLOG_ASSERT(closing_.is_raised() && partition_->is_closed());
    const bool is_intact =
        !group_.is_suspect() && group_.persisted().end <= partition_->synced_offset();
    if (!is_intact || services_.journal.find(id_)->integrity != LogIntegrity::kSuspect) co_return;
    // After a failure the log stays suspect, which is safe.
    (void)co_await services_.journal.note(
        raft::IntegrityNote{.group = id_, .integrity = LogIntegrity::kIntact});
}

Task<void> Replica::persist_ballot(std::shared_ptr<Replica> self, raft::Ballot ballot) {
    const port::Gate::Hold hold = self->work_.enter();
    port::Clock& clock = self->services_.ports.clock;
    while (!self->closing_.is_raised() && self->group_.ballot() == ballot) {
        const auto noted = co_await self->services_.journal.note(
            raft::BallotNote{.group = self->id_, .ballot = ballot});
        if (noted) {
            self->feed(raft::BallotPersisted{.ballot = ballot});
            break;
        }
        (void)co_await self->closing_.pause_for(clock, kDiskRetry);
    }
}

/// Adds the log's state to an Install and sends it. Suspends only to read the commit index of a
/// tiered log. If the Install is obsolete by then, the leader probes again after its timeout.
Task<void> Replica::send_install(std::shared_ptr<Replica> self, NodeId to, raft::Install install) {
    const port::Gate::Hold hold = self->work_.enter();
    const auto state = co_await self->partition_->tier().install_state(install.start.end);
    const raft::Group& group = self->group_;
    const auto follower = group.followers().find(to);
    const bool is_awaited = group.role() == raft::Role::kLeader && group.term() == install.term &&
                            follower != group.followers().end() &&
                            follower->second.next() == install.start;
    if (!state || !is_awaited || self->closing_.is_raised()) co_return;
    install.state = as_text(state->view());
    self->services_.outbox.send(to, self->id_, std::move(install), {});
}

/// Reads the records that a follower lacks. Does not suspend if they are in memory.
Task<void> Replica::load(std::shared_ptr<Replica> self, raft::Load load) {
    const port::Gate::Hold hold = self->work_.enter();
    partition::CommitTimes& commits = self->partition_->commit_times();
    const Offset purged_end = commits.purged_end();
    auto records = co_await self->read(load);
    if (records) {
        auto times = commits.entries_now(load.from.end, records->end);
        if (!times) times = co_await commits.read_entries(load.from.end, records->end, false);
        records->times = *std::move(times);
    }
    port::Clock& clock = self->services_.ports.clock;
    const auto follower = self->group_.followers().find(load.to);
    const bool is_behind = follower != self->group_.followers().end() &&
                           follower->second.match().end < self->expected_;
    if (records && is_behind && self->services_.catch_up != nullptr) {
        const Instant due = self->services_.catch_up->spend(clock.now(), records->size_bytes);
        if (clock.now() < due) (void)co_await self->closing_.pause_until(clock, due);
    }
    // The records must be from the state of the log that their `purged_end` describes.
    if (records && commits.purged_end() <= std::max(purged_end, load.from.end)) {
        self->loaded(load, *std::move(records));
        co_return;
    }
    // Corrupt committed records are repaired separately, from another replica.
    const bool is_corrupt = std::ranges::any_of(
        self->partition_->damages(), [&](const storage::Corruption& corruption) {
            return corruption.next_offset > self->partition_->high_watermark();
        });
    if (is_corrupt) self->feed(raft::Unreadable{});
    (void)co_await self->closing_.pause_for(clock, kFaultRetryPause);
    self->link_reset(load.to);
}

/// Reads full records, even those that only other replicas store.
Task<std::optional<Replica::Records>> Replica::read_whole(ReadRequest request) {
    auto whole = co_await partition_->read_records(request);
    if (!whole || whole->empty()) co_return std::nullopt;
    Records records;
    records.end = record::end_of(whole->view());
    records.size_bytes = whole->size();
    records.parts.push_back(*std::move(whole));
    co_return records;
}

/// Returns nothing if the records cannot be read now.
Task<std::optional<Replica::Records>> Replica::read(raft::Load load) {
    ReadRequest request{
        .from = load.from.end, .max_bytes = load.bytes, .at_least_one = true, .limit = load.until};
    // Followers need the batches that mark offsets as remote-only, not the records of the tier.
    if (const Offset local = partition_->local_log_start_offset();
        partition_->tier().has_remote_range() && request.from < local) {
        request.limit = std::min(load.until, local);
        load.extent = raft::Extent::kAsHeld;
    }
    if (load.extent == raft::Extent::kWhole) co_return co_await read_whole(request);
    Records records;
    auto read = co_await partition_->read(request);
    const Offset committed = partition_->high_watermark();
    const bool is_corrupt = !read && read.error() == Error::kCorrupt && request.from < committed;
    if (is_corrupt && !partition_->config().spreads_records) {
        request.limit = std::min(load.until, committed);
        co_return co_await read_whole(request);
    }
    if (!read || read->size_bytes == 0 || read->next_offset <= load.from.end)
        co_return std::nullopt;
    records.end = read->next_offset;
    for (port::OutPart& part : read->parts) {
        auto bytes = co_await port::load(services_.ports.disk, std::move(part));
        if (!bytes) co_return std::nullopt;
        if (load.extent == raft::Extent::kOutline) {
            auto outline = record::placeholders_of(bytes->view());
            if (!outline) co_return std::nullopt;
            *bytes = *std::move(outline);
        }
        records.size_bytes += bytes->size();
        records.parts.push_back(*std::move(bytes));
    }
    co_return records;
}

void Replica::loaded(const raft::Load& load, Records records) {
    feed(Event{.input = raft::Loaded{.to = load.to,
                                     .term = load.term,
                                     .from = load.from,
                                     .end = records.end,
                                     .bytes = records.size_bytes},
               .records = std::move(records.parts),
               .times = std::move(records.times)});
}

void Replica::change(raft::WriteLog write, Entries entries) {
    const bool is_next = changes_.empty() && !is_journal_ahead_ && write.epochs.empty() &&
                         write.keep == applied_.end() &&
                         write.keep.end == partition_->log_end_offset();
    if (is_next) {
        if (!append(write, std::move(entries))) lost();
        return;
    }
    changes_.push_back({.what = std::move(write), .entries = std::move(entries)});
    start_changing();
}

void Replica::start_changing() {
    if (is_changing_) return;
    is_changing_ = true;
    services_.ports.spawn.spawn(change_loop(shared_from_this()));
}

Task<void> Replica::change_loop(std::shared_ptr<Replica> self) {
    const port::Gate::Hold hold = self->work_.enter();
    // Yield, so that no change runs in the middle of a state machine step.
    co_await port::yield(self->services_.ports.spawn);
    port::Clock& clock = self->services_.ports.clock;
    while (!self->changes_.empty() && !self->closing_.is_raised()) {
        const std::uint64_t life = self->life_;
        const Change change = self->changes_.front();
        const auto* install = std::get_if<raft::Install>(&change.what);
        const bool is_done =
            install != nullptr
                ? co_await self->restart_empty(*install)
                : co_await self->make(std::get<raft::WriteLog>(change.what), change.entries);
        if (self->closing_.is_raised()) break;
        // Back off even if the change is now obsolete, since its replacement uses the same disk.
        if (!is_done) (void)co_await self->closing_.pause_for(clock, kDiskRetry);
        if (!is_done || life != self->life_) continue;
        self->changes_.pop_front();
        if (install != nullptr) self->feed(raft::Installed{.start = install->start});
        self->stored();
        self->update_partition();
    }
    self->is_changing_ = false;
}

/// Applies one log change. Returns false on a disk error or if the change became obsolete.
Task<bool> Replica::make(raft::WriteLog write, Entries entries) {
    const std::uint64_t life = life_;
    DLOG_ASSERT(applied_.contains(write.keep), write.keep.term, write.keep.end);
    if (write.keep.end < partition_->log_end_offset() || partition_->has_unsynced_truncation()) {
        const auto cut = co_await partition_->truncate_to(write.keep.end);
        if (!cut || life != life_ || closing_.is_raised()) co_return false;
        is_journal_ahead_ = true;
        held_by_all_ = std::min(held_by_all_, write.keep.end);
    }
    if (write.keep != applied_.end()) {
        is_journal_ahead_ = true;
        applied_.truncate(write.keep);
        stored_ = std::min(stored_, write.keep);
    }
    // New voters have not granted the earlier leaders' lease ceilings, so they store the clock,
    // which is above those, before they join.
    if (!write.epochs.empty() && (write.epochs.back().configuration != applied_.configuration() ||
                                  applied_.configuration().is_joint())) {
        partition::HybridClock& clock = partition_->commit_times().clock();
        const auto stored = co_await clock.cover({.ceiling = clock.bound()});
        if (!stored || life != life_ || closing_.is_raised()) co_return false;
        // A power loss would drop the new configuration with the unsynced records before it.
        const auto synced = co_await partition_->sync();
        if (!synced || life != life_ || closing_.is_raised()) co_return false;
    }
    if (is_journal_ahead_ || !write.epochs.empty()) {
        const auto noted = co_await services_.journal.note(
            raft::EpochsNote{.group = id_, .keep = write.keep, .epochs = write.epochs});
        if (!noted || life != life_ || closing_.is_raised()) co_return false;
        is_journal_ahead_ = false;
    }
    if (append(write, std::move(entries))) co_return true;
    lost();
    co_return false;
}

/// Requires that the log ends where the change begins, and that the journal has its epochs.
bool Replica::append(const raft::WriteLog& write, Entries entries) {
    record::BatchRun& batches = entries.batches;
    std::string_view error = record::trim_run(batches, write.from) ? "" : "overlapping batches";
    for (const record::RunBatch& batch : batches) {
        if (!error.empty()) break;
        const auto appended = partition_->append_replicated(batch.bytes);
        if (!appended) error = error_name(appended.error());
    }
    partition_->commit_times().replicated(as_bytes(entries.times));
    if (!error.empty() || partition_->log_end_offset() != write.end.end) {
        services_.ports.log.error("failed to append the leader's records",
                                  {{"topic", partition_->key().topic},
                                   {"partition", partition_->key().partition},
                                   {"from_offset", write.from},
                                   {"to_offset", write.end.end},
                                   {"error", error}});
        return false;
    }
    for (const raft::Epoch& epoch : write.epochs) {
        applied_.extend(epoch.start);
        applied_.begin_epoch(epoch);
    }
    applied_.extend(write.end.end);
    DLOG_ASSERT(applied_.end() == write.end, write.end.term, write.end.end);
    return true;
}

Task<bool> Replica::restart_empty(raft::Install install) {
    const std::uint64_t life = life_;
    // A crash between these two steps leaves an empty log and a journal with extra epochs.
    const auto reset =
        co_await partition_->reset_to(install.start.end, Buffer::copy_of(as_bytes(install.state)));
    if (!reset || life != life_ || closing_.is_raised()) co_return false;
    const raft::Epoch epoch{.term = install.start.term,
                            .start = install.start.end,
                            .configuration = install.configuration};
    raft::GroupState state = *services_.journal.find(id_);
    state.ballot = group_.ballot();
    state.epochs = {epoch};
    const auto noted =
        co_await services_.journal.note(raft::GroupNote{.group = id_, .state = std::move(state)});
    if (!noted || life != life_ || closing_.is_raised()) co_return false;
    is_journal_ahead_ = false;
    applied_ = raft::History(epoch);
    stored_ = applied_.end();
    co_return true;
}

void Replica::lost() {
    if (closing_.is_raised()) return;
    ++life_;
    is_journal_ahead_ = true;
    raft::LogPosition left = applied_to(partition_->log_end_offset());
    const auto install = std::ranges::find_if(changes_, [](const Change& change) {
        return std::holds_alternative<raft::Install>(change.what);
    });
    applied_.truncate(left);
    stored_ = std::min(stored_, left);
    if (install != changes_.end()) {
        // The pending Install resets the log anyway.
        changes_.erase(changes_.begin(), install);
        return;
    }
    for (const Change& change : changes_) {
        left = std::min(left, std::get<raft::WriteLog>(change.what).keep);
    }
    changes_.clear();
    changes_.push_back(
        {.what = raft::WriteLog{.keep = left, .epochs = {}, .from = left.end, .end = left}});
    start_changing();
    feed(raft::Lost{.end = left});
}

/// Returns the log position at `end`, capped at what the state machine knows.
raft::LogPosition Replica::applied_to(Offset end) const {
    return applied_.position_at(std::min(end, applied_.end().end));
}

/// Returns the offset up to which the log matches the state machine's history.
Offset Replica::stable_end() const {
    Offset end = std::min(applied_.end().end, partition_->log_end_offset());
    for (const Change& change : changes_) {
        const auto* write = std::get_if<raft::WriteLog>(&change.what);
        end = std::min(end, write != nullptr ? write->keep.end : partition_->first_offset());
    }
    return end;
}

void Replica::close() {
    if (closing_.is_raised()) return;
    closing_.raise();
    set_alarm();
    events_.clear();
    partition_->leave();
}

Task<void> Replica::drain() {
    const std::shared_ptr<Replica> self = shared_from_this();
    DLOG_ASSERT(closing_.is_raised());
    while (work_.held() > 0) co_await work_.left().wait();
}

}  // namespace dlog::replicas

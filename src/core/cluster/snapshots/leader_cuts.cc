#include "snapshots/leader_cuts.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "base/assert.h"
#include "base/hybrid_conversions.h"
#include "base/time_text.h"
#include "node/core.h"
#include "node/cross_core.h"
#include "node/errors.h"
#include "node/log_start.h"
#include "partition/commit_times.h"
#include "port/run_all.h"
#include "port/time_slice.h"
#include "record/batch.h"
#include "snapshots/coverage.h"
#include "snapshots/definitions/leader_checks.h"
#include "snapshots/node_call.h"
#include "snapshots/push.h"
#include "snapshots/read_quorum.h"
#include "snapshots/snapshots.h"

namespace dlog::snapshots {

using port::Task;
using protocol::ErrorCode;

namespace {

/// A push is repeated while its coordinator is unavailable, and while a marker is awaited, because
/// the decision may have been lost in a failover.
constexpr Duration kPushInterval = milliseconds(50);
/// Every coordinator may look up every producer of a push, and its core does nothing else
/// meanwhile.
constexpr std::size_t kPushedProducersMax = 1024;
/// The search for the last batch with records passes this many markers and empty batches.
constexpr int kLastBatchReadsMax = 32;

std::string gap_text(const storage::CommitGap& gap, bool is_recovered) {
    const std::string text =
        is_recovered
            ? "lacks the timestamps from before its recovery or a crash; the nearest readable "
            : "lost the timestamps around that time in a crash; the nearest readable ";
    const std::string after = utc_text({timestamp_of(gap.latest - 1).ms + 1});
    if (gap.earliest == HybridTime{}) return text + "time is " + after;
    return text + "times are " + utc_text(timestamp_of(gap.earliest - 1)) + " and " + after;
}

/// True if a transaction in the cut has a marker that a new leader might not have.
bool has_uncommitted_marker(const partition::Partition& log, const storage::PartitionCut& cut) {
    const auto& ended = log.commit_times().index().recent().transactions;
    const auto first = std::ranges::lower_bound(ended, log.high_watermark(), {},
                                                &storage::CommitTransaction::marker_offset);
    return std::any_of(first, ended.end(), [&](const storage::CommitTransaction& one) {
        const storage::TransactionStart start{one.first_offset, one.producer_id};
        return one.first_offset < cut.end && !std::ranges::binary_search(cut.excluded, start);
    });
}

void shorten_cut(storage::PartitionCut& cut, Offset end) {
    if (cut.end <= end) return;
    cut.end = end;
    cut.stable = std::min(cut.stable, end);
    std::erase_if(cut.excluded, [end](const auto& one) { return one.first_offset >= end; });
}

Cut describe_cut(const partition::Partition& log, storage::PartitionCut cut, Offset start,
                 NodeId self, bool keeps_open) {
    // This shows the same records, but readers need no overlay, and the record count is known. It
    // depends on the end of the log, so two cuts at one timestamp may differ in this form.
    if (!keeps_open && !cut.excluded.empty() &&
        log.commit_times().has_only_open_transactions_from(cut.stable)) {
        cut.end = cut.stable;
        cut.excluded.clear();
    }
    return {.range = {.first = std::min(start, cut.end),
                      .end = cut.end,
                      .record_count =
                          cut.excluded.empty() ? log.count_committed(cut.end, start) : std::nullopt,
                      .epoch = log.epoch_of(cut.end - 1),
                      .compacted_end = log.commit_times().compacted_end()},
            .excluded = std::move(cut.excluded),
            .has_commit_times = cut.has_commit_times && !log.config().is_copy,
            .leader = self};
}

struct CutSlot {
    PartitionRef partition;
    Result<Cut>* result = nullptr;
    /// Set while the cut is being determined.
    partition::PartitionPtr log = {};
    LeaderEpoch epoch = kNoEpoch;
    Finality finality = Finality::kFinal;
    /// The start of an excluded transaction whose coordinator did not respond to the last push.
    std::optional<Offset> unconfirmed = {};

    [[nodiscard]] bool needs_quorum() const { return log && log->config().has_read_quorum; }
};

/// Runs the steps in the header for one request, on the partitions' core.
class CoreCutter {
  public:
    CoreCutter(node::Core& owner, const Snapshot& snapshot, Instant deadline)
        : owner_(owner), snapshot_(snapshot), deadline_(deadline) {}

    Task<void> run(std::vector<CutSlot> slots);

  private:
    Task<void> advance(CutSlot* slot);
    Task<void> confirm_quorums(std::vector<CutSlot>* slots);
    void check_definition(CutSlot& slot);
    Task<void> try_cut(CutSlot* slot);
    Task<void> add_last_batch(CutSlot* slot);
    /// Pushes some of `doubtful_`, and removes them from it.
    Task<void> push_some();
    /// Returns true if no excluded transaction can be visible. Adds those that may be to
    /// `doubtful_`.
    bool are_exclusions_final(CutSlot& slot, const storage::PartitionCut& cut);
    void fail(CutSlot& slot, ErrorCode code, const std::string& problem);
    void fail(CutSlot& slot, partition::Error error);

    node::Core& owner_;
    const Snapshot& snapshot_;
    const Instant deadline_;
    std::map<ProducerId, Fate> fates_;
    std::set<ProducerId> doubtful_;
};

Task<void> CoreCutter::run(std::vector<CutSlot> slots) {
    port::Clock& clock = owner_.ports.clock;
    std::vector<Task<void>> advances;
    for (CutSlot& slot : slots) advances.push_back(advance(&slot));
    co_await port::run_all(&owner_.ports.spawn, std::move(advances));
    if (std::ranges::any_of(slots, &CutSlot::needs_quorum)) co_await confirm_quorums(&slots);
    port::TimeSlice slice;
    for (std::optional<Instant> next_push;;) {
        doubtful_.clear();
        for (CutSlot& slot : slots) {
            co_await slice.yield_if_due(owner_.ports);
            if (slot.log != nullptr) co_await try_cut(&slot);
        }
        std::erase_if(slots, [](const CutSlot& slot) { return slot.log == nullptr; });
        if (slots.empty()) co_return;
        if (next_push && clock.now() >= deadline_) break;
        if (next_push && clock.now() < *next_push) {
            (void)co_await slots.front().log->progress().wait_until(clock, *next_push);
            continue;
        }
        while (!doubtful_.empty()) {
            co_await push_some();
            co_await slice.yield_if_due(owner_.ports);
        }
        next_push = std::min(clock.now() + kPushInterval, deadline_);
    }
    for (CutSlot& slot : slots) {
        if (slot.unconfirmed) {
            fail(slot, ErrorCode::kCoordinatorNotAvailable,
                 "has a transaction from offset " + std::to_string(slot.unconfirmed->value) +
                     " whose coordinator is unavailable");
        } else {
            fail(slot, ErrorCode::kRequestTimedOut, "lacks the marker of a committed transaction");
        }
    }
}

Task<void> CoreCutter::push_some() {
    std::set<ProducerId> producers;
    while (!doubtful_.empty() && producers.size() < kPushedProducersMax) {
        producers.insert(doubtful_.extract(doubtful_.begin()));
    }
    ++owner_.part<Snapshots>().counters().pushes;
    const auto fates = co_await push(&owner_, &snapshot_, std::move(producers), deadline_);
    for (const auto& [id, fate] : fates) fates_[id] = fate;
}

Task<void> CoreCutter::advance(CutSlot* slot) {
    slot->log = owner_.shard.find(slot->partition.topic, slot->partition.partition);
    if (slot->log == nullptr) co_return fail(*slot, partition::Error::kNotLeader);
    slot->epoch = slot->log->leader_epoch();
    const auto advanced = co_await advance_log(&owner_, slot->log, &snapshot_, deadline_);
    if (!advanced) co_return fail(*slot, advanced.error());
    slot->finality = *advanced;
    if (slot->partition.definition_version >= 0) check_definition(*slot);
}

Task<void> CoreCutter::confirm_quorums(std::vector<CutSlot>* slots) {
    std::vector<ErrorCode> errors(slots->size(), ErrorCode::kNone);
    std::vector<QuorumRead> reads;
    for (std::size_t i = 0; i < slots->size(); ++i) {
        const CutSlot& slot = (*slots)[i];
        if (slot.needs_quorum())
            reads.push_back({slot.partition.topic, slot.partition.partition, &errors[i]});
    }
    co_await confirm_reads(&owner_, reads);
    for (std::size_t i = 0; i < errors.size(); ++i) {
        if (errors[i] == ErrorCode::kNone) continue;
        fail((*slots)[i], errors[i], "cannot reach the replicas that its read.quorum requires");
    }
}

void CoreCutter::check_definition(CutSlot& slot) {
    using enum definitions::Verdict;
    switch (owner_.part<definitions::LeaderChecks>().check_cut(
        *slot.log, slot.partition.definition_version, snapshot_.time)) {
        case kServe:
            return;
        case kOutdated:
            return fail(slot, node::kOutdatedDefinition, "has a later definition");
        case kBehind:
            return fail(slot, ErrorCode::kLeaderNotAvailable,
                        "has a leader that has not caught up with the controller");
        case kPending:
            return fail(slot, ErrorCode::kLeaderNotAvailable,
                        "waits for the outcome of a DDL commit");
    }
}

Task<void> CoreCutter::try_cut(CutSlot* slot) {
    auto found = co_await slot->log->commit_times().find_cut(snapshot_.time);
    if (!found) co_return fail(*slot, found.error());
    const partition::Partition& log = *slot->log;
    if (!log.leadership().is_here || log.leader_epoch() != slot->epoch || !log.may_serve_reads()) {
        co_return fail(*slot, partition::Error::kNotLeader);
    }
    if (!*found)
        co_return fail(*slot, kInGap, gap_text(found->error(), log.config().tier.has_source));
    storage::PartitionCut& cut = **found;
    DLOG_ASSERT(cut.end <= log.high_watermark() || slot->finality == Finality::kProvisional,
                cut.end, log.high_watermark());
    const auto is_uncovered = [&](const storage::TransactionStart& excluded) {
        const auto known = fates_.find(excluded.producer_id);
        return known != fates_.end() && known->second == Fate::kNotCovered;
    };
    if (!is_covered(owner_, log, cut.end, snapshot_) ||
        std::ranges::any_of(cut.excluded, is_uncovered)) {
        co_return fail(*slot, kNotCovered,
                       "depends on nodes that were unreachable when the snapshot was taken");
    }
    // Transactions with uncommitted batches are pushed too, or other partitions could show them.
    if (!are_exclusions_final(*slot, cut)) co_return;
    shorten_cut(cut, log.high_watermark());
    if (has_uncommitted_marker(log, cut)) co_return;
    if (!confirm_cut(owner_, log, snapshot_, slot->finality)) {
        co_return fail(*slot, kNotCovered, "has regained a replica since the snapshot was taken");
    }
    const Offset start = node::visible_start(owner_, log, snapshot_.time);
    *slot->result = describe_cut(log, std::move(cut), start, owner_.config.node_id,
                                 slot->partition.wants_last_batch);
    if (slot->partition.wants_last_batch) co_await add_last_batch(slot);
    slot->log = nullptr;
}

Task<void> CoreCutter::add_last_batch(CutSlot* slot) {
    Cut& cut = **slot->result;
    // It may belong to an open transaction, which the range then includes as excluded.
    Offset end = cut.range.end;
    for (int reads = 0; reads < kLastBatchReadsMax && end > cut.range.first; ++reads) {
        const auto batch = co_await slot->log->read_records(
            {.from = end - 1, .max_bytes = 1, .at_least_one = true});
        if (!batch) co_return fail(*slot, batch.error());
        cut.last_batch = as_text(batch->view());
        const auto header = record::read_batch_header(batch->view());
        if (!header || (!header->is_control() && header->record_count > 0)) break;
        end = header->base_offset;
    }
}

bool CoreCutter::are_exclusions_final(CutSlot& slot, const storage::PartitionCut& cut) {
    slot.unconfirmed.reset();
    // A copied transaction has no coordinator in this cluster, and ends at its marker.
    if (slot.log->config().is_copy) return true;
    bool are_final = true;
    for (const storage::TransactionStart& excluded : cut.excluded) {
        const auto known = fates_.find(excluded.producer_id);
        const Fate fate = known == fates_.end() ? Fate::kUnknown : known->second;
        if (fate == Fate::kSettled) continue;
        // The marker has the outcome. If nodes are unpolled, the coordinator must still confirm
        // that a later commit was not acknowledged before the poll.
        const bool is_confirmed = snapshot_.unpolled_nodes.empty() || fate == Fate::kCommitted;
        if (is_confirmed && !slot.log->commit_times().is_open(excluded)) continue;
        doubtful_.insert(excluded.producer_id);
        if (fate == Fate::kUnknown) slot.unconfirmed = excluded.first_offset;
        are_final = false;
    }
    return are_final;
}

void CoreCutter::fail(CutSlot& slot, ErrorCode code, const std::string& problem) {
    *slot.result = std::unexpected(error_in(owner_, slot.partition, code, problem));
    slot.log = nullptr;
}

void CoreCutter::fail(CutSlot& slot, partition::Error error) {
    const ErrorCode code = node::error_code_of(error);
    if (code == ErrorCode::kNotLeaderOrFollower) return fail(slot, code, "has no leader");
    if (code == ErrorCode::kRequestTimedOut) return fail(slot, code, "cannot reach a write quorum");
    if (error == partition::Error::kRemoteFailed) {
        return fail(slot, code, "cannot read tiered storage; its leader's log names the object");
    }
    fail(slot, code, "cannot be read, because its leader's disk fails or is full");
}

Task<void> cut_on_core(node::Core* owner, const Snapshot* snapshot, std::vector<CutSlot> slots,
                       Instant deadline) {
    CoreCutter cutter(*owner, *snapshot, deadline);
    co_await cutter.run(std::move(slots));
}

Task<std::vector<Result<Cut>>> cut_on_node(node::Core* home, const Snapshot* snapshot,
                                           std::vector<PartitionRef> partitions, Instant deadline) {
    std::vector<Result<Cut>> results(partitions.size());
    std::map<CoreId, std::vector<CutSlot>> by_core;
    for (std::size_t i = 0; i < partitions.size(); ++i) {
        const CoreId owner = replicas::owner_of(partitions[i].topic, partitions[i].partition,
                                                home->ports.spawn.core_count());
        by_core[owner].push_back({.partition = partitions[i], .result = &results[i]});
    }
    std::vector<Task<void>> cores;
    for (auto& share : by_core) {
        cores.push_back(node::on(home, &home->other(share.first), [=, &share](node::Core& there) {
            return cut_on_core(&there, snapshot, std::move(share.second), deadline);
        }));
    }
    co_await port::run_all(&home->ports.spawn, std::move(cores));
    co_return results;
}

CutsReply::PartitionCutReply encode_cut(const Result<Cut>& cut) {
    if (!cut) return {.error_code = cut.error().code, .error_message = cut.error().message};
    CutsReply::PartitionCutReply reply{.first = cut->range.first.value,
                                       .end = cut->range.end.value,
                                       .record_count = cut->range.record_count.value_or(-1),
                                       .epoch = cut->range.epoch.value,
                                       .compacted_end = cut->range.compacted_end.value,
                                       .has_commit_times = cut->has_commit_times};
    reply.last_batch = as_bytes(cut->last_batch);
    for (const storage::TransactionStart& one : cut->excluded) {
        reply.excluded.push_back({one.first_offset.value, one.producer_id.value});
    }
    return reply;
}

Result<Cut> decode_cut(const CutsReply::PartitionCutReply& reply, NodeId leader) {
    if (reply.error_code != ErrorCode::kNone) {
        return std::unexpected(Error{reply.error_code, reply.error_message});
    }
    Cut cut{.range = {.first = Offset(reply.first),
                      .end = Offset(reply.end),
                      .record_count = std::nullopt,
                      .epoch = LeaderEpoch(reply.epoch),
                      .compacted_end = Offset(reply.compacted_end)},
            .has_commit_times = reply.has_commit_times,
            .leader = leader,
            .last_batch = std::string(as_text(reply.last_batch))};
    if (reply.record_count >= 0) cut.range.record_count = reply.record_count;
    for (const auto& one : reply.excluded) {
        cut.excluded.push_back({Offset(one.first_offset), ProducerId(one.producer_id)});
    }
    return cut;
}

}  // namespace

Error error_in(const node::Core& core, PartitionRef partition, ErrorCode code,
               const std::string& problem) {
    const node::TopicView* const topic = core.view->find(partition.topic);
    return {code,
            "partition " + std::to_string(partition.partition.value) + " of " +
                (topic == nullptr ? "a topic" : "\"" + topic->topic->catalog.current.name + "\"") +
                " " + problem};
}

Task<std::vector<Result<Cut>>> cut_at_leader(node::Core* home, NodeId leader,
                                             const Snapshot* snapshot,
                                             std::vector<PartitionRef> partitions,
                                             Instant deadline) {
    if (leader == home->config.node_id) {
        co_return co_await cut_on_node(home, snapshot, std::move(partitions), deadline);
    }
    CutsCall call;
    call.time = snapshot->time.value;
    call.unpolled_nodes = snapshot->unpolled_nodes;
    call.wait_ms = wait_ms_until(*home, deadline);
    for (const PartitionRef& one : partitions) {
        call.partitions.push_back({.topic_id = one.topic,
                                   .partition = one.partition.value,
                                   .definition_version = one.definition_version,
                                   .wants_last_batch = one.wants_last_batch});
    }
    const auto reply =
        co_await call_node<CutsReply>(home, leader, replicas::kCutsCall, std::move(call), deadline);
    std::vector<Result<Cut>> results;
    for (std::size_t i = 0; i < partitions.size(); ++i) {
        if (reply && reply->cuts.size() == partitions.size()) {
            results.push_back(decode_cut(reply->cuts[i], leader));
        } else {
            results.emplace_back(std::unexpect,
                                 error_in(*home, partitions[i], ErrorCode::kLeaderNotAvailable,
                                          "has a leader that does not respond"));
        }
    }
    co_return results;
}

Task<std::optional<Buffer>> serve_cuts_call(node::Core& core, Buffer request) {
    auto call = replicas::decode_body<CutsCall>(request.view());
    if (!call || !is_hybrid_time(call->time) || core.view == nullptr) co_return std::nullopt;
    std::vector<PartitionRef> partitions;
    for (const auto& one : call->partitions) {
        if (one.partition < 0) co_return std::nullopt;
        partitions.push_back({one.topic_id, PartitionId(one.partition), one.definition_version,
                              one.wants_last_batch});
    }
    const Snapshot snapshot{HybridTime(call->time), std::move(call->unpolled_nodes)};
    const auto cuts = co_await cut_on_node(&core, &snapshot, std::move(partitions),
                                           deadline_after(core, call->wait_ms));
    CutsReply reply;
    for (const Result<Cut>& cut : cuts) reply.cuts.push_back(encode_cut(cut));
    co_return replicas::encode_body(std::move(reply));
}

}  // namespace dlog::snapshots

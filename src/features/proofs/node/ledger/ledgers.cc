#include "proofs/node/ledger/ledgers.h"

#include "base/assert.h"
#include "control/controller.h"
#include "node/core.h"
#include "node/metric_sums.h"
#include "port/clock.h"
#include "proofs/node/ledger/countersign.h"
#include "proofs/node/ledger/replica_trees.h"

namespace dlog::ledger {

namespace {

/// How long a metadata snapshot waits for the hashes of the records that it replaces.
constexpr Duration kKeepMax = seconds(10);

}  // namespace

Ledgers::Ledgers(node::Core& core)
    : core_(core), resources_(core.ports), witness_(core), keys_(core), checkpoints_(core) {
    if (core.id() != node::kControllerCore || core.shared.controller == nullptr) return;
    core.shared.controller->wait_before_deletion([this](Offset end) { return keep_metadata(end); });
}

void Ledgers::view_changed(const std::vector<coordination::DeletedTopic>& /*deleted_topics*/) {
    if (is_stopping_) return;
    std::vector<TopicId> changed;
    core_.view->visit_changes(view_.get(),
                              [&](const node::TopicView* before, const node::TopicView* after) {
                                  if (after == nullptr) {
                                      drop(before->topic->id);
                                  } else if (after->config.verification) {
                                      verified_.insert(after->topic->id);
                                      changed.push_back(after->topic->id);
                                  }
                              });
    view_ = core_.view;
    for (const TopicId topic : changed) match(topic);
    // The metadata log is verified too, but is not listed as a topic.
    if (core_.id() == node::kControllerCore) {
        verified_.insert(kMetadataLog);
        (void)find(kMetadataLog, PartitionId(0));
    }
}

void Ledgers::drop(TopicId topic) {
    if (verified_.erase(topic) == 0) return;
    const auto begin = ledgers_.lower_bound({topic, PartitionId(0)});
    auto end = begin;
    for (; end != ledgers_.end() && end->first.first == topic; ++end) end->second->stop();
    ledgers_.erase(begin, end);
    checkpoints_.forget(topic);
}

void Ledgers::leadership_changed(TopicId topic) {
    if (!is_stopping_ && verified_.contains(topic)) match(topic);
}

/// Starts the ledgers of the topic's open partitions. A partition that opens later gets its ledger
/// on the first `find`.
void Ledgers::match(TopicId topic) {
    // No topic is marked as verified before the first metadata snapshot.
    DLOG_ASSERT(view_ != nullptr);
    const node::TopicView* const known = view_->find(topic);
    if (known == nullptr) return;
    for (std::int32_t i = 0; i < known->partition_count(); ++i) {
        if (known->owner(i) == core_.id()) (void)find(topic, PartitionId(i));
    }
}

LedgerPtr Ledgers::find(TopicId topic, PartitionId partition) {
    const partition::PartitionPtr log = core_.shard.find(topic, partition);
    if (is_stopping_ || !verified_.contains(topic)) return nullptr;
    if (log == nullptr) {
        // The partition may have moved to another node. Drop its ledger, which would keep the log
        // in memory.
        ledgers_.erase({topic, partition});
        return nullptr;
    }
    LedgerPtr& ledger = ledgers_[{topic, partition}];
    if (ledger != nullptr && ledger->log() == log) return ledger;
    if (ledger != nullptr) ledger->stop();
    ledger = std::make_shared<Ledger>(core_, log, resources_);
    ledger->start(work_);
    return ledger;
}

port::Task<void> Ledgers::keep_metadata(Offset end) {
    const LedgerPtr ledger = find(kMetadataLog, PartitionId(0));
    if (ledger == nullptr || end <= Offset{0}) co_return;
    const Instant deadline = core_.ports.clock.now() + kKeepMax;
    if (!co_await ledger->reach(end - 1, deadline)) co_return;
    (void)co_await ledger->keep(static_cast<std::uint64_t>(end.value));
}

std::uint64_t Ledgers::changed_partitions() const {
    std::uint64_t count = 0;
    for (const auto& [key, ledger] : ledgers_) {
        const bool is_other = ledger->has_changed_record() || ledger->has_diverged();
        if (!ledger->log()->is_closed() && is_other) ++count;
    }
    return count;
}

void Ledgers::measure(node::MetricSums& sums) const {
    sums.gauge("dlog_partitions_changed",
               "Partitions on this node with records that were modified after they were proven.",
               changed_partitions());
    sums.counter(
        "dlog_replicas_renewed_total",
        "Replicas on this node that were rebuilt because their records differed from the majority.",
        resources_.replicas_renewed);
}

std::vector<node::Call> Ledgers::calls() {
    return {{replicas::kTreeCall, answer_tree_call},
            {replicas::kCountersignCall, answer_countersign_call}};
}

port::Task<void> Ledgers::stop() {
    is_stopping_ = true;
    for (const auto& [key, ledger] : ledgers_) ledger->stop();
    while (work_.held() > 0) co_await work_.left().wait();
    ledgers_.clear();
    view_.reset();
}

}  // namespace dlog::ledger

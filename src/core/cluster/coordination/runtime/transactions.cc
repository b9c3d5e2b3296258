#include "coordination/runtime/transactions.h"

#include <string>
#include <variant>

#include "base/log.h"
#include "base/system_topics.h"
#include "control/producer_ids.h"
#include "coordination/runtime/batch_times.h"
#include "coordination/runtime/group_metrics.h"
#include "coordination/runtime/partition_of.h"
#include "coordination/runtime/state_topic.h"
#include "coordination/runtime/transaction_calls.h"
#include "node/core.h"
#include "node/cross_core.h"
#include "node/metric_sums.h"
#include "node/site_lease.h"
#include "port/spawn.h"

namespace dlog::coordinators {

using port::Task;
using protocol::ErrorCode;
namespace transaction = coordination::transaction;

namespace {

constexpr std::size_t kKnownCoordinatorsMax = 16 << 10;

}  // namespace

Task<void> Transactions::stop() {
    co_await shards_.stop();
    co_await markers_.stop();
}

std::vector<node::Call> Transactions::calls() {
    return {{replicas::kJoinCall, answer_join_call},
            {replicas::kMarkersCall, answer_markers_call},
            {replicas::kBatchTimesCall, serve_batch_times_call}};
}

void Transactions::measure(node::MetricSums& sums) const {
    transaction::Counts sum;
    for (const auto& [partition, shard] : shards_.all()) {
        const transaction::Counts counts = shard->counts();
        sum.ids += counts.ids;
        sum.open += counts.open;
        sum.committed += counts.committed;
        sum.aborted += counts.aborted;
        sum.timed_out += counts.timed_out;
        sum.orphaned += counts.orphaned;
    }
    sums.gauge("dlog_transactional_ids", "Transactional ids that this node coordinates.", sum.ids);
    sums.gauge("dlog_transactions_open", "Transactions that are currently open.", sum.open);
    sums.counter("dlog_transactions_committed_total", "Transactions that were committed.",
                 sum.committed);
    sums.counter("dlog_transactions_aborted_total", "Transactions that were aborted.", sum.aborted);
    sums.counter("dlog_transactions_timed_out_total",
                 "Transactions that were aborted because they timed out.", sum.timed_out);
    sums.counter("dlog_transactions_orphaned_total",
                 "SQL transactions that were aborted because their node was down or had restarted.",
                 sum.orphaned);
    measure_unreadable(sums, shards_.unreadable_records());
}

const transaction::Coordinator* Transactions::serving(PartitionId partition,
                                                      LeaderEpoch epoch) const {
    const auto found = shards_.all().find(partition);
    if (found == shards_.all().end() || found->second->epoch() != epoch) return nullptr;
    const TransactionMachine* const machine = found->second->serving();
    return machine == nullptr ? nullptr : &machine->coordinator();
}

void Transactions::note_coordinator(ProducerId producer, PartitionId coordinator) {
    known_coordinators_[producer] = coordinator;
    // Producer ids increase, so the first is the oldest.
    if (known_coordinators_.size() > kKnownCoordinatorsMax) {
        known_coordinators_.erase(known_coordinators_.begin());
    }
}

std::optional<PartitionId> Transactions::coordinator_of(ProducerId producer) const {
    const auto found = known_coordinators_.find(producer);
    return found == known_coordinators_.end() ? std::nullopt : std::optional(found->second);
}

void Transactions::marked(const LedPartition& led, const transaction::Ended& ended) {
    if (!is_coordinated(led)) return;
    core_.ports.spawn.spawn(
        complete(&core_, shards_.all().at(led.partition), ended.transactional_id, ended.producer));
}

Task<void> Transactions::complete(node::Core* core, std::shared_ptr<TransactionShard> shard,
                                  std::string transactional_id, transaction::Producer producer) {
    const port::Gate::Hold hold = core->work.enter();
    // Do not retry if the coordinator reloads or loses leadership: its successor writes the markers
    // again.
    while (!shard->is_stopped()) {
        const TransactionResult answer = co_await shard->ask(
            transaction::Marked{.transactional_id = transactional_id, .producer = producer});
        if (answer || answer.error() != ErrorCode::kNotCoordinator) co_return;
        if (!co_await core->stopping.pause_for(core->ports.clock, kQuickRetryPause)) co_return;
    }
}

bool Transactions::is_coordinated(const LedPartition& led) const {
    const auto found = shards_.all().find(led.partition);
    return found != shards_.all().end() && found->second->epoch() == led.epoch &&
           !found->second->is_stopped();
}

namespace {

bool wants_producer_id(const TransactionResult& answer) {
    return answer && std::holds_alternative<transaction::WantsProducerId>(answer->message);
}

}  // namespace

Task<TransactionResult> call_transaction(node::Core* home, std::string_view transactional_id,
                                         transaction::Input input) {
    const node::TopicView* const topic = home->view->find(kTransactionsTopicName);
    if (topic == nullptr) co_return std::unexpected(ErrorCode::kNotCoordinator);
    const PartitionId partition(partition_of(transactional_id, topic->partition_count()));
    node::Core* const owner = &home->other(topic->owner(partition.value));
    const auto* const end = std::get_if<transaction::End>(&input);
    const auto is_fenced_commit = [home, is_commit = end != nullptr && end->is_commit] {
        return is_commit && !node::may_acknowledge_writes(*home);
    };
    // Clients retry after this error, and do not assume that the commit has failed.
    constexpr ErrorCode kNoSiteLease = ErrorCode::kCoordinatorNotAvailable;
    while (true) {
        if (is_fenced_commit()) co_return std::unexpected(kNoSiteLease);
        TransactionResult answer = co_await node::on(home, owner, [&](node::Core& there) {
            return there.part<Transactions>().ask(partition, input);
        });
        if (auto* wants =
                answer ? std::get_if<transaction::WantsBatchTimes>(&answer->message) : nullptr) {
            const auto until = co_await latest_batch_time(home, std::move(wants->partitions));
            // The transaction stays open, and clients retry on this error.
            if (!until) co_return std::unexpected(ErrorCode::kConcurrentTransactions);
            std::get<transaction::End>(input).batches_until = until;
            continue;
        }
        if (is_fenced_commit()) co_return std::unexpected(kNoSiteLease);
        if (!wants_producer_id(answer)) co_return answer;
        const auto fresh = co_await control::next_producer_id(*home);
        if (!fresh) co_return std::unexpected(fresh.error());
        std::visit(
            [&](auto& one) {
                if constexpr (requires { one.fresh; }) one.fresh = *fresh;
            },
            input);
    }
}

Task<ErrorCode> ensure_transactions_topic(node::Core& home) {
    co_return co_await ensure_state_topic(
        home, {.name = kTransactionsTopicName,
               .partitions = home.config.transactions_topic_partitions,
               .replication_factor = home.config.transactions_topic_replication_factor,
               .segment_bytes = home.config.transactions_topic_segment_bytes,
               .compression = "uncompressed"});
}

}  // namespace dlog::coordinators

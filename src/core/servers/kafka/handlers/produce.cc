/// Produce: validates each batch, appends it on the core that owns its partition, and responds when
/// all batches satisfy the requested acks.
#include <algorithm>
#include <memory>
#include <string>
#include <utility>

#include "autopilot/meters.h"
#include "base/assert.h"
#include "base/log.h"
#include "base/result.h"
#include "coordination/runtime/transactions.h"
#include "guard/tenants/accounts.h"
#include "kafka/authorization.h"
#include "kafka/capabilities.h"
#include "kafka/client_throttle.h"
#include "kafka/core_affinity.h"
#include "kafka/encrypted_values.h"
#include "kafka/gateway.h"
#include "kafka/handlers/handlers.h"
#include "kafka/handlers/produce_batch.h"
#include "kafka/handlers/produce_trace.h"
#include "kafka/handlers/respond.h"
#include "kafka/internal_produce.h"
#include "kafka/internal_topics.h"
#include "kafka/key_formats.h"
#include "kafka/live_topics.h"
#include "kafka/loop_budget.h"
#include "kafka/partition_leaders.h"
#include "kafka/record_checks.h"
#include "kafka/topic_traffic.h"
#include "kafka/transactional_id.h"
#include "metadata/copy_origin.h"
#include "metadata/mirror_source.h"
#include "metadata/tenants/settings.h"
#include "node/core.h"
#include "node/errors.h"
#include "node/log_start.h"
#include "node/site_lease.h"
#include "node/tier_status.h"
#include "node/topic_access.h"
#include "partition/commit_times.h"
#include "partition/hybrid_clock.h"
#include "port/turn.h"
#include "protocol/frame.h"
#include "protocol/messages/produce.h"
#include "protocol/range_client.h"
#include "record/batch.h"
#include "record/builder.h"
#include "replicas/partition_owner.h"
#include "schema/external.h"
#include "schema/kind.h"
#include "schema/object.h"
#include "snapshots/definitions/leader_checks.h"
#include "snapshots/splits/write_check.h"

namespace dlog::kafka {

namespace {

using protocol::ErrorCode;
using protocol::ProduceRequest;
using protocol::ProduceResponse;

constexpr std::int16_t kFirstProduceVersionWithLeaderHint = 10;
// KIP-890: the first version with TRANSACTION_ABORTABLE, and the first in which Produce implicitly
// adds the partition to the transaction.
constexpr std::int16_t kFirstProduceVersionWithAbortable = 11;
constexpr std::int16_t kFirstProduceVersionThatAdds = 12;

/// How long a conditional write waits for the partition's index of record keys to load. After that
/// the client retries, while loading continues.
constexpr Duration kKeysPatience = seconds(10);

/// How long an append from within the node waits for the partition's keys, and for its commit. The
/// call cannot be cancelled, so a caller that wants to wait longer repeats it.
constexpr Duration kInnerPatience = seconds(1);

/// The minimum time that a batch may wait before its append. Kafka appends a batch even if its
/// request has a timeout of 0.
constexpr Duration kQueuePatienceMin = seconds(5);

/// `client::is_disk_full` recognizes this message.
constexpr const char* kDiskFullText = "the node's disk is full";

void reject_append(ProduceResult& answer, partition::Error error) {
    if (error == partition::Error::kReadOnly) {
        return reject_produce(answer, node::error_code_of(error), std::string(error_name(error)));
    }
    const bool is_full = error == partition::Error::kStorageFull;
    reject_produce(answer, node::error_code_of(error), is_full ? kDiskFullText : "");
}

/// Adds the new site to the error of a topic that a failover has fenced (client/mirror_origin.h).
void name_active_cluster(const ProducePart& part) {
    const std::string_view source = metadata::mirror_source_of(part.topic->topic->configs);
    if (!source.starts_with("return:") || !part.answer->error_message) return;
    const std::string_view origin = source.substr(source.find(':') + 1);
    part.answer->error_message->append("; the active cluster has the id ")
        .append(origin.substr(0, origin.rfind('/')));
}

bool lacks_site_lease(const node::Core& owner, const ProducePart& part) {
    return !node::may_acknowledge_writes(owner) && !part.topic->is_internal &&
           !part.topic->config.is_copy;
}

/// Returns false if the batch was built or checked for another definition of the topic.
bool meets_definition(node::Core& owner, ProducePart& part, const partition::Partition& partition) {
    if (!part.definition.is_checked()) {
        if (!misses_definition(*owner.view, *part.topic)) return true;
        reject_produce(*part.answer, ErrorCode::kNotEnoughReplicas,
                       "The table's definition is being changed.");
        return false;
    }
    using enum definitions::Verdict;
    const auto verdict =
        owner.part<definitions::LeaderChecks>().check_append(partition, part.definition);
    if (verdict == kOutdated) {
        reject_produce(*part.answer, node::kOutdatedDefinition, "The table has been changed.");
    } else if (verdict != kServe) {
        // Clients retry after NOT_ENOUGH_REPLICAS without looking for another leader.
        reject_produce(*part.answer, ErrorCode::kNotEnoughReplicas,
                       "The partition's leader has not caught up with the controller.");
    }
    return verdict == kServe;
}

/// Selects the value rules for an SQL batch. They must be those of the definition that it names.
void select_rules(const node::Core& owner, ProducePart& part, const ProduceWork& work) {
    part.other_topic =
        definitions::with_pending_rules(*owner.view, part.topic_id, part.definition.change);
    if (part.other_topic == nullptr && owner.view != work.view) {
        const auto current = owner.view->topics().find(part.topic_id);
        if (current != owner.view->topics().end()) part.other_topic = current->second;
    }
    if (part.other_topic != nullptr) part.topic = part.other_topic.get();
}

/// Checks a conditional write, and returns false if a condition fails. The conflict is reported
/// only once the records that caused it are as durable as an append would be.
bool meets_expectations(node::Core& owner, ProducePart& part,
                        const partition::PartitionPtr& partition) {
    if (checks_end_offset(*part.topic)) {
        // A live view's writer rereads the topic after a conflict, so this conflict can be reported
        // without waiting for durability.
        auto conflict =
            find_end_conflict(part.batch.view(), partition->log_end_offset(), owner.scratch);
        if (conflict) reject_produce(*part.answer, ErrorCode::kInvalidRecord, *conflict);
        if (conflict) return false;
    }
    if (!part.is_conditional()) return true;
    if (!partition->knows_keys()) {
        reject_produce(*part.answer, ErrorCode::kNotLeaderOrFollower);
        return false;
    }
    part.unmet = partition->judge(part.batch.view(), *part.keys);
    if (part.unmet.empty()) return true;
    // `report_conflicts` adds the details.
    reject_produce(*part.answer, ErrorCode::kInvalidRecord);
    part.admitted = partition->whole_log();
    part.appended_to = partition;
    return false;
}

/// Encrypts the values if the topic requires it. Returns false if the batch is rejected.
bool seal(node::Core& owner, ProducePart& part, const partition::Partition& partition) {
    if (!part.topic->config.encrypts_values) return true;
    if (!knows_value_keys(owner, partition)) {
        // The leader has changed while the batch waited.
        reject_produce(*part.answer, ErrorCode::kNotLeaderOrFollower);
        return false;
    }
    if (part.may_seal_on_loop) part.sealed = seal_values(owner, partition, part.batch.view());
    DLOG_ASSERT(has_current_keys(owner, partition, part.sealed));
    auto sealed = std::exchange(part.sealed, {}).batch;
    if (sealed) {
        part.batch = *std::move(sealed);
    } else {
        part.stage = reject_batch(part, sealed.error());
    }
    return part.stage == BatchStage::kAppend;
}

/// Whether the batch is the first of its transaction in the partition. The transaction coordinator
/// must then verify or add the partition (KIP-890).
bool has_to_join(const ProducePart& part, const partition::Partition& partition) {
    return part.is_transactional &&
           !partition.has_open_transaction(part.producer.id, part.producer.epoch);
}

/// Returns false if the batch would open one transaction too many.
bool meets_transaction_limit(ProducePart& part, const partition::Partition& partition) {
    if (!has_to_join(part, partition) ||
        partition.commit_times().open_transactions().size() < partition::kOpenTransactionsMax) {
        return true;
    }
    // Clients retry after NOT_ENOUGH_REPLICAS without looking for another leader.
    reject_produce(*part.answer, ErrorCode::kNotEnoughReplicas,
                   "The partition has too many open transactions: see `dlog txn list`.");
    return false;
}

/// Returns false if the topic's tenant has no disk space left, or no memory for a new producer.
bool meets_tenant_limits(node::Core& owner, ProducePart& part,
                         const partition::Partition& partition) {
    const metadata::State& state = owner.view->state();
    if (part.topic->tenant.empty()) return true;
    const bool admits_producer =
        part.producer.id.value < 0 || partition.knows_producer(part.producer.id) ||
        tenants::Accounts::of(owner).admit_producer(state, part.topic->tenant);
    if (admits_producer &&
        tenants::Accounts::of(owner).admit_write(state, *part.topic, part.batch.size()))
        return true;
    // A retry of a stored batch must not report a failure. It appends nothing.
    if (partition.is_duplicate(part.batch.view())) return true;
    reject_produce(*part.answer, ErrorCode::kPolicyViolation,
                   metadata::tenant_limit_error(state, part.topic->tenant,
                                                admits_producer ? "disk.bytes" : "producers.max"));
    return false;
}

/// Returns false if a split or merge keeps the batch out of its partition.
bool meets_hash_ranges(node::Core& owner, ProducePart& part, partition::Partition& partition) {
    if (part.topic->ranges == nullptr) return true;
    const auto verdict = splits::check_write(owner, partition, part.batch.view());
    if (verdict == splits::WriteVerdict::kRetry) {
        partition.expect_sequence_gaps();
        // Clients retry after NOT_ENOUGH_REPLICAS without looking for another leader.
        reject_produce(*part.answer, ErrorCode::kNotEnoughReplicas,
                       "The partition is being split or merged, or its new leader has not reached "
                       "the controller yet.");
    } else if (verdict == splits::WriteVerdict::kSealed) {
        // No other Produce error has this code, and some clients do not expose the message.
        reject_produce(*part.answer, ErrorCode::kInvalidPartitions,
                       part.is_transactional
                           ? "A split or merge has sealed the partition. Abort the transaction, "
                             "and run it again."
                           : "A split or merge has sealed the partition. Reload the hash ranges, "
                             "or let one of DLog's clients choose the partition.");
    }
    return verdict == splits::WriteVerdict::kAppend;
}

/// Checks the conditions and appends without suspending, so no other append comes in between.
void write_part(node::Core& owner, ProducePart& part, partition::PartitionPtr partition,
                Timestamp now) {
    ProduceResult& answer = *part.answer;
    DLOG_ASSERT(part.stage == BatchStage::kAppend);
    ++owner.metrics.produced_batches;
    owner.metrics.produced_records += static_cast<std::uint64_t>(part.record_count);
    owner.metrics.produced_bytes += part.batch.size();
    if (!meets_definition(owner, part, *partition) || !meets_hash_ranges(owner, part, *partition) ||
        !meets_transaction_limit(part, *partition) || !meets_expectations(owner, part, partition) ||
        !seal(owner, part, *partition) || !meets_tenant_limits(owner, part, *partition)) {
        ++owner.metrics.produce_errors;
        return;
    }
    const Offset end_before = partition->log_end_offset();
    const std::size_t size_bytes = part.batch.size();
    auto admitted = partition->append(std::move(part.batch), now, part.keys.get());
    if (!admitted) {
        ++owner.metrics.produce_errors;
        reject_append(answer, admitted.error());
        if (admitted.error() == partition::Error::kReadOnly) name_active_cluster(part);
        return;
    }
    // A retried duplicate does not advance the log end, so it is not counted twice.
    const std::int64_t records = std::max<std::int64_t>(0, admitted->next_offset.since(end_before));
    owner.part<TopicTraffic>().add(part.topic_id,
                                   {.records_in = static_cast<std::uint64_t>(records),
                                    .bytes_in = records > 0 ? size_bytes : 0});
    owner.part<autopilot::Meters>().count(part.topic_id, partition->key().partition.value,
                                          {.produced_bytes = size_bytes});
    if (part.watch != nullptr) part.watch->appended(*partition, *admitted, records);
    answer.base_offset = admitted->base_offset.value;
    // Clients treat this error as success without an offset. It is sent once the batch is
    // committed.
    if (admitted->base_offset == kNoOffset) answer.error_code = ErrorCode::kDuplicateSequenceNumber;
    answer.log_append_time_ms = admitted->log_append_time.ms;
    answer.log_start_offset = node::visible_start(owner, *partition).value;
    part.admitted = *admitted;
    part.appended_to = std::move(partition);
}

/// Maps a transaction coordinator error to the Produce error for this request version.
ErrorCode join_error(ErrorCode code, std::int16_t version) {
    switch (code) {
        case ErrorCode::kProducerFenced:
            return ErrorCode::kInvalidProducerEpoch;
        case ErrorCode::kTransactionAbortable:
            return version >= kFirstProduceVersionWithAbortable ? code
                                                                : ErrorCode::kInvalidTxnState;
        case ErrorCode::kConcurrentTransactions:
            return version >= kFirstProduceVersionThatAdds ? code : ErrorCode::kNotEnoughReplicas;
        // Clients retry after NOT_ENOUGH_REPLICAS without looking for another leader.
        case ErrorCode::kNetworkException:
        case ErrorCode::kCoordinatorLoadInProgress:
        case ErrorCode::kCoordinatorNotAvailable:
        case ErrorCode::kNotCoordinator:
            return ErrorCode::kNotEnoughReplicas;
        default:
            return code;
    }
}

coordinators::Joins::Key join_key(const ProducePart& part, const ProduceWork& work) {
    return {.topic = part.topic_id,
            .partition = PartitionId(part.partition),
            .producer = part.producer.id.value < 0 ? work.connection_id : part.producer.id};
}

/// Whether the partition's index of record keys must be loaded before a conditional write can be
/// checked.
bool lacks_keys(const ProducePart& part, const partition::Partition& partition) {
    return part.is_conditional() && !partition.knows_keys();
}

/// Whether the encryption keys are not available yet.
bool lacks_value_keys(node::Core& owner, const ProducePart& part,
                      const partition::Partition& partition) {
    return part.topic->config.encrypts_values && !knows_value_keys(owner, partition);
}

bool needs_pool_to_seal(const node::Core& owner, const ProducePart& part,
                        const partition::Partition& partition) {
    return part.topic->config.encrypts_values && !part.may_seal_on_loop &&
           !has_current_keys(owner, partition, part.sealed);
}

/// Whether the batch must wait before its append. It also waits if an earlier batch of the same
/// producer is waiting.
bool has_to_wait(node::Core& owner, const ProducePart& part, const ProduceWork& work,
                 const partition::Partition& partition) {
    if (part.stage != BatchStage::kAppend) return true;
    const bool has_line =
        owner.part<coordinators::Transactions>().joins().has_line(join_key(part, work));
    return has_line || lacks_keys(part, partition) || lacks_value_keys(owner, part, partition) ||
           needs_pool_to_seal(owner, part, partition) || has_to_join(part, partition);
}

/// Loads the partition's index of record keys. Returns false if the batch is rejected.
port::Task<bool> learn_keys(node::Core* owner, ProducePart* part, const ProduceWork* work,
                            partition::Partition* partition) {
    const Duration patience = work->reply == nullptr ? kInnerPatience : kKeysPatience;
    const auto learned = co_await partition->learn_keys(owner->ports.clock.now() + patience);
    if (learned) co_return true;
    if (learned.error() == partition::Error::kTimedOut) {
        // Clients retry after NOT_ENOUGH_REPLICAS without looking for another leader.
        reject_produce(*part->answer, ErrorCode::kNotEnoughReplicas,
                       "The partition's keys are still loading for its first conditional record.");
    } else {
        reject_produce(*part->answer, node::error_code_of(learned.error()));
    }
    co_return false;
}

/// Verifies or adds the partition in the transaction. Returns false if the batch is rejected.
port::Task<bool> join(node::Core* owner, ProducePart* part, const ProduceWork* work) {
    const ErrorCode code = co_await coordinators::join_transaction(
        owner, {.transactional_id = work->transactional_id,
                .producer = part->producer,
                .topic = {part->topic->topic->name, part->topic_id},
                .partition = PartitionId(part->partition),
                .may_add = work->version >= kFirstProduceVersionThatAdds});
    if (code != ErrorCode::kNone) reject_produce(*part->answer, join_error(code, work->version));
    co_return code == ErrorCode::kNone;
}

/// Waits for all prerequisites of a validated batch's append. Returns false if the batch is
/// rejected.
port::Task<bool> get_ready(node::Core* owner, ProducePart* part, const ProduceWork* work,
                           partition::PartitionPtr partition) {
    // The keyring can change during any of these waits. The batch is then encrypted again.
    do {
        if (lacks_keys(*part, *partition) &&
            !co_await learn_keys(owner, part, work, partition.get()))
            co_return false;
        if (lacks_value_keys(*owner, *part, *partition) &&
            !co_await learn_value_keys(owner, partition)) {
            // Clients retry after this error without looking for another leader.
            reject_produce(
                *part->answer, ErrorCode::kNotEnoughReplicas,
                "A majority of nodes has not yet agreed on the topic's encryption keys.");
            co_return false;
        }
        if (needs_pool_to_seal(*owner, *part, *partition) &&
            !co_await encrypt_in_pool(owner, part, work, partition.get()))
            co_return false;
        // Yield if necessary, because many batches can become ready at once and would stall the
        // event loop.
        co_await port::await_short_turn(&owner->ports);
        // This step is last, because the transaction may end during any other wait.
        if (has_to_join(*part, *partition) && !co_await join(owner, part, work)) co_return false;
    } while (needs_pool_to_seal(*owner, *part, *partition));
    co_return true;
}

/// Call it for a batch that has waited behind another of its producer. A partition accepts any
/// sequence number from an unknown producer, so the batch would overtake a rejected one that the
/// client retries. Returns false if the batch is rejected.
bool follows_predecessor(ProducePart& part, const partition::Partition& partition) {
    if (part.producer.id.value < 0 || partition.knows_producer(part.producer.id) ||
        record::read_batch_header(part.batch.view())->base_sequence <= 0)
        return true;
    // Clients retry after NOT_ENOUGH_REPLICAS without looking for another leader.
    reject_produce(*part.answer, ErrorCode::kNotEnoughReplicas,
                   "An earlier batch of this producer was not written.");
    return false;
}

/// Joins the producer's queue before it first suspends, so that the producer's batches stay in
/// order.
port::Task<void> wait_and_write(node::Core* owner, ProducePart* part, const ProduceWork* work,
                                partition::PartitionPtr partition) {
    {
        coordinators::Joins& joins = owner->part<coordinators::Transactions>().joins();
        const bool has_predecessor = joins.has_line(join_key(*part, *work));
        coordinators::Joins::Place place(joins, join_key(*part, *work));
        co_await place.turn();
        co_await port::yield_if_due(owner->ports);
        if (part->stage != BatchStage::kAppend) {
            co_await prepare_in_pool(owner, part, work, partition.get());
        }
        // During shutdown, an earlier batch of this producer may have been left unfinished.
        bool is_ready = part->stage == BatchStage::kAppend && !owner->stopping.is_raised();
        if (!is_ready && part->stage != BatchStage::kRejected) {
            reject_produce(*part->answer, ErrorCode::kNotLeaderOrFollower);
        }
        if (is_ready) is_ready = co_await get_ready(owner, part, work, partition);
        if (is_ready && has_predecessor) is_ready = follows_predecessor(*part, *partition);
        if (is_ready) {
            write_part(*owner, *part, std::move(partition), owner->shard.wall_now());
        } else {
            ++owner->metrics.produce_errors;
            owner->metrics.rule_violations += part->rule_violations;
        }
    }
    part->waiting->is_done = true;
    part->waiting->done.notify_all();
}

void check_and_write(node::Core& owner, ProducePart& part, const ProduceWork& work, Timestamp now,
                     std::size_t& budget) {
    ProduceResult& answer = *part.answer;
    partition::PartitionPtr partition =
        owner.shard.find(part.topic_id, PartitionId(part.partition));
    if (partition == nullptr) return reject_produce(answer, owner.missing_error(part.topic_id));
    part.leader = hint_of(owner, *partition);
    if (!partition->leadership().accepts_appends) {
        return reject_produce(answer, ErrorCode::kNotLeaderOrFollower);
    }
    if (part.topic->descriptor().holds_leases) {
        return reject_produce(
            answer, ErrorCode::kPolicyViolation,
            "A lease table is read-only. Use the lease functions or `dlog lease`.");
    }
    if (lacks_site_lease(owner, part)) {
        return reject_produce(answer, ErrorCode::kNotEnoughReplicas,
                              std::string(node::kNoSiteLeaseText));
    }
    // The node's own clock may be days off, and must neither judge nor set timestamps.
    if (owner.shard.hybrid_clock().physical() == HybridTime{}) {
        return reject_produce(answer, ErrorCode::kNotLeaderOrFollower,
                              "The node has not learned the cluster's time yet.");
    }
    const auto replicas_min = static_cast<std::size_t>(part.topic->config.min_insync_replicas);
    if (work.acks == kAcksAll && partition->live_replicas() < replicas_min) {
        return reject_produce(answer, ErrorCode::kNotEnoughReplicas);
    }
    if (partition->log_end_offset() <
        part.topic->topic->catalog.current.start_offset(part.partition)) {
        // See control/reclaimer.h.
        return reject_produce(answer, ErrorCode::kNotEnoughReplicas,
                              "The partition has lost records, and waits for the controller.");
    }
    if (lacks_proofs(owner, part.topic->config))
        return reject_produce(answer, ErrorCode::kPolicyViolation, metadata::kLacksProofs);
    if (owner.part<node::Tiering>().awaits_list(*partition)) {
        return reject_produce(answer, ErrorCode::kNotEnoughReplicas,
                              "The partition has lost records, and waits for tiered storage.");
    }
    // This check precedes validation, whose errors would hide the cause. `write_part` repeats it.
    if (part.definition.is_checked()) {
        if (!meets_definition(owner, part, *partition)) return;
        select_rules(owner, part, work);
    }
    prepare_on_loop(owner, part, work, *partition, now, budget);
    if (part.stage == BatchStage::kRejected) {
        ++owner.metrics.produce_errors;
        owner.metrics.rule_violations += part.rule_violations;
        return;
    }
    if (part.stage == BatchStage::kAppend && part.topic->config.encrypts_values) {
        const std::size_t cost =
            sealing_cost(*record::read_batch_header(part.batch.view()), part.records_bytes);
        part.may_seal_on_loop = cost <= budget;
        if (part.may_seal_on_loop) budget -= cost;
    }
    if (!has_to_wait(owner, part, work, *partition))
        return write_part(owner, part, std::move(partition), now);
    part.waiting = std::make_unique<Waiting>();
    owner.ports.spawn.spawn(wait_and_write(&owner, &part, &work, std::move(partition)));
}

/// Runs on the core that owns the partitions, and never suspends.
void append_parts(node::Core& owner, std::span<ProducePart> parts, const ProduceWork& work) {
    const Timestamp now = owner.shard.wall_now();
    std::size_t budget = kLoopBudgetBytes;
    for (ProducePart& part : parts) {
        if (part.watch != nullptr) part.watch->begin(owner.ports.clock);
        check_and_write(owner, part, work, now, budget);
        if (part.watch == nullptr) continue;
        // Do not read the error code of a waiting batch, because a compute pool thread may be
        // writing it.
        part.watch->tried(part.is_waiting() ? ErrorCode::kNone : part.answer->error_code);
    }
}

/// Waits on the owning core until the appends of `parts` satisfy the requested acks: stored on this
/// replica, or committed on as many replicas as the topic requires.
port::Task<void> await_safe(node::Core* owner, std::span<ProducePart> parts,
                            const ProduceWork* work) {
    for (ProducePart& part : parts) {
        if (part.waiting != nullptr) {
            while (!part.waiting->is_done) co_await part.waiting->done.wait();
        }
        if (part.appended_to == nullptr) continue;
        if (!part.unmet.empty()) co_await report_conflicts(owner, &part, work);
        const auto safe = work->acks == kAcksAll
                              ? co_await part.appended_to->committed(part.admitted, work->deadline)
                              : co_await part.appended_to->stored(part.admitted);
        if (!safe) {
            part.leader = {};  // the leader hint may be stale by now
            reject_append(*part.answer, safe.error());
        } else if (!part.unmet.empty() && !part.appended_to->may_serve_reads()) {
            // Without a lease this node may have lost the partition to a leader whose log differs.
            reject_produce(*part.answer, ErrorCode::kNotLeaderOrFollower);
        } else if (part.unmet.empty() && lacks_site_lease(*owner, part)) {
            reject_produce(*part.answer, ErrorCode::kNotEnoughReplicasAfterAppend,
                           std::string(node::kNoSiteLeaseText));
        }
        if (part.watch != nullptr) part.watch->end(part.answer->error_code);
        part.appended_to.reset();
    }
}

/// Hops to the core that owns `parts`, appends, waits for the acks, and hops back. The hop starts
/// before the connection reads another request, so its appends reach a partition in order.
port::Task<void> produce_elsewhere(node::Core* home, node::Core* owner, ProduceWork* work,
                                   std::span<ProducePart> parts) {
    co_await port::hop(home->ports.spawn, owner->id());
    append_parts(*owner, parts, *work);
    if (std::ranges::any_of(parts, &ProducePart::is_waiting)) {
        co_await port::hop(owner->ports.spawn, home->id());
        work->reply->charge_memory();
        co_await port::hop(home->ports.spawn, owner->id());
    }
    co_await await_safe(owner, parts, work);
    co_await port::hop(owner->ports.spawn, home->id());
    --work->cores_left;
    work->core_done.notify_all();
}

bool accepts_writer(const node::TopicView& topic, std::string_view transactional_id) {
    const metadata::ConfigMap& configs = topic.topic->configs;
    const auto writer = configs.find(metadata::kMirrorWriterSetting);
    return writer == configs.end() || writer->second.empty() || writer->second == transactional_id;
}

/// Returns false if the topic has hash ranges, and the producer has not declared that it routes by
/// them. `Request::client_id` lacks the prefix, so this reads the frame's header again.
bool meets_routing(const Request& request, const node::TopicView& topic, ProduceResult& answer) {
    if (topic.ranges == nullptr) return true;
    protocol::Reader reader(request.frame.bytes.view());
    const auto header = protocol::decode_request_header(reader);
    if (header && header->client_id.value_or("").starts_with(protocol::kRangeClientPrefix))
        return true;
    constexpr const char* kReason =
        "The topic has partitioning=range, and this producer would fail at its first split. Write "
        "with one of DLog's clients, or create a topic with fixed partitions: `dlog topic create "
        "NAME --partitions auto`.";
    // kcat and confluent-kafka do not show the message, and with acks=0 no client gets it.
    request.core->ports.log.warn("rejected a producer that does not route by range",
                                 {{"topic", topic.topic->name},
                                  {"peer", request.peer},
                                  {"client", request.client_id.substr(0, 100)},
                                  {"reason", kReason}});
    reject_produce(answer, ErrorCode::kInvalidRecord, kReason);
    return false;
}

/// A rewind skips validation. It needs alter-configs, which also allows disabling validation.
bool is_rewind(const Request& request, const ProduceWork& work, const node::TopicView& topic) {
    return work.transactional_id.starts_with(schema::kRewindIdPrefix) &&
           topic.descriptor().is_table() && topic.config.cleanup_compact &&
           may(request, access::Operation::kAlterConfigs, access::ResourceType::kTopic,
               topic.topic->name);
}

/// Resolves the partition and adds its batch to `work`, or sets its error immediately.
void add_part(ProduceWork& work, const NamedTopic& named, Request& request,
              const ProduceRequest::PartitionProduceData& data, ProduceResult& answer) {
    const protocol::Records& records = data.records;
    const ErrorCode error = named.error_of(answer.index);
    if (error != ErrorCode::kNone) return reject_produce(answer, error);
    const node::TopicView* const topic = named.topic;
    if (is_protected(*topic, work.may_write_internal)) {
        return reject_produce(answer, ErrorCode::kInvalidTopicException,
                              std::string(kInternalTopicText));
    }
    if (!work.may_write_live && is_live(*topic)) {
        return reject_produce(answer, ErrorCode::kInvalidTopicException,
                              std::string(kLiveTopicText));
    }
    if (topic->descriptor().external || !topic->descriptor().object.empty()) {
        return reject_produce(answer, ErrorCode::kInvalidTopicException,
                              "The topic is external or a SQL object, and has no records.");
    }
    if (!accepts_writer(*topic, work.transactional_id)) {
        return reject_produce(answer, ErrorCode::kPolicyViolation,
                              "The topic is read-only until dlog topic repartition has taken over "
                              "and removed its mirror.writer.");
    }
    if (!meets_routing(request, *topic, answer)) return;
    if (work.acks != kAcksAll && work.acks != kAcksLeader && work.acks != kAcksNone) {
        return reject_produce(answer, ErrorCode::kInvalidRequiredAcks);
    }
    if (records.size() == 0) {
        return reject_produce(
            answer, ErrorCode::kInvalidRecord,
            "A Produce request must have exactly one record batch per partition.");
    }
    // Limits duplicate partitions in a request. Kafka's own clients name each partition only once.
    constexpr std::size_t kRepetitionsMax = 1024;
    if (work.parts.size() >= work.view->state().partition_count() + kRepetitionsMax) {
        return reject_produce(answer, ErrorCode::kInvalidRequest,
                              "The request repeats its partitions too often.");
    }
    ProducePart part;
    part.topic_id = topic->topic->id;
    part.topic = topic;
    part.partition = answer.index;
    if (work.caller->is_owner) part.definition = {data.definition_version, data.change_id};
    part.is_rewind = is_rewind(request, work, *topic);
    part.batch = request.frame.bytes.slice_of(records.view());
    if (work.capability != nullptr && work.capability->limits_records())
        isolate_producer(*work.capability, part.batch);
    part.answer = &answer;
    part.order = static_cast<std::uint32_t>(work.parts.size());
    work.parts.push_back(std::move(part));
}

void plan_produce(ProduceWork& work, ProduceRequest& body, Request& request,
                  ProduceResponse& response) {
    const bool is_by_id = request.version >= 13;
    // The parts point into these vectors, so each gets its final size before any pointer is taken.
    response.responses.resize(body.topic_data.size());
    for (std::size_t i = 0; i < body.topic_data.size(); ++i) {
        ProduceRequest::TopicProduceData& asked = body.topic_data[i];
        ProduceResponse::TopicProduceResponse& answers = response.responses[i];
        const NamedTopic named = is_by_id ? find_topic(request, *work.view, asked.topic_id)
                                          : find_topic(request, *work.view, asked.name);
        answers.partition_responses.resize(asked.partition_data.size());
        for (std::size_t k = 0; k < asked.partition_data.size(); ++k) {
            ProduceResult& answer = answers.partition_responses[k];
            answer.index = asked.partition_data[k].index;
            add_part(work, named, request, asked.partition_data[k], answer);
        }
        answers.name = std::move(asked.name);
        answers.topic_id = asked.topic_id;
    }
    const auto owner_then_order = [](const ProducePart& part) {
        return std::pair(part.topic->owner(part.partition), part.order);
    };
    if (work.parts.size() > 1) std::ranges::sort(work.parts, {}, owner_then_order);
}

/// Traces the first batches of the request, if the request is traced.
void watch_parts(const Request& request, ProduceWork& work) {
    if (work.parts.empty()) return;
    follow_first_record(request, work.parts.front().batch.view());
    RequestTrace* const trace = request.trace->get();
    if (trace == nullptr) return;
    trace->appends.resize(std::min(work.parts.size(), AppendWatch::kWatchedMax));
    for (std::size_t i = 0; i < trace->appends.size(); ++i) {
        ProducePart& part = work.parts[i];
        const std::size_t replicas = part.topic->partition(part.partition).replicas.size();
        trace->appends[i] = {.topic = part.topic->topic->name,
                             .partition = part.partition,
                             .size_bytes = part.batch.size(),
                             .replicas = work.acks == kAcksAll && replicas > 1 ? replicas : 0};
        part.watch = std::make_unique<AppendWatch>(trace->appends[i]);
    }
}

/// Starts the appends on every core involved. Returns the parts that this core owns.
std::span<ProducePart> start_parts(node::Core& home, ProduceWork& work, Affinity& affinity) {
    const std::span<ProducePart> all = work.parts;
    std::span<ProducePart> own;
    for (std::size_t begin = 0; begin < all.size();) {
        const CoreId owner = all[begin].topic->owner(all[begin].partition);
        std::size_t end = begin + 1;
        while (end < all.size() && all[end].topic->owner(all[end].partition) == owner) ++end;
        const std::span<ProducePart> share = all.subspan(begin, end - begin);
        begin = end;
        affinity.visited(owner, static_cast<std::uint32_t>(share.size()));
        if (owner == home.id()) {
            append_parts(home, share, work);
            own = share;
            continue;
        }
        ++work.cores_left;
        home.ports.spawn.spawn(produce_elsewhere(&home, &home.other(owner), &work, share));
    }
    return own;
}

/// With acks=0 there is no response, so on an error the connection is closed, as in Kafka.
Response answer_without_acks(const ProduceResponse& response) {
    for (const auto& topic : response.responses) {
        for (const ProduceResult& answer : topic.partition_responses) {
            if (answer.error_code == ErrorCode::kNone) continue;
            return broken_request("a Produce request with acks=0 was rejected: " +
                                  std::string(protocol::error_code_name(answer.error_code)) +
                                  " for " + topic.name + "-" + std::to_string(answer.index));
        }
    }
    return {};
}

/// Returns null if the batch must be sent as a regular request, to be rejected or throttled there.
const node::TopicView* find_inner_topic(const node::Core& home,
                                        const node::InternalAppend& wanted) {
    if (home.view == nullptr) return nullptr;
    const node::TopicView* const topic = home.view->find(wanted.topic);
    if (topic == nullptr || topic->is_internal || !topic->has(wanted.partition)) return nullptr;
    if (!accepts_writer(*topic, wanted.transactional_id)) return nullptr;
    const bool is_free = node::may_use_topic(home.view->state(), home.config.access, wanted.caller,
                                             access::Operation::kWrite, topic->topic->name) &&
                         !has_produce_quota(home, wanted.caller, wanted.client_id);
    return is_free ? topic : nullptr;
}

/// Runs on the partition's core.
port::Task<node::InternalAppended> append_inner(node::Core* owner, ProducePart* part,
                                                const ProduceWork* work) {
    const ProduceResult& answer = *part->answer;
    append_parts(*owner, std::span(part, 1), *work);
    while (part->is_waiting()) co_await part->waiting->done.wait();
    const partition::PartitionPtr written = part->unmet.empty() ? part->appended_to : nullptr;
    co_await await_safe(owner, std::span(part, 1), work);
    if (answer.error_code != ErrorCode::kNone) {
        co_return node::InternalAppended{.error = answer.error_code,
                                         .message = answer.error_message.value_or(""),
                                         .may_be_written = written != nullptr};
    }
    const partition::Admitted& admitted = part->admitted;
    DLOG_ASSERT(written != nullptr && admitted.base_offset != kNoOffset);
    // An earlier leader may have written the original of a duplicate.
    co_return node::InternalAppended{.first = admitted.base_offset,
                                     .epoch = written->epoch_of(admitted.base_offset),
                                     .time = admitted.time,
                                     .log_append_time = admitted.log_append_time};
}

}  // namespace

port::Task<node::InternalAppended> produce_inner(node::Core* home, node::InternalAppend* wanted) {
    if (home->stopping.is_raised()) {
        co_return node::InternalAppended{.error = ErrorCode::kNotLeaderOrFollower};
    }
    const port::Gate::Hold hold = home->work.enter();
    node::Core& owner = home->other(replicas::owner_of(
        wanted->topic, PartitionId(wanted->partition), home->ports.spawn.core_count()));
    ProduceResult answer;
    ProducePart part;
    part.topic = find_inner_topic(*home, *wanted);
    part.topic_id = wanted->topic;
    part.partition = wanted->partition;
    part.definition = wanted->definition;
    part.batch = std::move(wanted->batch);
    part.answer = &answer;
    ProduceWork work;
    work.view = home->view;
    work.caller = &wanted->caller;
    work.acks = kAcksAll;
    work.version = kFirstProduceVersionThatAdds;
    work.transactional_id = wanted->transactional_id;
    work.may_use_transactional_id = wanted->caller.is_owner;
    work.deadline = home->ports.clock.now() + kInnerPatience;
    work.queue_deadline = home->ports.clock.now() + kQueuePatienceMin;
    co_await port::hop(home->ports.spawn, owner.id());
    owner.shard.hybrid_clock().observe(wanted->above);
    node::InternalAppended appended{.is_declined = true};
    if (part.topic != nullptr) appended = co_await append_inner(&owner, &part, &work);
    // Yield even on the same core: the partition resumed this coroutine, and the caller may run for
    // a long time.
    if (&owner == home) co_await port::yield(home->ports.spawn);
    co_await port::hop(owner.ports.spawn, home->id());
    co_return appended;
}

port::Task<void> handle_produce(Request request, ReplyTo reply) {
    node::Core& core = *request.core;
    auto body = decode_request<ProduceRequest>(request);
    if (!body) {
        reply.send(undecodable(request, body.error()));
        co_return;
    }
    ProduceWork work;
    work.view = core.view;
    work.caller = request.caller;
    work.capability = capability_of(request);
    work.reply = &reply;
    work.frame_bytes = request.frame.bytes.size();
    work.connection_id.value -=
        static_cast<std::int64_t>(std::hash<std::string_view>()(request.peer) >> 2U);
    work.version = request.version;
    work.acks = body->acks;
    if (body->transactional_id) {
        work.transactional_id = std::move(*body->transactional_id);
        work.may_use_transactional_id = may_use_transactional_id(request, work.transactional_id);
    }
    work.may_write_internal = may_change_internal_topics(request);
    work.may_write_live = request.caller->is_owner;
    // As in Kafka, the timeout applies only to acks=all; acks=1 waits as long as the disk takes.
    if (work.acks == kAcksAll) {
        work.deadline = core.ports.clock.now() + milliseconds(std::max(0, body->timeout_ms));
    }
    work.queue_deadline =
        core.ports.clock.now() + std::max(milliseconds(body->timeout_ms), kQueuePatienceMin);
    ProduceResponse response;
    plan_produce(work, *body, request, response);
    if (request.trace != nullptr) watch_parts(request, work);
    const std::span<ProducePart> own = start_parts(core, work, *request.affinity);
    const Instant arrived = request.frame.arrived;
    if (std::ranges::any_of(own, &ProducePart::is_waiting)) reply.charge_memory();
    // Release the frame. From here on only the batches keep its block alive.
    request.frame = {};
    co_await await_safe(&core, own, &work);
    while (work.cores_left > 0) co_await work.core_done.wait();
    for (const ProducePart& part : work.parts) {
        request.quota->busy = request.quota->busy + part.offloaded;
    }
    if (request.version >= kFirstProduceVersionWithLeaderHint) {
        for (const ProducePart& part : work.parts) {
            if (!is_about_leader(part.answer->error_code)) continue;
            add_leader_hint(request, *work.view, part.leader, part.answer->current_leader,
                            &response.node_endpoints);
        }
    }
    if (request.trace != nullptr) note_outcome(request, response, arrived, work.frame_bytes);
    reply.send(work.acks == kAcksNone ? answer_without_acks(response) : respond(request, response));
}

}  // namespace dlog::kafka

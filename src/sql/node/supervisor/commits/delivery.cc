#include "supervisor/commits/delivery.h"

#include <algorithm>
#include <cstddef>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include "base/assert.h"
#include "base/result.h"
#include "client/partition_text.h"
#include "client/producer/producer.h"
#include "contract/log.h"
#include "control/batch_calls.h"
#include "protocol/messages/produce.h"
#include "snapshots/cuts.h"
#include "supervisor/commits/compression.h"
#include "supervisor/errors.h"
#include "supervisor/requests/topic_identity.h"

namespace dlog::supervisor {

using protocol::ErrorCode;

namespace {

/// The minimum time for a Produce request, even if its sender is about to give up.
constexpr Duration kProduceTimeoutMin = seconds(1);

client::Error no_leader(const std::string& topic, std::int32_t partition) {
    return client::broker_error(ErrorCode::kLeaderNotAvailable,
                                client::partition_text(topic, partition));
}

/// One attempt to write one batch to each of several partitions.
class DeliveryRound {
  public:
    DeliveryRound(CommitContext& context, ObservedTimes& observed,
                  const std::string& transactional_id, Instant give_up)
        : context_(context),
          observed_(observed),
          above_(observed.latest()),
          transactional_id_(transactional_id),
          give_up_(give_up) {}

    port::Task<void> run(std::vector<CommitBatch*> batches) {
        node::Core& core = context_.core();
        BatchesByNode remote;
        for (CommitBatch* const batch : batches) {
            const lockmanager::Leader leader = co_await context_.leader_of(batch->destination);
            batch->error.reset();
            if (!leader.node) {
                batch->error = no_leader(batch->span.topic_name, batch->destination.partition);
            } else if (leader.node == core.config.node_id) {
                core.ports.spawn.spawn(append_here(batch));
            } else {
                remote[*leader.node].push_back(batch);
            }
        }
        for (auto& [node, some] : remote) {
            core.ports.spawn.spawn(append_there(node, std::move(some)));
        }
        while (tasks_.held() > 0) co_await tasks_.left().wait();
        for (auto& [node, some] : declined_) core.ports.spawn.spawn(produce(node, std::move(some)));
        while (tasks_.held() > 0) co_await tasks_.left().wait();
    }

    /// Returns the failure that ends the delivery, if the error of `batch` is one.
    std::optional<CommitFailure> final_failure(const CommitBatch& batch) const {
        const client::Error& error = *batch.error;
        const bool is_transactional = !transactional_id_.empty();
        const bool is_unknown = batch.may_be_written && !is_transactional;
        if (context_.core().view->find(batch.destination.topic) == nullptr) {
            return CommitFailure{contract::outdated_definition(batch.span.topic_name)};
        }
        if (error.code == node::kOutdatedDefinition && !is_unknown) {
            return CommitFailure{contract::outdated_definition(batch.span.topic_name)};
        }
        if (is_transactional && is_fenced(error)) {
            return CommitFailure{.error = engine_error(error), .is_retriable = true};
        }
        const bool is_passing =
            error.is_retriable() || error.code == ErrorCode::kConcurrentTransactions;
        if (is_passing && !is_stuck_on_full_disk(batch)) return std::nullopt;
        return CommitFailure{context_.error_of(error, is_unknown)};
    }

  private:
    using BatchesByNode = std::map<NodeId, std::vector<CommitBatch*>>;

    /// Returns true if a retry is pointless: only a partition with one replica cannot fail over.
    bool is_stuck_on_full_disk(const CommitBatch& batch) const {
        const node::TopicView* const topic = context_.core().view->find(batch.destination.topic);
        return client::is_disk_full(*batch.error) && topic != nullptr &&
               topic->partition(batch.destination.partition).holders().size() == 1;
    }

    void fail(CommitBatch& batch, client::Error error, bool may_be_written) {
        batch.error = std::move(error);
        if (may_be_written && !is_stuck_on_full_disk(batch)) batch.may_be_written = true;
    }

    static void succeed(CommitBatch& batch, Offset first, Timestamp log_append_time) {
        batch.error.reset();
        batch.span.first = first;
        batch.span.end = first + batch.span.record_count;
        batch.span.log_append_time = log_append_time;
    }

    node::InternalAppend internal_append(const CommitBatch& batch, Buffer bytes) const {
        return {.caller = context_.caller(),
                .client_id = kClientId,
                .topic = batch.destination.topic,
                .partition = batch.destination.partition,
                .batch = std::move(bytes),
                .transactional_id = transactional_id_,
                .above = above_,
                .definition = batch.definition};
    }

    port::Task<void> append_here(CommitBatch* batch) {
        const port::Gate::Hold hold = tasks_.enter();
        const node::Core& core = context_.core();
        node::InternalAppend wanted = internal_append(*batch, Buffer::copy_of(batch->bytes.view()));
        node::InternalAppended appended = co_await context_.access().append(core.id(), &wanted);
        take(*batch, core.config.node_id, std::move(appended));
    }

    port::Task<void> append_there(NodeId node, std::vector<CommitBatch*> batches) {
        const port::Gate::Hold hold = tasks_.enter();
        std::vector<node::InternalAppend> wanted;
        for (const CommitBatch* const batch : batches) {
            wanted.push_back(internal_append(*batch, batch->bytes));
        }
        auto appended = co_await control::append_on_node(&context_.core(), node, wanted);
        for (std::size_t i = 0; i < batches.size(); ++i) {
            take(*batches[i], node, std::move(appended[i]));
        }
    }

    void take(CommitBatch& batch, NodeId leader, node::InternalAppended appended) {
        if (appended.is_declined) return declined_[leader].push_back(&batch);
        if (appended.error != ErrorCode::kNone) {
            return fail(batch, client::broker_error(appended.error, std::move(appended.message)),
                        appended.may_be_written);
        }
        succeed(batch, appended.first, appended.log_append_time);
        batch.span.epoch = appended.epoch;
        batch.span.time = appended.time;
        observed_.observe(context_.core().id(), appended.time);
    }

    port::Task<void> produce(NodeId node, std::vector<CommitBatch*> batches) {
        const port::Gate::Hold hold = tasks_.enter();
        const auto connection = co_await context_.connect(node);
        if (!connection) {
            for (CommitBatch* const batch : batches) fail(*batch, connection.error(), false);
            co_return;
        }
        const Instant now = context_.now();
        const Instant deadline =
            std::clamp(give_up_, now + kProduceTimeoutMin, now + kCommitStepTimeout);
        client::CallOptions options{.deadline = deadline + kProduceTimeoutMin};
        protocol::ProduceRequest request;
        if (!transactional_id_.empty()) request.transactional_id = transactional_id_;
        request.acks = static_cast<std::int16_t>(client::Acks::kAll);
        request.timeout_ms = client::wire_ms(deadline - now);
        for (const CommitBatch* const batch : batches) {
            auto& topic = request.topic_data.emplace_back();
            topic.name = batch->span.topic_name;
            topic.topic_id = batch->destination.topic;
            const auto token = static_cast<std::uint32_t>(options.externals.size());
            topic.partition_data.push_back(
                {.index = batch->destination.partition,
                 .records = protocol::Records::external(batch->bytes.size(), token),
                 .definition_version = batch->definition.version,
                 .change_id = batch->definition.change});
            options.externals.push_back(batch->bytes);
        }
        const auto response = co_await (*connection)->call(std::move(request), std::move(options));
        for (std::size_t i = 0; i < batches.size(); ++i) {
            if (response) {
                settle(*batches[i], response->message, i);
            } else {
                fail(*batches[i], response.error(), true);
            }
        }
    }

    /// A DLog node responds in the order of the request.
    void settle(CommitBatch& batch, const protocol::ProduceResponse& response, std::size_t index) {
        if (index >= response.responses.size() ||
            response.responses[index].partition_responses.size() != 1) {
            return fail(batch, {.kind = client::ErrorKind::kBadResponse, .detail = "Produce"},
                        true);
        }
        const auto& result = response.responses[index].partition_responses.front();
        if (result.error_code == ErrorCode::kNone) {
            return succeed(batch, Offset(result.base_offset), Timestamp{result.log_append_time_ms});
        }
        auto error = client::broker_error(result.error_code, result.error_message.value_or(""));
        const bool may_be_written = client::leaves_unknown(error);
        fail(batch, std::move(error), may_be_written);
    }

    CommitContext& context_;
    ObservedTimes& observed_;
    const HybridTime above_;
    const std::string& transactional_id_;
    const Instant give_up_;
    /// The batches that need a Produce request, as when a quota applies. Their leaders have raised
    /// their clocks to `above_` nevertheless.
    BatchesByNode declined_;
    port::Gate tasks_;
};

/// Returns the first unwritten batch of each partition.
std::vector<CommitBatch*> next_batches(const std::vector<CommitBatch*>& batches) {
    std::vector<CommitBatch*> next;
    std::set<Destination> partitions;
    for (CommitBatch* const batch : batches) {
        if (!batch->is_written() && partitions.insert(batch->destination).second) {
            next.push_back(batch);
        }
    }
    return next;
}

}  // namespace

port::Task<contract::Result<void>> await_leaders(CommitContext* context,
                                                 const RoutedRecords* records) {
    Backoff backoff;
    for (auto next = records->shares.begin(); next != records->shares.end();) {
        const auto& [destination, share] = *next++;
        if ((co_await context->leader_of(destination)).node) continue;
        if (context->core().view->find(destination.topic) == nullptr) {
            co_return std::unexpected(contract::outdated_definition(share.topic_name));
        }
        if (!co_await context->pause(&backoff, false)) {
            co_return std::unexpected(
                context->error_of(no_leader(share.topic_name, destination.partition), false));
        }
        next = records->shares.begin();
    }
    co_return {};
}

port::Task<CommitAttempt> deliver_batches(CommitContext* context, ObservedTimes* observed,
                                          std::vector<CommitBatch*> batches,
                                          std::string transactional_id, Instant give_up) {
    DLOG_ASSERT(!transactional_id.empty() || (batches.size() == 1 && give_up == kNever));
    co_await compress_batches(&context->core(), batches);
    for (Backoff backoff;;) {
        const std::vector<CommitBatch*> next = next_batches(batches);
        if (next.empty()) co_return {};
        DeliveryRound round(*context, *observed, transactional_id, give_up);
        co_await round.run(next);
        const CommitBatch* failed = nullptr;
        for (const CommitBatch* const batch : next) {
            if (batch->is_written()) continue;
            failed = batch;
            if (auto failure = round.final_failure(*batch)) co_return std::unexpected(*failure);
        }
        if (failed == nullptr) continue;
        // An abort removes the doubt about a transaction's batches.
        const bool is_unknown = failed->may_be_written && transactional_id.empty();
        const bool is_late = context->now() >= give_up;
        if (is_late || !co_await context->pause(&backoff, is_unknown)) {
            co_return std::unexpected(CommitFailure{
                .error = context->error_of(*failed->error, is_unknown), .is_retriable = is_late});
        }
    }
}

port::Task<void> observe_snapshot(CommitContext* context, ObservedTimes* observed) {
    node::Core& core = context->core();
    // Without partitions, this cannot fail.
    const auto found = co_await snapshots::find_cuts(&core, {.partitions = {}, .deadline = kNever});
    if (found) observed->observe(core.id(), found->snapshot.time);
}

}  // namespace dlog::supervisor

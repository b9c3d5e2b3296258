#include "mirror/fence.h"

#include <cstddef>
#include <cstdint>
#include <set>
#include <utility>

#include "base/result.h"
#include "client/admin/admin.h"
#include "client/admin/transaction_admin.h"
#include "client/copies.h"
#include "port/clock.h"
#include "transfer/results.h"

namespace dlog::mirror {

namespace {

constexpr Duration kTimeToCommit = seconds(2);
constexpr Duration kPause = milliseconds(50);

/// Returns once all partition leaders have applied the fence and committed their logs.
port::Task<Result<void>> confirm(client::Cluster* cluster, const Fence* fence) {
    const Instant deadline = cluster->default_deadline();
    cluster->forget_topic(fence->topic);
    DLOG_CO_TRY_ASSIGN(const auto info, co_await cluster->shape_of(fence->topic, deadline));
    std::vector<client::CopyAppend> questions;
    for (std::size_t i = 0; i < info->partitions.size(); ++i) {
        questions.push_back({.topic = fence->topic,
                             .partition = static_cast<std::int32_t>(i),
                             .source = fence->origin.text()});
    }
    for (;;) {
        Result<void> outcome;
        for (auto& range : co_await client::append_copies(*cluster, questions, deadline)) {
            if (!range) outcome = unexpected(std::move(range).error());
        }
        if (outcome || outcome.error().code != protocol::ErrorCode::kPolicyViolation) {
            co_return outcome;
        }
        if (!co_await cluster->wait(kPause, deadline)) co_return outcome;
    }
}

port::Task<Result<void>> add_open_producers(client::Cluster* cluster, std::string topic,
                                            std::set<std::int64_t>* producers) {
    const auto open =
        co_await client::open_transactions(*cluster, topic, cluster->default_deadline());
    if (!open) cluster->forget_topic(topic);
    if (!open) co_return unexpected(open.error());
    for (const client::OpenTransaction& one : *open) producers->insert(one.producer_id);
    co_return Result<void>();
}

/// Returns the open transactions in the topics that a local coordinator will end. Mirrored
/// transactions have no coordinator here.
port::Task<Result<std::vector<client::TransactionSummary>>> unended_transactions(
    client::Cluster* cluster, const std::vector<Fence>* fences) {
    std::set<std::int64_t> producers;
    std::vector<port::Task<Result<void>>> tasks;
    for (const Fence& fence : *fences) {
        tasks.push_back(add_open_producers(cluster, fence.topic, &producers));
    }
    DLOG_CO_TRY(co_await try_together(cluster->ports().spawn, std::move(tasks)));
    if (producers.empty()) co_return std::vector<client::TransactionSummary>();
    client::TransactionFilter filter{.states = {"Ongoing", "PrepareCommit", "PrepareAbort"},
                                     .producer_ids = {producers.begin(), producers.end()}};
    co_return co_await client::list_transactions(*cluster, std::move(filter),
                                                 cluster->default_deadline());
}

port::Task<Result<void>> end_transactions(client::Cluster* cluster,
                                          const std::vector<Fence>* fences) {
    port::Clock& clock = cluster->ports().clock;
    const Instant abort_at = clock.now() + kTimeToCommit;
    const Instant deadline = abort_at + cluster->config().request_timeout;
    for (;;) {
        const auto unended = co_await unended_transactions(cluster, fences);
        if (unended && unended->empty()) co_return Result<void>();
        if (!unended && !unended.error().is_retriable()) co_return unexpected(unended.error());
        if (!co_await cluster->wait(kPause, deadline)) {
            if (!unended) co_return unexpected(unended.error());
            co_return transfer::refused("the transaction " + unended->front().id +
                                        " did not end in time");
        }
        if (!unended || clock.now() < abort_at) continue;
        for (const client::TransactionSummary& one : *unended) {
            if (one.state != "Ongoing") continue;
            const auto ended = co_await client::terminate_transaction(*cluster, one.id, deadline);
            if (!ended && !ended.error().is_retriable()) co_return ended;
        }
    }
}

port::Task<Result<void>> set_origin(client::Cluster* cluster, const Fence* fence) {
    std::vector<client::SettingChange> changes;
    changes.push_back({std::string(client::kMirrorSourceSetting), fence->origin.text()});
    co_return co_await client::alter_settings(*cluster, {.name = fence->topic}, std::move(changes),
                                              false, cluster->default_deadline());
}

using Step = port::Task<Result<void>> (*)(client::Cluster*, const Fence*);

port::Task<Result<void>> for_all(client::Cluster* cluster, const std::vector<Fence>* fences,
                                 Step step) {
    std::vector<port::Task<Result<void>>> tasks;
    for (const Fence& fence : *fences) tasks.push_back(step(cluster, &fence));
    return try_together(cluster->ports().spawn, std::move(tasks));
}

}  // namespace

port::Task<Result<void>> set_origins(client::Cluster& cluster, std::vector<Fence> fences) {
    co_return co_await for_all(&cluster, &fences, set_origin);
}

port::Task<Result<void>> fence_mirrors(client::Cluster& cluster, std::vector<Fence> fences) {
    DLOG_CO_TRY(co_await for_all(&cluster, &fences, set_origin));
    co_return co_await for_all(&cluster, &fences, confirm);
}

port::Task<Result<void>> fence_topics(client::Cluster& cluster, std::vector<Fence> fences) {
    DLOG_CO_TRY(co_await fence_mirrors(cluster, fences));
    DLOG_CO_TRY(co_await end_transactions(&cluster, &fences));
    // Confirm again, because a partition reports a transaction as ended before its marker is
    // committed.
    co_return co_await for_all(&cluster, &fences, confirm);
}

}  // namespace dlog::mirror

#include "supervisor/commits/stable_wait.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "client/admin/transaction_admin.h"
#include "client/ranges.h"
#include "supervisor/commits/transaction_names.h"

namespace dlog::supervisor {

namespace {

/// Most transactions end within this time, so they are not worth looking up.
constexpr Duration kShortTransactionWait = milliseconds(8);
/// A large INSERT or COPY keeps its transaction open in a topic without a primary key, so commits
/// to such a topic wait no longer than this for other SQL transactions.
constexpr Duration kUnkeyedWait = milliseconds(100);
constexpr Duration kStableRequestTimeout = seconds(1);

/// Returns the partition's last stable offset and open transactions, if its leader responds.
port::Task<std::optional<client::RangeResponse>> find_stable_range(
    CommitContext* context, const WrittenSpans::value_type* written) {
    const auto& [destination, span] = *written;
    const lockmanager::Leader leader = co_await context->leader_of(destination);
    if (!leader.node) co_return std::nullopt;
    const auto connection = co_await context->connect(*leader.node);
    if (!connection) co_return std::nullopt;
    protocol::ListRangesRequest request;
    auto& topic = request.topics.emplace_back();
    topic.name = span.topic_name;
    topic.partitions.push_back({.partition_index = destination.partition, .end = INT64_MAX});
    const Instant deadline = context->now() + kStableRequestTimeout;
    const auto response = co_await (*connection)->call(std::move(request), {.deadline = deadline});
    if (!response || response->message.topics.size() != 1) co_return std::nullopt;
    const auto& ranges = response->message.topics.front().partitions;
    if (ranges.size() != 1 || ranges.front().error_code != protocol::ErrorCode::kNone) {
        co_return std::nullopt;
    }
    co_return ranges.front();
}

/// Returns whether any of the open transactions may stay open indefinitely. SQL transactions do
/// not, because they write to tables only at COMMIT.
port::Task<bool> is_kept_open(CommitContext* context, const client::RangeResponse* range) {
    std::vector<std::int64_t> producers;
    for (const auto& open : range->unseen) producers.push_back(open.producer_id);
    if (producers.empty()) co_return false;
    const std::size_t count = producers.size();
    const auto known = co_await client::list_transactions(context->client().cluster(),
                                                          {.producer_ids = std::move(producers)},
                                                          context->now() + kStableRequestTimeout);
    if (!known) co_return false;
    const auto is_ending = [](const client::TransactionSummary& one) {
        return one.state != "Ongoing" || one.id.starts_with(TransactionNames::kPrefix);
    };
    // A transaction that is unknown to every coordinator stays open.
    co_return static_cast<std::size_t>(std::ranges::count_if(*known, is_ending)) < count;
}

}  // namespace

port::Task<void> await_stable(CommitContext* context, const WrittenSpans* written) {
    const Instant began = context->now();
    for (const auto& one : *written) {
        const auto& [destination, span] = one;
        const Instant deadline = began + (span.is_keyed ? kCommitStepTimeout : kUnkeyedWait);
        for (Duration backoff;
             !span.is_stable && context->core().view->find(destination.topic) != nullptr;) {
            const auto range = co_await find_stable_range(context, &one);
            if (range && range->end >= span.end.value) break;
            const bool is_long = context->now() >= began + kShortTransactionWait;
            if (range && is_long && co_await is_kept_open(context, &*range)) break;
            if (context->now() >= deadline || !co_await context->pause(&backoff, true)) break;
        }
    }
}

}  // namespace dlog::supervisor

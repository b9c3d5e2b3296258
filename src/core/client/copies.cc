#include "client/copies.h"

#include <algorithm>
#include <map>
#include <utility>

#include "base/assert.h"
#include "base/result.h"
#include "client/partition_text.h"
#include "port/clock.h"
#include "port/spawn.h"
#include "port/sync.h"
#include "protocol/messages/append_copy.h"
#include "record/batch.h"
#include "record/copy.h"

namespace dlog::client {

using protocol::AppendCopyRequest;
using protocol::AppendCopyResponse;
using protocol::ErrorCode;

namespace {

/// The state of one append.
struct Pending {
    CopyAppend append;
    Result<CopyRange> result = unexpected(Error{.kind = ErrorKind::kTimedOut, .detail = "a copy"});
    bool is_done = false;
};

std::vector<Pending> pending_of(std::vector<CopyAppend> appends) {
    std::vector<Pending> all;
    for (CopyAppend& append : appends) all.push_back({.append = std::move(append)});
    return all;
}

std::vector<Result<CopyRange>> results_of(std::vector<Pending> all) {
    std::vector<Result<CopyRange>> results;
    for (Pending& one : all) results.push_back(std::move(one.result));
    return results;
}

/// Evicts the metadata of unfinished appends, so that the next attempt looks up their leaders.
void forget_unfinished(Cluster& cluster, const std::vector<Pending>& all) {
    for (const Pending& one : all) {
        if (!one.is_done) cluster.forget_topic(one.append.topic);
    }
}

/// Returns the base offset of the first batch, or `to` if there is none.
Offset first_offset_of(const CopyAppend& append) {
    const auto header = record::read_batch_header(append.batches.view());
    return header ? header->base_offset : append.to;
}

/// Builds the next request of an append. A gap too wide for one request takes several.
AppendCopyRequest::CopyPartition next_step(const CopyAppend& append, CallOptions& options) {
    AppendCopyRequest::CopyPartition step{
        .partition_index = append.partition, .from = append.from.value, .to = append.to.value};
    if (append.from == kNoOffset) return step;
    step.compacted_end = append.compacted_end.value;
    const Offset gap_end =
        std::min(first_offset_of(append), append.from + record::kCopiedOffsetsMax);
    if (append.to.since(append.from) > record::kCopiedOffsetsMax && gap_end > append.from) {
        step.to = gap_end.value;
    } else if (append.batches.size() > 0) {
        const auto token = static_cast<std::uint32_t>(options.externals.size());
        step.records = protocol::Records::external(append.batches.size(), token);
        options.externals.push_back(append.batches);
    }
    step.start = std::min(append.start.value, step.to);
    return step;
}

void fail(Pending& one, Error error) {
    one.is_done = !error.is_retriable() || error.code == ErrorCode::kCorruptMessage;
    one.result = unexpected(std::move(error));
}

void take_copy_response(Pending& one, const AppendCopyResponse::CopyPartitionResponse& answer) {
    CopyAppend& append = one.append;
    if (answer.error_code != ErrorCode::kNone) {
        std::string detail = partition_text(append.topic, append.partition);
        if (answer.error_code == ErrorCode::kPolicyViolation) {
            detail += " is not a copy of " + append.source;
        } else if (!answer.error_message.value_or("").empty()) {
            detail += ": " + *answer.error_message;
        } else if (answer.error_code == ErrorCode::kTopicAuthorizationFailed) {
            detail += " (a copy requires write and delete privileges, a live view a super user)";
        }
        return fail(one, broker_error(answer.error_code, std::move(detail)));
    }
    const CopyRange range{.start = Offset(answer.start),
                          .end = Offset(answer.end),
                          .is_appended = answer.is_appended};
    const bool is_in_gap =
        range.end > append.from && range.end < append.to && range.end <= first_offset_of(append);
    // An earlier attempt appended the batches, but may not have advanced the log start offset.
    const bool lacks_start =
        !answer.is_appended && range.end == append.to && range.start < append.start;
    one.is_done = append.from == kNoOffset || (!is_in_gap && !lacks_start);
    if (one.is_done) {
        one.result = range;
        return;
    }
    append.from = range.end;
    if (lacks_start) append.batches = {};
}

port::Task<Result<void>> call_leader(Cluster* cluster, NodeId leader,
                                     const std::vector<Pending*>* share, Instant deadline) {
    CallOptions options{.deadline = std::min(deadline, cluster->default_deadline())};
    AppendCopyRequest request;
    request.timeout_ms = wire_ms(options.deadline - cluster->ports().clock.now());
    for (const Pending* const one : *share) {
        request.topics.push_back({.name = one->append.topic,
                                  .source = one->append.source,
                                  .partitions = {next_step(one->append, options)}});
    }
    DLOG_CO_TRY_ASSIGN(const ConnectionPtr connection, co_await cluster->connection_to(leader));
    DLOG_CO_TRY_ASSIGN(const auto answer,
                       co_await connection->call(std::move(request), std::move(options)));
    const auto has_one = [](const auto& topic) { return topic.partitions.size() == 1; };
    if (answer->topics.size() != share->size() || !std::ranges::all_of(answer->topics, has_one)) {
        co_return unexpected(Error{.kind = ErrorKind::kBadResponse, .detail = "AppendCopy"});
    }
    for (std::size_t i = 0; i < share->size(); ++i) {
        take_copy_response(*(*share)[i], answer->topics[i].partitions.front());
    }
    co_return {};
}

port::Task<void> send_share(Cluster* cluster, [[maybe_unused]] port::Gate::Hold hold, NodeId leader,
                            std::vector<Pending*> share, Instant deadline) {
    const auto called = co_await call_leader(cluster, leader, &share, deadline);
    if (called) co_return;
    for (Pending* const one : share) fail(*one, called.error());
}

port::Task<Result<NodeId>> leader_of(Cluster* cluster, const CopyAppend* append, Instant deadline) {
    DLOG_CO_TRY_ASSIGN(const TopicInfoPtr topic,
                       co_await cluster->topic(append->topic, false, deadline));
    const std::string place = partition_text(append->topic, append->partition);
    if (append->partition < 0 ||
        std::cmp_greater_equal(append->partition, topic->partitions.size())) {
        co_return unexpected(
            broker_error(ErrorCode::kUnknownTopicOrPartition, "there is no " + place));
    }
    const NodeId leader = topic->partitions[static_cast<std::size_t>(append->partition)].leader;
    if (leader.value < 0) co_return unexpected(broker_error(ErrorCode::kLeaderNotAvailable, place));
    co_return leader;
}

/// Makes one attempt for each unfinished append.
port::Task<void> send_round(Cluster* cluster, std::vector<Pending>* all, Instant deadline) {
    std::map<NodeId, std::vector<Pending*>> shares;
    for (Pending& one : *all) {
        if (one.is_done) continue;
        auto leader = co_await leader_of(cluster, &one.append, deadline);
        if (leader) {
            shares[*leader].push_back(&one);
        } else {
            fail(one, std::move(leader).error());
        }
    }
    port::Gate calls;
    for (auto& [leader, share] : shares) {
        cluster->ports().spawn.spawn(
            send_share(cluster, calls.enter(), leader, std::move(share), deadline));
    }
    while (calls.held() > 0) co_await calls.left().wait();
}

}  // namespace

port::Task<std::vector<Result<CopyRange>>> append_copies(Cluster& cluster,
                                                         std::vector<CopyAppend> appends,
                                                         Instant deadline) {
    std::vector<Pending> all = pending_of(std::move(appends));
    Backoff backoff;
    do {
        co_await send_round(&cluster, &all, deadline);
        if (std::ranges::all_of(all, &Pending::is_done)) break;
        forget_unfinished(cluster, all);
    } while (co_await cluster.pause(backoff, deadline));
    co_return results_of(std::move(all));
}

port::Task<std::vector<Result<CopyRange>>> try_copies(Cluster& cluster,
                                                      std::vector<CopyAppend> appends,
                                                      Instant deadline) {
    std::vector<Pending> all = pending_of(std::move(appends));
    co_await send_round(&cluster, &all, deadline);
    forget_unfinished(cluster, all);
    co_return results_of(std::move(all));
}

port::Task<Result<CopyRange>> append_copy(Cluster& cluster, CopyAppend append, Instant deadline) {
    std::vector<CopyAppend> appends;
    appends.push_back(std::move(append));
    auto results = co_await append_copies(cluster, std::move(appends), deadline);
    co_return std::move(results.front());
}

Buffer join_batches(const Buffer& frame, std::span<const ByteView> batches) {
    if (batches.empty()) return {};
    std::size_t size_bytes = 0;
    for (const ByteView batch : batches) {
        DLOG_ASSERT(batch.data() == batches.front().data() + size_bytes, size_bytes);
        size_bytes += batch.size();
    }
    return frame.slice_of(ByteView(batches.front().data(), size_bytes));
}

}  // namespace dlog::client

#include "supervisor/commits/unchanged_topics.h"

#include <algorithm>
#include <cstdint>
#include <numeric>
#include <string>
#include <utility>
#include <vector>

#include "base/result.h"
#include "base/sqlstate.h"
#include "client/admin/admin.h"
#include "client/admin/transaction_admin.h"
#include "contract/log.h"
#include "control/catalog_calls.h"
#include "metadata/keyed_partitions.h"
#include "partition/hybrid_clock.h"
#include "snapshots/clock_poll.h"
#include "snapshots/cuts.h"
#include "supervisor/requests/topic_identity.h"

namespace dlog::supervisor {

namespace {

/// Covers an election. Readers of the written tables wait once the commit timestamp is fixed.
constexpr Duration kStagedValidationTimeout = seconds(5);

std::int64_t count_in(const WrittenSpans& written, const Destination& destination) {
    const auto found = written.find(destination);
    return found == written.end() ? 0 : found->second.record_count;
}

contract::Error has_changed(const std::string& topic) {
    return {
        .sqlstate = sqlstate::kSerializationFailure,
        .message = "could not serialize access due to read/write dependencies among transactions",
        .detail = "Another transaction has written to " + topic + " since this one read it.",
        .hint =
            "Run the transaction again. If the table is busy, begin with LOCK TABLE, and stop "
            "the writers that take no locks: Kafka producers, and INSERT into a table with several "
            "partitions and no PRIMARY KEY. If an open Kafka transaction has written to it, that "
            "must end first: dlog txn list shows it."};
}

bool changes_definition(const ipc::WriteRecords& message, const std::string& id) {
    return std::ranges::any_of(message.changes, [&](const auto& one) { return one.id == id; });
}

/// Fails if another commit's DDL on the topic is pending. The leaders would wait for its outcome,
/// and it may in turn be waiting for this commit.
contract::Result<const node::TopicView*> find_read_topic(
    const node::Core& core, const ipc::WriteRecords& message,
    const ipc::WriteRecords::ReadTopicData& read) {
    DLOG_TRY_ASSIGN(const node::TopicView* const topic,
                    find_expected(core, read.name, read.id, read.version));
    if (!topic->topic->catalog.is_pending() || changes_definition(message, read.id)) return topic;
    return std::unexpected(contract::outdated_definition(read.name));
}

/// A table with a primary key cannot gain partitions, and neither can one with pending DDL.
bool may_gain_partitions(const node::Core& core, const ipc::WriteRecords& message) {
    return std::ranges::any_of(message.unchanged, [&](const auto& read) {
        const node::TopicView* const view = core.view->find(std::string_view(read.name));
        if (view == nullptr || changes_definition(message, read.id)) return false;
        const metadata::TopicState& topic = *view->topic;
        return metadata::fault_of_more_partitions(topic, topic.partitions.size() + 1).empty();
    });
}

}  // namespace

port::Task<contract::Result<void>> check_unchanged(CommitContext* context,
                                                   const ipc::WriteRecords* message,
                                                   const WrittenSpans* own, Instant deadline) {
    const node::Core& core = context->core();
    for (const auto& read : message->unchanged) {
        DLOG_CO_TRY_ASSIGN(const node::TopicView* const topic,
                           find_read_topic(core, *message, read));
        const TopicId id = topic->topic->id;
        std::vector<std::int32_t> partitions(static_cast<std::size_t>(topic->partition_count()));
        std::iota(partitions.begin(), partitions.end(), 0);
        const auto watermarks = co_await client::list_offsets(
            context->client().cluster(), topic_address(id), std::move(partitions),
            client::kLatestOffset, deadline, client::Isolation::kReadUncommitted);
        if (!watermarks) co_return std::unexpected(context->error_of(watermarks.error(), false));
        for (const client::ListedOffset& now : *watermarks) {
            // The topic may have gained partitions.
            const auto index = static_cast<std::size_t>(now.partition);
            const std::int64_t end = index < read.ends.size() ? read.ends[index] : 0;
            if (now.offset.value - count_in(*own, {id, now.partition}) == end) continue;
            co_return std::unexpected(has_changed(read.name));
        }
    }
    co_return contract::Result<void>();
}

port::Task<contract::Result<void>> check_unchanged_until(CommitContext* context,
                                                         const ipc::WriteRecords* message,
                                                         const WrittenSpans* own,
                                                         HybridTime commit_time) {
    if (message->unchanged.empty()) co_return contract::Result<void>();
    node::Core& core = context->core();
    const Instant deadline = context->now() + kStagedValidationTimeout;
    core.shard.hybrid_clock().observe(commit_time);
    if (may_gain_partitions(core, *message)) {
        // A partition is either cut below, or added by a later metadata record, which raises its
        // leader's clock.
        if (!co_await control::catch_up_until(&core, commit_time, deadline)) {
            co_return contract::fail(sqlstate::kSerializationFailure,
                                     "could not serialize access: the controller is unavailable",
                                     "Run the transaction again, and see dlog cluster status.");
        }
    }
    // After a cut, the appends up to its time are committed, and later ones are stamped above it.
    // It waits for the transactions that are staged up to its time, so that must exclude this one.
    // No node counts as unpolled, because an earlier append can commit after a provisional cut.
    snapshots::CutsRequest request{
        .snapshot = snapshots::Snapshot{.time = HybridTime(commit_time.value - 1)},
        .deadline = deadline,
        .is_cancelled = [context] { return context->is_over(); }};
    for (const auto& read : message->unchanged) {
        DLOG_CO_TRY_ASSIGN(const node::TopicView* const topic,
                           find_read_topic(core, *message, read));
        // TRUNCATE and DROP append no record, and this node may not know of them yet. But their
        // barrier has either reached the leaders, or puts them after this commit.
        const std::int64_t version =
            changes_definition(*message, read.id) ? contract::kAnyVersion : read.version;
        for (std::int32_t i = 0; i < topic->partition_count(); ++i) {
            request.partitions.push_back({topic->topic->id, PartitionId(i), version});
        }
    }
    const auto cuts = co_await snapshots::find_cuts(&core, std::move(request));
    if (cuts) co_return co_await check_unchanged(context, message, own, deadline);
    co_return contract::fail(sqlstate::kSerializationFailure,
                             "could not serialize access: " + cuts.error().message,
                             "Run the transaction again.");
}

}  // namespace dlog::supervisor

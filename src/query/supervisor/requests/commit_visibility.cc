#include "supervisor/requests/commit_visibility.h"

#include <algorithm>
#include <vector>

#include "base/result.h"
#include "base/sorted.h"
#include "client/admin/admin.h"
#include "client/admin/transaction_admin.h"
#include "client/ranges.h"
#include "supervisor/requests/topic_identity.h"
#include "supervisor/requests/writer.h"

namespace dlog::supervisor {

namespace {

/// Most transactions end within this time, so they are not worth looking up.
constexpr Duration kShortTransactionWait = milliseconds(8);
constexpr Duration kVisibilityPauseMax = milliseconds(50);

std::vector<std::int32_t> written_partitions(const WrittenTopic& topic) {
    std::vector<std::int32_t> partitions;
    for (const auto& [partition, end] : topic.ends) partitions.push_back(partition);
    return partitions;
}

port::Task<bool> can_be_read(client::Cluster* cluster, const std::string* name,
                             const WrittenTopic* topic, Instant deadline) {
    const auto stable = co_await client::list_offsets(*cluster, *name, written_partitions(*topic),
                                                      client::kLatestOffset, deadline,
                                                      client::Isolation::kReadCommitted);
    co_return stable&& std::ranges::all_of(*stable, [&](const client::ListedOffset& one) {
        return one.offset.value >= topic->ends.at(one.partition);
    });
}

/// The reasons why readers do not see the records yet.
struct Obstacle {
    /// Whether the writer's transaction has ended in all partitions.
    bool has_ended = false;
    /// Other producers with open transactions.
    std::vector<std::int64_t> others;
};

Obstacle find_obstacle(const std::vector<client::RangeResponse>& answers, const WrittenTopic& topic,
                       client::ProducerIdentity writer) {
    Obstacle found{.has_ended = true};
    for (const auto& [partition, end] : topic.ends) {
        const client::RangeResponse& answer = answers.at(static_cast<std::size_t>(partition));
        const bool has_ended = std::ranges::any_of(answer.seen, [&](const auto& seen) {
            return seen.producer_id == writer.id.value && seen.epoch >= writer.epoch.value;
        });
        if (writer.id != kNoProducer && !has_ended) found.has_ended = false;
        for (const auto& open : answer.unseen) {
            if (open.producer_id != writer.id.value) found.others.push_back(open.producer_id);
        }
    }
    sort_unique(found.others);
    return found;
}

/// Returns whether any of the transactions may stay open indefinitely. SQL transactions do not,
/// because they write to tables only at COMMIT.
port::Task<bool> is_kept_open(client::Cluster* cluster, std::vector<std::int64_t> producers,
                              Instant deadline) {
    if (producers.empty()) co_return false;
    const std::size_t count = producers.size();
    const auto known = co_await client::list_transactions(
        *cluster, {.producer_ids = std::move(producers)}, deadline);
    if (!known) co_return false;
    const auto is_ending = [](const client::TransactionSummary& one) {
        return one.state != "Ongoing" || one.id.starts_with(TransactionNames::kPrefix);
    };
    // A transaction that is unknown to every coordinator stays open.
    co_return static_cast<std::size_t>(std::ranges::count_if(*known, is_ending)) < count;
}

}  // namespace

port::Task<bool> await_visible(InternalClient* client, const WrittenTopics* written,
                               client::ProducerIdentity writer) {
    client::Cluster& cluster = client->cluster();
    const Instant deadline = cluster.default_deadline();
    Duration pause = milliseconds(1);
    for (const auto& [name, topic] : *written) {
        if (topic.ends.empty()) continue;
        bool has_ended = writer.id == kNoProducer;
        while (!co_await can_be_read(&cluster, &name, &topic, deadline)) {
            if (pause >= kShortTransactionWait) {
                // No reader needs the records of a topic that is gone.
                if (topic.is_keyed && !is_there(client->core(), name, topic.id)) break;
                const auto answers = co_await client::list_transactions_in(
                    cluster, name, written_partitions(topic), writer.id, deadline);
                Obstacle found;
                if (answers) found = find_obstacle(*answers, topic, writer);
                has_ended = has_ended || found.has_ended;
                if (has_ended && !topic.is_keyed) break;
                if (has_ended && co_await is_kept_open(&cluster, found.others, deadline)) break;
            }
            if (co_await cluster.wait(pause, deadline)) {
                pause = std::min(pause * 2, kVisibilityPauseMax);
                continue;
            }
            if (!has_ended) co_return false;
            break;
        }
    }
    co_return true;
}

}  // namespace dlog::supervisor

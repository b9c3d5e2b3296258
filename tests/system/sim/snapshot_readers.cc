#include "snapshot_readers.h"

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "client/consumer/record_cursor.h"
#include "client/snapshot.h"
#include "port/clock.h"

namespace dlog::simtest {

using port::Task;

namespace {

constexpr Duration kSnapshotReadTimeout = seconds(2);

/// The visible records of one partition, by offset.
using StepsByOffset = std::map<std::int64_t, StepRecord>;

/// A client that takes its snapshots on a random node.
client::ClusterConfig snapshot_client_config(const Clients& clients, Random& random) {
    client::ClusterConfig config;
    config.bootstrap = {clients.nodes[random.below(clients.nodes.size())]};
    config.request_timeout = kSnapshotReadTimeout;
    config.backoff_min = milliseconds(10);
    config.backoff_max = milliseconds(100);
    return config;
}

Task<client::Result<client::Cuts>> cuts_on_any_node(Clients& clients, Random& random,
                                                    client::TopicSizes topics,
                                                    std::optional<client::Snapshot> snapshot) {
    client::Cluster cluster(clients.ports, snapshot_client_config(clients, random));
    co_return co_await client::list_cuts(cluster, std::move(topics), std::move(snapshot),
                                         cluster.default_deadline());
}

class StepSnapshotReader {
  public:
    StepSnapshotReader(Clients& clients, StepHistory& steps, const ApplicationsPlan& plan,
                       std::uint64_t seed)
        : clients_(clients),
          steps_(steps),
          plan_(plan),
          random_(seed),
          cluster_(clients.ports, snapshot_client_config(clients, random_)),
          stable_ends_(static_cast<std::size_t>(plan.partitions)) {}

    /// Returns false if a node was unavailable, or the cluster has no timestamps yet.
    Task<bool> read_once();

  private:
    using Tails = std::vector<StepsByOffset>;

    Task<client::Result<client::Cuts>> cuts_at(std::optional<client::Snapshot> snapshot) {
        return cuts_on_any_node(clients_, random_, {{plan_.topic, plan_.partitions}},
                                std::move(snapshot));
    }
    /// Reads each cut from the previous stable end on.
    Task<std::optional<Tails>> read_tails(const client::Cuts* cuts);
    void check(const Tails& tails, const std::set<std::uint64_t>& required);
    void keep_stable(const client::Cuts& cuts, const Tails& tails);

    Clients& clients_;
    StepHistory& steps_;
    const ApplicationsPlan plan_;
    Random random_;
    client::Cluster cluster_;
    std::vector<std::int64_t> stable_ends_;
    std::vector<StepRecord> stable_;
};

std::int64_t stable_end_of(const client::RangeResponse& cut) {
    return cut.excluded.empty() ? cut.end : cut.excluded.front().first_offset;
}

Task<bool> StepSnapshotReader::read_once() {
    const std::set<std::uint64_t> required = steps_.known_commits();
    const auto cuts = co_await cuts_at(std::nullopt);
    if (!cuts) co_return false;
    const auto tails = co_await read_tails(&*cuts);
    if (!tails) co_return false;
    check(*tails, required);
    steps_.note_snapshot();
    if (random_.chance(1, 3)) {
        co_await port::sleep_for(clients_.ports.clock, milliseconds(random_.between(0, 200)));
        const auto again = co_await cuts_at(cuts->snapshot);
        if (again) {
            const auto repeated = co_await read_tails(&*again);
            if (repeated && *repeated != *tails) {
                clients_.history.fail("two reads at one snapshot differ");
            }
        }
    }
    keep_stable(*cuts, *tails);
    co_return true;
}

Task<std::optional<StepSnapshotReader::Tails>> StepSnapshotReader::read_tails(
    const client::Cuts* cuts) {
    Tails tails;
    for (const client::RangeResponse& cut : cuts->ranges.at(plan_.topic)) {
        Offset from(stable_ends_[tails.size()]);
        if (stable_end_of(cut) < from.value) clients_.history.fail("a stable end has decreased");
        StepsByOffset& tail = tails.emplace_back();
        while (from.value < cut.end) {
            const auto fetched = co_await client::fetch_once(
                &cluster_, plan_.topic, cut.partition_index, from, false, client::filter_of(cut));
            if (!fetched) co_return std::nullopt;
            client::RecordCursor cursor(*fetched);
            while (const record::Record* const one = cursor.next().value()) {
                tail[one->offset.value] = parse_step(as_text(*one->value)).value();
            }
            from = fetched->next_offset;
        }
    }
    co_return tails;
}

void StepSnapshotReader::check(const Tails& tails, const std::set<std::uint64_t>& required) {
    std::map<std::uint64_t, std::uint32_t> missing;  // records, by attempt
    const auto note = [&](const StepRecord& record) {
        --missing.try_emplace(record.attempt, record.count).first->second;
    };
    std::ranges::for_each(stable_, note);
    for (const StepsByOffset& tail : tails) {
        for (const auto& [offset, record] : tail) {
            note(record);
            steps_.seen(record);
        }
    }
    for (const auto& [attempt, count] : missing) {
        if (count == 0) continue;
        clients_.history.fail("a snapshot has a part of transaction " + std::to_string(attempt));
    }
    for (const std::uint64_t attempt : required) {
        if (missing.contains(attempt)) continue;
        clients_.history.fail("a snapshot lacks transaction " + std::to_string(attempt) +
                              ", which was acknowledged or read before it");
    }
}

void StepSnapshotReader::keep_stable(const client::Cuts& cuts, const Tails& tails) {
    for (std::size_t i = 0; i < tails.size(); ++i) {
        stable_ends_[i] = stable_end_of(cuts.ranges.at(plan_.topic)[i]);
        for (const auto& [offset, record] : tails[i]) {
            if (offset < stable_ends_[i]) stable_.push_back(record);
        }
    }
}

}  // namespace

Task<void> read_step_snapshots(Clients& clients, StepHistory& steps, ApplicationsPlan plan,
                               std::uint64_t seed) {
    Random random(seed);
    StepSnapshotReader reader(clients, steps, plan, random.next());
    ++clients.busy_producers;
    while (clients.is_producing) {
        const bool has_read = co_await reader.read_once();
        co_await port::sleep_for(clients.ports.clock,
                                 has_read ? milliseconds(random.between(0, 20)) : kShortRetryPause);
    }
    --clients.busy_producers;
}

Task<void> read_last_step_snapshot(Clients& clients, StepHistory& steps, ApplicationsPlan plan) {
    StepSnapshotReader reader(clients, steps, plan, plan.seed);
    while (!co_await reader.read_once()) {
        co_await port::sleep_for(clients.ports.clock, kShortRetryPause);
    }
}

Task<void> check_plain_cuts(Clients& clients, std::vector<Target>& targets, std::uint64_t seed) {
    Random random(seed);
    while (clients.is_producing) {
        co_await port::sleep_for(clients.ports.clock, milliseconds(random.between(1, 50)));
        if (targets.empty()) continue;
        const Target target = targets[random.below(targets.size())];
        // Under write.caching, acknowledged records can be lost.
        if (clients.history.is_cached(target.log)) continue;
        const std::int64_t known_end = clients.history.begin_reading(target.log).known_end;
        const auto cuts = co_await cuts_on_any_node(
            clients, random, {{target.topic, target.partition + 1}}, std::nullopt);
        if (!cuts || cuts->ranges.at(target.topic).back().end >= known_end) continue;
        clients.history.fail("a snapshot of " + target.topic +
                             " lacks a record that was acknowledged or read before it");
    }
}

}  // namespace dlog::simtest

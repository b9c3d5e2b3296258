#include "library_clients.h"

#include <algorithm>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "client/admin/admin.h"
#include "client/consumer/record_cursor.h"
#include "client/coordination/requests.h"
#include "client/producer/producer.h"
#include "port/spawn.h"

namespace dlog::simtest {

using port::Task;

namespace {

constexpr const char* kLeaseTable = "leases";
constexpr const char* kRangedTopic = "ranged";
constexpr std::int32_t kRangedPartitionsMax = 12;
constexpr std::uint64_t kRangedKeys = 23;

client::ClusterConfig library_config(const Clients& clients) {
    client::ClusterConfig config{.bootstrap = clients.nodes,
                                 .request_timeout = seconds(2),
                                 .backoff_max = milliseconds(200)};
    config.connection.connect_timeout = seconds(1);
    return config;
}

/// The cluster's own coroutines refer to it until they have noticed its end.
Task<void> close_library(client::Cluster& cluster) {
    cluster.close();
    co_await port::sleep_for(cluster.ports().clock, seconds(5));
}

/// The latest grant that a contender has learned of.
struct KnownLease {
    std::string holder;
    std::int64_t token = 0;
    Instant valid_until;
};

void note_grant(Clients& clients, KnownLease& known, const std::string& holder,
                const client::GrantedLease& granted) {
    const Instant now = clients.ports.clock.now();
    // The response may have been delayed until the lease has expired.
    if (granted.valid_until <= now) return;
    if (known.holder != holder && now < known.valid_until)
        clients.history.fail(holder + " got the lease while " + known.holder + " relies on it");
    if (granted.token < known.token || (granted.token == known.token && known.holder != holder))
        clients.history.fail("the fencing token of " + holder + " is not greater than the last");
    known = {holder, granted.token, granted.valid_until};
}

Task<void> be_contender(Clients& clients, std::shared_ptr<KnownLease> known, std::string holder,
                        std::uint64_t seed, std::uint64_t& grants) {
    using primitives::Operation;
    Random random(seed);
    client::Cluster cluster(clients.ports, library_config(clients));
    primitives::LeaseRequest request{Operation::kAcquire, "lease", holder};
    while (clients.is_producing) {
        request.ttl = milliseconds(random.between(300, 3000));
        if (request.operation == Operation::kRelease && known->holder == holder)
            known->valid_until = {};
        const auto decided = co_await client::update_lease(cluster, kLeaseTable, request,
                                                           cluster.default_deadline());
        const bool is_held = decided && *decided && request.operation != Operation::kRelease;
        if (is_held) note_grant(clients, *known, holder, **decided);
        if (is_held && request.operation == Operation::kAcquire) ++grants;
        request.token = is_held ? (*decided)->token : 0;
        request.operation = !is_held              ? Operation::kAcquire
                            : random.chance(1, 4) ? Operation::kRelease
                                                  : Operation::kRenew;
        // A new grant to the same holder could end before the present one.
        if (request.operation == Operation::kAcquire && known->holder == holder)
            co_await port::sleep_for(
                clients.ports.clock,
                std::max(known->valid_until - clients.ports.clock.now(), Duration{}));
        co_await port::sleep_for(clients.ports.clock, milliseconds(random.between(10, 600)));
    }
    co_await close_library(cluster);
    --clients.busy_producers;
}

struct AcknowledgedTags final : client::DeliveryListener {
    explicit AcknowledgedTags(std::set<std::uint64_t>& all) : tags(all) {}
    void delivered(const client::Delivery& delivery) override {
        if (delivery.error == nullptr) tags.insert(delivery.tags.begin(), delivery.tags.end());
    }
    std::set<std::uint64_t>& tags;
};

Task<void> split_and_merge(Clients& clients, std::uint64_t seed) {
    Random random(seed);
    client::Cluster cluster(clients.ports, library_config(clients));
    while (clients.is_producing) {
        co_await port::sleep_for(clients.ports.clock, milliseconds(random.between(100, 3000)));
        cluster.forget_topic(kRangedTopic);
        const auto topic = co_await cluster.shape_of(kRangedTopic, cluster.default_deadline());
        if (!topic || (*topic)->ranges == nullptr) continue;
        const HashRanges& ranges = *(*topic)->ranges;
        if (ranges.size() >= kRangedPartitionsMax) break;
        const auto open = ranges.writable();
        const bool merges = open.size() > 1 && random.chance(1, 3);
        const auto parents =
            open.subspan(random.below(open.size() - (merges ? 1 : 0)), merges ? 2 : 1);
        (void)co_await client::create_partitions(
            cluster, kRangedTopic, ranges.size() + (merges ? 1 : 2), cluster.default_deadline(),
            std::vector(parents.begin(), parents.end()));
    }
    co_await close_library(cluster);
    --clients.busy_producers;
}

using NumbersByKey = std::map<std::string, std::vector<std::uint64_t>>;

/// Ancestors have lower numbers, so the order of the partitions is that of each key. Fails while a
/// change is in progress, because every change must end.
Task<std::optional<NumbersByKey>> read_ranged(client::Cluster& cluster) {
    cluster.forget_topic(kRangedTopic);
    const auto topic = co_await cluster.topic(kRangedTopic, false, cluster.default_deadline());
    if (!topic || (*topic)->ranges == nullptr || (*topic)->ranges->is_changing())
        co_return std::nullopt;
    const auto ends =
        co_await client::list_offsets(cluster, kRangedTopic, (*topic)->partition_numbers(),
                                      client::kLatestOffset, cluster.default_deadline());
    if (!ends) co_return std::nullopt;
    NumbersByKey numbers;
    for (const std::int32_t partition : (*topic)->partition_numbers()) {
        const Offset end =
            std::ranges::find(*ends, partition, &client::ListedOffset::partition)->offset;
        for (Offset next(0); next < end;) {
            const auto fetched =
                co_await client::fetch_once(&cluster, kRangedTopic, partition, next);
            if (!fetched) co_return std::nullopt;
            client::RecordCursor cursor(*fetched);
            while (const record::Record* const one = cursor.next().value()) {
                numbers[std::string(as_text(*one->key))].push_back(
                    std::stoull(std::string(as_text(*one->value))));
                next = one->offset + 1;
            }
        }
    }
    co_return numbers;
}

}  // namespace

void contend_for_lease(Clients& clients, std::uint64_t seed, std::uint64_t& grants) {
    Random random(seed);
    const auto known = std::make_shared<KnownLease>();
    for (const char* const holder : {"ann", "bob", "cy"}) {
        ++clients.busy_producers;
        clients.ports.spawn.spawn(be_contender(clients, known, holder, random.next(), grants));
    }
}

Task<void> write_across_splits(Clients& clients, std::uint64_t seed,
                               std::set<std::uint64_t>& acknowledged) {
    Random random(seed);
    clients.busy_producers += 2;
    TopicToMake topic{.name = kRangedTopic};
    topic.configs = {{"partitioning", "range"}, {"retention.ms", "-1"}};
    co_await make_topic(clients, topic);
    clients.ports.spawn.spawn(split_and_merge(clients, random.next()));
    client::Cluster cluster(clients.ports, library_config(clients));
    AcknowledgedTags listener(acknowledged);
    client::Producer producer(cluster, {.may_create_topics = false}, listener);
    producer.start();
    for (std::uint64_t number = 0; clients.is_producing; ++number) {
        const std::string key = std::to_string(number % kRangedKeys);
        const std::string value = std::to_string(number);
        (void)co_await producer.send(
            {.topic = kRangedTopic, .key = as_bytes(key), .value = as_bytes(value), .tag = number});
        co_await port::sleep_for(clients.ports.clock, milliseconds(random.between(0, 60)));
    }
    co_await producer.flush();
    co_await producer.close();
    co_await close_library(cluster);
    --clients.busy_producers;
}

Task<void> check_splits(Clients& clients, std::set<std::uint64_t> acknowledged) {
    client::Cluster cluster(clients.ports, library_config(clients));
    std::optional<NumbersByKey> numbers;
    while (!(numbers = co_await read_ranged(cluster)))
        co_await port::sleep_for(clients.ports.clock, kRetryPause);
    std::set<std::uint64_t> all;
    for (const auto& [key, values] : *numbers) {
        if (std::ranges::adjacent_find(values, std::greater_equal()) != values.end())
            clients.history.fail("the records of key " + key + " repeat or are out of order");
        all.insert(values.begin(), values.end());
    }
    if (!std::ranges::includes(all, acknowledged))
        clients.history.fail("a split or merge has lost an acknowledged record");
    co_await close_library(cluster);
    --clients.readings_missing;
}

}  // namespace dlog::simtest

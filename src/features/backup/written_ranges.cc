#include "backup/written_ranges.h"

#include <map>
#include <utility>

#include "client/admin/admin.h"
#include "client/untimed_ranges.h"
#include "schema/attached_topics.h"
#include "transfer/referenced_topics.h"

namespace dlog::backup {

using port::Task;
using protocol::ErrorCode;

namespace {

/// Uses ListOffsets, which every Kafka broker supports. The end offsets are read at different
/// times, so a transaction may have ended in only some of the partitions.
Task<Result<void>> add_listed_ranges(client::Cluster& cluster, const SavedTopic* topic,
                                     Ranges* ranges) {
    const std::string& name = topic->definition.name;
    std::vector<std::int32_t> numbers;
    for (const SavedPartition& partition : topic->partitions) numbers.push_back(partition.number);
    DLOG_CO_TRY_ASSIGN(const auto starts, co_await client::list_offsets(
                                              cluster, name, numbers, client::kEarliestOffset,
                                              cluster.default_deadline()));
    DLOG_CO_TRY_ASSIGN(const auto ends,
                       co_await client::list_offsets(cluster, name, numbers, client::kLatestOffset,
                                                     cluster.default_deadline(),
                                                     client::Isolation::kReadUncommitted));
    for (const auto& one : starts) ranges->of[name][one.partition].start = one.offset;
    for (const auto& one : ends) ranges->of[name][one.partition].end = one.offset;
    co_return {};
}

Task<Result<void>> add_ranges(client::Cluster& cluster, std::vector<const SavedTopic*> topics,
                              Ranges* ranges) {
    client::TopicSizes sizes;
    for (const SavedTopic* const topic : topics) {
        sizes[topic->definition.name] = topic->partitions.back().number + 1;
    }
    const auto found =
        co_await client::list_written_ranges(cluster, sizes, cluster.default_deadline());
    if (found) {
        for (const auto& [name, partitions] : *found) {
            for (std::size_t i = 0; i < partitions.size(); ++i) {
                ranges->of[name][static_cast<std::int32_t>(i)] = {Offset(partitions[i].first),
                                                                  Offset(partitions[i].end)};
            }
        }
        co_return {};
    }
    // Fall back to ListOffsets if the broker lacks this request (Apache Kafka), or if transactions
    // overlap continuously.
    if (found.error().kind != client::ErrorKind::kUnsupported &&
        found.error().code != ErrorCode::kConcurrentTransactions) {
        co_return unexpected(found.error());
    }
    ranges->has_whole_transactions = false;
    for (const SavedTopic* const topic : topics) {
        DLOG_CO_TRY(co_await add_listed_ranges(cluster, topic, ranges));
    }
    co_return {};
}

}  // namespace

Task<Result<Ranges>> read_written_ranges(client::Cluster& cluster,
                                         const std::vector<SavedTopic>* topics) {
    Ranges ranges;
    // A continuous query writes its rows and its progress in one transaction. Its range is
    // therefore requested together with those of its target and of the other queries that write
    // there. The same holds for a view's state, and for the tables of late and failed records.
    std::map<std::string, std::string> outputs;
    for (const SavedTopic& topic : *topics) {
        if (!topic.definition.is_live()) continue;
        const std::string& name = topic.definition.name;
        const std::string target = transfer::target_of(topic.definition);
        outputs[name] = target.empty() ? name : target;
        for (const std::string& attached : schema::attached_topics(name))
            outputs.emplace(attached, outputs[name]);
    }
    const auto output_of = [&outputs](const SavedTopic& topic) {
        const auto found = outputs.find(topic.definition.name);
        return found == outputs.end() ? topic.definition.name : found->second;
    };
    std::map<std::string, std::vector<const SavedTopic*>> unasked;
    for (const SavedTopic& topic : *topics) unasked[output_of(topic)].push_back(&topic);
    // Read a live view's range before those of its inputs, so that the view is not ahead of them.
    for (auto topic = topics->rbegin(); topic != topics->rend(); ++topic) {
        if (!topic->definition.is_live()) continue;
        auto together = std::exchange(unasked[output_of(*topic)], {});
        if (together.empty()) continue;
        DLOG_CO_TRY(co_await add_ranges(cluster, std::move(together), &ranges));
    }
    std::vector<const SavedTopic*> others;
    for (const auto& [name, left] : unasked) others.insert(others.end(), left.begin(), left.end());
    DLOG_CO_TRY(co_await add_ranges(cluster, std::move(others), &ranges));
    co_return ranges;
}

Task<Result<Range>> read_range(client::Cluster& cluster, std::string topic,
                               std::int32_t partition) {
    SavedTopic wanted{.definition = {.name = topic}};
    wanted.partitions.push_back({.number = partition});
    Ranges ranges;
    DLOG_CO_TRY(co_await add_listed_ranges(cluster, &wanted, &ranges));
    co_return ranges.of[topic][partition];
}

}  // namespace dlog::backup

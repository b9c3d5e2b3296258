#include "supervisor/requests/untimed_ranges.h"

#include <cstddef>
#include <string>

#include "client/ranges.h"
#include "supervisor/errors.h"

namespace dlog::supervisor {

port::Task<contract::Result<contract::SnapshotRanges>> find_untimed_ranges(
    NodeLog* log, std::span<const node::TopicView* const> topics, std::int32_t partition) {
    client::TopicSizes sizes;
    for (const node::TopicView* const topic : topics) {
        sizes[topic->topic->name] = topic->partition_count();
    }
    InternalClient& client = log->client();
    client::Cluster& cluster = client.cluster();
    const port::Gate::Hold hold = client.users().enter();
    const EndAtInterrupt watch(client);
    const Instant deadline = cluster.default_deadline();
    client::RangesQuery query{.topics = sizes};
    if (partition >= 0) query.only_partition = static_cast<std::size_t>(partition);
    const auto found = co_await client::query_ranges(cluster, query, deadline);
    if (!found) co_return std::unexpected(client.error_of(found.error()));
    contract::SnapshotRanges cuts;
    for (const node::TopicView* const topic : topics) {
        const std::string& name = topic->topic->name;
        // The client has just used these leaders, so their metadata is cached.
        const auto led = co_await cluster.shape_of(name, cluster.default_deadline());
        if (!led) co_return std::unexpected(client.error_of(led.error()));
        auto& ranges = cuts.ranges.emplace_back();
        for (const client::RangeResponse& range : found->at(name)) {
            // A partition that was not requested has no topic id.
            if (!range.topic_id.is_zero() && range.topic_id != topic->topic->id) {
                co_return std::unexpected(was_dropped(name));
            }
            const std::size_t number = ranges.size();
            const bool is_led_here =
                number < (*led)->partitions.size() &&
                (*led)->partitions[number].leader == log->core().config.node_id;
            ranges.push_back({.first = range.first,
                              .end = range.end,
                              .epoch = range.epoch,
                              .is_remote = !is_led_here,
                              .compacted_end = range.compacted_end});
            if (range.record_count >= 0) ranges.back().record_count = range.record_count;
        }
    }
    co_return cuts;
}

}  // namespace dlog::supervisor

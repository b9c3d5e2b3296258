#include "client/admin/descriptions.h"

#include <utility>

#include "base/joined.h"
#include "base/json.h"
#include "base/result.h"
#include "client/partition_text.h"
#include "client/ranges.h"
#include "port/clock.h"

namespace dlog::client {

namespace {

std::string column_files_json(const ColumnFiles& files) {
    return json_object({{"count", std::to_string(files.count)},
                        {"bytes", std::to_string(files.bytes)},
                        {"offsets", std::to_string(files.covered_offsets)}});
}

std::string member_json(const MemberDescription& member) {
    return json_object(
        {{"id", json_string(member.id)},
         {"instance_id", member.instance_id ? json_string(*member.instance_id) : "null"},
         {"client_id", json_string(member.client_id)},
         {"host", json_string(member.host)}});
}

std::string progress_json(const Progress& one) {
    const bool is_known = one.committed >= 0;
    return json_object({{"topic", json_string(one.place.first)},
                        {"partition", std::to_string(one.place.second)},
                        {"committed", is_known ? std::to_string(one.committed) : "null"},
                        {"end", std::to_string(one.end)},
                        {"lag", is_known ? std::to_string(one.lag()) : "null"},
                        {"holds_children", json_bool(one.holds_children)},
                        {"member", one.member == nullptr ? "null" : json_string(one.member->id)}});
}

std::string hash_ranges_json(const HashRanges& ranges) {
    std::vector<std::string> all;
    for (std::int32_t i = 0; i < ranges.size(); ++i) {
        const Offset barrier = ranges.at(i).barrier;
        all.push_back(json_object(
            {{"partition", std::to_string(i)},
             {"hashes", json_string(ranges.at(i).bounds_text())},
             {"state", json_string(ranges.state_name(i))},
             {"parents", "[" + partitions_text(ranges.parents_of(i), ",") + "]"},
             {"barrier", barrier == kNoBarrier ? "null" : std::to_string(barrier.value)}}));
    }
    return json_array(all);
}

/// Returns whether most replicas of the partition are down. It may then have no offsets to report.
bool lacks_majority(const Cluster& cluster, const PartitionInfo& partition) {
    const std::vector<NodeId> brokers = cluster.known_brokers();
    const auto is_up = [&](NodeId node) { return std::ranges::count(brokers, node) > 0; };
    return 2 * std::ranges::count_if(partition.replicas, is_up) <= std::ssize(partition.replicas);
}

/// Like `list_cluster_offsets`, but waits only briefly for the partitions that lack a majority.
port::Task<std::map<PartitionName, Offset>> list_available_offsets(Cluster* cluster,
                                                                   TopicInfoPtr topic,
                                                                   Timestamp time,
                                                                   Instant deadline) {
    std::map<PartitionName, Offset> offsets;
    for (const bool is_doubtful : {false, true}) {
        TopicInfo selected = *topic;
        for (PartitionInfo& partition : selected.partitions) {
            if (lacks_majority(*cluster, partition) != is_doubtful) partition.leader = NodeId(-1);
        }
        const TopicInfoPtr shared = std::make_shared<const TopicInfo>(std::move(selected));
        if (is_doubtful) deadline = std::min(deadline, cluster->ports().clock.now() + seconds(2));
        offsets.merge(co_await list_cluster_offsets(*cluster, {&shared, 1}, time, deadline));
    }
    co_return offsets;
}

/// Sets only `topic`, `first` and `last`. Waits for each partition that has a majority.
port::Task<Result<TopicDescription>> describe_partitions(Cluster* cluster, std::string name,
                                                         Instant deadline) {
    for (Backoff backoff;;) {
        TopicDescription described;
        DLOG_CO_TRY_ASSIGN(described.topic, co_await cluster->shape_of(name, deadline));
        const auto first =
            co_await list_available_offsets(cluster, described.topic, kEarliestOffset, deadline);
        const auto last =
            co_await list_available_offsets(cluster, described.topic, kLatestOffset, deadline);
        std::optional<std::int32_t> awaited;
        for (const std::int32_t number : described.topic->partition_numbers()) {
            const PartitionName place(described.topic->name, number);
            const bool is_known = first.contains(place) && last.contains(place);
            described.first.push_back({number, is_known ? first.at(place) : kNoOffset});
            described.last.push_back({number, is_known ? last.at(place) : kNoOffset});
            const auto& partition = described.topic->partitions[static_cast<std::size_t>(number)];
            if (!is_known && !awaited && !lacks_majority(*cluster, partition)) awaited = number;
        }
        if (!awaited) co_return described;
        cluster->forget_topic(name);
        if (!co_await cluster->pause(backoff, deadline)) {
            co_return unexpected(
                broker_error(protocol::ErrorCode::kLeaderNotAvailable,
                             "no leader reports the offsets of " + partition_text(name, *awaited)));
        }
    }
}

}  // namespace

std::string topic_id_text(TopicId id) {
    static constexpr char kDigits[] =
        "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
    std::string out;
    for (int bit = 0; bit < 128; bit += 6) {
        unsigned digit = 0;
        for (int i = bit; i < bit + 6; ++i) {
            const std::uint64_t half = i < 64 ? id.high : id.low;
            const unsigned value = i < 128 ? (half >> (63 - i % 64)) & 1 : 0;
            digit = digit * 2 + value;
        }
        out += kDigits[digit];
    }
    return out;
}

std::string_view origin_name(ConfigOrigin origin) {
    switch (origin) {
        case ConfigOrigin::kTopic:
            return "topic";
        case ConfigOrigin::kDynamicBroker:
            return "node";
        case ConfigOrigin::kDynamicDefaultBroker:
            return "every node";
        case ConfigOrigin::kStaticBroker:
            return "start";
        case ConfigOrigin::kDefault:
            return "default";
        case ConfigOrigin::kClientMetrics:
            return "subscription";
        case ConfigOrigin::kGroup:
            return "group";
    }
    return "unknown";
}

std::string setting_json(const Setting& setting) {
    return json_object({{"name", json_string(setting.name)},
                        {"value", setting.value ? json_string(*setting.value) : "null"},
                        {"source", json_string(origin_name(setting.origin))},
                        {"read_only", json_bool(setting.is_read_only)}});
}

port::Task<Result<TopicDescription>> describe_topic(Cluster& cluster, std::string name,
                                                    Instant deadline) {
    DLOG_CO_TRY_ASSIGN(TopicDescription described,
                       co_await describe_partitions(&cluster, name, deadline));
    auto settings =
        co_await describe_settings(cluster, {ConfigTarget::Kind::kTopic, name}, deadline);
    if (settings) {
        described.settings = *std::move(settings);
    } else if (settings.error().code != protocol::ErrorCode::kTopicAuthorizationFailed) {
        co_return unexpected(std::move(settings).error());
    }
    if (std::ranges::count(described.last, kNoOffset, &ListedOffset::offset) > 0)
        co_return described;
    const TopicSizes topics{{name, static_cast<std::int32_t>(described.last.size())}};
    const auto ranges = co_await query_ranges(
        cluster, {.topics = topics, .wants_columns = true, .wants_tier = true}, deadline);
    if (!ranges) co_return described;
    described.tiers = partition_tiers(ranges->at(name));
    ColumnFiles& columns = described.columns.emplace();
    for (const RangeResponse& partition : ranges->at(name)) {
        columns.count += partition.column_files;
        columns.bytes += partition.column_bytes;
        columns.covered_offsets += partition.column_offsets;
        columns.all_offsets += partition.end - partition.first;
    }
    co_return described;
}

std::string topic_json(const TopicDescription& described) {
    const TopicInfo& topic = *described.topic;
    std::vector<std::string> partitions;
    for (std::size_t i = 0; i < topic.partitions.size(); ++i) {
        partitions.push_back(
            json_object({{"partition", std::to_string(i)},
                         {"leader", std::to_string(topic.partitions[i].leader.value)},
                         {"replicas", "[" + joined(topic.partitions[i].replicas, ",") + "]"},
                         {"in_sync", "[" + joined(topic.partitions[i].in_sync, ",") + "]"},
                         {"first_offset", std::to_string(described.first[i].offset.value)},
                         {"next_offset", std::to_string(described.last[i].offset.value)}}));
    }
    return json_object(
        {{"name", json_string(topic.name)},
         {"id", json_string(topic_id_text(topic.id))},
         {"partitions", json_array(partitions)},
         {"settings", described.settings ? json_array(*described.settings, setting_json) : "null"},
         {"column_files", described.columns ? column_files_json(*described.columns) : "null"},
         {"tier", described.tiers.empty() ? "null" : tier_json(described.tiers)},
         {"ranges", topic.ranges ? hash_ranges_json(*topic.ranges) : "null"}});
}

port::Task<Result<std::map<PartitionName, std::int64_t>>> offsets_at(Cluster& cluster,
                                                                     std::set<PartitionName> places,
                                                                     Timestamp time,
                                                                     Instant deadline) {
    std::map<std::string, std::vector<std::int32_t>> partitions;
    for (const auto& [topic, partition] : places) partitions[topic].push_back(partition);
    std::map<PartitionName, std::int64_t> offsets;
    for (auto& [topic, numbers] : partitions) {
        DLOG_CO_TRY_ASSIGN(
            const auto listed,
            co_await list_offsets(cluster, topic, std::move(numbers), time, deadline));
        for (const ListedOffset& one : listed) offsets[{topic, one.partition}] = one.offset.value;
    }
    co_return offsets;
}

port::Task<Result<std::vector<Progress>>> progress_of(Cluster& cluster,
                                                      const GroupDescription* group,
                                                      Instant deadline) {
    DLOG_CO_TRY_ASSIGN(const auto committed,
                       co_await committed_offsets(cluster, group->id, deadline));
    std::map<PartitionName, Progress> known;
    std::set<PartitionName> places;
    for (const CommittedOffset& one : committed) {
        known[{one.topic, one.partition}].committed = one.offset.value;
        places.insert({one.topic, one.partition});
    }
    for (const MemberDescription& member : group->members) {
        for (const auto& [topic, partitions] : member.assigned) {
            for (const std::int32_t partition : partitions) {
                known[{topic, partition}].member = &member;
                places.insert({topic, partition});
            }
        }
    }
    DLOG_CO_TRY_ASSIGN(const auto ends,
                       co_await offsets_at(cluster, std::move(places), kLatestOffset, deadline));
    std::vector<Progress> all;
    for (auto& [place, progress] : known) {
        const auto end = ends.find(place);
        progress.place = place;
        progress.end = end == ends.end() ? 0 : end->second;
        // A group reads a sealed partition only up to its barrier, so the rest is not lag.
        const TopicInfoPtr topic = cluster.known_topic(place.first);
        if (topic && topic->ranges && topic->ranges->has(place.second)) {
            const Offset barrier = topic->ranges->at(place.second).barrier;
            progress.end = std::min(progress.end, std::max(progress.committed, barrier.value));
            progress.holds_children = barrier != kNoBarrier &&
                                      std::max<std::int64_t>(progress.committed, 0) < barrier.value;
        }
        all.push_back(progress);
    }
    co_return all;
}

std::string group_json(const GroupDescription& group, const std::vector<Progress>& all) {
    return json_object({{"id", json_string(group.id)},
                        {"state", json_string(group.state)},
                        {"type", json_string(group.type)},
                        {"assignor", json_string(group.assignor)},
                        {"members", json_array(group.members, member_json)},
                        {"partitions", json_array(all, progress_json)}});
}

}  // namespace dlog::client

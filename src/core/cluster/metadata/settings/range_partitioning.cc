#include "metadata/settings/range_partitioning.h"

#include <string_view>

#include "base/result.h"
#include "base/system_topics.h"
#include "base/trim.h"
#include "metadata/catalog/changes.h"
#include "metadata/mirror_source.h"

namespace dlog::metadata {

using protocol::ErrorCode;

namespace {

std::string_view layout_text_of(const ConfigMap& topic) {
    const auto found = topic.find(kHashRangesSetting);
    return found == topic.end() ? std::string_view() : found->second;
}

std::unexpected<std::string> layout_is_read_only() {
    return std::unexpected<std::string>(
        "Configuration partition.ranges is read-only: use `dlog topic split` or `dlog topic "
        "merge`.");
}

Record layout_record(TopicId topic, const HashRanges& ranges) {
    TopicConfigRecord record;
    record.topic_id = topic;
    record.name = kHashRangesSetting;
    record.value = ranges.text();
    return record;
}

}  // namespace

bool is_range_partitioned(const ConfigMap& topic) {
    const auto found = topic.find(kPartitioningSetting);
    return found != topic.end() && trim(found->second) == "range";
}

HashRangesPtr hash_ranges_of(const ConfigMap& topic) {
    return share_hash_ranges(layout_text_of(topic));
}

std::expected<void, std::string> check_range_partitioning(TopicSpec topic, bool is_compacted) {
    const std::string_view layout = layout_text_of(topic.configs);
    if (!is_range_partitioned(topic.configs)) {
        if (layout.empty()) return {};
        return layout_is_read_only();
    }
    if (const auto parsed = HashRanges::parse(layout); !parsed && !layout.empty())
        return std::unexpected("Invalid configuration partition.ranges: " + parsed.error());
    if (is_compacted) {
        return std::unexpected(
            "Configuration partitioning=range needs cleanup.policy=delete and no PRIMARY KEY: the "
            "records of one key can be in several partitions, and compaction works within one.");
    }
    for (const char* const name : {"external.definition", "mirror.writer", "pipeline.definition",
                                   "sequence", "sql.object", "view"}) {
        if (topic.find(name).value_or("").empty()) continue;
        return std::unexpected("A topic with partitioning=range cannot have the setting " +
                               std::string(name) + '.');
    }
    return {};
}

std::expected<void, std::string> begin_hash_ranges(const std::string& name,
                                                   std::int32_t partition_count,
                                                   ConfigMap& configs) {
    if (!is_range_partitioned(configs)) return {};
    if (has_system_prefix(name) || name == kTunnelTopicName)
        return std::unexpected("The internal topic " + name + " cannot have partitioning=range.");
    DLOG_TRY_ASSIGN(const HashRanges even, HashRanges::even(partition_count));
    if (layout_text_of(configs).empty()) {
        configs[std::string(kHashRangesSetting)] = even.text();
    } else if (mirror_source_of(configs).empty()) {
        return layout_is_read_only();
    }
    return {};
}

std::expected<void, std::string> keep_hash_ranges(const TopicState& topic, ConfigMap& next) {
    if (is_range_partitioned(topic.configs) != is_range_partitioned(next))
        return std::unexpected("Configuration partitioning can only be set at topic creation.");
    const HashRangesPtr present = hash_ranges_of(topic.configs);
    if (present == nullptr) return {};
    // Tools that replace all settings of a topic omit the layout, or send its default.
    std::string& layout = next[std::string(kHashRangesSetting)];
    if (layout.empty()) layout = layout_text_of(topic.configs);
    if (!mirror_source_of(next).empty()) return {};
    if (layout != layout_text_of(topic.configs)) return layout_is_read_only();
    if (mirror_source_of(topic.configs).empty()) return {};
    DLOG_TRY_ASSIGN(const HashRanges promoted,
                    present->promoted(static_cast<std::int32_t>(topic.partitions.size())));
    layout = promoted.text();
    return {};
}

CreatePartitions split_or_merge(const TopicState& topic, std::vector<std::int32_t> parents) {
    const std::size_t count = topic.partitions.size() + (parents.size() == 1 ? 2 : 1);
    return {.topics = {{.name = topic.name,
                        .count = static_cast<std::int32_t>(count),
                        .assignments = std::nullopt,
                        .parents = std::move(parents)}}};
}

std::expected<std::vector<Record>, Rejection> grow_hash_ranges(const TopicState& topic,
                                                               const MorePartitions& more) {
    const HashRangesPtr ranges = hash_ranges_of(topic.configs);
    const bool is_copy = !mirror_source_of(topic.configs).empty();
    const auto fail = [&](std::string_view problem) {
        return reject(ErrorCode::kInvalidPartitions,
                      "Topic '" + topic.name + "' " + std::string(problem));
    };
    if (more.parents.empty()) {
        // A copy gets its partitions and its layout in separate steps, in either order.
        if (ranges == nullptr || (is_copy && more.count <= kHashRangesMax)) return {};
        return fail("has partitioning=range: add partitions with `dlog topic split`.");
    }
    if (ranges == nullptr) return fail("was not created with partitioning=range.");
    if (is_copy) return fail("is a mirror, and follows the splits and merges of its source.");
    const auto next = ranges->replacing(more.parents);
    if (!next) return reject(ErrorCode::kInvalidPartitions, next.error());
    if (more.count != next->size() || ranges->size() != std::ssize(topic.partitions))
        return fail("was changed concurrently; retry.");
    return std::vector{layout_record(topic.id, *next)};
}

Decision<Rejection> decide(const State& state, const SetBarriers& request) {
    const TopicPtr topic = state.topic(request.topic);
    const HashRangesPtr ranges = topic == nullptr ? nullptr : hash_ranges_of(topic->configs);
    if (ranges == nullptr || !mirror_source_of(topic->configs).empty() ||
        layout_text_of(topic->configs) != request.expected_layout) {
        return rejection(kCatalogConflict, "The topic was changed concurrently.");
    }
    // A pending change of the catalog would overwrite the layout when it commits.
    if (const auto check = check_alterable(*topic); !check) return {{}, check.error()};
    const auto next = ranges->sealed_at(request.barriers);
    if (!next) return rejection(ErrorCode::kInvalidRequest, next.error());
    return {{layout_record(topic->id, *next)}, {}};
}

}  // namespace dlog::metadata

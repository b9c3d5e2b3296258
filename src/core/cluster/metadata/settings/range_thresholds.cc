#include "metadata/settings/range_thresholds.h"

#include "metadata/settings/range_partitioning.h"

namespace dlog::metadata {

RangeThresholds range_thresholds_of(const ConfigMap& topic) {
    RangeThresholds thresholds;
    const auto read = [&](std::string_view name, std::int64_t& into) {
        const auto found = topic.find(name);
        if (found != topic.end()) into = parse_integer(found->second).value_or(into);
    };
    read(kSplitRateSetting, thresholds.split_rate);
    read(kMergeRateSetting, thresholds.merge_rate);
    read(kOpenMinSetting, thresholds.open_min);
    read(kOpenMaxSetting, thresholds.open_max);
    return thresholds;
}

std::expected<void, std::string> check_range_thresholds(const ConfigMap& topic) {
    const RangeThresholds given = range_thresholds_of(topic);
    if ((given.split_rate > 0 || given.merge_rate > 0) && !is_range_partitioned(topic)) {
        return std::unexpected(
            "Only the partitions of a topic with partitioning=range split and merge. Other topics "
            "are balanced as they are.");
    }
    if (given.split_rate > 0 && given.merge_rate > given.split_rate / 4) {
        return std::unexpected(std::string(kMergeRateSetting) + " can be at most a quarter of " +
                               std::string(kSplitRateSetting) +
                               ", so that no merged partition splits again soon.");
    }
    if (given.open_min > given.open_max)
        return std::unexpected("partitions.min cannot be greater than partitions.max.");
    return {};
}

}  // namespace dlog::metadata

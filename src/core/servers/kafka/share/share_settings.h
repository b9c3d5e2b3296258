/// The settings of one share group that the leaders of its partitions need.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "base/time.h"
#include "coordination/delivery/share_partition.h"
#include "partition/partition_types.h"

namespace dlog::node {
class MetadataSnapshot;
}

namespace dlog::kafka {

struct ShareSettings {
    delivery::Limits limits;
    partition::Isolation isolation = partition::Isolation::kUncommitted;
    /// share.auto.offset.reset is `earliest`, or `by_duration`, or else `latest`.
    bool starts_earliest = false;
    std::optional<Duration> start_age;
    /// Empty if undeliverable records are skipped.
    std::string dead_letter_topic;
    bool copies_dead_letters = false;
};

[[nodiscard]] ShareSettings share_settings_of(const node::MetadataSnapshot& view,
                                              std::string_view group_id);

}  // namespace dlog::kafka

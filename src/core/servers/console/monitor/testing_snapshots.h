/// Test helpers that build snapshots of a single-node cluster.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "console/monitor/snapshot.h"

namespace dlog::monitor::testing {

inline constexpr NodeId kNode{1};

inline PartitionSnapshot led(std::int64_t first, std::int64_t end, std::int64_t bytes = -1) {
    return {.leader = kNode,
            .first = Offset{first},
            .end = Offset{end},
            .size_bytes = bytes,
            .leader_bytes = bytes};
}

struct Scene {
    struct Group {
        std::size_t members = 1;
        /// For partition 0 of each topic.
        std::map<std::string, std::int64_t> committed = {};
    };
    std::map<std::string, std::vector<PartitionSnapshot>> topics = {};
    std::map<std::string, Group> groups = {};
    NodeSnapshot node = {.id = kNode,
                         .address = "n1:9092",
                         .is_heard = true,
                         .free_bytes = 500,
                         .total_bytes = 1'000};
    /// Changing this simulates recreating the topics under the same names.
    std::uint64_t generation = 1;

    /// The monotonic clock and the wall clock have the same value.
    [[nodiscard]] Snapshot look_at(std::int64_t second) const {
        Topics all;
        std::vector<PartitionSnapshot> partitions;
        for (const auto& [name, own] : topics) {
            all.add({.name = name, .id = {generation, 0}, .partition_count = own.size()});
            partitions.insert(partitions.end(), own.begin(), own.end());
        }
        std::vector<GroupSnapshot> looks;
        for (const auto& [id, group] : groups) {
            GroupSnapshot& look = looks.emplace_back(id, "Stable", group.members);
            for (const auto& [topic, offset] : group.committed)
                look.add(all, topic, 0, Offset{offset});
        }
        return {.at = Instant{} + seconds(second),
                .wall = Timestamp{second * 1'000},
                .nodes = {node},
                .topics = std::make_shared<const Topics>(std::move(all)),
                .partitions =
                    std::make_shared<const std::vector<PartitionSnapshot>>(std::move(partitions)),
                .groups = std::make_shared<const std::vector<GroupSnapshot>>(std::move(looks))};
    }
    [[nodiscard]] SnapshotPtr at(std::int64_t second) const {
        return std::make_shared<const Snapshot>(look_at(second));
    }
};

/// The topic `orders` with `records` records, of which the group `billing` has consumed `read`.
inline Scene shop(std::int64_t records, std::int64_t read) {
    return {.topics = {{"orders", {led(0, records, records * 20), led(5, 10, 100)}}},
            .groups = {{"billing", {.members = 2, .committed = {{"orders", read}}}}}};
}

}  // namespace dlog::monitor::testing

/// Decides which waiting commits share a Kafka transaction. Pure.
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/time.h"

namespace dlog::supervisor {

/// A partition that a commit writes to.
struct Destination {
    TopicId topic;
    std::int32_t partition = 0;
    auto operator<=>(const Destination&) const = default;
};

/// The longest time that a commit waits for a running group. A slower group has probably lost a
/// leader, and must not delay the commits to its other partitions.
inline constexpr Duration kGroupWaitMax = milliseconds(100);
/// Limits the work that is repeated if a group fails.
inline constexpr std::size_t kGroupBytesMax = 512 << 10;

/// The properties of a commit that affect its grouping.
struct Footprint {
    struct Load {
        std::size_t bytes = 0;
        /// The space for records in one batch of the topic.
        std::size_t bytes_max = 0;
    };
    std::string user;
    std::map<Destination, Load> partitions;
    /// Hashes of the topic and the key of each record. A collision only separates two commits.
    std::vector<std::uint64_t> keys;
    /// The arrival time of a waiting commit, or the start time of a running one.
    Instant since;
};

/// Returns the indexes of the commits in `waiting` that start now as one group, or nothing if all
/// must wait. `waiting` is in arrival order.
///
/// A commit waits while a running one writes to one of its partitions, for at most kGroupWaitMax. A
/// group needs only one batch per partition. It has no key twice, because a leader checks the
/// conditions of a batch against the log, not against each other.
///
/// Commits of different users neither share a group nor wait for each other. Otherwise a user could
/// stall or abort the commits of others through a table of its own.
[[nodiscard]] std::vector<std::size_t> next_group(std::span<const Footprint* const> waiting,
                                                  std::span<const Footprint* const> running,
                                                  Instant now);

}  // namespace dlog::supervisor

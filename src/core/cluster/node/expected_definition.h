/// The definition of a topic to which an SQL statement was bound. The leaders of its partitions
/// check it (snapshots/definitions/leader_checks.h).
#pragma once

#include <cstdint>

#include "base/ids.h"
#include "protocol/error_code.h"

namespace dlog::node {

struct ExpectedDefinition {
    /// Negative if nothing is checked, as for Kafka's clients.
    std::int64_t version = -1;
    /// The pending change that writes these rows; zero for any other commit.
    TopicId change = {};

    [[nodiscard]] bool is_checked() const { return version >= 0; }
};

/// A leader's error if the topic has a later version, or a pending change will give it one.
inline constexpr protocol::ErrorCode kOutdatedDefinition =
    protocol::ErrorCode::kInvalidUpdateVersion;

}  // namespace dlog::node

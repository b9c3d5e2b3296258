/// The arithmetic of the topic settings `read.quorum` and `write.quorum`.
#pragma once

#include <cstddef>

#include "metadata/topic_config.h"

namespace dlog::metadata {

/// The number of `replicas` that must confirm a read. The topic must have a read quorum.
[[nodiscard]] inline std::size_t read_quorum_of(const TopicConfig& config, std::size_t replicas) {
    const auto wanted = static_cast<std::size_t>(config.read_quorum.value());
    return wanted == 0 ? replicas / 2 + 1 : wanted;
}

/// True if the topic has a read quorum, and R + W > N for this number of replicas.
[[nodiscard]] inline bool do_quorums_intersect(const TopicConfig& config, std::size_t replicas) {
    if (!config.read_quorum) return false;
    const std::size_t writes = group_quorum_of(config, replicas);
    return read_quorum_of(config, replicas) + (writes == 0 ? replicas / 2 + 1 : writes) > replicas;
}

}  // namespace dlog::metadata

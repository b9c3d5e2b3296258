/// The internal topic in which one type of coordinator stores its state.
#pragma once

#include <cstdint>
#include <string_view>

#include "port/task.h"
#include "protocol/error_code.h"

namespace dlog::node {
struct Core;
}

namespace dlog::coordinators {

struct StateTopic {
    std::string_view name;
    std::int32_t partitions = 1;
    std::int16_t replication_factor = 1;
    std::int32_t segment_bytes = 0;
    std::string_view compression;
};

/// Creates the topic if it does not exist.
[[nodiscard]] port::Task<protocol::ErrorCode> ensure_state_topic(node::Core& home,
                                                                 StateTopic wanted);

}  // namespace dlog::coordinators

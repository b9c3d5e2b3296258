/// DLog's extension of ListConfigResources that lists dropped topics.
#pragma once

#include <cstdint>

namespace dlog::protocol {

/// It must be the only resource type in its request. Each resource has the topic's reserved name.
inline constexpr std::int8_t kDroppedTopicResource = 102;

}  // namespace dlog::protocol

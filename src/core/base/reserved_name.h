/// The name by which a request addresses a topic whatever DDL does to the topic's own name.
#pragma once

#include <string_view>

namespace dlog {

/// The topic's id follows, as 32 hexadecimal digits. The prefix has no '.' or '_', so a reserved
/// name collides with no other name.
inline constexpr std::string_view kReservedNamePrefix = "dlog-hidden-";

}  // namespace dlog

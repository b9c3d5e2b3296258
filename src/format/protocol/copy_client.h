/// The client id of programs that copy logs.
#pragma once

#include <string_view>

namespace dlog::protocol {

/// Fetch returns values to such a client as they are stored, and does not decrypt them.
inline constexpr std::string_view kCopyClientId = "__copy_client";

}  // namespace dlog::protocol

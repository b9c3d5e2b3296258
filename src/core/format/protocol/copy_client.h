/// The client id of programs that copy logs.
#pragma once

#include <string_view>

namespace dlog::protocol {

/// Fetch returns stored values to this client without decrypting them.
inline constexpr std::string_view kCopyClientId = "__copy_client";

}  // namespace dlog::protocol

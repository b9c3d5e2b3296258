/// Limits of one ForgetKeys request. Nodes reject larger requests, so clients must split them.
#pragma once

#include <cstddef>

namespace dlog::protocol {

inline constexpr std::size_t kForgetKeysMax = 10'000;
/// The maximum total size of all keys.
inline constexpr std::size_t kForgetBytesMax = std::size_t{512} << 10;

}  // namespace dlog::protocol

/// The messages on the stream between a federator and `dlog-dht`. The federator sends a `Request`.
/// The program sends a `member::SignedAddress` for each item that it finds.
#pragma once

#include <cstddef>
#include <variant>

#include "base/buffer.h"
#include "federation/member/address.h"

namespace dlog::dht {

inline constexpr std::size_t kMessageBytesMax = 2048;

/// Publishes an address, or looks up that of a key.
using Request = std::variant<member::SignedAddress, cometbft::PublicKey>;

/// These encode a message after its length, as 32 big-endian bits.
[[nodiscard]] Buffer frame_request(const Request& request);
[[nodiscard]] Buffer frame_item(const member::SignedAddress& item);

}  // namespace dlog::dht

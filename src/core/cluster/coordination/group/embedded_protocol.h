/// The consumer protocol that classic members embed in JoinGroup and SyncGroup as opaque bytes.
#pragma once

#include <optional>

#include "base/buffer.h"
#include "base/bytes.h"
#include "coordination/group/input.h"
#include "protocol/messages/consumer_protocol.h"

namespace dlog::coordination {

inline constexpr std::string_view kEmbeddedProtocolType = "consumer";

// Newer versions only append fields, so they are read as the latest known version. Returns nullopt
// for malformed input.
[[nodiscard]] std::optional<protocol::ConsumerProtocolSubscription> decode_subscription(
    ByteView bytes);
/// Empty input decodes to an empty assignment.
[[nodiscard]] std::optional<protocol::ConsumerProtocolAssignment> decode_assignment(ByteView bytes);
/// Encodes the assignment in the same version as `subscription`.
[[nodiscard]] Buffer encode_assignment(const protocol::ConsumerProtocolAssignment& assignment,
                                       ByteView subscription);

}  // namespace dlog::coordination

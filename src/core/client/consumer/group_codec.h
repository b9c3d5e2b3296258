/// Encodes and decodes the subscriptions and assignments that members of a classic group exchange
/// (ConsumerProtocolSubscription and ConsumerProtocolAssignment).
#pragma once

#include "base/buffer.h"
#include "base/bytes.h"
#include "client/consumer/assignors.h"
#include "client/error.h"

namespace dlog::client {

[[nodiscard]] Buffer encode_subscription(const Subscription& subscription);
/// Decodes what another member sent; kBadResponse if it is invalid. The ids are left empty.
[[nodiscard]] Result<Subscription> decode_subscription(ByteView bytes);

[[nodiscard]] Buffer encode_assignment(const TopicPartitions& assigned);
/// Empty input is an empty assignment.
[[nodiscard]] Result<TopicPartitions> decode_assignment(ByteView bytes);

}  // namespace dlog::client

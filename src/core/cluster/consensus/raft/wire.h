/// Serialization of Raft messages and heartbeats. The wire structs are generated from
/// schema/raft_messages.kafka.
#pragma once

#include "base/bytes.h"
#include "consensus/error.h"
#include "consensus/raft/failure_detector.h"
#include "consensus/raft/message.h"
#include "protocol/writer.h"

namespace dlog::consensus::raft {

void encode_message(protocol::Writer& writer, const Message& message);
/// Decodes all of `bytes` and checks the bounds that Group relies on: offsets are not negative,
/// terms are at least -1 (an empty log), and configurations are valid.
[[nodiscard]] Result<Message> decode_message(ByteView bytes);

/// Adds `padding` bytes, which the receiver ignores.
void encode_heartbeat(protocol::Writer& writer, const Heartbeat& heartbeat,
                      std::size_t padding = 0);
[[nodiscard]] Result<Heartbeat> decode_heartbeat(ByteView bytes);

}  // namespace dlog::consensus::raft

/// The framing of inter-node connections: a handshake (Greeting), then frames with Raft messages of
/// many groups and their records, heartbeats, or RPCs (docs/formats/between-nodes.md).
///
/// Little-endian:
///
///     at  width
///     0   4      "DLGP"
///     4   1      kFormatVersion
///     5   1      kind
///     6   2      0
///     8   4      length of the text (the frame body)
///     12  4      length of the records, which follow the text
///     16  4      CRC-32C of the bytes 0 to 15 and the text; batches have their own checksums
///     20         text, then records
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "base/buffer.h"
#include "base/bytes.h"
#include "base/ids.h"
#include "consensus/error.h"
#include "consensus/raft/failure_detector.h"
#include "consensus/raft/journal.h"
#include "consensus/raft/message.h"

namespace dlog::consensus::raft {

inline constexpr std::size_t kFrameHeadBytes = 20;
/// Large enough for the largest batch, both with a Raft message and in an RPC response.
inline constexpr std::uint32_t kFrameTextMax = 128 << 20;
inline constexpr std::uint32_t kFrameRecordsMax = 128 << 20;
/// The maximum body size of an RPC request or response.
inline constexpr std::uint32_t kCallBodyMax = 112 << 20;

enum class FrameKind : std::uint8_t {
    kGreeting = 1,  ///< the first frame in each direction
    kHeartbeat = 2,
    kMessages = 3,
    kRequest = 4,
    kAnswer = 5,
};

/// The type of traffic on a connection. Types that must not delay each other use separate
/// connections.
enum class Purpose : std::uint8_t {
    kMessages = 0,
    kCalls = 1,
    kHeartbeats = 2,
};

/// The handshake of a connection. A node accepts only nodes of its own cluster. The initiator
/// states the purpose and its sending core, and the other side echoes both.
struct Greeting {
    std::string cluster_id;
    NodeId from;
    NodeId to;
    std::uint64_t incarnation = 0;
    Purpose purpose = Purpose::kMessages;
    CoreId core;
    /// The sender's inter-node address. Peers do not yet know the address of a joining node.
    std::string host = {};
    std::uint16_t port = 0;
    /// Distinguishes two processes that were started from copies of one data directory, and so have
    /// the same incarnation.
    Timestamp started_at = {};
    bool operator==(const Greeting&) const = default;
};

/// A Raft message of one group, and the size of the records that accompany it.
struct Envelope {
    GroupId group;
    Message message;
    std::uint32_t records_bytes = 0;
    bool operator==(const Envelope&) const = default;
};

/// An RPC request or response. `code` is the operation in a request and the status in a response
/// (0 is success). `correlation` matches a response to its request, and is never 0.
struct Call {
    std::uint64_t correlation = 0;
    std::uint16_t code = 0;
    ByteView body;
};

struct FrameHead {
    FrameKind kind = FrameKind::kGreeting;
    std::uint32_t text_bytes = 0;
    std::uint32_t records_bytes = 0;
    std::uint32_t crc = 0;
    bool operator==(const FrameHead&) const = default;
};

/// The encoders return the frame header and body. The records follow in envelope order.
[[nodiscard]] Buffer encode_greeting(const Greeting& greeting);
[[nodiscard]] Buffer encode_heartbeat_frame(const Heartbeat& heartbeat, std::size_t padding = 0);
[[nodiscard]] Buffer encode_envelopes(std::span<const Envelope> envelopes);
/// `kind` must be one of the three RPC kinds, and the body at most kCallBodyMax bytes.
[[nodiscard]] Buffer encode_call(FrameKind kind, const Call& call);

/// `head` must have kFrameHeadBytes. Returns kMalformed for invalid fields or excessive lengths,
/// and kUnsupportedVersion for a frame of another format.
[[nodiscard]] Result<FrameHead> decode_frame_head(ByteView head);
/// Verifies the CRC of the frame header and body.
[[nodiscard]] bool is_intact(ByteView head, ByteView text);

[[nodiscard]] Result<Greeting> decode_greeting(ByteView text);
/// The record sizes of all envelopes must add up to `records_bytes`.
[[nodiscard]] Result<std::vector<Envelope>> decode_envelopes(ByteView text,
                                                             std::uint32_t records_bytes);
/// The returned body points into `text`.
[[nodiscard]] Result<Call> decode_call(FrameKind kind, ByteView text);

}  // namespace dlog::consensus::raft

/// Errors of RPCs between nodes.
#pragma once

#include <cstdint>

namespace dlog::peers {

/// These values are sent on the wire and must not change.
enum class CallError : std::uint8_t {
    kUnreachable = 1,  ///< No connection: the request did not leave this node.
    kLost = 2,         ///< The connection broke. The request may have been executed.
    kTimedOut = 3,     ///< No response by the deadline. The request may have been executed.
    kOverloaded = 4,   ///< Too many RPCs in flight on either node. Not executed; retry later.
    kUnknownKind = 5,  ///< The other node does not support this RPC type.
    kRefused = 6,      ///< The other node rejected the request for an RPC-specific reason.
    kTooLarge = 7,     ///< The request or response body exceeds kCallBodyMax.
    kStopping = 8,     ///< Either node is stopping. The request may have been executed.
};

}  // namespace dlog::peers

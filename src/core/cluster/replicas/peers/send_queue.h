/// The data that a link sends to another node.
#pragma once

#include <cstdint>
#include <vector>

#include "port/net.h"
#include "replicas/peers/frame_stream.h"

namespace dlog::peers {

/// There is one queue for each purpose of a connection. It lives on its link's core.
class SendQueue {
  public:
    virtual ~SendQueue() = default;
    [[nodiscard]] virtual bool is_empty() const = 0;
    struct Load {
        std::vector<port::OutPart> parts;
        std::uint64_t frames = 0;
    };
    /// Takes the next data to send; the result may be empty. Call it only if `is_empty` is false.
    [[nodiscard]] virtual Load take() = 0;
    /// Called when the connection breaks or cannot be made. Drops queued data. Data already taken
    /// may be lost.
    virtual void drop() = 0;
    /// Like `drop`, but the link will not connect again.
    virtual void stop() = 0;
    /// Handles a frame from the peer. Returns false if the peer must not send such a frame.
    [[nodiscard]] virtual bool came(Frame frame) = 0;
};

}  // namespace dlog::peers

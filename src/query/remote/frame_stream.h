/// A stream of frames to one core of the node, for threads that may wait.
#pragma once

#include <mutex>
#include <optional>

#include "base/buffer.h"
#include "base/bytes.h"
#include "ipc/frame.h"
#include "contract/error.h"

namespace dlog::remote {

using FromNode = ipc::Frame<ipc::ToEngine>;

/// Any thread may send; one at a time reads.
class FrameStream {
  public:
    /// Takes over the descriptor of a connected socket.
    explicit FrameStream(int socket) : socket_(socket) {}
    FrameStream(const FrameStream&) = delete;
    FrameStream& operator=(const FrameStream&) = delete;
    ~FrameStream();

    /// Returns nothing when the node has gone.
    [[nodiscard]] std::optional<FromNode> read();

    /// Waits while the node is slow to read. If the node has gone, the frame is dropped, and
    /// `read` says so. The error: a field of the message is too long.
    contract::Result<void> send(const ipc::Address& address, const ipc::ToNode& message,
                              const Buffer& payload = {});

  private:
    void write(const Buffer& frame, const Buffer& payload);
    /// False at the end of the stream.
    [[nodiscard]] bool read_exactly(MutableBytes into);

    const int socket_;
    std::mutex write_mutex_;
    // Bytes that were read ahead.
    Buffer ahead_ = Buffer::allocate(std::size_t{64} << 10);
    ByteView unread_;
};

}  // namespace dlog::remote

/// A blocking stream of frames to one core of the node.
#pragma once

#include <chrono>
#include <mutex>
#include <optional>

#include "base/buffer.h"
#include "base/bytes.h"
#include "contract/error.h"
#include "wire/ipc/frame.h"

namespace dlog::remote {

using FromNode = ipc::Frame<ipc::ToEngine>;

/// Any thread may send. Only one thread at a time may read.
class FrameStream {
  public:
    /// Takes ownership of a connected socket.
    explicit FrameStream(int socket) : socket_(socket) {}
    FrameStream(const FrameStream&) = delete;
    FrameStream& operator=(const FrameStream&) = delete;
    ~FrameStream();

    /// Returns false if there is nothing to read within `patience`, or ever if that is negative.
    bool await_frame(std::chrono::milliseconds patience);
    /// Returns nullopt when the node has disconnected.
    [[nodiscard]] std::optional<FromNode> read();

    /// Blocks while the socket buffer is full. If the node has disconnected, the frame is dropped
    /// and `read` reports it. Fails only if a message field is too long.
    contract::Result<void> send(const ipc::Address& address, const ipc::ToNode& message,
                                const Buffer& payload = {});

  private:
    void write(const Buffer& frame, const Buffer& payload);
    /// False at the end of the stream.
    [[nodiscard]] bool read_exactly(MutableBytes into);

    const int socket_;
    std::mutex write_mutex_;
    // The read-ahead buffer.
    Buffer ahead_ = Buffer::allocate(std::size_t{64} << 10);
    ByteView unread_;
    bool is_readable_ = false;
};

}  // namespace dlog::remote

/// What the node and the engine tell each other about a handed-off client socket, without a
/// message.
#pragma once

#include <atomic>
#include <cstdint>

namespace dlog::shm {

/// One engine thread at a time records its writes. The node reads them after the engine exits, to
/// decide whether it can still send the client an error. Every bit pattern is valid.
class Note {
  public:
    void clear() {
        value_ = 0;
        recalled_ = 0;
    }
    /// Called before writing to the client.
    void begin_write() { value_ = value_ | 1U; }
    /// Called after a complete write. `is_last` means that the write finished a response.
    void end_write(bool is_last) { value_ = (value_ & ~1U) + (is_last ? 2 : 0); }

    /// If true, the client may have received a partial message.
    [[nodiscard]] bool is_writing() const { return (value_ & 1U) != 0; }
    /// Incremented for each complete response.
    [[nodiscard]] std::uint32_t answer_count() const { return value_ >> 1U; }

    /// Called by the node. The client's next statement could overtake a message.
    void recall() { recalled_ = 1; }
    /// If true, the engine must accept no further input, and return the socket.
    [[nodiscard]] bool is_recalled() const { return recalled_ != 0; }

  private:
    std::atomic<std::uint32_t> value_ = 0;
    std::atomic<std::uint32_t> recalled_ = 0;
};

}  // namespace dlog::shm

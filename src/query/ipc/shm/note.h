/// Tracks the engine's write progress on a handed-off client socket.
#pragma once

#include <atomic>
#include <cstdint>

namespace dlog::shm {

/// Written by one engine thread at a time. The node reads it after the engine exits, to decide
/// whether it can still send the client an error. Every bit pattern is valid.
class Note {
  public:
    void clear() { value_ = 0; }
    /// Called before writing to the client.
    void begin_write() { value_ = value_ | 1U; }
    /// Called after a complete write. `is_last` means that the write finished a response.
    void end_write(bool is_last) { value_ = (value_ & ~1U) + (is_last ? 2 : 0); }

    /// If true, the client may have received a partial message.
    [[nodiscard]] bool is_writing() const { return (value_ & 1U) != 0; }
    /// Incremented for each complete response.
    [[nodiscard]] std::uint32_t answer_count() const { return value_ >> 1U; }

  private:
    std::atomic<std::uint32_t> value_ = 0;
};

}  // namespace dlog::shm

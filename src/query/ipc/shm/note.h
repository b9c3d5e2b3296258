/// How far the engine has come with a client whose connection it has.
#pragma once

#include <atomic>
#include <cstdint>

namespace dlog::shm {

/// One thread of the engine writes it at a time. The node reads it when the engine has ended, to
/// know what it may still tell the client. Every value is valid.
class Note {
  public:
    void clear() { value_ = 0; }
    /// The client is about to get bytes.
    void begin_write() { value_ = value_ | 1U; }
    /// The client has got them all. With `is_last`, they end an answer.
    void end_write(bool is_last) { value_ = (value_ & ~1U) + (is_last ? 2 : 0); }

    /// The client may have got a part of a message.
    [[nodiscard]] bool is_writing() const { return (value_ & 1U) != 0; }
    /// Changes with each whole answer.
    [[nodiscard]] std::uint32_t answer_count() const { return value_ >> 1U; }

  private:
    std::atomic<std::uint32_t> value_ = 0;
};

}  // namespace dlog::shm

/// A buffer for server messages.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "base/assert.h"
#include "base/buffer.h"
#include "base/bytes.h"

namespace dlog::wire {

/// A growable byte buffer. `begin` and `end` frame a message (PostgreSQL documentation, chapter
/// 55.7).
class Output {
  public:
    [[nodiscard]] std::size_t size() const { return size_; }
    [[nodiscard]] bool empty() const { return size_ == 0; }
    [[nodiscard]] ByteView view() const { return buffer_.view().first(size_); }
    /// Returns all buffered messages and empties the buffer.
    [[nodiscard]] Buffer take();

    /// Reserves `count` bytes. Call `advance` with the number of bytes actually written.
    [[nodiscard]] std::uint8_t* room(std::size_t count) {
        if (buffer_.size() - size_ < count) grow(count);
        return buffer_.mutable_data() + size_;
    }
    void advance(std::size_t count) { size_ += count; }

    void begin(char type) {
        byte(static_cast<std::uint8_t>(type));
        begin_length();
    }
    void end() { end_length(); }

    /// Starts a four-byte length field. Its value counts the field itself and all bytes written
    /// until `end_length` is called.
    void begin_length() {
        DLOG_ASSERT(length_at_ == kNone);
        length_at_ = size_;
        number(std::int32_t{0});
    }
    void end_length() {
        DLOG_ASSERT(length_at_ != kNone);
        patch(length_at_, static_cast<std::int32_t>(size_ - length_at_));
        length_at_ = kNone;
    }

    void byte(std::uint8_t value) {
        *room(1) = value;
        ++size_;
    }
    template <class T>
    void number(T value) {
        store_big_endian(room(sizeof(T)), value);
        size_ += sizeof(T);
    }
    void bytes(ByteView bytes);
    void text(std::string_view text) { bytes(as_bytes(text)); }
    /// Writes a NUL-terminated string, truncated at any embedded NUL.
    void c_string(std::string_view text);

    /// Starts a length-prefixed value. Pass the returned offset to `end_value` to fill in the
    /// length.
    [[nodiscard]] std::size_t begin_value() {
        const std::size_t at = size_;
        number(std::int32_t{0});
        return at;
    }
    void end_value(std::size_t at) {
        patch(at, static_cast<std::int32_t>(size_ - at - sizeof(std::int32_t)));
    }
    void null_value() { number(std::int32_t{-1}); }
    void patch(std::size_t at, std::int32_t value) {
        store_big_endian(buffer_.mutable_data() + at, value);
    }
    /// Truncates the buffer to `size` bytes.
    void cut(std::size_t size) {
        DLOG_ASSERT(size <= size_, size, size_);
        size_ = size;
        if (length_at_ != kNone && length_at_ >= size) length_at_ = kNone;
    }

  private:
    static constexpr std::size_t kNone = SIZE_MAX;
    void grow(std::size_t count);

    Buffer buffer_;
    std::size_t size_ = 0;
    std::size_t length_at_ = kNone;
};

}  // namespace dlog::wire

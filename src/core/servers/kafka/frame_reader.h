/// Splits a connection's byte stream into request frames (a four-byte length, then that many bytes)
/// with few system calls and few copies.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <utility>

#include "base/buffer.h"
#include "base/time.h"
#include "guard/memory_budget.h"
#include "port/clock.h"
#include "port/net.h"
#include "port/task.h"

namespace dlog::kafka {

/// The size of a frame's length prefix.
inline constexpr std::size_t kLengthBytes = 4;

/// One request's bytes after the length prefix. Small frames share a block. A large frame has its
/// own block, and `memory` holds its reservation in the core's budget.
struct Frame {
    Buffer bytes;
    guard::MemoryBudget::Hold memory;
    /// The start of the event loop iteration that read the first byte; zero if unknown.
    Instant arrived = {};
};

enum class FrameEnd : std::uint8_t {
    kFinished,   ///< The peer closed between two frames.
    kBroken,     ///< The peer closed within a frame, or the connection failed.
    kBadLength,  ///< The length is negative or above the limit: not the Kafka protocol.
};

/// Small frames are read in bulk into blocks of up to 64 KiB and returned as slices. A larger frame
/// gets its own block, which grows as bytes arrive unless the peer has sent an equally large frame
/// before. A peer can thus make the node hold at most four times what it has sent. After a large
/// frame, the next length is read separately, so that the next frame is read directly into its
/// block.
class FrameReader {
  public:
    static constexpr std::size_t kBlockBytesMin = 4 << 10;
    static constexpr std::size_t kBlockBytesMax = 64 << 10;
    static constexpr std::size_t kFirstStepBytes = 1 << 20;

    FrameReader(port::Connection& connection, guard::MemoryBudget& budget,
                std::size_t frame_bytes_max)
        : connection_(connection), budget_(budget), frame_bytes_max_(frame_bytes_max) {}

    /// From now on large frames count against this user's share of the budget.
    void charge_to(std::string user) { user_ = std::move(user); }
    [[nodiscard]] const std::optional<std::string>& user() const { return user_; }
    /// Enables `Frame::arrived`, using this clock.
    void time_by(const port::Clock& clock) { clock_ = &clock; }
    /// Starts with the bytes that a previous reader of the same stream read but did not consume.
    void begin_with(Buffer unread);
    /// Returns the bytes that were read but not consumed. No frame read may be in progress.
    [[nodiscard]] Buffer take_unread();
    /// Takes a frame that is already buffered. Returns false if there is none.
    [[nodiscard]] bool take(Frame& frame);
    /// Reads the next frame. Call only after `take` has returned false.
    [[nodiscard]] port::Task<std::expected<Frame, FrameEnd>> next();

    [[nodiscard]] std::int32_t rejected_bytes() const;
    /// Formats the rejected length, with a hint if its four bytes look like HTTP or TLS.
    [[nodiscard]] std::string rejected_length() const;
    /// True between a frame's first byte and its last.
    [[nodiscard]] bool is_within_frame() const { return unread() > 0 || is_reading_large_; }
    /// Whether reading is paused because the next frame waits for memory from the budget.
    [[nodiscard]] bool is_waiting_for_budget() const {
        return is_reading_large_ && budgeted_bytes_ == 0;
    }
    /// The length of the frame that holds a memory reservation while it arrives, or 0.
    [[nodiscard]] std::size_t budgeted_bytes() const { return budgeted_bytes_; }
    /// The number of reads so far. The watchdog uses it to detect whether the peer is still
    /// sending.
    [[nodiscard]] std::uint64_t reads() const { return reads_; }

  private:
    enum class Length : std::uint8_t { kUnknown, kKnown, kBad };
    [[nodiscard]] Length peek(std::size_t& length) const;
    [[nodiscard]] std::size_t unread() const { return end_ - begin_; }
    /// Call before the bytes just read are added to `end_`.
    void note_read();
    /// Makes room for at least one byte after end_, and for a whole frame of `wanted` bytes.
    void make_room(std::size_t wanted);
    [[nodiscard]] port::Task<std::expected<Frame, FrameEnd>> next_large(std::size_t length);
    [[nodiscard]] port::Task<std::expected<void, FrameEnd>> read_some();
    [[nodiscard]] port::Task<std::expected<void, FrameEnd>> read_length_alone();

    port::Connection& connection_;
    guard::MemoryBudget& budget_;
    std::optional<std::string> user_;
    std::size_t frame_bytes_max_;
    Buffer block_;
    std::size_t begin_ = 0;  // the first unconsumed byte in block_
    std::size_t end_ = 0;
    std::size_t block_bytes_ = kBlockBytesMin;
    std::size_t first_step_bytes_ = kFirstStepBytes;  // initial block size of a large frame
    bool last_was_large_ = false;
    bool is_reading_large_ = false;
    std::size_t budgeted_bytes_ = 0;
    std::uint64_t reads_ = 0;
    const port::Clock* clock_ = nullptr;
    Instant first_read_;  // when the first unconsumed byte was read
    Instant last_read_;
};

}  // namespace dlog::kafka

/// Cuts a connection's byte stream into request frames (a length of four bytes, then that many
/// bytes) with few system calls and few copies.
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

/// One request's bytes after the length. They share a block with their neighbours, or have one of
/// their own when they are many; then `memory` holds the core's budget for them.
struct Frame {
    Buffer bytes;
    guard::MemoryBudget::Hold memory;
    /// The start of the loop's turn in which its first byte was read; zero if that is not known.
    Instant arrived = {};
};

enum class FrameEnd : std::uint8_t {
    kFinished,   ///< The peer closed between two frames.
    kBroken,     ///< The peer went away within a frame, or the connection failed.
    kBadLength,  ///< A length below zero or above the limit: not Kafka's protocol.
};

/// Small frames are read many at a time into blocks of up to 64 KiB and handed out as slices. A
/// frame that does not fit gets a block of its own, which grows as its bytes arrive unless the peer
/// has sent one as large before: it makes this node hold at most four times what it has sent.
/// After a large frame the next length is read
/// alone, so that the frame's bytes land in place at once.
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
    /// From now on frames tell when they have arrived.
    void time_by(const port::Clock& clock) { clock_ = &clock; }
    /// Bytes that another reader of the same stream has read and not handed out; comes first.
    void begin_with(Buffer unread);
    /// The bytes that were read and not handed out. No frame is being read.
    [[nodiscard]] Buffer take_unread();
    /// A frame that has been read already, without waiting.
    [[nodiscard]] bool take(Frame& frame);
    /// The next frame. `take` has just returned false.
    [[nodiscard]] port::Task<std::expected<Frame, FrameEnd>> next();

    [[nodiscard]] std::int32_t refused_bytes() const;
    /// The length that was refused, and the four bytes as text when they look like another
    /// protocol's.
    [[nodiscard]] std::string refused_length() const;
    /// True between a frame's first byte and its last.
    [[nodiscard]] bool is_within_frame() const { return unread() > 0 || is_reading_large_; }
    /// Nothing is read: the next frame waits for its share of the budget.
    [[nodiscard]] bool is_waiting_for_budget() const {
        return is_reading_large_ && budgeted_bytes_ == 0;
    }
    /// The length of the frame that holds budget while its bytes come; 0 when none does.
    [[nodiscard]] std::size_t budgeted_bytes() const { return budgeted_bytes_; }
    /// Reads done so far; a watchdog sees by it whether the peer still sends.
    [[nodiscard]] std::uint64_t reads() const { return reads_; }

  private:
    enum class Length : std::uint8_t { kUnknown, kKnown, kBad };
    [[nodiscard]] Length peek(std::size_t& length) const;
    [[nodiscard]] std::size_t unread() const { return end_ - begin_; }
    /// Comes before the read's bytes count as unread.
    void note_read();
    /// Makes room for at least one byte behind end_, and for a whole frame of `wanted` bytes.
    void make_room(std::size_t wanted);
    [[nodiscard]] port::Task<std::expected<Frame, FrameEnd>> next_large(std::size_t length);
    [[nodiscard]] port::Task<std::expected<void, FrameEnd>> read_some();
    [[nodiscard]] port::Task<std::expected<void, FrameEnd>> read_length_alone();

    port::Connection& connection_;
    guard::MemoryBudget& budget_;
    std::optional<std::string> user_;
    std::size_t frame_bytes_max_;
    Buffer block_;
    std::size_t begin_ = 0;  // of the bytes in block_ that are not handed out yet
    std::size_t end_ = 0;
    std::size_t block_bytes_ = kBlockBytesMin;
    std::size_t first_step_bytes_ = kFirstStepBytes;  // of a large frame's own block
    bool last_was_large_ = false;
    bool is_reading_large_ = false;
    std::size_t budgeted_bytes_ = 0;
    std::uint64_t reads_ = 0;
    const port::Clock* clock_ = nullptr;
    Instant first_read_;  // of the first byte that is not handed out yet
    Instant last_read_;
};

}  // namespace dlog::kafka

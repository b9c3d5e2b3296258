/// The tail cache holds a partition's most recent batches: unwritten ones, and those that consumers
/// at the log end read.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <vector>

#include "base/buffer.h"
#include "base/ids.h"
#include "storage/index.h"
#include "storage/segment.h"

namespace dlog::storage {

/// A reader's request.
struct ReadRequest {
    Offset from;
    Offset limit;  ///< Only batches that end at or before it: the high watermark.
    std::size_t max_bytes = 0;
    bool at_least_one = false;  ///< Return the first batch even if it exceeds max_bytes (KIP-74).
    /// Allows reading before the log start while the segments exist. A follower copies whole
    /// batches, and the log start may be inside one.
    bool includes_deleted = false;
};

/// A contiguous range of the log, in one or more segments. Small batches are copied into chunks, so
/// that many form one slice. Large ones share their request's buffer. The bytes of a returned slice
/// never change. Owned by the partition's core. The caller limits the size with `evict`.
class Tail {
  public:
    explicit Tail(LogPosition begin) : begin_(begin), end_(begin) {}

    /// `batch` begins at end().
    void append(const Buffer& batch, Offset next_offset);
    /// Starts a new segment for the next batch.
    void roll(Offset segment);
    /// Drops everything from `end` on, which must be within the cached range.
    void truncate(const LogPosition& end);
    /// Drops everything. The log continues at `at`.
    void reset(const LogPosition& at);
    /// Drops the oldest pieces down to `target_bytes`, but none that extends past `keep_from`.
    void evict(std::size_t target_bytes, Offset keep_from);

    [[nodiscard]] const LogPosition& begin() const { return begin_; }
    [[nodiscard]] const LogPosition& end() const { return end_; }
    /// The size of the buffers that this cache keeps allocated.
    [[nodiscard]] std::size_t bytes_held() const { return bytes_held_; }

    /// Returns the cached bytes of `segment` from `position` on.
    [[nodiscard]] std::vector<Buffer> slices_from(Offset segment, std::uint64_t position) const;

    struct Read {
        std::vector<Buffer> parts;
        std::size_t size_bytes = 0;
        Offset first_offset;  ///< of the first batch, which may begin before the requested offset
        Offset next_offset;
    };
    /// Returns whole batches of one segment, starting with the one that contains `request.from`,
    /// which must be in the tail. The optional `hint` is a batch of that segment at or before it,
    /// and shortens the search.
    [[nodiscard]] Read read(const ReadRequest& request, std::optional<IndexEntry> hint) const;

  private:
    /// Consecutive batches in one memory block and one segment.
    struct Piece {
        Buffer block;  ///< a whole chunk, or one batch in a shared request buffer
        Offset segment;
        std::uint64_t position = 0;
        Offset first_offset;
        Offset next_offset;
        std::size_t used_bytes = 0;
        bool is_open_chunk = false;
    };

    void push(Piece piece);
    void drop_back();
    [[nodiscard]] std::size_t find(Offset offset) const;

    LogPosition begin_;
    LogPosition end_;
    std::size_t bytes_held_ = 0;
    std::deque<Piece> pieces_;
};

}  // namespace dlog::storage

/// A state machine that reads batches from a segment file. It requests the bytes that it needs, and
/// returns a verified range of the file.
#pragma once

#include <cstdint>
#include <optional>
#include <variant>

#include "base/buffer.h"
#include "base/ids.h"
#include "storage/index.h"
#include "storage/log.h"
#include "storage/segment.h"
#include "storage/segment_scanner.h"
#include "storage/verified_ranges.h"

namespace dlog::storage {

/// A range of whole, intact batches. Empty if the first batch ends after the limit, or exceeds
/// max_bytes without `at_least_one`.
struct FileSlice {
    Offset segment;
    std::uint64_t position = 0;
    std::uint64_t size_bytes = 0;
    Offset first_offset;
    Offset next_offset;
    /// The data, if it had to be read. Otherwise empty, and the range is sent from file to socket.
    Buffer bytes;
};

/// Owned by the partition's core. Records verified ranges, corruption and batch boundaries in the
/// log's VerifiedRanges, which may change between calls.
class FileFetch {
  public:
    /// The caller should load `plan.index` first. If it is null, the segment is read sequentially.
    explicit FileFetch(FileRead plan);

    using Step = std::variant<NeedBytes, FileSlice, Corruption>;
    /// Returns either bytes to read and `feed`, or the final result.
    [[nodiscard]] Step next(VerifiedRanges& verified);
    /// Supplies the requested bytes.
    void feed(Buffer bytes, VerifiedRanges& verified);

  private:
    enum class Phase : std::uint8_t { kStart, kLocate, kTake, kResync };

    void start(const VerifiedRanges& verified);
    void go_on(VerifiedRanges& verified);
    void want(std::uint64_t size_bytes);
    void search_from(IndexEntry at, const VerifiedRanges& verified);
    void locate(VerifiedRanges& verified);
    void begin_take(VerifiedRanges& verified);
    void take(VerifiedRanges& verified);
    void want_more(std::uint64_t needed, VerifiedRanges& verified);
    void begin_corruption(IndexEntry at, CorruptionReason reason, VerifiedRanges& verified);
    [[nodiscard]] IndexEntry resync() const;
    void end_corruption(IndexEntry end, VerifiedRanges& verified);
    void finish(std::uint64_t size_bytes, Offset next_offset, VerifiedRanges& verified);
    [[nodiscard]] std::optional<IndexEntry> end_of_unread(const VerifiedRanges& verified) const;
    [[nodiscard]] IndexEntry end() const;
    [[nodiscard]] IndexEntry next_entry(std::uint64_t position) const;

    FileRead plan_;
    Phase phase_ = Phase::kStart;
    /// A batch boundary at or before the wanted batch, or the start of corruption.
    IndexEntry at_;
    std::optional<NeedBytes> need_;
    Buffer chunk_;           ///< The bytes from at_.position on.
    bool is_short_ = false;  ///< The file ends where chunk_ ends.
    Corruption corruption_;
    std::optional<Step> result_;
};

}  // namespace dlog::storage

/// Iterates over the batches in a chunk of a segment, checks their structure, order and CRC, and
/// finds the next intact batch after corruption.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "base/bytes.h"
#include "base/ids.h"
#include "record/batch.h"
#include "storage/leader_epochs.h"
#include "storage/segment.h"

namespace dlog::storage {

/// A batch that claims to be larger is corrupt: this exceeds Kafka's largest max.message.bytes.
inline constexpr std::size_t kBatchBytesMax = std::size_t{1} << 31;

enum class CrcCheck : std::uint8_t { kYes, kNo };

/// Iterates over the batches in a buffer that starts at a batch boundary.
class BatchWalker {
  public:
    enum class Stop : std::uint8_t {
        kNone,       ///< the iteration has not stopped
        kEnd,        ///< the buffer ends at a batch boundary
        kMoreBytes,  ///< the bytes end inside the batch at position()
        kCorrupt,    ///< the batch at position() is corrupt, see corruption_reason()
    };

    /// The first batch must have base offset `expected`, and each batch must continue the previous
    /// one. The CRC does not cover the base offset, so this check protects it.
    BatchWalker(ByteView bytes, Offset expected, CrcCheck crc)
        : bytes_(bytes), expected_(expected), crc_(crc) {}

    struct Item {
        ByteView bytes;
        record::BatchHeader header;
        std::size_t position = 0;  ///< relative to the buffer
    };
    /// Returns nullopt when the iteration stops. stop() gives the reason.
    [[nodiscard]] std::optional<Item> next();

    [[nodiscard]] Stop stop() const { return stop_; }
    [[nodiscard]] CorruptionReason corruption_reason() const { return reason_; }
    /// Returns the position of the next batch in the buffer.
    [[nodiscard]] std::size_t position() const { return position_; }
    /// The offset that the next batch must have.
    [[nodiscard]] Offset expected() const { return expected_; }
    /// After kMoreBytes, returns the minimum number of bytes needed from position().
    [[nodiscard]] std::size_t bytes_needed() const { return needed_; }

  private:
    std::optional<Item> stop_at(Stop stop, CorruptionReason reason);

    ByteView bytes_;
    Offset expected_;
    CrcCheck crc_;
    std::size_t position_ = 0;
    std::size_t needed_ = 0;
    Stop stop_ = Stop::kNone;
    CorruptionReason reason_ = CorruptionReason::kBadHeader;
};

/// The result of searching a buffer for the batch that contains an offset.
struct Located {
    enum class Outcome : std::uint8_t {
        kFound,
        kMoreBytes,  ///< retry with `bytes_needed` bytes from `position`
        kNotHere,    ///< all batches precede `wanted`; the next one begins at `position`
        kCorrupt,    ///< the batch at `position` is corrupt
    };
    Outcome outcome = Outcome::kNotHere;
    std::size_t position = 0;      ///< of the batch, relative to the buffer
    std::size_t bytes_needed = 0;  ///< kFound: the batch's whole size
    Offset first_offset = kNoOffset;
    CorruptionReason reason = CorruptionReason::kBadHeader;
};
/// Finds the first batch that ends after `wanted`. Checks CRCs only if it does not find it.
[[nodiscard]] Located locate_in_bytes(ByteView bytes, Offset expected, Offset wanted);

/// The longest run of intact batches at the beginning of `bytes`.
struct Verified {
    std::size_t size_bytes = 0;
    Offset next_offset;            ///< after the last intact batch
    std::size_t bytes_needed = 0;  ///< size needed for the next batch, if stop is kMoreBytes
    BatchWalker::Stop stop = BatchWalker::Stop::kEnd;
    CorruptionReason reason = CorruptionReason::kBadCrc;  ///< when stop is kCorrupt
};
[[nodiscard]] Verified verify_range(ByteView bytes, Offset expected);

/// A batch's checksum does not cover its leader epoch, but that of the checkpoint covers `epochs`.
/// Corrects the batches in `bytes`, which starts at a batch boundary. Returns true if one was
/// wrong.
bool restore_leader_epochs(MutableBytes bytes, const EpochList& epochs);

/// Returns the size of the invalid batch at the start of `bytes`, which is at `position` in its
/// file, if it is corrupt: one bit has flipped, or the next batch confirms its size and no part of
/// a sector is missing. Returns nullopt if a torn write may have left it.
[[nodiscard]] std::optional<std::size_t> size_unless_torn(ByteView bytes, Offset expected,
                                                          std::uint64_t position);

/// Limits for `cut_batches`: batches must end at or before `limit` and fit in `max_bytes`. The
/// first batch may be larger if `at_least_one` is set.
struct CutLimits {
    Offset expected;
    Offset limit;
    std::size_t max_bytes = 0;
    bool at_least_one = false;
};
struct Cut {
    std::size_t size_bytes = 0;
    Offset next_offset;
};
/// Returns the longest prefix of whole batches within the limits. Reads only headers.
[[nodiscard]] Cut cut_batches(ByteView bytes, const CutLimits& limits);

struct ResyncLimits {
    Offset low;
    Offset high;                 ///< No batch ends after this offset.
    bool is_high_known = false;  ///< The last batch ends exactly at `high`.
    std::uint64_t size_max = 0;  ///< No batch ends after this position in the buffer.
    Offset claimed = kNoOffset;  ///< `claimed_end` of the corrupt batch.
    std::uint64_t debt = 0;      ///< From the previous result, if this continues its search.
};
/// See `Resync::debt`.
inline constexpr std::uint64_t kResyncCreditPerByte = 64;
struct Resync {
    enum class Outcome : std::uint8_t {
        kFound,
        kMoreBytes,  ///< a candidate at `position` needs `bytes_needed` bytes
        kNone,       ///< no intact batch begins before `position`
    };
    Outcome outcome = Outcome::kNone;
    std::size_t position = 0;
    std::size_t bytes_needed = 0;
    Offset offset;
    /// Keeps the search linear: a false candidate adds its size, each byte searched pays some
    /// back, and candidates are skipped while it is high.
    std::uint64_t debt = 0;
};
/// Returns the size of the corrupt batch at the start of `bytes`, which begins at `first`, if its
/// CRC or an intact successor confirms it. A record's value can look like a batch, so a search must
/// skip these bytes.
[[nodiscard]] std::optional<std::size_t> confirmed_size(ByteView bytes, Offset first);
/// Returns where the corrupt batch at the start of `bytes` ends according to its header, or
/// kNoOffset. The batch begins at `first`.
[[nodiscard]] Offset claimed_end(ByteView bytes, Offset first);
/// Searches byte by byte for the first batch with a valid CRC. The CRC does not cover the base
/// offset, so the corrupt batch's header, the next batch or the known end must confirm it. The last
/// batch before an unknown end is accepted unconfirmed. A value can consist of batch headers, so
/// candidates are skipped while the false ones exceed a multiple of the distance searched.
[[nodiscard]] Resync find_intact_batch(ByteView bytes, const ResyncLimits& limits);

}  // namespace dlog::storage

/// The header and section layout of a table file.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/time.h"
#include "tablefiles/hashing/perfect_hash.h"
#include "tablefiles/tablefile/error.h"

namespace dlog::tablefile {

inline constexpr std::size_t kHeaderBytes = 80;
/// The checksum granularity: one page, which is the unit of disk reads anyway.
inline constexpr std::size_t kBlockBytes = 4096;

struct Header {
    hashing::Builder builder = hashing::Builder::kPtHash;
    hashing::Secret secret;
    TopicId topic_id;
    std::uint32_t key_count = 0;
    std::uint32_t partition_count = 1;
    std::uint32_t name_bytes = 0;
    /// The fixed size of each row entry in bytes, or 0 if entries are located through the offsets
    /// section.
    std::uint32_t stride = 0;
    std::uint32_t function_bytes = 0;
    std::uint64_t entry_bytes = 0;
    /// Rows have ranks, because the topic's compaction strategy does not simply keep the last
    /// record.
    bool has_ranks = false;
    /// Records outside their key's partition were skipped, as SQL does for a PRIMARY KEY.
    bool skips_misplaced = false;
};

[[nodiscard]] std::array<std::uint8_t, kHeaderBytes> write_header(const Header& header);
/// `bytes` is a prefix of the file, or the whole file if that is shorter than a header.
[[nodiscard]] Result<Header> read_header(ByteView bytes);

/// The read position in one partition.
struct Position {
    Offset start;  ///< the log start offset
    Offset next;
    Offset end;  ///< the log end offset in the last response
    /// The offset and leader epoch of the last record read, used to detect log truncation.
    Offset last = kNoOffset;
    LeaderEpoch epoch = kNoEpoch;
    bool operator==(const Position&) const = default;
};

/// The value of `Progress::as_of` for a file that has never caught up with the log, because an open
/// transaction has blocked reading since the file was built.
inline constexpr Timestamp kNeverCurrent{0};

struct Progress {
    /// Every record that was committed before this time has been read.
    Timestamp as_of;
    std::vector<Position> partitions;

    /// The number of known offsets that have not been read yet.
    [[nodiscard]] std::int64_t lag() const;
    bool operator==(const Progress&) const = default;
};

/// The start position of each section in the file. Sections do not overlap.
struct Layout {
    explicit Layout(const Header& header);

    std::uint64_t name;
    std::uint64_t positions;
    std::uint64_t function;
    std::uint64_t offsets;
    std::uint64_t entries;
    std::uint64_t origins;
    std::uint64_t ranks;
    std::uint64_t sums;
    std::uint64_t status;
    std::uint64_t slots;  ///< The start of the tail, or the end of a file without a tail.
    std::uint64_t changes;
    std::uint64_t end;  ///< the file size when the tail is full
};

}  // namespace dlog::tablefile

/// The header of a table file, and where its sections lie.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/time.h"
#include "hashing/perfect_hash.h"
#include "tablefile/error.h"

namespace dlog::tablefile {

inline constexpr std::size_t kHeaderBytes = 80;
/// The bytes that share a checksum: a page, which is read from the disk as a whole anyway.
inline constexpr std::size_t kBlockBytes = 4096;

struct Header {
    hashing::Builder builder = hashing::Builder::kPtHash;
    hashing::Secret secret;
    TopicId topic_id;
    std::uint32_t key_count = 0;
    std::uint32_t partition_count = 1;
    std::uint32_t name_bytes = 0;
    /// The bytes from one entry to the next. 0: entries are found by their offsets.
    std::uint32_t stride = 0;
    std::uint32_t function_bytes = 0;
    std::uint64_t entry_bytes = 0;
    /// The topic has a ranked compaction strategy.
    bool has_ranks = false;
    /// Records outside their key's partition were skipped, as SQL does for a PRIMARY KEY.
    bool skips_misplaced = false;
};

[[nodiscard]] std::array<std::uint8_t, kHeaderBytes> write_header(const Header& header);
/// `bytes` are the start of a file, or all of a short one.
[[nodiscard]] Result<Header> read_header(ByteView bytes);

/// How far one partition has been read.
struct Position {
    Offset start;  ///< the log's first offset
    Offset next;
    Offset end;  ///< where the log ended when it last answered
    /// The last record that was read and its leader's epoch show whether the log has lost records.
    Offset last = kNoOffset;
    LeaderEpoch epoch = kNoEpoch;
    bool operator==(const Position&) const = default;
};

/// `Progress::as_of` of a file that an open transaction has held back since it was built.
inline constexpr Timestamp kNeverCurrent{0};

struct Progress {
    /// Every record that was committed before this time has been read.
    Timestamp as_of;
    std::vector<Position> partitions;

    /// The offsets that are known and not read yet.
    [[nodiscard]] std::int64_t lag() const;
    bool operator==(const Progress&) const = default;
};

/// The positions of the sections in the file. Each ends at most at the next.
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
    std::uint64_t slots;  ///< The tail begins here, and a file without one ends here.
    std::uint64_t changes;
    std::uint64_t end;  ///< of a file whose tail is full
};

}  // namespace dlog::tablefile

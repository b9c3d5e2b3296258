/// Computes the Merkle leaves of a partition's records from its files, while no node is using them.
#pragma once

#include <cstdint>
#include <expected>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/ids.h"
#include "cli/records/files/segment_scan.h"
#include "merkle/leaf.h"
#include "proofs/cli/auditor.h"
#include "record/reader.h"

namespace dlog::cli {

/// A file of stored hashes, such as `leaves.tree`, which is the only source for deleted records.
class HashFile {
  public:
    explicit HashFile(const std::string& path);

    /// Reads up to `count` hashes starting at index `first`.
    [[nodiscard]] std::vector<merkle::Hash> read(std::uint64_t first, std::uint64_t count) const;

  private:
    std::optional<InputFile> file_;
};

class StoredLeaves {
  public:
    /// Opens a partition directory. Selects segments as the next startup would after completing an
    /// interrupted compaction. The error message has no trailing period.
    [[nodiscard]] static std::expected<StoredLeaves, std::string> open(const std::string& dir,
                                                                       merkle::Hashing hashing);

    struct Piece {
        std::vector<merkle::Hash> leaves;
        /// The hashes of records that are not local come from leaves.tree.
        enum class Records : std::uint8_t { kLocal, kRemote, kDeleted } records = Records::kLocal;
    };
    /// Returns the next leaves, or none at the end of the log. Fails with `is_proven` set if
    /// records are corrupt.
    [[nodiscard]] Audited<Piece> next();

    [[nodiscard]] std::uint64_t total_bytes() const { return total_bytes_; }
    [[nodiscard]] std::uint64_t read_bytes() const { return read_bytes_; }

  private:
    struct Segment {
        Offset base_offset;
        std::string path;
    };
    /// The segment that is being read. It must not move, since the scanner points to the file.
    struct Reading {
        Reading(InputFile opened, Offset base_offset)
            : file(std::move(opened)), scanner(file, base_offset) {}
        InputFile file;
        SegmentScanner scanner;
    };

    StoredLeaves(const std::string& dir, merkle::Hashing hashing);
    [[nodiscard]] Audited<bool> read_batch();
    [[nodiscard]] Audited<Piece> take_stored(Offset end);
    [[nodiscard]] Audited<Piece> hash_batch();

    merkle::Hashing hashing_;
    std::vector<Segment> segments_;
    std::size_t opened_ = 0;  ///< the number of segments opened so far
    std::unique_ptr<Reading> reading_;
    ByteView batch_;  ///< the batch currently being hashed
    Offset batch_end_;
    Offset next_;
    Offset last_base_offset_;  ///< The base offset of the last segment, which may be empty.
    /// The records in [remote_start_, remote_end_) are only in tiered storage.
    Offset remote_start_{0};
    Offset remote_end_{0};
    HashFile hashes_;
    std::unique_ptr<merkle::LeafHasher> hasher_;
    record::ReaderScratch scratch_;
    std::uint64_t total_bytes_ = 0;
    std::uint64_t read_bytes_ = 0;
};

}  // namespace dlog::cli

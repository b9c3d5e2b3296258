/// Encodes the Merkle leaves of records that retention or compaction deleted, for transfer to a
/// copy of the log.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <string>
#include <vector>

#include "base/buffer.h"
#include "base/bytes.h"
#include "base/ids.h"
#include "integrity/leaves/batch_leaves.h"

namespace dlog::leaves {

/// Runs of consecutive leaves. A run is encoded as its first offset (int64) and its leaf count
/// (uint32, not 0), both big-endian, followed by 32 bytes per leaf. Runs are ascending and do not
/// overlap.
class DeletedLeaves {
  public:
    static constexpr std::size_t kBytesMax = 4 << 20;
    static constexpr std::size_t kRunHeadBytes = 12;

    /// Parses untrusted bytes. The error describes what is invalid.
    [[nodiscard]] static std::expected<DeletedLeaves, std::string> parse(Buffer bytes);
    /// `hashes` must hold at least one leaf, and no partial one.
    static void append_run(std::vector<std::uint8_t>& bytes, Offset first, ByteView hashes);

    [[nodiscard]] bool is_empty() const { return runs_.empty(); }
    /// Returns the offset after the last leaf, or 0 if there is none.
    [[nodiscard]] Offset end() const { return runs_.empty() ? Offset{0} : runs_.back().end; }
    [[nodiscard]] bool has(Offset offset) const { return find(offset) != nullptr; }
    /// Appends the leaves of [first, end), stopping at the first missing one. Returns the offset
    /// after the last appended leaf.
    Offset copy_to(std::vector<merkle::Hash>& leaves, Offset first, Offset end) const;

  private:
    struct Run {
        Offset first;
        Offset end;
        std::size_t position = 0;  ///< The position of the run's first leaf in `bytes_`.
    };
    [[nodiscard]] const Run* find(Offset offset) const;

    Buffer bytes_;
    std::vector<Run> runs_;
};

/// Like `hash_batches`, but takes the leaves of missing records from `deleted`, and stops only at
/// an offset that is in neither. An existing record is always hashed.
[[nodiscard]] std::expected<BatchLeaves, std::string> hash_with_deleted(
    ByteView batches, Offset first, const DeletedLeaves& deleted, merkle::LeafHasher& hasher,
    record::ReaderScratch& scratch);

}  // namespace dlog::leaves

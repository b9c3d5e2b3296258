/// The leaves of records that retention or compaction has deleted, on their way to a copy of the
/// log.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <span>
#include <string>
#include <vector>

#include "base/buffer.h"
#include "base/bytes.h"
#include "base/ids.h"
#include "leaves/batch_leaves.h"
#include "proof/hashing.h"

namespace dlog::leaves {

/// Runs of consecutive leaves. In bytes, a run is its first offset (int64) and its number of leaves
/// (uint32, not 0), both big-endian, and then 32 bytes for each leaf. Runs ascend and do not
/// overlap.
class DeletedLeaves {
  public:
    static constexpr std::size_t kBytesMost = 4 << 20;
    static constexpr std::size_t kRunHeadBytes = 12;

    /// The bytes may be hostile. The error says what is wrong with them.
    [[nodiscard]] static std::expected<DeletedLeaves, std::string> parse(Buffer bytes);
    /// `hashes` are whole leaves, at least one.
    static void append_run(std::vector<std::uint8_t>& bytes, Offset first, ByteView hashes);

    [[nodiscard]] bool is_empty() const { return runs_.empty(); }
    /// The offset behind the last leaf; 0 if there is none.
    [[nodiscard]] Offset end() const { return runs_.empty() ? Offset{0} : runs_.back().end; }
    [[nodiscard]] bool has(Offset offset) const { return find(offset) != nullptr; }
    /// Appends the leaves of [first, end) up to the first one that is missing. Returns the offset
    /// behind the last one.
    Offset copy_to(std::vector<proof::Hash>& leaves, Offset first, Offset end) const;

  private:
    struct Run {
        Offset first;
        Offset end;
        std::size_t position = 0;  ///< of its first leaf in `bytes_`
    };
    [[nodiscard]] const Run* find(Offset offset) const;

    Buffer bytes_;
    std::vector<Run> runs_;
};

/// Like `hash_batches`, but takes the leaves of missing records from `deleted`, and stops only at
/// one that is not there either. A record that exists is always hashed.
[[nodiscard]] std::expected<BatchLeaves, std::string> hash_with_deleted(
    ByteView batches, Offset first, const DeletedLeaves& deleted, proof::LeafHasher& hasher,
    record::ReaderScratch& scratch);

}  // namespace dlog::leaves

/// Computes the Merkle leaves of the records in record batches.
#pragma once

#include <cstdint>
#include <expected>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "merkle/hashing.h"
#include "merkle/leaf.h"
#include "record/reader.h"

namespace dlog::leaves {

struct BatchLeaves {
    std::vector<merkle::Hash> leaves;
    /// If deleted records follow the hashed ones, the offset at which they end; otherwise
    /// kNoOffset. Deleted records keep their leaves in the Merkle tree.
    Offset gap_end = kNoOffset;
};

/// Hashes the records of complete batches, from offset `first` up to the first missing offset. The
/// error describes an invalid batch.
[[nodiscard]] std::expected<BatchLeaves, std::string> hash_batches(ByteView batches, Offset first,
                                                                   merkle::LeafHasher& hasher,
                                                                   record::ReaderScratch& scratch);

/// Like `hash_batches`, but for the checkpoint log, whose leaves are SHA-256 hashes of entries (RFC
/// 6962). An entry is the record's value, truncated to the maximum entry size.
[[nodiscard]] std::expected<BatchLeaves, std::string> hash_entries(ByteView batches, Offset first,
                                                                   record::ReaderScratch& scratch);

/// Calls `hash_batches` or `hash_entries`, depending on `hashing`.
[[nodiscard]] std::expected<BatchLeaves, std::string> hash_records(merkle::Hashing hashing,
                                                                   ByteView batches, Offset first,
                                                                   merkle::LeafHasher& hasher,
                                                                   record::ReaderScratch& scratch);

struct RecordLeaf {
    Offset offset;
    merkle::Hash leaf{};
};
/// Hashes all records of one complete batch, regardless of offset gaps between them.
[[nodiscard]] std::expected<std::vector<RecordLeaf>, std::string> hash_batch(
    ByteView batch, merkle::LeafHasher& hasher, record::ReaderScratch& scratch);

struct OffsetRange {
    Offset first;
    Offset end;
};
/// Appends entries of the checkpoint log to `bundle`, in the format served over HTTP
/// (`merkle/tiles.h`). Returns the offset after the last one.
[[nodiscard]] std::expected<Offset, std::string> append_entries(ByteView batches, OffsetRange range,
                                                                record::ReaderScratch& scratch,
                                                                std::vector<std::uint8_t>& bundle);

}  // namespace dlog::leaves

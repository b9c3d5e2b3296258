/// A record's Merkle leaf is the BLAKE3 hash of a canonical encoding of the record, independent of
/// its batch and compression. docs/formats/record-leaf.md specifies the bytes.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/time.h"
#include "merkle/blake3.h"
#include "merkle/error.h"

namespace dlog::merkle {

struct HeaderFields {
    ByteView key;
    std::optional<ByteView> value;
};

/// The record fields that a leaf covers. The caller owns the viewed bytes. A null key or value
/// differs from an empty one.
struct RecordFields {
    bool is_control = false;  ///< True for a transaction marker or any other control record.
    Offset offset;
    Timestamp timestamp;
    std::optional<ByteView> key;
    std::span<const HeaderFields> headers;
    std::optional<ByteView> value;
};

[[nodiscard]] Hash leaf_of(const RecordFields& record);

/// Hashes the records of a batch, up to eight of similar size in parallel. Keeps up to 270 KiB of
/// buffers between batches, less if not all sizes occur. Belongs to one core.
class LeafHasher {
  public:
    void add(const RecordFields& record);
    /// Returns the leaves added since the last call, in order. They are valid until the next `add`.
    [[nodiscard]] std::span<const Hash> finish();

  private:
    static constexpr std::size_t kParallelHashes = 8;
    /// Encoded records with the same number of BLAKE3 blocks, buffered until there are enough to
    /// hash in parallel.
    struct Group {
        std::vector<std::uint8_t> bytes;
        /// The index in `leaves_` at which each buffered record's hash belongs.
        std::array<std::size_t, kParallelHashes> places{};
        std::size_t count = 0;
    };
    void hash_group(std::size_t blocks);

    std::array<Group, kBlocksMax + 1> groups_;  ///< Indexed by block count; 0 is unused.
    std::vector<Hash> leaves_;
    bool is_finished_ = false;
};

/// Returns the encoding without its zero padding, as receipts hold it. If `with_value` is false, it
/// ends before the value's bytes, but still includes their length.
[[nodiscard]] std::vector<std::uint8_t> encode_leaf(const RecordFields& record,
                                                    bool with_value = true);

/// A decoded leaf encoding, whose views point into the input bytes. Move-only, because
/// `record.headers` is a view of `header_fields`.
struct LeafContent {
    LeafContent() = default;
    LeafContent(LeafContent&&) = default;
    LeafContent& operator=(LeafContent&&) = default;

    RecordFields record;
    std::vector<HeaderFields> header_fields;
    /// The size of the value, if it was omitted. `record.value` is then empty.
    std::optional<std::uint32_t> missing_value_bytes;
};

/// Accepts only the output of `encode_leaf`.
[[nodiscard]] Result<LeafContent> decode_leaf(ByteView encoding);

}  // namespace dlog::merkle

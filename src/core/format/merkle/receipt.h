/// A receipt holds everything needed to verify offline, at any later time, that a record is in a
/// log. It is an inclusion proof in the format of c2sp.org/tlog-proof; see docs/formats/receipt.md.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "merkle/checkpoint.h"
#include "merkle/error.h"
#include "merkle/key_chain.h"
#include "merkle/keys.h"
#include "merkle/leaf.h"

namespace dlog::merkle {

/// The maximum receipt size. A record value that would exceed it is omitted (`encode_leaf`), and
/// passed to the verifier separately.
inline constexpr std::size_t kReceiptBytesMax = std::size_t{16} << 20;
inline constexpr std::size_t kReceiptKeysMax = 32;
/// The most key rotations that a receipt includes. A verifier that trusts an even older key must
/// get the full chain elsewhere.
inline constexpr std::size_t kReceiptKeyRotationsMax = 32;

struct Receipt {
    /// The keys of the log, and of the witnesses whose signatures are worth checking.
    std::vector<VerifierKey> keys;
    /// The chain from the log's earlier keys to the signing key. Unset if the key was never
    /// rotated.
    std::optional<KeyChain> chain = {};
    std::vector<std::uint8_t> leaf;  ///< The record, as encoded by `encode_leaf`.
    std::uint64_t index = 0;
    std::vector<Hash> proof;  ///< The inclusion proof of the leaf at `index`.
    std::string checkpoint;   ///< A signed note.
    bool operator==(const Receipt&) const = default;

    [[nodiscard]] std::string to_text() const;
};

/// Checks only the format. `verify_receipt` verifies the content.
[[nodiscard]] Result<Receipt> parse_receipt(std::string_view text);

/// The record that a receipt proves, and the log that has it.
struct ProvenRecord {
    LeafContent content;  ///< Its views point into the receipt, and into the omitted value.
    SignedCheckpoint log;
    bool is_key_pinned = false;  ///< If false, the log's key came from the receipt itself.
};

/// Verifies the record's leaf, its inclusion in the tree, and the tree's checkpoint and signatures.
/// If `trust` has a log key, only the keys in `trust` and their successors count
/// (`trust_successors`). Otherwise the receipt's own keys are used, and the caller must still check
/// that they belong to the intended log. `missing_value` is the record's value if the receipt omits
/// it.
[[nodiscard]] Result<ProvenRecord> verify_receipt(const Receipt& receipt, Trust trust,
                                                  std::optional<ByteView> missing_value = {});

/// Checks that the record notarizes this file, which means that its value is the file's 32-byte
/// BLAKE3 hash.
[[nodiscard]] Result<void> expect_file(const RecordFields& record, const Hash& file);

/// Checks that two records are the same, and names the first field that differs.
[[nodiscard]] Result<void> expect_record(const RecordFields& proven, const RecordFields& record);

/// Returns a sentence for the user that names the record, the log, the checkpoint's time and the
/// signers.
[[nodiscard]] std::string describe(const ProvenRecord& proven);

}  // namespace dlog::merkle

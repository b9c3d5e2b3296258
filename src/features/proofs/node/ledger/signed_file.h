/// The file `signed.tree` in a tree's directory holds its last signed checkpoint and the
/// verification keys, for offline audits of the files (docs/formats/tree.md).
#pragma once

#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "merkle/key_chain.h"
#include "merkle/keys.h"
#include "proofs/node/ledger/signed_head.h"

namespace dlog::ledger {

inline constexpr char kSignedFile[] = "signed.tree";

struct SignedFile {
    /// The log's key, and those of the countersigning replicas. They are not authenticated, so
    /// compare them with keys from a trusted source.
    std::vector<merkle::VerifierKey> keys;
    /// The chain from the log's earlier keys to its current one, if the key was ever rotated.
    std::optional<merkle::KeyChain> chain = {};
    std::string checkpoint;  ///< A signed note.
};

[[nodiscard]] std::string signed_file_text(std::span<const merkle::VerifierKey> keys,
                                           std::string_view checkpoint,
                                           const merkle::KeyChain& chain);
[[nodiscard]] Result<SignedFile> parse_signed_file(std::string_view text);

}  // namespace dlog::ledger

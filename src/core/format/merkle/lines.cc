#include "merkle/lines.h"

#include <algorithm>

#include "crypto/digest/base64.h"
#include "merkle/tree.h"

namespace dlog::merkle {

std::string text_of(const Hash& hash) {
    return digest::to_base64(hash);
}

std::optional<Hash> hash_in(std::string_view text) {
    const auto bytes = digest::from_base64(text);
    Hash hash;
    if (!bytes || bytes->size() != hash.size()) return std::nullopt;
    std::ranges::copy(*bytes, hash.begin());
    return hash;
}

Result<std::vector<Hash>> take_proof(std::string_view& rest) {
    std::vector<Hash> proof;
    while (const auto line = take_line(rest)) {
        if (line->empty()) return proof;
        const auto hash = hash_in(*line);
        if (!hash) {
            return malformed("line " + std::to_string(proof.size() + 1) +
                             " of the proof is not a 32-byte hash in base64");
        }
        if (proof.size() == kProofHashesMax) {
            return malformed("the proof has more than " + std::to_string(kProofHashesMax) +
                             " hashes");
        }
        proof.push_back(*hash);
    }
    return malformed("the proof is truncated: no empty line follows it");
}

}  // namespace dlog::merkle

/// The rotation history of a log's key. Each rotation is signed by both the old and the new key, so
/// a verifier that trusts an old key can derive trust in the newest one offline.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "base/time.h"
#include "merkle/checkpoint.h"
#include "merkle/error.h"
#include "merkle/keys.h"
#include "merkle/note.h"

namespace dlog::merkle {

inline constexpr std::size_t kKeyRotationsMax = 256;

/// The replacement of one key by the next.
struct KeyRotation {
    VerifierKey before;
    VerifierKey after;
    Timestamp time;    ///< The time from which `after` signs.
    std::string note;  ///< The rotation as a note (c2sp.org/signed-note), signed by both keys.
    bool operator==(const KeyRotation&) const = default;
};

/// Returns the signed note for a rotation. Both keys must be log keys with the same name.
[[nodiscard]] std::string sign_key_rotation(const SignerKey& before, const SignerKey& after,
                                            Timestamp now);
/// Returns that note without signatures.
[[nodiscard]] Note key_rotation_note(const VerifierKey& before, const VerifierKey& after,
                                     Timestamp now);
/// Checks the format and both signatures.
[[nodiscard]] Result<KeyRotation> parse_key_rotation(std::string_view note);

/// All keys of one log, or of one cluster's logs, starting at `first`. Invariant: each rotation is
/// signed by both keys, and starts from the key with which the previous one ended.
class KeyChain {
  public:
    explicit KeyChain(VerifierKey first) : first_(std::move(first)) {}
    /// The text is the first key's line, followed by the rotation notes, each after an empty line.
    [[nodiscard]] static Result<KeyChain> parse(std::string_view text);
    [[nodiscard]] std::string text() const;

    [[nodiscard]] Result<void> add(std::string_view note);
    /// Returns the chain with only its last `count` rotations.
    [[nodiscard]] KeyChain last(std::size_t count) const;

    [[nodiscard]] const VerifierKey& first() const { return first_; }
    [[nodiscard]] const VerifierKey& newest() const {
        return rotations_.empty() ? first_ : rotations_.back().after;
    }
    [[nodiscard]] const std::vector<KeyRotation>& rotations() const { return rotations_; }
    bool operator==(const KeyChain&) const = default;

  private:
    VerifierKey first_;
    std::vector<KeyRotation> rotations_;
};

/// Returns a trust configuration that accepts the newest key, and each earlier key for checkpoints
/// from before its rotation.
[[nodiscard]] Trust trust_in(const KeyChain& chain);

/// Parses a verifier's trust anchor: a single log key, or the text of a key chain.
[[nodiscard]] Result<Trust> parse_trust(std::string_view text);

/// Adds to `trust` the keys in `chain` that replaced a trusted key. Earlier keys stay untrusted,
/// because an attacker who stole one of them could forge a backdated receipt.
void trust_successors(Trust& trust, const KeyChain& chain);

}  // namespace dlog::merkle

/// A checkpoint states a log's size and Merkle root at one moment, as the text of a signed note
/// (c2sp.org/tlog-checkpoint).
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "merkle/error.h"
#include "merkle/keys.h"
#include "merkle/note.h"
#include "merkle/tree.h"

namespace dlog::merkle {

/// The first three lines are the standard ones. DLog's own fields follow as extension lines.
struct Checkpoint {
    /// The log's name, which the format calls its origin, such as "example.com/orders/3".
    std::string origin;
    TreeHead tree;
    Hashing hashing = Hashing::kBlake3;       ///< `tree blake3`; without that line it is SHA-256
    std::optional<LeaderEpoch> epoch;         ///< `epoch 7`: the leader epoch at signing
    std::optional<Timestamp> time;            ///< `time 1766308605123`, in ms since 1970
    std::optional<Offset> first_leaf_offset;  ///< `first 5000`: the offset of leaf 0
    /// `start 9000`: earlier records may be deleted. Their leaves stay, so proofs remain valid.
    std::optional<Offset> log_start_offset;
    std::vector<std::string> other_lines;  ///< Unrecognized extension lines.
    bool operator==(const Checkpoint&) const = default;

    /// Returns the text to sign. Checkpoints with the same text are equal.
    [[nodiscard]] std::string text() const;
};

/// Parses the text of a note, without its signatures.
[[nodiscard]] Result<Checkpoint> parse_checkpoint(std::string_view text);

/// A log key that has been rotated out (`key_chain.h`).
struct RetiredKey {
    VerifierKey key;
    Timestamp until;  ///< The key is valid for checkpoints dated no later than this.
};

/// A verifier's trusted keys and further requirements.
struct Trust {
    /// The log's keys, any one of which suffices. A key's name may be a prefix of the log's name
    /// (`VerifierKey::for_origin`).
    std::vector<VerifierKey> logs;
    std::vector<RetiredKey> retired = {};
    /// If there are any, one of these ML-DSA keys must have signed too.
    std::vector<VerifierKey> ml_dsa = {};
    std::vector<VerifierKey> witnesses = {};
    /// The number of witness cosignatures required.
    std::size_t witnesses_min = 0;
    /// Checkpoints dated later than this are rejected. kNoTimestamp disables the check.
    Timestamp now = kNoTimestamp;
};

/// The tolerated clock skew.
inline constexpr std::int64_t kClockSkewMsMax = 60'000;

struct SignedCheckpoint {
    Checkpoint checkpoint;
    VerifierKey log_key;  ///< The first of the log's keys that signed.
    /// The witnesses that have signed, as indexes into `Trust::witnesses`.
    std::vector<NoteSigner> witnesses;
};

/// Parses a signed checkpoint, and verifies its format, signatures, witnesses and time. Fails with
/// kUntrusted if no trusted key has signed it.
[[nodiscard]] Result<SignedCheckpoint> open_checkpoint(std::string_view note, const Trust& trust);

}  // namespace dlog::merkle

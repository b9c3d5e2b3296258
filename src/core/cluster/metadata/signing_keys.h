/// The key that signs the logs of verified topics, and its rotation.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "metadata/controller.h"

namespace dlog::metadata {

/// The maximum number of key rotations. Every metadata snapshot contains a signed statement for
/// each rotation.
inline constexpr std::size_t kLogKeyRotationsMax = 256;

/// The rotation history of the signing key. Rotations are numbered from 1.
struct LogKeys {
    /// The seed of the newest key: random bytes, as secret as the key. Empty for a key in an HSM.
    std::string seed;
    /// One signed statement (note) per rotation, oldest first, in which the old and the new key
    /// sign each other.
    std::vector<std::string> notes;

    bool operator==(const LogKeys&) const = default;
};
/// Null until the first rotation. The first key is derived from the cluster secret.
using LogKeysPtr = std::shared_ptr<const LogKeys>;

/// The signing key of another cluster, used for verified topics mirrored or restored from that
/// cluster.
struct AdoptedKey {
    /// That cluster's first public key, in text form.
    std::string first_key;
    LogKeys keys;

    bool operator==(const AdoptedKey&) const = default;
};
/// Keyed by cluster id.
using AdoptedKeys = std::map<std::string, std::shared_ptr<const AdoptedKey>, std::less<>>;

/// Applies a key rotation record to `keys`. The record is ignored unless it is the next rotation in
/// sequence.
[[nodiscard]] LogKeysPtr with_record(LogKeysPtr keys, const LogKeyRecord& record);

/// Rotates the log signing key. The caller generates the new key and signs the rotation statement
/// (note) with the current key. Replies: kNone; kInvalidRequest if a concurrent rotation came
/// first; kPolicyViolation if the rotation limit is reached.
struct RotateLogKey {
    std::int32_t number = 0;
    std::string seed;
    std::string note;
};
[[nodiscard]] Decision<Rejection> decide(const State& state, const RotateLogKey& request);

}  // namespace dlog::metadata

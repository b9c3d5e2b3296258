/// The key that signs for the logs of verified topics, and its changes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "metadata/controller.h"
#include "metadata/records.h"

namespace dlog::metadata {

/// The note of each change goes into every copy of the state.
inline constexpr std::size_t kLogKeyRotationsMax = 256;

/// Changes are counted from 1 on.
struct LogKeys {
    /// The seed of the newest key: random bytes, as secret as the key.
    std::string seed;
    /// For each change the note by which both keys sign for each other, the oldest first.
    std::vector<std::string> notes;

    bool operator==(const LogKeys&) const = default;
};
/// Null while the first key signs, which is made of the cluster's secret.
using LogKeysPtr = std::shared_ptr<const LogKeys>;

/// The key of another cluster. It signs for the copies of that cluster's verified topics.
struct AdoptedKey {
    /// The public key with which that cluster began, as text.
    std::string first_key;
    LogKeys keys;

    bool operator==(const AdoptedKey&) const = default;
};
/// By the id of the cluster.
using AdoptedKeys = std::map<std::string, std::shared_ptr<const AdoptedKey>, std::less<>>;

/// Applies the record to `keys`. A record that does not follow the last change changes nothing.
[[nodiscard]] LogKeysPtr with_record(LogKeysPtr keys, const LogKeyRecord& record);

/// The caller has drawn the new key, and signed the note with the one that was the newest then.
/// Replies: kNone; kUnsupportedVersion below kLogKeysLevel; kInvalidRequest if another change came
/// first; kPolicyViolation for one too many.
struct RotateLogKey {
    std::int32_t number = 0;
    std::string seed;
    std::string note;
};
[[nodiscard]] Decision<Refusal> decide(const State& state, const RotateLogKey& request);

}  // namespace dlog::metadata

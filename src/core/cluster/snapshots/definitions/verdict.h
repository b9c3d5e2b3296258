/// Decides whether a partition's leader serves SQL that was bound to a version of its topic. Pure.
#pragma once

#include <cstdint>

#include "base/hybrid_time.h"
#include "metadata/catalog/definition.h"
#include "node/expected_definition.h"

namespace dlog::definitions {

enum class Verdict : std::uint8_t {
    kServe,
    kOutdated,  ///< The statement must be bound again.
    kBehind,    ///< Retry: the leader's metadata may lack a change.
    kPending,   ///< Retry: a pending change may have committed before the snapshot.
};

/// A topic as its leader knows it.
struct KnownDefinition {
    std::int64_t version = 0;
    metadata::ChangeId pending = {};
    HybridTime prepared_at = {};  ///< Of the pending change.
    /// The node has caught up with the controller since it became the leader.
    bool is_caught_up = true;
};

/// A pending change raises the version whatever its outcome, so other appends need not wait for it.
[[nodiscard]] inline Verdict judge_append(const KnownDefinition& known,
                                          const node::ExpectedDefinition& expected) {
    if (expected.version < known.version) return Verdict::kOutdated;
    if (expected.version > known.version || !known.is_caught_up) return Verdict::kBehind;
    if (known.pending.is_zero() || known.pending == expected.change) {
        return Verdict::kServe;
    }
    return Verdict::kOutdated;
}

[[nodiscard]] inline Verdict judge_cut(const KnownDefinition& known, std::int64_t version,
                                       HybridTime snapshot) {
    if (version < known.version) return Verdict::kOutdated;
    if (version > known.version || !known.is_caught_up) return Verdict::kBehind;
    if (known.pending.is_zero() || snapshot <= known.prepared_at) {
        return Verdict::kServe;
    }
    return Verdict::kPending;
}

}  // namespace dlog::definitions

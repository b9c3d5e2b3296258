/// The state that the tiered partitions of one core share.
#pragma once

#include <cstdint>
#include <expected>
#include <string>

#include "node/core.h"
#include "node/tier_settings.h"
#include "objects/store.h"
#include "partition/byte_rate.h"
#include "port/stop_signal.h"
#include "tiers/node/coordinator/segment_lists.h"

namespace dlog::tiermanager {

/// The error is a message for the operator.
template <class T>
using Result = std::expected<T, std::string>;

/// Joins an error's text and hint.
[[nodiscard]] std::unexpected<std::string> failure(const objects::Error& error);

struct Counters {
    std::uint64_t uploaded_bytes = 0;
    std::uint64_t uploaded_segments = 0;
    std::uint64_t deleted_bytes = 0;
    std::uint64_t deleted_segments = 0;
    std::uint64_t errors = 0;
};

/// Exists only on a node with an object store.
struct Context {
    node::Core& core;
    const node::TierSettings& settings;
    objects::Store& store;
    tiercoordinator::SegmentLists& lists;
    partition::ByteRate& upload_rate;  ///< Shared by all cores.
    port::StopSignal stopping = {};
    Counters counters = {};
    /// The error while the store shows that a copy of the cluster has used it, or empty.
    std::string conflict = {};

    [[nodiscard]] Instant now() const { return core.ports.clock.now(); }
    /// Counts a failure. The backoff grows from one `tier.interval.ms` to 32.
    void extend(Backoff& backoff) const {
        backoff.extend(now(), {settings.interval, settings.interval * 32});
    }
};

}  // namespace dlog::tiermanager

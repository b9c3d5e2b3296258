/// The state of a partition's tiered storage, which the feature `tiers` reports to the core.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "base/ids.h"
#include "base/time.h"
#include "node/part.h"

namespace dlog::partition {
class Partition;
}

namespace dlog::node {

struct TierStatus {
    /// False until this replica has read the remote segment list. The next three are then 0.
    bool is_known = false;
    Offset uploaded_end;  ///< The end of the last listed segment.
    std::uint64_t remote_bytes = 0;
    std::uint64_t remote_segments = 0;
    /// The size of the committed records that are not listed yet, and the age of the oldest.
    std::uint64_t lag_bytes = 0;
    Duration lag_age;
    /// Names the object and the next step. Empty once the failed step has succeeded.
    std::string last_error = {};
};

/// Call it on the partition's core. It never waits.
class Tiering : public Part {
  public:
    /// Returns nullopt if the partition's topic is not tiered. Also works on a node without an
    /// object store.
    [[nodiscard]] virtual std::optional<TierStatus> status_of(const partition::Partition&) const {
        return std::nullopt;
    }
    /// True while the leader must reject producers, because an unclean recovery may have left its
    /// log shorter than the remote segment list. New records would reuse the offsets of listed
    /// ones. It ends once the log continues after the list, or after 30 s without a coordinator.
    [[nodiscard]] virtual bool awaits_list(const partition::Partition&) const { return false; }
};

}  // namespace dlog::node

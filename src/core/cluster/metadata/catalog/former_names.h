/// Remembers until when a name may have belonged to a topic whose history no longer shows that.
/// Time travel would otherwise take a later table of that name as not yet created, and so as empty.
///
/// The times are stored as the settings of a node that does not exist, because every version
/// replays those and keeps them in its snapshots (docs/formats/metadata-log.md).
#pragma once

#include <cstddef>
#include <string_view>
#include <vector>

#include "base/hybrid_time.h"
#include "base/ids.h"
#include "metadata/records.h"

namespace dlog::metadata {

class State;

inline constexpr NodeId kFormerNamesNode{-2};
/// Beyond this size in a snapshot, the oldest names are replaced by one time for all names.
inline constexpr std::size_t kFormerNamesBytesMax = 16 << 10;

/// Appends to `records` what must be remembered of the topics that they delete or rename. `now` is
/// needed only if they delete a visible topic without a FinishRecord.
void record_former_names(const State& state, HybridTime now, std::vector<Record>& records);

/// From the returned time on, `topic_at` finds every topic that had the name.
[[nodiscard]] HybridTime name_known_since(const State& state, std::string_view name);

}  // namespace dlog::metadata

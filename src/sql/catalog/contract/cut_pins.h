/// Lets several statements of a session read a topic at one snapshot, without a transaction.
#pragma once

#include <string>
#include <vector>

#include "contract/offset_range.h"

namespace dlog::contract {

/// The `Log` of an engine session implements this interface too. Thread-safe.
class CutPins {
  public:
    virtual ~CutPins() = default;

    /// From now on, `Log::ranges` returns `cuts` for this topic alone, which must not be keyed. A
    /// partition that is added later is empty. `ranges_at` and `range_of` are not affected.
    virtual void pin(std::string topic_id, std::vector<OffsetRange> cuts) = 0;
    /// Does nothing if the topic is not pinned.
    virtual void unpin(const std::string& topic_id) = 0;
};

}  // namespace dlog::contract

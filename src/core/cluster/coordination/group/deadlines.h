/// Schedules the next deadline check of each group.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <utility>

#include "base/time.h"

namespace dlog::coordination {

/// Holds one entry per group, at or before its earliest deadline. Extending a deadline, as every
/// heartbeat does, therefore costs nothing: the group is checked early and reschedules itself.
class Timetable {
  public:
    /// The time at which a group is scheduled to be checked. The group stores it.
    struct Slot {
        Instant at = kNever;
    };

    /// Schedules a check of the group no later than `at`.
    void wake_by(Instant at, const std::string& group_id, Slot& slot) {
        if (at >= slot.at) return;
        forget(group_id, slot);
        slot.at = at;
        entries_.emplace(at, group_id);
    }
    void forget(const std::string& group_id, Slot& slot) {
        if (slot.at == kNever) return;
        entries_.erase({slot.at, group_id});
        slot.at = kNever;
    }

    [[nodiscard]] Instant earliest() const {
        return entries_.empty() ? kNever : entries_.begin()->first;
    }
    /// Returns a group that is due, without removing it. The caller must then call `forget`, and
    /// may reschedule the group with `wake_by`.
    [[nodiscard]] std::optional<std::string> due(Instant now) const {
        if (entries_.empty() || entries_.begin()->first > now) return std::nullopt;
        return entries_.begin()->second;
    }

  private:
    std::set<std::pair<Instant, std::string>> entries_;
};

}  // namespace dlog::coordination

/// Bounds the memory for the row locks, or the advisory locks, of one node's sessions.
#pragma once

#include <algorithm>
#include <cstddef>
#include <map>
#include <mutex>
#include <string>

#include "base/assert.h"

namespace dlog::lockmanager {

/// Thread-safe. A row lock takes about 150 bytes on its session's node, and 250 on its leader.
class LockBudget {
  public:
    static constexpr std::size_t kPerUserMax = std::size_t{1} << 18;
    static constexpr std::size_t kPerNodeMax = std::size_t{1} << 20;
    /// A transaction's first rows do not count, so that other sessions cannot deny it those. They
    /// take less memory than its session does.
    static constexpr std::size_t kUncountedRows = 128;

    explicit LockBudget(std::size_t per_user_max = kPerUserMax,
                        std::size_t uncounted = kUncountedRows)
        : per_user_max_(per_user_max), uncounted_(uncounted) {}

    /// Changes an owner's reservation from `before` to `after` locks. Returns false, and
    /// changes nothing, if that would exceed a limit.
    [[nodiscard]] bool resize(const std::string& user, std::size_t before, std::size_t after) {
        before -= std::min(before, uncounted_);
        after -= std::min(after, uncounted_);
        if (before == after) return true;
        const std::lock_guard lock(mutex_);
        const auto entry = users_.try_emplace(user).first;
        DLOG_ASSERT(before <= entry->second && entry->second <= total_, before, total_);
        const bool fits = entry->second - before + after <= per_user_max_ &&
                          total_ - before + after <= kPerNodeMax;
        if (fits) {
            entry->second = entry->second - before + after;
            total_ = total_ - before + after;
        }
        if (entry->second == 0) users_.erase(entry);
        return fits;
    }

  private:
    const std::size_t per_user_max_;
    const std::size_t uncounted_;
    std::mutex mutex_;
    std::map<std::string, std::size_t> users_;
    std::size_t total_ = 0;
};

}  // namespace dlog::lockmanager

/// A token bucket for the work that a peer causes without bringing progress.
#pragma once

#include <algorithm>
#include <cstdint>

#include "base/time.h"

namespace dlog::member {

/// A token pays for about one signature check. Messages beyond the budget are dropped, and a later
/// pull recovers those that matter.
class TokenBucket {
  public:
    [[nodiscard]] bool is_exhausted(Instant now) const { return full_at_ > now + kBurst; }
    void spend(Instant now, std::int64_t tokens) {
        full_at_ = std::max(full_at_, now) + kRefill * tokens;
    }

  private:
    static constexpr Duration kRefill = milliseconds(5);
    static constexpr Duration kBurst = seconds(2);

    Instant full_at_{INT64_MIN};
};

}  // namespace dlog::member

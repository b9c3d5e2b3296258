/// A token bucket of CPU time, like the CFS bandwidth control of Linux cgroups. A node cannot use
/// that, because it runs without privileges.
#pragma once

#include <algorithm>
#include <cstdint>

#include "base/assert.h"
#include "base/time.h"

namespace dlog::tenants {

class CpuBudget {
  public:
    /// An idle tenant may use this much without a pause. It covers the start of an engine.
    static constexpr Duration kBurst = milliseconds(500);

    /// Charges the CPU time since the previous call. `percent` is in hundredths of one core.
    void charge(Instant now, Duration used, std::int64_t percent) {
        DLOG_ASSERT(used.ns >= 0 && percent > 0, used.ns, percent);
        const double earned_ns =
            static_cast<double>((now - charged_at_).ns) * static_cast<double>(percent) / 100;
        debt_ = Duration{static_cast<std::int64_t>(
            std::max(static_cast<double>((debt_ + used).ns) - earned_ns, 0.0))};
        charged_at_ = now;
        is_above_rate_ = debt_.ns > (is_above_rate_ ? 0 : kBurst.ns / 2);
    }
    /// The tenant should now use only CPU time that nobody else wants.
    [[nodiscard]] bool is_above_rate() const { return is_above_rate_; }
    [[nodiscard]] bool is_exhausted() const { return debt_ > kBurst; }
    /// A tenant above its rate is checked more often, so that its pauses are short.
    [[nodiscard]] Instant next_check() const {
        const std::int64_t period_ns = milliseconds(debt_.ns > 0 ? 20 : 200).ns;
        return Instant{(charged_at_.ns / period_ns + 1) * period_ns};
    }

  private:
    Instant charged_at_;
    Duration debt_;
    bool is_above_rate_ = false;
};

}  // namespace dlog::tenants

/// A recurring time: an interval or a cron expression.
#pragma once

#include <array>
#include <cstdint>
#include <expected>
#include <string>
#include <string_view>

#include "base/time.h"

namespace dlog::backupplan {

class Schedule {
  public:
    /// Parses an interval from `1s` to `365d`, or the five fields of crontab(5) in UTC. Rejects an
    /// expression that matches no day. The error message has no final period.
    [[nodiscard]] static std::expected<Schedule, std::string> parse(std::string_view text);

    /// Returns the first scheduled time after `time`. An interval is due at its multiples since
    /// 1970, so it does not drift.
    [[nodiscard]] Timestamp next_after(Timestamp time) const;
    [[nodiscard]] const std::string& text() const { return text_; }

  private:
    Schedule() = default;
    /// Returns the first matching day from `day` on, in days since 1970, or -1 if there is none.
    [[nodiscard]] std::int64_t find_day(std::int64_t day) const;

    std::string text_;
    std::int64_t interval_ms_ = 0;  ///< 0 for a cron expression.
    /// Bit N of a field is set if the value N matches.
    std::array<std::uint64_t, 5> fields_{};
    bool needs_both_days_ = false;
};

}  // namespace dlog::backupplan

/// Rate-limits repeated log messages: after the first few, further lines are only counted.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "base/log.h"
#include "base/time.h"

namespace dlog::daemon {

/// Lines are grouped by message only, because one fault that hits a thousand clients produces a
/// thousand different sets of fields. Not thread-safe.
class RepeatedLines {
  public:
    /// The number of lines per message that are written in one window. The first line starts the
    /// window.
    static constexpr std::uint64_t kWrittenMax = 10;
    static constexpr Duration kSpan = seconds(5);
    /// The maximum number of messages tracked at once. Untracked messages are not rate-limited.
    static constexpr std::size_t kMessagesMax = 1000;

    /// The number of lines suppressed in one window.
    struct Count {
        LogLevel level = LogLevel::kInfo;
        std::string message;
        std::uint64_t lines = 0;
    };

    /// Returns true if the line should be written. Otherwise counts it as suppressed.
    [[nodiscard]] bool admit(Instant now, LogLevel level, std::string_view message);
    /// Removes the windows that have ended by `now`, and returns their suppressed counts. Pass
    /// kNever at shutdown.
    [[nodiscard]] std::vector<Count> end_spans(Instant now);
    /// Returns the end of the earliest window, or kNever if there is none.
    [[nodiscard]] Instant next_end() const;

  private:
    struct Span {
        Instant end;
        LogLevel level = LogLevel::kInfo;
        std::uint64_t lines = 0;
    };
    std::map<std::string, Span, std::less<>> spans_;
};

}  // namespace dlog::daemon

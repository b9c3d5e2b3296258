/// Whether what the clients of a log were told could have happened at single instants, in an order
/// that fits the time each call took (Herlihy and Wing, "Linearizability", 1990). For a log that is
/// easy to decide: every answer names an end, and no later call may know of less.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/time.h"

namespace dlog::simtest {

/// One log. Answers are told in the order in which they came.
class LinearLog {
  public:
    /// From the first attempt to the answer.
    struct Call {
        Instant begun;
        Instant ended;
    };

    /// The records of [first, next) were acknowledged. What is wrong with that, if anything.
    [[nodiscard]] std::optional<std::string> appended(Call call, std::int64_t first,
                                                      std::int64_t next);
    /// The log was said to end at `end`.
    [[nodiscard]] std::optional<std::string> told_end(Call call, std::int64_t end);

  private:
    struct Known {
        Instant since;
        std::int64_t end = 0;
    };
    [[nodiscard]] std::int64_t end_known_at(Instant begun) const;
    void learn(Instant ended, std::int64_t end);

    /// The ends that answers had named by then; ascending in both.
    std::vector<Known> known_;
};

}  // namespace dlog::simtest

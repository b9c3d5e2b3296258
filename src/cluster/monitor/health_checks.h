/// What somebody should look at, in words that stand alone.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "monitor/snapshot.h"
#include "monitor/report.h"
#include "monitor/visible_scope.h"

namespace dlog::monitor {

struct Problem {
    enum class Level : std::uint8_t { kWarning, kFault };
    Level level = Level::kWarning;
    std::string text;
    /// A command for the shell that says more. Names in it are quoted.
    std::string command;

    bool operator==(const Problem&) const = default;
};

/// Returns the faults first. `report` is that of the look, with the same sight.
[[nodiscard]] std::vector<Problem> find_problems(const Look& look, const Report& report,
                                                 Sight& sight);

}  // namespace dlog::monitor

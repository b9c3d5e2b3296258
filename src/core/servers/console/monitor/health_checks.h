/// Health checks: problems that need an operator's attention, as self-contained messages.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "console/monitor/report.h"
#include "console/monitor/snapshot.h"
#include "console/monitor/visible_scope.h"

namespace dlog::monitor {

struct Problem {
    enum class Level : std::uint8_t { kWarning, kFault };
    Level level = Level::kWarning;
    std::string text;
    /// A shell command that shows more detail. Names in it are quoted.
    std::string command;

    bool operator==(const Problem&) const = default;
};

/// Returns the problems, faults first. `report` must be computed from the same snapshot and scope.
[[nodiscard]] std::vector<Problem> find_problems(const Snapshot& look, const Report& report,
                                                 VisibleScope& scope);

}  // namespace dlog::monitor

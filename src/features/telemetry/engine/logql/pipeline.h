/// Runs the stages of a log query.
#pragma once

#include <string_view>
#include <vector>

#include "telemetry/engine/logql/line.h"
#include "telemetry/engine/logql/tree.h"

namespace dlog::logql {

[[nodiscard]] bool passes(const LineFilter& filter, std::string_view text);

/// Returns false if the stage filters out the line.
[[nodiscard]] bool run_stage(const Stage& stage, Line& line);

/// Adds the names of the labels that the stages read.
void add_labels_read(const std::vector<Stage>& stages, Names& names);

}  // namespace dlog::logql

/// Runs the stages of a log query.
#pragma once

#include <string_view>
#include <vector>

#include "logql/line.h"
#include "logql/tree.h"

namespace dlog::logql {

[[nodiscard]] bool passes(const LineFilter& filter, std::string_view text);

/// Returns false if the stage refuses the line.
[[nodiscard]] bool run_stage(const Stage& stage, Line& line);

/// Adds the names of the labels whose values the stages look at.
void add_labels_read(const std::vector<Stage>& stages, Names& names);

}  // namespace dlog::logql

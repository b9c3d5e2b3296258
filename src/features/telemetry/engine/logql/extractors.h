/// The LogQL stages `json` and `logfmt`, which extract labels from a log line.
#pragma once

#include <string_view>

#include "telemetry/engine/logql/line.h"
#include "telemetry/engine/logql/tree.h"

namespace dlog::logql {

void extract(const Extractor& extractor, Line& line);

/// Extracts a label from each member of a JSON object. Nested names are joined with "_". Arrays are
/// skipped unless `keeps_arrays` is set, which keeps them as JSON.
void extract_members(std::string_view object, bool keeps_arrays, Line& line);

}  // namespace dlog::logql

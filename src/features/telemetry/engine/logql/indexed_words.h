/// Translates line filters into a query for a fulltext index on `dlog_logs.message`.
#pragma once

#include <string>
#include <vector>

#include "telemetry/engine/logql/tree.h"
#include "wire/api/api.h"

namespace dlog::logql {

/// Returns a query of `matches`, for the analyzer `simple`, that every line which passes the stages
/// satisfies. It is empty if the line filters imply no word.
[[nodiscard]] std::string implied_words(const std::vector<Stage>& stages);

/// Returns ` AND matches(message, ...)`, or an empty string if no index can narrow the scan. The
/// condition never changes which lines pass the stages.
[[nodiscard]] std::string index_condition(api::Source& source, const std::vector<Stage>& stages);

}  // namespace dlog::logql

/// Parses LogQL, and enforces the limits on query size, query parts and regular expressions.
#pragma once

#include <string_view>
#include <vector>

#include "contract/error.h"
#include "telemetry/engine/logql/tree.h"

namespace dlog::logql {

[[nodiscard]] contract::Result<Query> parse_query(std::string_view text);

/// Parses a standalone stream selector. Unlike a selector in a query, it may be `{}`.
[[nodiscard]] contract::Result<std::vector<Matcher>> parse_selector(std::string_view text);

}  // namespace dlog::logql

/// Reads LogQL. The size of a query, its parts and its regular expressions are bounded here.
#pragma once

#include <string_view>
#include <vector>

#include "contract/error.h"
#include "logql/tree.h"

namespace dlog::logql {

[[nodiscard]] contract::Result<Query> parse_query(std::string_view text);

/// Reads a stream selector alone. Unlike that of a query, it may be `{}`.
[[nodiscard]] contract::Result<std::vector<Matcher>> parse_selector(std::string_view text);

}  // namespace dlog::logql

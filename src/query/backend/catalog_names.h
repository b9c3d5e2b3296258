/// The rules of `dialect.h` for names: of schemas, of collations, and words that the engine
/// reserves.
#pragma once

#include <string>
#include <string_view>

#include "backend/rewriter.h"

namespace dlog::backend {

/// Leaves out each `pg_catalog.`: the engine's session has these names by themselves.
[[nodiscard]] std::string without_catalog_schema(std::string_view text);

/// A rule for a `Rewriter`, whose text has no `pg_catalog.` any more.
bool say_name(Rewriter& words);

}  // namespace dlog::backend

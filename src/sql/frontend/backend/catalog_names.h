/// The `dialect.h` rewrite rules for schema names, collations and the engine's reserved words.
#pragma once

#include <string>
#include <string_view>

#include "backend/rewriter.h"

namespace dlog::backend {

/// Removes every `pg_catalog.` qualifier. The engine session resolves these names unqualified.
[[nodiscard]] std::string without_catalog_schema(std::string_view text);

/// A `Rewriter` rule. The `pg_catalog.` qualifiers must already have been removed.
bool rewrite_name(Rewriter& words);

}  // namespace dlog::backend

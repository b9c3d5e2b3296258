/// `SUBSCRIBE [WITH (snapshot = false)] {table | query}`: the rows of a query, and then their
/// changes, without end. Each row has two more columns: `_change` is "upsert" or "delete", and
/// `_row` tells which earlier row it replaces.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "contract/engine.h"

namespace dlog::duck {

class DuckSession;

/// Null if the text is another statement. Throws.
std::unique_ptr<contract::Statement> prepare_subscription(DuckSession& session,
                                                        const std::string& text);

/// For a statement with a syntax error: says how DLog writes what other systems for streams write
/// so. Empty for all other statements.
std::string hint_for_streams(std::string_view text);

}  // namespace dlog::duck

/// `SUBSCRIBE [WITH (options)] {table | query}` streams the rows of a query and then their
/// changes, indefinitely. Each row has two extra columns: `_change` is "upsert" or "delete", and
/// `_row` identifies the earlier row that it replaces. With `progress = true`, each batch of
/// changes ends with a "progress" row. Its `_row` is a token for the option `resume`
/// (`resumption.h`).
#pragma once

#include <memory>

#include "contract/engine.h"
#include "statements/parser/commands.h"

namespace dlog::duck {

class DuckSession;

/// Throws on error.
std::unique_ptr<contract::Statement> prepare_subscription(DuckSession& session,
                                                          const parser::Subscribe& command);

}  // namespace dlog::duck

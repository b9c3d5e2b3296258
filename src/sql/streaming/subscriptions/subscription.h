/// `SUBSCRIBE [WITH (options)] {table | query}` streams the rows of a query and then their
/// changes, indefinitely. Each row has two extra columns: `_change` is "upsert" or "delete", and
/// `_row` identifies the earlier row that it replaces. With `progress = true`, each batch of
/// changes ends with a "progress" row. Its `_row` is a token for the option `resume`
/// (`resumption.h`).
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "contract/engine.h"

namespace dlog::duck {

class DuckSession;

/// Returns null for any other kind of statement. Throws on error.
std::unique_ptr<contract::Statement> prepare_subscription(DuckSession& session,
                                                          const std::string& text);

/// For a syntax error caused by another streaming system's syntax, returns a hint with DLog's
/// equivalent. Otherwise returns an empty string.
std::string hint_for_streams(std::string_view text);

}  // namespace dlog::duck

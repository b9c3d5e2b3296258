/// CREATE and REFRESH of materialized views and continuous queries. DROP is in `ddl/views.h`.
///
/// The node maintains a view by running `REFRESH MATERIALIZED VIEW name CONTINUOUSLY`, which never
/// ends. Its rows periodically report how far each input partition has been read. In a round over
/// several owners, it runs `REFRESH MATERIALIZED VIEW name IN ROUND 'text'` (`view_refresh.h`),
/// whose row count is the end offset of the result.
#pragma once

#include <memory>
#include <string>

#include "contract/engine.h"
#include "ddl/database.h"

namespace dlog::duck {

class DuckSession;

/// Returns null for any other kind of statement. Throws on error.
std::unique_ptr<contract::Statement> prepare_live_statement(DuckSession& session,
                                                            const std::string& text);

/// Implements `ddl::Database::replace_view_query`. Throws.
void replace_view_query(DuckSession& session, ddl::Database& database,
                        const contract::TopicPtr& view, const std::string& query);

}  // namespace dlog::duck

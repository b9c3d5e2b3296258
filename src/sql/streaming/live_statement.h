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
#include "statements/parser/commands.h"

namespace dlog::duck {

class DuckSession;

// `tag` is the command tag.
std::unique_ptr<contract::Statement> prepare_live_query(DuckSession& session, std::string tag,
                                                        parser::CreateLiveQuery statement);
std::unique_ptr<contract::Statement> prepare_refresh(DuckSession& session, std::string tag,
                                                     const parser::Refresh& refresh);

}  // namespace dlog::duck

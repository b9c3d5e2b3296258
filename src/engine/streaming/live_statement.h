/// CREATE and REFRESH of materialized views and continuous queries. `ddl/views.h` drops them.
///
/// The node keeps a view up to date by `REFRESH MATERIALIZED VIEW name CONTINUOUSLY`, which has no
/// end. Its rows say now and then how far each partition of the inputs was read.
#pragma once

#include <memory>
#include <string>

#include "contract/engine.h"

namespace dlog::duck {

class DuckSession;

/// Null if the text is another statement. Throws.
std::unique_ptr<contract::Statement> prepare_live_statement(DuckSession& session,
                                                          const std::string& text);

}  // namespace dlog::duck

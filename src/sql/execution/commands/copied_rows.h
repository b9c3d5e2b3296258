/// Inserts the rows of COPY FROM STDIN in the text, CSV and binary formats
/// (contract/copied_rows.h).
#pragma once

#include <memory>
#include <string>

#include "contract/engine.h"
#include "duck/duckdb.h"

namespace dlog::duck {

class DuckSession;

/// Returns null unless `text` is a `contract::copied_rows_text`, or needs `kCopiedTableAlias`.
std::unique_ptr<contract::Statement> prepare_copied_rows(DuckSession& session,
                                                         const std::string& text);

}  // namespace dlog::duck

/// Inserts the rows of COPY FROM STDIN in the text, CSV and binary formats
/// (contract/copied_rows.h).
#pragma once

#include <memory>

#include "contract/engine.h"
#include "duck/duckdb.h"
#include "statements/parser/commands.h"

namespace dlog::duck {

class DuckSession;

/// Returns null if DuckDB can run the statement as it is.
std::unique_ptr<contract::Statement> prepare_copied_rows(DuckSession& session,
                                                         const parser::CopiedRows& rows);

}  // namespace dlog::duck

/// Runs a `contract::ImportCommand`.
///
/// 1. The client's files are decompressed into an `Upload`.
/// 2. Each file is described: its columns, and the shapes of the values in its sample.
/// 3. If the table is new, its columns are the union of the files' columns, and CREATE TABLE runs.
/// 4. Each file is read again, converted exactly, and written by an ordinary INSERT, so privileges,
///    defaults and constraints apply. A dry run only reads and converts.
/// 5. The columns and the rejected rows become the results of `import_columns()` and
///    `import_rejects()`.
///
/// Steps 3 and 4 share the caller's transaction, which makes the import atomic.
#pragma once

#include <memory>
#include <string>

#include "contract/engine.h"

namespace dlog::duck {

class DuckSession;

/// Returns null for any other statement. Throws DuckDB exceptions.
[[nodiscard]] std::unique_ptr<contract::Statement> prepare_import(DuckSession& session,
                                                                  const std::string& text);

}  // namespace dlog::duck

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

#include <functional>
#include <memory>
#include <string>

#include "contract/engine.h"
#include "contract/import_command.h"
#include "import/path_columns.h"

namespace dlog::duck {

class DuckSession;
struct UploadedFile;

/// At least one file. Each is opened twice, in order.
struct ImportFiles {
    std::size_t count = 0;
    /// The result is valid until the next call. Throws if the statement was cancelled.
    std::function<const UploadedFile&(std::size_t)> open;
    std::function<PathColumns(std::size_t)> path_columns = {};
};

/// Runs steps 2 to 5, and returns the number of rows. Throws DuckDB exceptions.
std::uint64_t import_files(DuckSession& session, const contract::ImportCommand& command,
                           const ImportFiles& files);

/// Throws DuckDB exceptions.
[[nodiscard]] std::unique_ptr<contract::Statement> prepare_import(
    DuckSession& session, const contract::ImportCommand& command);

}  // namespace dlog::duck

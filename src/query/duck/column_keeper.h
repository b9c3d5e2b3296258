/// Visits the topics that have column files or should have some, and runs their jobs.
#pragma once

#include <functional>
#include <memory>

#include "duck/column_store.h"
#include "duck/duckdb.h"
#include "duck/table_file.h"
#include "engine/column_keeper.h"
#include "engine/engine.h"

namespace dlog::duck {

/// Returns the engine's present database: it opens another after an internal error.
using FindDatabase = std::function<std::shared_ptr<duckdb::DuckDB>()>;

[[nodiscard]] std::unique_ptr<engine::ColumnKeeper> make_column_keeper(
    const engine::Options& options, std::shared_ptr<ColumnStore> store, FindDatabase database,
    Connect connect);

}  // namespace dlog::duck

/// Visits the topics that have column files or should have some, and runs their jobs.
#pragma once

#include <memory>

#include "duck/column_store.h"
#include "duck/table_file.h"
#include "engine/column_keeper.h"
#include "engine/engine.h"

namespace dlog::duck {

[[nodiscard]] std::unique_ptr<engine::ColumnKeeper> make_column_keeper(
    const engine::Options& options, std::shared_ptr<ColumnStore> store, Connect connect);

}  // namespace dlog::duck

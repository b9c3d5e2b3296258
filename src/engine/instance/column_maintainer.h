/// Visits the topics that have column files or should have some, and runs their jobs.
#pragma once

#include <memory>

#include "columnstore/column_store.h"
#include "instance/parquet_export.h"
#include "contract/column_maintainer.h"
#include "contract/engine.h"

namespace dlog::duck {

[[nodiscard]] std::unique_ptr<contract::ColumnKeeper> make_column_keeper(
    const contract::Options& options, std::shared_ptr<ColumnStore> store, Connect connect);

}  // namespace dlog::duck

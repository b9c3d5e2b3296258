/// The background task that periodically checks the topics that have or need column files, and
/// builds, merges or removes their files.
#pragma once

#include <memory>

#include "columnstore/column_store.h"
#include "contract/column_maintainer.h"
#include "contract/engine.h"
#include "instance/parquet_export.h"

namespace dlog::duck {

[[nodiscard]] std::unique_ptr<contract::ColumnMaintainer> make_column_maintainer(
    const contract::Options& options, std::shared_ptr<ColumnStore> store, Connect connect);

}  // namespace dlog::duck

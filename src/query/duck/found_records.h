/// Reads the records at some offsets, which a column file has found.
#pragma once

#include <cstdint>
#include <memory>
#include <vector>

#include "engine/log.h"

namespace dlog::duck {

/// `offsets` are in order. The range of `scan` is not used. The log outlives the cursor.
[[nodiscard]] std::unique_ptr<engine::Cursor> read_found(engine::Log& log, engine::Scan scan,
                                                         std::vector<std::int64_t> offsets);

}  // namespace dlog::duck

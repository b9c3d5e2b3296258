/// Presents a table without a PRIMARY KEY as a keyed table, once its rows have changed.
#pragma once

#include <memory>

#include "contract/log.h"

namespace dlog::contract {

/// Returns `stored` itself unless `Topic::has_row_ids`, or with `Scan::keeps_keys`. Otherwise the
/// key of each record becomes the id of its row (base/row_id.h), and only a record that deletes a
/// row has no value.
[[nodiscard]] std::unique_ptr<Cursor> with_row_ids(std::unique_ptr<Cursor> stored,
                                                   const Scan& scan);

}  // namespace dlog::contract

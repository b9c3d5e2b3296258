/// Reads and validates a table's format in its descriptor.
#pragma once

#include <vector>

#include "schema/descriptor.h"
#include "serde/cdc/table_format.h"

namespace dlog::cdc {

/// Returns null if the topic's records need no conversion. The error has no final period.
[[nodiscard]] Result<TableFormatPtr> table_format_of(const schema::Descriptor& table);
/// Returns the key columns of a table that may still adopt a `key.format`, and otherwise none.
[[nodiscard]] std::vector<schema::Column> undecided_key_of(const schema::Descriptor& table);

}  // namespace dlog::cdc

/// Reads and validates a table's format among all settings of its topic.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <vector>

#include "schema/columns.h"
#include "serde/cdc/table_format.h"

namespace dlog::cdc {

using TopicSettings = std::map<std::string, std::string, std::less<>>;

/// The result points into `topic`.
[[nodiscard]] Settings format_settings_of(const TopicSettings& topic);
/// Returns null if the topic's records need no conversion. The error has no final period.
[[nodiscard]] Result<TableFormatPtr> table_format_of(const TopicSettings& topic);
/// Returns the key columns of a table that may still adopt a `key.format`, and otherwise none.
[[nodiscard]] std::vector<schema::Column> undecided_key_of(const TopicSettings& topic);

}  // namespace dlog::cdc

/// `compaction.strategy=rule`: a CEL expression ranks the records of each key (docs/operations.md).
#pragma once

#include <expected>
#include <string>

#include "base/compaction_strategy.h"

namespace dlog::rules {

/// Returns the strategy with its rule compiled, if it has one. The error has no final period.
///
/// The produce path, the cleaner, row stores and table files each rank a record, and must agree. So
/// unlike a `RecordRule`, the rule sees only what all of them have: `value`, without the topic's
/// columns, which can change, and `headers`, without DLog's own.
[[nodiscard]] std::expected<CompactionStrategy, std::string> compile_strategy(
    CompactionStrategy strategy);

}  // namespace dlog::rules

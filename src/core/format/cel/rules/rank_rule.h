/// `compaction.strategy=rule`: a CEL expression ranks the records of each key
/// (docs/guides/cluster/operations.md).
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <string>

#include "base/compaction_strategy.h"

namespace dlog::rules {

/// The step budget for a record with this many bytes. It is small, because a record is ranked at
/// each compaction and by each reader.
[[nodiscard]] constexpr std::uint64_t rank_steps_max(std::size_t bytes) {
    return 200 + 2 * bytes;
}

/// Returns the strategy with its rule compiled, if it has one. The error has no final period.
///
/// The produce path, the cleaner, row stores and table files each rank a record, and must agree. So
/// unlike a `RecordRule`, the rule sees only what all of them have: `value`, without the topic's
/// columns, which can change, and `headers`, without DLog's own.
[[nodiscard]] std::expected<CompactionStrategy, std::string> compile_strategy(
    CompactionStrategy strategy);

}  // namespace dlog::rules

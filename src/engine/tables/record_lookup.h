/// Reads only some records: those at offsets that a column file has found, or those with a text.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "contract/log.h"

namespace dlog::duck {

/// Skipping this many records costs as much as starting a new read of the log.
inline constexpr std::int64_t kReadGapMax = 4096;

/// `offsets` are in order. The range of `scan` is not used. The log outlives the cursor.
[[nodiscard]] std::unique_ptr<contract::Cursor> read_found(contract::Log& log, contract::Scan scan,
                                                         std::vector<std::int64_t> offsets);

/// Whether a JSON value that reads as this text must have it byte for byte, unless it has an escape
/// that begins with \u. That is so for long ids such as those of traces.
[[nodiscard]] bool is_plain_id(std::string_view text);

/// Leaves out the records whose JSON cannot have this id, without parsing them, and adds their
/// number to `skipped_count`, which outlives the cursor.
[[nodiscard]] std::unique_ptr<contract::Cursor> keep_with_id(
    std::unique_ptr<contract::Cursor> all, std::string id, std::atomic<std::int64_t>& skipped_count);

}  // namespace dlog::duck

/// Cursors that return selected records: those at offsets found in a column file, or those that
/// contain an id.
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

/// `offsets` must be sorted, and the range of `scan` must show them. The log must outlive the
/// cursor. One read of the log spans the offsets that are at most `gap_max` apart.
[[nodiscard]] std::unique_ptr<contract::Cursor> read_found(contract::Log& log, contract::Scan scan,
                                                           std::vector<std::int64_t> offsets,
                                                           std::int64_t gap_max = kReadGapMax);

/// Whether any JSON value that decodes to this string must contain it byte for byte, unless it uses
/// a \u escape. This holds for long ids such as trace ids.
[[nodiscard]] bool is_plain_id(std::string_view text);

/// Skips, without parsing them, the records whose JSON cannot contain this id. Adds their number to
/// `skipped_count`, which must outlive the cursor.
[[nodiscard]] std::unique_ptr<contract::Cursor> keep_with_id(
    std::unique_ptr<contract::Cursor> all, std::string id,
    std::atomic<std::int64_t>& skipped_count);

}  // namespace dlog::duck

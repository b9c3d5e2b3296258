/// Record counts that the log maintains, so that counting needs no reads. Control records are not
/// counted.
#pragma once

#include <cstdint>

#include "record/batch.h"

namespace dlog::storage {

/// The number of records is not known.
inline constexpr std::int64_t kNotCounted = -1;

/// Adds the records of `batch` to `count`, which may be kNotCounted and then stays so. It becomes
/// kNotCounted if the header claims more records than offsets.
inline void count_records(std::int64_t& count, const record::BatchHeader& batch) {
    if (batch.record_count > std::int64_t{batch.last_offset_delta} + 1) count = kNotCounted;
    if (count != kNotCounted && !batch.is_control()) count += batch.record_count;
}

}  // namespace dlog::storage

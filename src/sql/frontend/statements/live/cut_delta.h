/// The difference between two cuts of one partition, for readers that advance from cut to cut.
///
/// The *new* records are those that the later cut shows and the earlier one does not. They lie past
/// the earlier cut's end, or belong to a transaction that it excluded and that has since committed.
/// A reader that stores its last cut therefore sees each record once and each transaction whole,
/// and never waits for an open one.
#pragma once

#include <cstdint>

#include "contract/offset_range.h"

namespace dlog::live {

/// Returns an offset in `later` before which no record is new. It is the end if none can be new.
[[nodiscard]] std::int64_t first_new(const contract::OffsetRange& earlier,
                                     const contract::OffsetRange& later);

/// Returns the records of `earlier` that `later` retains, as a range that can be read now.
[[nodiscard]] contract::OffsetRange retained(const contract::OffsetRange& earlier,
                                             const contract::OffsetRange& later);

/// Returns a cut between the two, which adds only the new records before `stop`. It is no snapshot,
/// and may split a transaction.
[[nodiscard]] contract::OffsetRange step_towards(const contract::OffsetRange& earlier,
                                                 const contract::OffsetRange& later,
                                                 std::int64_t stop);

}  // namespace dlog::live

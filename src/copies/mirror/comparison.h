/// Finds out whether one log is the beginning of another, and where the two part.
#pragma once

#include <cstdint>
#include <optional>

#include "base/ids.h"
#include "mirror/reader.h"
#include "port/task.h"

namespace dlog::mirror {

/// A log, and the offsets that it had a moment ago.
struct LogView {
    Reader* reader = nullptr;
    Place place;
    Range range;
};

/// The evidence that a comparison asks for, if compaction or retention has removed records.
enum class Evidence : std::uint8_t {
    /// The shorter log was written as a copy of the other: its last records must not differ.
    kNoDifference,
    /// Clients may have written to it: the other log must have its last record.
    kProof,
};

struct Comparison {
    bool is_prefix = false;
    /// The logs are known to be the same before this offset. Without any evidence it is the start.
    Offset agreed;
    /// An offset at which they have different records.
    std::optional<Offset> difference = {};
};

/// Asks whether `copy` is the beginning of `source`. It reads backwards from the end of the
/// shorter one in growing steps, so its cost follows the length of the part that they do not share.
[[nodiscard]] port::Task<Result<Comparison>> compare(LogView copy, LogView source,
                                                     Evidence evidence);

/// Asks for the log's range.
[[nodiscard]] port::Task<Result<LogView>> view_of(Reader& reader, Place place);

/// Reads as a consumer of committed records does, and then on through open transactions.
[[nodiscard]] port::Task<Result<Page>> read_on(const LogView* log, Offset from);

}  // namespace dlog::mirror

/// Determines whether one log is a prefix of another, and where the two diverge.
#pragma once

#include <cstdint>
#include <optional>

#include "base/ids.h"
#include "mirror/reader.h"
#include "port/task.h"

namespace dlog::mirror {

/// A log and its most recently observed offset range.
struct LogView {
    Reader* reader = nullptr;
    Place place;
    Range range;
};

/// The evidence that a comparison requires when compaction or retention has removed records.
enum class Evidence : std::uint8_t {
    /// A mirror wrote the shorter log, so it is enough that its last records do not conflict with
    /// the other log.
    kNoDifference,
    /// Clients may have written to the shorter log, so the other log must contain its last record.
    kProof,
};

struct Comparison {
    bool is_prefix = false;
    /// The logs are known to match before this offset. Without any evidence, it is the start offset
    /// of `copy`.
    Offset agreed;
    /// An offset at which the logs have different records.
    std::optional<Offset> difference = {};
};

/// Checks whether `copy` is a prefix of `source`. It reads backwards from the end of the shorter
/// log in growing steps, so its cost is proportional to the length of the divergent part.
[[nodiscard]] port::Task<Result<Comparison>> compare(LogView copy, LogView source,
                                                     Evidence evidence);

/// Queries the log's offset range.
[[nodiscard]] port::Task<Result<LogView>> view_of(Reader& reader, Place place);

/// Fetches with read_committed isolation, and falls back to read_uncommitted to read past an open
/// transaction.
[[nodiscard]] port::Task<Result<Page>> read_on(const LogView* log, Offset from);

}  // namespace dlog::mirror

/// The work on column files that happens between statements (docs/columns.md).
#pragma once

#include <cstdint>
#include <functional>

#include "contract/error.h"
#include "contract/log.h"

namespace dlog::contract {

struct ColumnUsage {
    std::int64_t file_count = 0;
    std::int64_t bytes = 0;
    // These count since the engine has started.
    std::int64_t made_rows = 0;     ///< written from records
    std::int64_t merged_rows = 0;   ///< written from other files
    std::int64_t copied_files = 0;  ///< from other engines
    std::int64_t damaged_files = 0;
    std::int64_t failed_jobs = 0;

    bool operator==(const ColumnUsage&) const = default;
};

/// Makes, merges and removes the column files of one engine. For one thread at a time; statements
/// go on meanwhile.
class ColumnKeeper {
  public:
    struct Turn {
        Log& log;
        /// By a clock that never goes back.
        std::int64_t now_ms = 0;
        /// Changes whenever the topics do. If it is negative, they are asked for at each turn.
        std::int64_t topics_version = -1;
        /// Is called after each row group, and may sleep. If it returns false, the job is given up.
        std::function<bool()> pause = [] { return true; };
    };

    virtual ~ColumnKeeper() = default;
    /// Does at most one job. Returns false if none was due. After an error, the topic's next job
    /// waits for a while.
    [[nodiscard]] virtual Result<bool> keep(const Turn& turn) = 0;
    [[nodiscard]] virtual ColumnUsage usage() = 0;
};

}  // namespace dlog::contract

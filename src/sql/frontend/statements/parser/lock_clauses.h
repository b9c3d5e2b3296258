/// SELECT ... FOR UPDATE and the other locking clauses, which DuckDB's parser rejects.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "contract/error.h"

namespace dlog::parser {

/// dlog_lock_clause('FOR UPDATE', 'NOWAIT', 'table named after OF', ...)
inline constexpr const char* kLockClauseFunction = "dlog_lock_clause";
inline constexpr std::string_view kNoWait = "NOWAIT";
inline constexpr std::string_view kSkipLocked = "SKIP LOCKED";

struct LockClause {
    /// The byte at which its SELECT begins, and its own bytes.
    std::size_t select = 0;
    std::size_t begin = 0;
    std::size_t end = 0;
    std::vector<std::string> arguments = {};  ///< those of that function
};

/// Fails with 42601 or 0A000 if a clause is invalid.
[[nodiscard]] contract::Result<std::vector<LockClause>> find_lock_clauses(std::string_view text);
/// Returns the text with spaces in place of its clauses, or `nullopt` if it has none.
[[nodiscard]] contract::Result<std::optional<std::string>> with_lock_clauses_blanked(
    std::string_view text);

}  // namespace dlog::parser

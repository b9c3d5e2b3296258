/// SELECT ... FOR UPDATE and the other locking clauses, which DuckDB's parser rejects.
#pragma once

#include <string>
#include <string_view>

#include "contract/error.h"

namespace dlog::parser {

/// dlog_lock_clause('FOR UPDATE', 'NOWAIT', 'table named after OF', ...)
inline constexpr const char* kLockClauseFunction = "dlog_lock_clause";
inline constexpr std::string_view kNoWait = "NOWAIT";
inline constexpr std::string_view kSkipLocked = "SKIP LOCKED";

/// Rewrites each locking clause as a call of that function in the first column of its SELECT. Fails
/// with 42601 or 0A000 if a clause is invalid.
[[nodiscard]] contract::Result<std::string> mark_lock_clauses(std::string_view text);

}  // namespace dlog::parser

/// Limits the memory that DuckDB takes without counting it: the lists and texts that functions make
/// lie outside of its buffer manager, which only knows what statements keep.
#pragma once

#include <cstddef>

#include "duck/duckdb.h"

namespace dlog::duck {

/// How long one list or text may be that a function makes. DuckDB turns constants into values that
/// take eight times as much.
std::size_t value_bytes_most(std::size_t memory_bytes);

/// From now on all large blocks of DuckDB's together take at most `memory_bytes`. A statement that
/// asks for more fails with 53200. Returns the allocator for a database's own blocks, which are
/// counted too. The limit is the process's: the last call decides.
duckdb::unique_ptr<duckdb::Allocator> limit_value_memory(std::size_t memory_bytes);

[[nodiscard]] bool has_room_for_value(std::size_t bytes);
/// Throws 53200 if a function is about to make a value of so many bytes that is too long.
void expect_room_for_value(std::size_t bytes);

}  // namespace dlog::duck

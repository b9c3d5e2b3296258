/// Limits the memory that DuckDB allocates without tracking it. The lists and strings that
/// functions return bypass its buffer manager, which only tracks what statements retain.
#pragma once

#include <cstddef>

#include "duck/duckdb.h"

namespace dlog::duck {

/// Returns the maximum size of a list or string that a function may return. DuckDB converts
/// constants to values that take eight times as much memory.
std::size_t value_bytes_max(std::size_t memory_bytes);

/// Limits the total size of DuckDB's large allocations to `memory_bytes`. A statement that needs
/// more fails with 53200. Returns the allocator for a database's own blocks, which count too. The
/// limit is process-wide, and the last call wins.
duckdb::unique_ptr<duckdb::Allocator> limit_value_memory(std::size_t memory_bytes);

[[nodiscard]] bool fits_value_limit(std::size_t bytes);
/// Throws 53200 if a value of this size would exceed the limit. Call it before allocating.
void check_value_size(std::size_t bytes);

/// While it exists, this thread's large allocations may add up to three times the limit of a value.
/// More fail like a value that is too long, regardless of the memory that other statements use.
class ValueBudget {
  public:
    ValueBudget();
    ValueBudget(const ValueBudget&) = delete;
    ValueBudget& operator=(const ValueBudget&) = delete;
    ~ValueBudget();
};

}  // namespace dlog::duck

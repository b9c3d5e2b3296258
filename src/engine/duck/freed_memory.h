/// DuckDB's allocator keeps what statements have freed.
#pragma once

namespace dlog::duck {

/// Gives it back to the system. Takes milliseconds.
void give_back_memory();

}  // namespace dlog::duck

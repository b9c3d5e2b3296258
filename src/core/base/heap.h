/// Allocator tuning for programs that stream records.
#pragma once

namespace dlog {

/// Stops glibc from returning freed pages to the OS, which would cause page faults for every
/// megabyte-sized frame. Call once at startup.
void keep_freed_memory();

/// Returns freed memory to the OS. Takes milliseconds.
void release_free_memory();

}  // namespace dlog

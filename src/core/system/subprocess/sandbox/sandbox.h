/// Restricts a process before it runs untrusted code.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

namespace dlog::sandbox {

/// Limits the process's writable memory, including thread stacks but not shared libraries. It also
/// disables core dumps, drops root's capabilities and lowers the CPU priority. The process becomes
/// the OOM killer's first choice, and dies with its parent thread. Returns false on failure.
[[nodiscard]] bool limit_process(std::size_t memory_bytes);

/// Uses Landlock to confine the calling thread, and threads that it starts, to opening, creating
/// and removing files in `dirs`. Returns false if the kernel lacks Landlock.
[[nodiscard]] bool limit_files(const std::vector<std::string>& dirs);

enum class Files : std::uint8_t { kAllowed, kForbidden };
/// Uses seccomp to restrict all threads to system calls for memory, time, threads and existing
/// descriptors, and for files if `files` allows it. All other system calls fail with EPERM. Returns
/// false if the kernel rejects the filter.
[[nodiscard]] bool limit_calls(Files files);

}  // namespace dlog::sandbox

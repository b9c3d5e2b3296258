/// What a process may still do once it runs what strangers have written.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

namespace dlog::sandbox {

/// Limits the memory that the process writes to, beside its shared libraries; stacks of threads
/// count. It ends together with the thread that started it, leaves no core file, drops root's
/// capabilities, gives way to other processes, and goes first when the machine has no memory left.
/// Returns false if the kernel refuses.
[[nodiscard]] bool limit_process(std::size_t memory_bytes);

/// From now on the calling thread, and those that it starts, can open only files in these folders.
/// They may create and remove them there. Returns false if the kernel has no Landlock.
[[nodiscard]] bool limit_files(const std::vector<std::string>& folders);

enum class Files : std::uint8_t { kAllowed, kForbidden };
/// From now on all threads of the process can use memory, time, threads, and the descriptors that
/// they have; files that they open only if those are allowed. All other calls of the system fail
/// with EPERM. Returns false if the kernel refuses.
[[nodiscard]] bool limit_calls(Files files);

}  // namespace dlog::sandbox

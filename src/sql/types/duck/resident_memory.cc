#include "duck/resident_memory.h"

#include <fcntl.h>
#include <malloc.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <mutex>

#include "duck/freed_memory.h"

namespace dlog::duck {
namespace {

/// A thread reads the resident size each time it has allocated this much.
constexpr std::size_t kResidentCheckBytes = std::size_t{1} << 20;
constexpr std::size_t kReleaseStepBytesMin = std::size_t{8} << 20;
constexpr std::size_t kTrimBytesMax = std::size_t{64} << 20;

struct ResidentLimit {
    int statm = -1;
    /// Free memory is released above this size.
    std::size_t high_bytes = 0;
    /// Released pages must be faulted in again, so a release waits for this much growth.
    std::size_t step_bytes = 0;
    std::mutex mutex;
    /// The least size since the last release.
    std::size_t low_bytes = 0;
};
ResidentLimit resident_limit;

/// Returns 0 if the size is unknown. It is the second number in the file (proc(5)).
std::size_t resident_bytes() {
    std::array<char, 64> text{};
    const ssize_t count = ::pread(resident_limit.statm, text.data(), text.size(), 0);
    char* const end = text.data() + std::max<ssize_t>(count, 0);
    const char* const space = std::find(text.data(), end, ' ');
    std::size_t pages = 0;
    if (space != end) std::from_chars(space + 1, end, pages);
    return pages * static_cast<std::size_t>(::getpagesize());
}

}  // namespace

void limit_resident_memory(std::size_t memory_bytes) {
    resident_limit.statm = ::open("/proc/self/statm", O_RDONLY | O_CLOEXEC);
    resident_limit.high_bytes = memory_bytes - memory_bytes / 4;
    resident_limit.step_bytes = std::max(memory_bytes / 32, kReleaseStepBytesMin);
    // malloc_trim does not release the free end of a thread's arena. Only this threshold does.
    const std::size_t trim_bytes = std::min(memory_bytes / 128, kTrimBytesMax);
    static_cast<void>(::mallopt(M_TRIM_THRESHOLD, static_cast<int>(trim_bytes)));
}

void note_allocation(std::size_t bytes) {
    thread_local std::size_t unchecked_bytes = 0;
    unchecked_bytes += bytes;
    if (unchecked_bytes < kResidentCheckBytes || resident_limit.statm < 0) return;
    unchecked_bytes = 0;
    const std::unique_lock lock(resident_limit.mutex, std::try_to_lock);
    if (!lock) return;
    const std::size_t size = resident_bytes();
    std::size_t& low_bytes = resident_limit.low_bytes;
    low_bytes = std::min(low_bytes, size);
    if (size + bytes < std::max(resident_limit.high_bytes, low_bytes + resident_limit.step_bytes))
        return;
    release_free_memory();
    low_bytes = resident_bytes();
}

}  // namespace dlog::duck

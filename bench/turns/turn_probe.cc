/// Preloaded into a node with one core. It keeps the longest thread CPU time between two polls of
/// the event loop, in nanoseconds, in the file that TURN_PROBE_FILE names.
#include <fcntl.h>
#include <sys/epoll.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#include <cstdint>
#include <cstdlib>

namespace {

std::int64_t thread_cpu_ns() {
    timespec time{};
    ::clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time);
    return time.tv_sec * 1'000'000'000 + time.tv_nsec;
}

std::int64_t* map_result() {
    const char* const path = std::getenv("TURN_PROBE_FILE");
    const int file = path == nullptr ? -1 : ::open(path, O_RDWR | O_CLOEXEC);
    void* const page =
        ::mmap(nullptr, sizeof(std::int64_t), PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
    if (page == MAP_FAILED) std::abort();
    return static_cast<std::int64_t*>(page);
}

}  // namespace

extern "C" [[gnu::visibility("default")]] int epoll_pwait2(int poller, epoll_event* events,
                                                           int count, const timespec* timeout,
                                                           const sigset_t* signals) {
    static volatile std::int64_t* const longest_ns = map_result();
    thread_local std::int64_t polled_ns = thread_cpu_ns();
    if (const std::int64_t turn_ns = thread_cpu_ns() - polled_ns; turn_ns > *longest_ns)
        *longest_ns = turn_ns;
    const auto ready =
        ::syscall(SYS_epoll_pwait2, poller, events, count, timeout, signals, sizeof(std::uint64_t));
    polled_ns = thread_cpu_ns();
    return static_cast<int>(ready);
}

/// For micro-benchmarks.
#pragma once

#include <algorithm>
#include <concepts>
#include <ctime>
#include <vector>

namespace dlog {

/// This thread's CPU time: other work on the machine does not count.
[[nodiscard]] inline double cpu_ns() {
    timespec now{};
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &now);
    return static_cast<double>(now.tv_sec) * 1e9 + static_cast<double>(now.tv_nsec);
}

/// Returns the median time per call in nanoseconds, over rounds of `calls` calls. `call` may take
/// the call index as an argument.
template <class Call>
[[nodiscard]] double median_ns(int rounds, int calls, Call call) {
    std::vector<double> times;
    int number = 0;
    for (int round = 0; round < rounds; ++round) {
        const double begin = cpu_ns();
        for (int i = 0; i < calls; ++i, ++number) {
            if constexpr (std::invocable<Call&, int>) {
                call(number);
            } else {
                call();
            }
        }
        times.push_back((cpu_ns() - begin) / calls);
    }
    std::ranges::sort(times);
    return times[times.size() / 2];
}

}  // namespace dlog

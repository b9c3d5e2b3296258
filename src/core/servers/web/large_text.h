/// Offloads work on large request bodies, such as decoding or quoting.
#pragma once

#include <cstddef>
#include <functional>
#include <utility>

#include "kafka/compute_pool.h"
#include "port/task.h"

namespace dlog::web {

/// Runs `work` in the compute pool if the text is large, and inline otherwise.
[[nodiscard]] inline port::Task<void> offload_if_large(node::Core* home,
                                                       const access::Caller* caller,
                                                       std::size_t size_bytes,
                                                       std::move_only_function<void()> work) {
    constexpr std::size_t kOnLoopBytes = 256 << 10;
    if (size_bytes <= kOnLoopBytes) co_return work();
    co_await kafka::offload_for(*home, *caller)(std::move(work));
}

}  // namespace dlog::web

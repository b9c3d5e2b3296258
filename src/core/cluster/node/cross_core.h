/// Runs work on another core and returns to the calling core.
#pragma once

#include <type_traits>

#include "node/core.h"
#include "port/spawn.h"
#include "port/task.h"

namespace dlog::node {

namespace detail {

template <class T>
struct Awaited {
    using Type = T;
    static constexpr bool kIsTask = false;
};
template <class T>
struct Awaited<port::Task<T>> {
    using Type = T;
    static constexpr bool kIsTask = true;
};

}  // namespace detail

/// `co_await on(home, there, work)` calls `work(*there)` on the core of `there`, awaits the result
/// if it is a task, and resumes on `home` with the result. `work` is kept alive until then.
template <class Work>
auto on(Core* home, Core* there, Work work)
    -> port::Task<typename detail::Awaited<std::invoke_result_t<Work&, Core&>>::Type> {
    using Returned = detail::Awaited<std::invoke_result_t<Work&, Core&>>;
    co_await port::hop(home->ports.spawn, there->id());
    if constexpr (std::is_void_v<typename Returned::Type>) {
        if constexpr (Returned::kIsTask) {
            co_await work(*there);
        } else {
            work(*there);
        }
        co_await port::hop(there->ports.spawn, home->id());
    } else if constexpr (Returned::kIsTask) {
        auto result = co_await work(*there);
        co_await port::hop(there->ports.spawn, home->id());
        co_return result;
    } else {
        auto result = work(*there);
        co_await port::hop(there->ports.spawn, home->id());
        co_return result;
    }
}

}  // namespace dlog::node

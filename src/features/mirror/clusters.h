/// The source and target clusters of a mirror, and helpers for working with both.
#pragma once

#include <cstddef>
#include <functional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "client/cluster.h"
#include "client/error.h"
#include "port/ports.h"
#include "port/task.h"

namespace dlog::mirror {

using client::Error;
using client::Result;

/// Records flow from `source` to `target`. Both clients use the client id
/// `transfer::kCopyClientId`.
struct Sites {
    client::Cluster& source;
    client::Cluster& target;
    /// Reports an event to the user, as one sentence.
    std::function<void(const std::string&)> say;

    [[nodiscard]] const port::Ports& ports() const { return target.ports(); }
};

inline constexpr std::size_t kTopicsAtOnce = 16;

/// Adds the side (source or target) to an error, because topics have the same names in both
/// clusters.
template <class T>
[[nodiscard]] Result<T> at_site(std::string_view site, Result<T> result) {
    if (!result) result.error().detail.append(" at the ").append(site);
    return result;
}
template <class T>
[[nodiscard]] Result<T> at_source(Result<T> result) {
    return at_site("source", std::move(result));
}
template <class T>
[[nodiscard]] Result<T> at_target(Result<T> result) {
    return at_site("target", std::move(result));
}

/// Runs the tasks, at most `at_once` of them at a time, and returns when all have ended.
[[nodiscard]] port::Task<void> run_together(port::Spawn& spawn, std::vector<port::Task<void>> tasks,
                                            std::size_t at_once);

/// Runs one step for many topics, several at a time to hide the latency to a remote cluster. After
/// an error it starts no more tasks, and returns that error.
[[nodiscard]] port::Task<Result<void>> try_together(port::Spawn& spawn,
                                                    std::vector<port::Task<Result<void>>> tasks);

}  // namespace dlog::mirror

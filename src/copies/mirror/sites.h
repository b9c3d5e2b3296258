/// The two clusters of a mirror, and helpers for the work between them.
#pragma once

#include <cstddef>
#include <cstdint>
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

/// Records go from `source` to `target`. Both clients have the id `transfer::kCopyClientId`.
struct Sites {
    client::Cluster& source;
    client::Cluster& target;
    /// Takes a sentence for the user about something that has happened.
    std::function<void(const std::string&)> say;

    [[nodiscard]] const port::Ports& ports() const { return target.ports(); }
};

inline constexpr std::size_t kTopicsAtOnce = 16;

/// Adds to an error where it has happened, since topics have the same names at both sites.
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

/// "1 record", "2 records"
[[nodiscard]] std::string counted(std::int64_t count, std::string_view what);

/// Runs the tasks, at most `at_once` of them at a time, and returns when all have ended.
[[nodiscard]] port::Task<void> run_together(port::Spawn& spawn, std::vector<port::Task<void>> tasks,
                                            std::size_t at_once);

/// Runs one step of work for many topics, several at a time, since a site may be far away. After an
/// error it starts no more tasks, and returns that error.
[[nodiscard]] port::Task<Result<void>> try_together(port::Spawn& spawn,
                                                    std::vector<port::Task<Result<void>>> tasks);

}  // namespace dlog::mirror

/// The wake-up condition of an unbounded statement, such as SUBSCRIBE. The node does the waiting,
/// so that an idle statement holds no engine thread.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace dlog::contract {

struct Pause {
    struct Watched {
        std::string topic;
        /// The end offset of each partition, as last seen by the statement.
        std::vector<std::int64_t> ends;
        /// The log start offsets. The wait ignores them.
        std::vector<std::int64_t> firsts = {};

        bool operator==(const Watched&) const = default;
    };

    /// The minimum wait. The statement then resumes when a watched end offset moves, or after
    /// another `kPauseIdleMs`.
    std::int64_t least_ms = 0;
    std::vector<Watched> watched = {};
};

inline constexpr std::int64_t kPauseIdleMs = 1000;
inline constexpr std::int64_t kPauseDelayMaxMs = 600'000;

}  // namespace dlog::contract

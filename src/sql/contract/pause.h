/// The wait of a statement that has no end, such as SUBSCRIBE. The node waits in its place, so that
/// the statement holds no thread of the engine meanwhile.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace dlog::contract {

struct Pause {
    struct Watched {
        std::string topic;
        /// The ends of its partitions' committed records, as the statement has seen them.
        std::vector<std::int64_t> ends;
    };

    /// The statement goes on after `least_ms` at the earliest: when one of the ends has moved, or
    /// `kPauseIdleMs` later.
    std::int64_t least_ms = 0;
    std::vector<Watched> watched = {};
};

inline constexpr std::int64_t kPauseIdleMs = 1000;
inline constexpr std::int64_t kPauseLeastMostMs = 600'000;

}  // namespace dlog::contract

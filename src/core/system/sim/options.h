/// The latencies and faults that a simulation injects. All options may change while it runs.
#pragma once

#include <cstdint>

#include "base/log.h"
#include "base/time.h"

namespace dlog::sim {

/// A latency, uniform in [least, most]. With probability 1/`slow_one_in` (never if 0), it is
/// multiplied by up to `slow_factor`.
struct Latency {
    Duration least;
    Duration most;
    std::uint32_t slow_one_in = 0;
    std::uint32_t slow_factor = 10;
};

/// A fault probability of 1/`one_in`. 0 disables the fault.
struct Rate {
    std::uint32_t one_in = 0;
};

struct CoreOptions {
    Latency hop{microseconds(1), microseconds(20), 50, 100};
    Latency offload{microseconds(20), milliseconds(2), 20, 10};
    /// How late a timer fires.
    Latency timer{nanoseconds(0), microseconds(50), 100, 100};
    /// The maximum skew between a host's wall clock and the true time.
    Duration wall_skew_max = milliseconds(500);
};

struct DiskOptions {
    Latency read{microseconds(5), microseconds(100), 50, 20};
    Latency write{microseconds(5), microseconds(100), 50, 20};
    Latency sync{microseconds(50), milliseconds(2), 30, 20};
    Latency names{microseconds(5), microseconds(100), 50, 10};
    std::uint64_t capacity_bytes = 1ULL << 30;
    Rate read_error;
    Rate write_error;
    Rate sync_error;
    /// Makes a sync report success but persist nothing, to check that tests detect data loss.
    bool sync_lies = false;
    /// An interrupted write then ends between two sectors, as in Linux's page cache, and not at any
    /// byte. Only encrypted files depend on that.
    bool cuts_writes_at_sectors = false;
};

struct NetOptions {
    Latency latency{microseconds(20), microseconds(300), 100, 50};
    Latency connect{microseconds(20), microseconds(500), 50, 20};
    std::uint64_t bytes_per_second = 1ULL << 30;
    /// The maximum size of a stream segment.
    std::uint32_t segment_bytes_max = 32 * 1024;
    /// The probability that a segment or a read is shortened to a random length.
    Rate cut{4};
    /// The range of each stream's random window size, which limits its unread bytes.
    std::uint32_t window_bytes_min = 4 * 1024;
    std::uint32_t window_bytes_max = 256 * 1024;
    /// A stream fails with kTimedOut if its segments cannot be delivered for this long.
    Duration give_up_after = seconds(30);
    /// The probability, per segment, that the connection is reset.
    Rate reset;
    Rate reject;
};

struct Options {
    CoreOptions core;
    DiskOptions disk;
    NetOptions net;
    LogLevel log_level = LogLevel::kInfo;
    std::uint32_t log_lines_kept = 400;
    /// Also print log lines to stderr.
    bool is_traced = false;
};

}  // namespace dlog::sim

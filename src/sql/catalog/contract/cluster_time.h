/// The wall clock of an SQL engine process.
#pragma once

#include <atomic>
#include <cstdint>

namespace dlog::contract {

/// Returns the cluster's time in microseconds since 1970. Unlike the system clock, it stays right
/// while a minority of the nodes' clocks is wrong. Any thread may call it.
[[nodiscard]] std::int64_t cluster_time_us();

/// Call it before other threads start. `offset_ns` is the cluster's time minus CLOCK_MONOTONIC, or
/// 0 while that is unknown. It must outlive all threads.
void follow_cluster_time(const std::atomic<std::int64_t>& offset_ns);

}  // namespace dlog::contract

/// A metric shared by the group and transaction coordinators.
#pragma once

#include <cstdint>

#include "node/metric_sums.h"

namespace dlog::coordinators {

inline void measure_unreadable(node::MetricSums& sums, std::uint64_t records) {
    sums.gauge(
        "dlog_group_unreadable_records",
        "Unreadable records skipped while loading __consumer_offsets and __transaction_state.",
        records);
}

}  // namespace dlog::coordinators

#include "contract/cluster_time.h"

#include <chrono>

namespace dlog::contract {

namespace {

/// The system clock is more precise than the published offset, so it is used while they agree.
constexpr std::chrono::seconds kClockSlack(1);

const std::atomic<std::int64_t>* published_offset_ns = nullptr;

}  // namespace

std::int64_t cluster_time_us() {
    std::chrono::nanoseconds now = std::chrono::system_clock::now().time_since_epoch();
    if (const std::int64_t offset = published_offset_ns ? published_offset_ns->load() : 0) {
        const auto agreed =
            std::chrono::steady_clock::now().time_since_epoch() + std::chrono::nanoseconds(offset);
        if (std::chrono::abs(now - agreed) > kClockSlack) now = agreed;
    }
    return now / std::chrono::microseconds(1);
}

void follow_cluster_time(const std::atomic<std::int64_t>& offset_ns) {
    published_offset_ns = &offset_ns;
}

}  // namespace dlog::contract

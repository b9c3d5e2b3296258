#include "console/monitor/counters.h"

#include <algorithm>
#include <cmath>
#include <functional>

#include "base/assert.h"

namespace dlog::monitor {

double growth(double before, double now) {
    return now >= before ? now - before : now;
}

std::vector<Bucket> growth(const std::vector<Bucket>& before, std::vector<Bucket> now) {
    const bool goes_on =
        std::ranges::equal(before, now, std::less_equal(), &Bucket::count, &Bucket::count);
    for (std::size_t i = 0; goes_on && i < now.size(); ++i) now[i].count -= before[i].count;
    return now;
}

void merge(std::vector<Bucket>& into, const std::vector<Bucket>& more) {
    if (into.empty()) {
        into = more;
        return;
    }
    if (!std::ranges::equal(into, more, {}, &Bucket::limit, &Bucket::limit)) return;
    for (std::size_t i = 0; i < into.size(); ++i) into[i].count += more[i].count;
}

std::optional<double> quantile(const std::vector<Bucket>& buckets, double q) {
    DLOG_ASSERT(q >= 0 && q <= 1, q);
    if (buckets.empty() || buckets.back().count <= 0) return std::nullopt;
    const double rank = q * buckets.back().count;
    Bucket below;
    for (const Bucket& bucket : buckets) {
        if (bucket.count < rank || bucket.count <= below.count) {
            if (std::isfinite(bucket.limit)) below = bucket;
            continue;
        }
        if (!std::isfinite(bucket.limit)) return below.limit;
        const double share = (rank - below.count) / (bucket.count - below.count);
        return below.limit + (bucket.limit - below.limit) * share;
    }
    return below.limit;
}

}  // namespace dlog::monitor

#include "node/site_lease.h"

#include <algorithm>

#include "base/lookup.h"
#include "metadata/mirror_source.h"
#include "node/core.h"
#include "node/metric_sums.h"
#include "port/clock.h"
#include "port/entropy.h"

namespace dlog::node {

std::string_view site_lease_id(const Core& core) {
    if (core.view == nullptr) return {};
    return value_or_empty(core.view->broker().every_node, metadata::kSiteLeaseSetting);
}

bool may_acknowledge_writes(const Core& core) {
    return site_lease_id(core).empty() || core.part<SiteLease>().remaining() > Duration{};
}

void SiteLease::grant(std::string_view id, Instant until) {
    const std::string_view required = site_lease_id(core_);
    if (!required.empty() && id != required) return;
    until_ = id == id_ ? std::max(until_, until) : until;
    id_ = id;
}

Duration SiteLease::remaining() const {
    if (id_.empty() || id_ != site_lease_id(core_)) return {};
    // The process may have been paused since the start of this turn.
    const Instant now = core_.ports.clock.exact_now();
    return until_ > now ? until_ - now : Duration{};
}

const std::string& SiteLease::incarnation() {
    if (incarnation_.empty()) incarnation_ = std::to_string(core_.ports.entropy.next());
    return incarnation_;
}

void SiteLease::measure(MetricSums& sums) const {
    sums.peak("dlog_site_failover_armed", "1 if automatic site failover is armed for this cluster.",
              site_lease_id(core_).empty() ? 0 : 1);
    sums.peak("dlog_site_lease_expired", "1 if this node rejects writes for lack of a site lease.",
              may_acknowledge_writes(core_) ? 0 : 1);
}

}  // namespace dlog::node

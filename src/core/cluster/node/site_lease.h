/// The site lease: a node's time-limited permission to acknowledge writes while automatic site
/// failover is armed (docs/guides/cluster/automatic-failover.md). A site that is cut off fences
/// itself with it.
#pragma once

#include <string>
#include <string_view>

#include "base/time.h"
#include "node/part.h"

namespace dlog::node {

struct Core;

/// Returns the cluster's `mirror.site.lease`, which is empty unless failover is armed.
[[nodiscard]] std::string_view site_lease_id(const Core& core);

/// Returns false if failover is armed and this core's lease has ended. A write path checks it
/// before the append, and again after the commit.
[[nodiscard]] bool may_acknowledge_writes(const Core& core);

/// The error message of a write that `may_acknowledge_writes` rejects.
inline constexpr std::string_view kNoSiteLeaseText =
    "This node has no site lease, so the standby cluster may be active. Either the site is cut "
    "off, or neither dlog mirror nor dlog mirror guard is running. See `dlog mirror status`.";

/// One core's copy of the lease. It is only in memory, so a restarted node has none.
class SiteLease final : public Part {
  public:
    explicit SiteLease(Core& core) : core_(core) {}

    /// Extends the lease to `until`. A lease may be granted before the cluster is armed, so that
    /// arming interrupts no writes, but it never replaces the lease that the cluster requires.
    void grant(std::string_view id, Instant until);
    /// Returns zero unless the cluster is armed and the lease is valid.
    [[nodiscard]] Duration remaining() const;
    /// Returns a random name of this process. Monotonic clock readings are valid only with it.
    [[nodiscard]] const std::string& incarnation();

    void measure(MetricSums& sums) const override;

  private:
    Core& core_;
    std::string id_;
    Instant until_;
    std::string incarnation_;
};

}  // namespace dlog::node

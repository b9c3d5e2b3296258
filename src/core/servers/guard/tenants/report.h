/// The usage figures of tenants, as a caller may see them.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "access/principal.h"
#include "node/core.h"

namespace dlog::tenants {

struct Figure {
    std::string_view name;  ///< For example `topics` or `disk.bytes`.
    std::int64_t amount = 0;
    std::int64_t limit = -1;  ///< -1 if there is no cluster-wide limit.
};

/// Returns cluster-wide figures by tenant: its own to a tenant's administrator, and all to a caller
/// who may describe the cluster's settings. A non-empty `tenant` selects one. Visits all topics.
[[nodiscard]] std::map<std::string, std::vector<Figure>> report_usage(const node::Core& core,
                                                                      const access::Caller& caller,
                                                                      std::string_view tenant = {});

/// Returns `report_usage` and this node's counters in the Prometheus text format.
[[nodiscard]] std::string metrics_text(const node::Core& core, const access::Caller& caller);

}  // namespace dlog::tenants

/// Prometheus' HTTP API: https://prometheus.io/docs/prometheus/latest/querying/api/
#pragma once

#include <cstddef>

#include "api/api.h"
#include "contract/log.h"
#include "promql/recent_view.h"

namespace dlog::promql {

/// The engine's resources that a request uses beside statements.
struct Resources {
    /// With the rights of the user who asks.
    contract::Log& log;
    /// May be null.
    SharedView* view = nullptr;
    /// The most memory that the request may take for samples.
    std::size_t bytes_max = 0;
};

/// Answers the paths below /api/v1/.
[[nodiscard]] api::Response answer(const api::Request& request, api::Source& source,
                                   const Resources& resources);

}  // namespace dlog::promql

/// Prometheus' HTTP API: https://prometheus.io/docs/prometheus/latest/querying/api/
#pragma once

#include <cstddef>

#include "contract/log.h"
#include "telemetry/promql/sample_cache.h"
#include "wire/api/api.h"

namespace dlog::promql {

/// The engine resources that a request uses in addition to SQL statements.
struct Resources {
    /// Accesses the log with the privileges of the requesting user.
    contract::Log& log;
    /// The sample cache. May be null.
    SharedSampleCache* view = nullptr;
    /// The request's memory limit for samples.
    std::size_t bytes_max = 0;
};

/// Handles the endpoints under /api/v1/.
[[nodiscard]] api::Response answer(const api::Request& request, api::Source& source,
                                   const Resources& resources);

}  // namespace dlog::promql

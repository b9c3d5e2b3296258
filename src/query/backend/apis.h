/// The Prometheus, Jaeger and Loki HTTP APIs that the engine serves.
#pragma once

#include <cstddef>

#include "api/api.h"
#include "backend/metrics_view.h"
#include "contract/log.h"

namespace dlog::backend {

/// One thread-safe instance is shared by all sessions of an engine process. Users have different
/// privileges, so cached data is returned only if the requesting user may read its source topic.
class Apis {
  public:
    /// The sample cache may use 1/8 of the engine's memory, and a query 1/4. `files` may be null.
    Apis(std::size_t memory_bytes, contract::BlockStore* files)
        : memory_bytes_(memory_bytes), metrics_(memory_bytes / 8, files) {}

    /// Routes the request by its path. `log` and `source` belong to the requesting user.
    [[nodiscard]] api::Response answer(contract::Log& log, const api::Request& request,
                                       api::Source& source);

  private:
    const std::size_t memory_bytes_;
    MetricsView metrics_;
};

}  // namespace dlog::backend

/// The HTTP APIs of other products that the engine answers.
#pragma once

#include <cstddef>

#include "backend/metrics_view.h"
#include "api/api.h"
#include "contract/log.h"

namespace dlog::backend {

/// An engine's process has one, which all its sessions share: any thread may call it. Users differ
/// in their rights, so whatever an API keeps here is shown only if the asking user may read the
/// topic that it is from.
class Apis {
  public:
    /// Of the engine's memory, recent samples may take an eighth, and a query of PromQL a quarter.
    explicit Apis(std::size_t memory_bytes)
        : memory_bytes_(memory_bytes), metrics_(memory_bytes / 8) {}

    /// Chooses the API by the request's path. `log` and `source` are the asking user's.
    [[nodiscard]] api::Response answer(contract::Log& log, const api::Request& request,
                                       api::Source& source);

  private:
    const std::size_t memory_bytes_;
    MetricsView metrics_;
};

}  // namespace dlog::backend

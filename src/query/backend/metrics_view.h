/// The cache of recent samples shared by an engine's sessions, and its lock.
#pragma once

#include <cstddef>
#include <functional>
#include <mutex>

#include "api/api.h"
#include "promql/recent_view.h"

namespace dlog::backend {

/// Thread-safe. Allocates no memory before the first query.
class MetricsView final : public promql::SharedSampleCache {
  public:
    explicit MetricsView(std::size_t bytes_max) : view_(bytes_max) {}

    contract::Result<void> with_lock(
        const api::Source& source,
        const std::function<contract::Result<void>(promql::SampleCache&)>& use) override;

  private:
    std::timed_mutex mutex_;
    promql::SampleCache view_;
};

}  // namespace dlog::backend

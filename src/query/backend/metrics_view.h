/// The caches of recent samples and of series that an engine's sessions share, and their locks.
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
    /// The series index may use a quarter of `bytes_max` in addition.
    explicit MetricsView(std::size_t bytes_max) : view_(bytes_max), index_(bytes_max / 4) {}

    contract::Result<void> with_lock(
        const api::Source& source,
        const std::function<contract::Result<void>(promql::SampleCache&)>& use) override;
    contract::Result<void> with_index(
        const api::Source& source,
        const std::function<contract::Result<void>(promql::SeriesIndex&)>& use) override;

  private:
    std::timed_mutex mutex_;
    promql::SampleCache view_;
    std::timed_mutex index_mutex_;
    promql::SeriesIndex index_;
};

}  // namespace dlog::backend

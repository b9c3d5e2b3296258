/// The sample cache that an engine's sessions share, and its lock.
#pragma once

#include <cstddef>
#include <functional>
#include <mutex>

#include "api/api.h"
#include "contract/block_store.h"
#include "promql/sample_cache.h"

namespace dlog::backend {

/// Thread-safe. Allocates no memory before the first query.
class MetricsView final : public promql::SharedSampleCache {
  public:
    MetricsView(std::size_t bytes_max, contract::BlockStore* files) : cache_(bytes_max, files) {}

    contract::Result<void> with_lock(
        const api::Source& source,
        const std::function<contract::Result<void>(promql::SampleCache&)>& use) override;

  private:
    std::timed_mutex mutex_;
    promql::SampleCache cache_;
};

}  // namespace dlog::backend

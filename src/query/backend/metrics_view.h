/// The recent samples that the sessions of an engine share, and their lock.
#pragma once

#include <cstddef>
#include <functional>
#include <mutex>

#include "api/api.h"
#include "promql/recent_view.h"

namespace dlog::backend {

/// Any thread may call it. It takes no memory before the first query.
class MetricsView final : public promql::SharedView {
  public:
    explicit MetricsView(std::size_t bytes_max) : view_(bytes_max) {}

    contract::Result<void> with_lock(
        const api::Source& source,
        const std::function<contract::Result<void>(promql::RecentView&)>& use) override;

  private:
    std::timed_mutex mutex_;
    promql::RecentView view_;
};

}  // namespace dlog::backend

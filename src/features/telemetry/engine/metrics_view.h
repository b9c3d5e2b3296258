/// The sample cache that an engine's sessions share, and its lock.
#pragma once

#include <cstddef>
#include <functional>
#include <mutex>
#include <optional>
#include <vector>

#include "contract/block_store.h"
#include "telemetry/promql/page_filters.h"
#include "telemetry/promql/sample_cache.h"
#include "wire/api/api.h"

namespace dlog::telemetry {

/// A table of fixed size, in which a new filter replaces the one that had its slot.
class PageFilterTable final : public promql::PageFilters {
  public:
    explicit PageFilterTable(std::size_t bytes_max);

    std::optional<promql::LabelBloom> find(const Key& key) override;
    void insert(const Key& key, const promql::LabelBloom& labels) override;

  private:
    struct Slot {
        Key key;
        std::optional<promql::LabelBloom> labels;
    };

    const std::size_t slot_count_;
    std::mutex mutex_;
    std::vector<Slot> slots_;  ///< empty before the first `insert`
};

/// Thread-safe. Allocates no memory before the first query.
class MetricsView final : public promql::SharedSampleCache {
  public:
    MetricsView(std::size_t bytes_max, contract::BlockStore* files)
        : cache_(bytes_max, files), filters_(bytes_max / 32) {}

    contract::Result<void> with_lock(
        const api::Source& source,
        const std::function<contract::Result<void>(promql::SampleCache&)>& use) override;
    promql::PageFilters* page_filters() override { return &filters_; }

  private:
    std::timed_mutex mutex_;
    promql::SampleCache cache_;
    PageFilterTable filters_;
};

}  // namespace dlog::telemetry

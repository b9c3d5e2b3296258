#include "telemetry/engine/metrics_view.h"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <random>

#include "base/result.h"

namespace dlog::telemetry {

namespace {

promql::PageFilters::Key random_filter_secret() {
    std::random_device device;
    std::uniform_int_distribution<std::uint64_t> any;
    return {any(device), any(device)};
}

}  // namespace

PageFilterTable::PageFilterTable(std::size_t bytes_max)
    : PageFilters(random_filter_secret()),
      slot_count_(std::max<std::size_t>(bytes_max / sizeof(Slot), 1)) {}

std::optional<promql::LabelBloom> PageFilterTable::find(const Key& key) {
    const std::lock_guard lock(mutex_);
    if (slots_.empty()) return std::nullopt;
    const Slot& slot = slots_[key.first % slot_count_];
    return slot.key == key ? slot.labels : std::nullopt;
}

void PageFilterTable::insert(const Key& key, const promql::LabelBloom& labels) {
    const std::lock_guard lock(mutex_);
    slots_.resize(slot_count_);
    slots_[key.first % slot_count_] = {key, labels};
}

contract::Result<void> MetricsView::with_lock(
    const api::Source& source,
    const std::function<contract::Result<void>(promql::SampleCache&)>& use) {
    // The session that holds the cache lock may be throttled by its user's quota. After waiting
    // five seconds for the lock, read the samples with SQL instead.
    constexpr std::chrono::milliseconds kTry(20);
    constexpr int kTriesMax = 250;
    std::unique_lock lock(mutex_, std::try_to_lock);
    for (int tries = 0; !lock.owns_lock() && !lock.try_lock_for(kTry); ++tries) {
        DLOG_TRY(api::check_cancelled(source));
        if (tries == kTriesMax) return {};
    }
    return use(cache_);
}

}  // namespace dlog::telemetry

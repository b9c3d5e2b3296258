#include "direct/documents/path_pins.h"

#include <mutex>
#include <string>

#include <duckdb/storage/buffer_manager.hpp>
#include <duckdb/storage/object_cache.hpp>

namespace dlog::duck {
namespace {

constexpr std::size_t kPathMemoryPart = 4;

}  // namespace

/// Shared by the sessions of an engine. DuckDB does not evict an entry without a size.
struct PathPins::Budget : duckdb::ObjectCacheEntry {
    // NOLINTNEXTLINE(readability-identifier-naming): DuckDB's
    static std::string ObjectType() { return "dlog_path_budget"; }
    std::string GetObjectType() override { return ObjectType(); }
    duckdb::optional_idx GetEstimatedCacheMemory() const override { return {}; }

    /// Also guards `Segment::pin_count`.
    std::mutex mutex;
    std::size_t pinned_bytes = 0;
};

PathPins::PathPins(duckdb::ClientContext& context)
    : budget_(
          duckdb::ObjectCache::GetObjectCache(context).GetOrCreate<Budget>(Budget::ObjectType())),
      bytes_max_(duckdb::BufferManager::GetBufferManager(context).GetMaxMemory() /
                 kPathMemoryPart) {}

PathPins::~PathPins() {
    const std::lock_guard lock(budget_->mutex);
    for (const auto& segment : segments_)
        if (--segment->pin_count == 0) budget_->pinned_bytes -= segment->bytes;
}

bool PathPins::add(std::span<const CachedPath::SegmentPtr> segments) {
    const std::lock_guard lock(budget_->mutex);
    std::size_t bytes = budget_->pinned_bytes;
    for (const auto& segment : segments) bytes += segment->pin_count == 0 ? segment->bytes : 0;
    if (bytes > bytes_max_) return false;
    segments_.insert(segments_.end(), segments.begin(), segments.end());
    for (const auto& segment : segments) ++segment->pin_count;
    budget_->pinned_bytes = bytes;
    return true;
}

}  // namespace dlog::duck

/// Limits the cached values that statements keep alive, which DuckDB cannot evict.
#pragma once

#include <memory>
#include <span>
#include <vector>

#include "direct/documents/cached_path.h"
#include "duck/duckdb.h"

namespace dlog::duck {

/// The segments that one plan reads or builds. The pinned segments of all sessions may take a
/// quarter of the memory limit, and a segment counts once, however many plans have pinned it.
class PathPins {
  public:
    explicit PathPins(duckdb::ClientContext& context);
    PathPins(const PathPins&) = delete;
    PathPins& operator=(const PathPins&) = delete;
    ~PathPins();

    /// Pins all of the segments until this object is destroyed, or none if they do not fit.
    [[nodiscard]] bool add(std::span<const CachedPath::SegmentPtr> segments);

  private:
    struct Budget;

    const duckdb::shared_ptr<Budget> budget_;
    const std::size_t bytes_max_;
    std::vector<CachedPath::SegmentPtr> segments_;
};

/// One path's columns for a plan.
struct CachedPaths {
    explicit CachedPaths(duckdb::ClientContext& context) : pins(context) {}

    PathPins pins;
    std::vector<std::shared_ptr<const CachedPath>> by_partition;
};

}  // namespace dlog::duck

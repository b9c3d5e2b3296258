/// Tells a reader that values have read as NULL, because they do not fit their columns.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <string>

#include "duck/duckdb.h"

namespace dlog::duck {

/// At the end of each query, sends one warning for each topic in which a scan has found such
/// records. Thread-safe.
class MisfitCounts final : public duckdb::ClientContextState {
  public:
    using Count = std::shared_ptr<std::atomic<std::int64_t>>;

    static MisfitCounts& of(duckdb::ClientContext& context);

    /// Returns the counter of a new scan. Scans of one topic may read the same records, so the
    /// warning has the highest count, not their sum.
    [[nodiscard]] Count add_scan(const std::string& topic);
    /// Whether a query has found any since the last call.
    [[nodiscard]] bool take_has_found() { return has_found_.exchange(false); }

    /// Suppresses the warnings of a query that the engine runs for its own checks.
    void mute_next_query() { is_muted_ = true; }

    using ClientContextState::QueryEnd;
    void QueryEnd(duckdb::ClientContext& context) override;

  private:
    std::mutex mutex_;
    std::multimap<std::string, Count> scans_;
    std::atomic<bool> has_found_ = false;
    std::atomic<bool> is_muted_ = false;
};

/// Counts for a reader that rarely finds any, so it starts no scan until then. Not thread-safe.
class MisfitCounter {
  public:
    void add(duckdb::ClientContext& context, const std::string& topic) {
        if (!count_) count_ = MisfitCounts::of(context).add_scan(topic);
        ++*count_;
    }

  private:
    MisfitCounts::Count count_;
};

}  // namespace dlog::duck

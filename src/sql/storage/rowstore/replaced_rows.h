/// The rows of `base` that the records of `tail` replace, by position.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <vector>

#include "duck/duckdb.h"
#include "rowstore/store_state.h"

namespace dlog::duck {

/// Each record is looked up in `base` once, so that a scan need not read the keys. A merge replaces
/// this object together with `tail`. Thread-safe.
class ReplacedRows {
  public:
    struct Row {
        std::int64_t place = 0;
        /// The offset of the key's first record in `tail`. Reads up to that offset see the row.
        std::int64_t ended = 0;

        auto operator<=>(const Row&) const = default;
    };
    /// Sorted by position.
    using Rows = std::vector<Row>;

    /// Returns the rows that the snapshot's `tail` replaces, and possibly some that later records
    /// replace. It calls `check` regularly, which may throw.
    [[nodiscard]] std::shared_ptr<const Rows> find(
        duckdb::ClientContext& context, const StoreState& view,
        const std::function<void()>& check = [] {});

    /// Counts rows whose keys a scan has looked up in `tail` instead.
    void note_checked(std::size_t count) { checked_ += static_cast<std::int64_t>(count); }
    /// The first `find` may read many keys, which selective scans should not have to wait for.
    [[nodiscard]] bool is_worthwhile(const StoreState& view) const;

  private:
    std::atomic<std::int64_t> checked_ = 0;

    /// Guards the members below. It is not held during a search.
    std::mutex mutex_;
    std::shared_ptr<const Rows> rows_ = std::make_shared<Rows>();
    /// The number of records of `tail` that `rows_` reflects.
    std::int64_t count_ = 0;
};

/// Returns the offset of the first record in `tail` of each key in a flat vector, or
/// `Tail::kNever`.
[[nodiscard]] std::vector<std::int64_t> first_offsets_in(const Tail& tail,
                                                         const duckdb::Vector& keys,
                                                         duckdb::idx_t count);

}  // namespace dlog::duck

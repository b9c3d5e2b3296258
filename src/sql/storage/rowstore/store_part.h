/// A statement reads up to four parts of a row store: `base` (rows as of the last merge), `hist`
/// (superseded rows), `tail` (newer records) and an overlay. Indexes return positions in a part,
/// and the part decides which of those rows are visible to the statement.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <vector>

#include "duck/duckdb.h"
#include "rowstore/store_state.h"
#include "rowstore/store_table.h"
#include "rowstore/tail_at.h"

namespace dlog::duck {

/// Returns the position of `column` in `columns`, and appends it if it is missing.
std::size_t add_column(std::vector<duckdb::idx_t>& columns, duckdb::idx_t column);

/// One part of a row store, read at one cut. Use it on one thread, within the transaction
/// that owns the snapshot. Its functions may throw.
class StorePart {
  public:
    /// `seen` lists the visible rows of the chunk, in ascending order.
    using UseSeen =
        std::function<void(duckdb::DataChunk& rows, std::span<const duckdb::idx_t> seen)>;

    /// Returns the parts that may have rows, with `tail` and the overlay last. The store's `view`
    /// must outlive them.
    static std::vector<StorePart> all(duckdb::ClientContext& context, const StoreAt& store);

    /// Whether the part is `tail` or the overlay.
    [[nodiscard]] bool is_tail() const { return kind_ == Kind::kTail; }
    [[nodiscard]] bool is_history() const { return kind_ == Kind::kHistory; }
    /// Requires `is_tail`.
    [[nodiscard]] const TailAt& tail() const { return tail_.value(); }
    /// Opens `base` or `hist` at the first call. The other parts have no table.
    [[nodiscard]] StoreTable& table();
    /// Like `StoreTable::fetch`. It does not check whether the rows are visible to the statement.
    void fetch(std::span<std::int64_t> places, const std::vector<duckdb::idx_t>& columns,
               const StoreTable::Use& use);
    /// Reads the rows at these positions, which may repeat. The rows begin with `columns`.
    void read(std::vector<std::int64_t> places, std::vector<duckdb::idx_t> columns,
              const UseSeen& use);
    /// Like `read`, for all rows.
    void scan(std::vector<duckdb::idx_t> columns, const UseSeen& use);
    [[nodiscard]] const StoreAt& store() const { return store_; }

  private:
    enum class Kind : std::uint8_t { kBase, kHistory, kTail };

    StorePart(duckdb::ClientContext& context, StoreAt store, Kind kind,
              std::optional<TailAt> tail = {})
        : context_(context), store_(std::move(store)), kind_(kind), tail_(std::move(tail)) {}

    /// Returns a callback that passes the visible rows to `use`, and adds the `columns` it needs.
    [[nodiscard]] StoreTable::Use keep_seen(std::vector<duckdb::idx_t>& columns,
                                            const UseSeen& use) const;

    duckdb::ClientContext& context_;
    StoreAt store_;
    Kind kind_;
    std::optional<TailAt> tail_;
    std::optional<StoreTable> table_;
};

}  // namespace dlog::duck

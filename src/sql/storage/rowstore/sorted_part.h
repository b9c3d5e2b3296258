/// An ordered index over one part of a row store (store_part.h).
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "duck/duckdb.h"
#include "rowstore/index_plan.h"
#include "rowstore/ordered_index.h"
#include "rowstore/store_part.h"
#include "rowstore/store_state.h"
#include "rowstore/store_table.h"

namespace dlog::duck {

/// All rows of `base` or `hist`, or a range of `tail` or the overlay, including rows that the
/// statement cannot see. Use it on one thread, within the transaction that owns the snapshot. Its
/// functions may throw.
class SortedPart {
  public:
    /// Returns the parts that may have rows, and builds missing indexes. Returns nothing if an
    /// index is unavailable. The store's `view` and `plan` must outlive the parts.
    static std::optional<std::vector<SortedPart>> open(duckdb::ClientContext& context,
                                                       const StoreAt& store, const IndexPlan& plan);

    [[nodiscard]] StorePart& rows() { return rows_; }
    /// The row positions in key order.
    [[nodiscard]] std::span<const std::uint32_t> places() const { return order_->index.places(); }
    /// Returns how many rows have a key below `bound`.
    [[nodiscard]] std::size_t rank_of(const std::string& bound);
    /// Returns a row's key over the first `column_count` index columns.
    [[nodiscard]] std::string key_at(std::uint32_t place, std::size_t column_count);
    /// `number` is a position among the index's columns.
    [[nodiscard]] bool has_nulls(std::size_t number) const { return order_->has_nulls[number]; }

  private:
    struct Order {
        OrderedIndex index;
        std::vector<bool> has_nulls;
        [[nodiscard]] std::size_t bytes() const { return index.bytes(); }
    };

    SortedPart(duckdb::ClientContext& context, const StoreState& view, const TableIndex& index,
               StorePart rows);

    [[nodiscard]] std::vector<duckdb::idx_t> key_columns(std::size_t count) const;
    /// Gets the index from the row store's cache, or builds it. Returns false if it is unavailable.
    [[nodiscard]] bool find_order(std::int64_t end, bool is_urgent);
    /// Builds the index of the positions [`first`, `end`). Returns null if it does not fit in
    /// memory.
    [[nodiscard]] std::shared_ptr<const Order> make_order(std::int64_t first, std::int64_t end);
    /// Like `StoreTable::scan`, for the index columns. `first` must be the start of a piece of
    /// `tail`.
    void scan_tail(std::int64_t first, std::int64_t end, const StoreTable::Use& use);

    duckdb::ClientContext& context_;
    const StoreState& view_;
    const std::vector<SortColumn>& columns_;
    StorePart rows_;
    std::shared_ptr<const Order> order_;
};

}  // namespace dlog::duck

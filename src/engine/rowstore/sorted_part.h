/// A view keeps its rows in several parts. Each has its own order by the columns of an index.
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

/// All rows of `base` or of `hist`, or some records of `tail`, with those that a statement does not
/// see. For one thread, within the transaction that sees the view so. Its functions throw.
class SortedPart {
  public:
    /// Returns the parts that may have rows as of the offset `end`, and makes their indexes if they
    /// are not there. Returns nothing if the statement has to do without. `view` and `plan` outlive
    /// them.
    static std::optional<std::vector<SortedPart>> open(duckdb::ClientContext& context,
                                                       const ViewState& view, std::int64_t end,
                                                       const IndexPlan& plan);

    [[nodiscard]] ViewPart& rows() { return rows_; }
    /// In the order of their keys.
    [[nodiscard]] std::span<const std::uint32_t> places() const { return order_->index.places(); }
    /// Returns how many rows have a key below `bound`.
    [[nodiscard]] std::size_t rank_of(const std::string& bound);
    /// Returns the key that the first columns of the index make of a row.
    [[nodiscard]] std::string key_at(std::uint32_t place, std::size_t column_count);
    /// `number` counts the columns of the index.
    [[nodiscard]] bool has_nulls(std::size_t number) const { return order_->has_nulls[number]; }

  private:
    struct Order {
        OrderedIndex index;
        std::vector<bool> has_nulls;
        [[nodiscard]] std::size_t bytes() const { return index.bytes(); }
    };

    SortedPart(duckdb::ClientContext& context, const ViewState& view, const TableIndex& index,
               ViewPart rows);

    [[nodiscard]] std::vector<duckdb::idx_t> key_columns(std::size_t count) const;
    /// Takes the order from the view's cache, or makes it. Returns false if there is none.
    [[nodiscard]] bool find_order(std::int64_t end, bool is_urgent);
    /// Of the places from `first` on and before `end`. Null if it does not fit into the memory.
    [[nodiscard]] std::shared_ptr<const Order> make_order(std::int64_t first, std::int64_t end);
    /// Like `ViewTable::scan`, for the columns of the index. `first` begins a piece of `tail`.
    void scan_tail(std::int64_t first, std::int64_t end, const ViewTable::Use& use);

    duckdb::ClientContext& context_;
    const ViewState& view_;
    const std::vector<SortColumn>& columns_;
    ViewPart rows_;
    std::shared_ptr<const Order> order_;
};

}  // namespace dlog::duck

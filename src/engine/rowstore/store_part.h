/// A view keeps its rows in three parts: `base`, `hist` and `tail`. Indexes name places in a part,
/// and the part decides which of these rows a statement sees.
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

namespace dlog::duck {

/// Returns where `columns` has the column, which it adds if it has to.
std::size_t add_column(std::vector<duckdb::idx_t>& columns, duckdb::idx_t column);

/// One part, for a statement that reads as of one offset. For one thread, within the transaction
/// that sees the view so. Its functions throw.
class ViewPart {
  public:
    /// `seen` has the numbers of the rows that the statement sees, in order.
    using UseSeen =
        std::function<void(duckdb::DataChunk& rows, std::span<const duckdb::idx_t> seen)>;

    /// Returns the parts that may have rows as of the offset `end`. `tail` comes last. `view`
    /// outlives them, and still has the history of `end`.
    static std::vector<ViewPart> all(duckdb::ClientContext& context, const ViewState& view,
                                     std::int64_t end);

    [[nodiscard]] bool is_tail() const { return kind_ == Kind::kTail; }
    /// Opens `base` or `hist` at the first call. `tail` has no table.
    [[nodiscard]] ViewTable& table();
    /// As `ViewTable::fetch`: it also reads rows that the statement does not see.
    void fetch(std::span<std::int64_t> places, const std::vector<duckdb::idx_t>& columns,
               const ViewTable::Use& use);
    /// Reads the rows at these places, which may repeat. The rows begin with `columns`.
    void read(std::vector<std::int64_t> places, std::vector<duckdb::idx_t> columns,
              const UseSeen& use);

  private:
    enum class Kind : std::uint8_t { kBase, kHistory, kTail };

    ViewPart(duckdb::ClientContext& context, const ViewState& view, std::int64_t end, Kind kind)
        : context_(context), view_(view), end_(end), kind_(kind) {}

    duckdb::ClientContext& context_;
    const ViewState& view_;
    std::int64_t end_;
    Kind kind_;
    std::optional<ViewTable> table_;
};

}  // namespace dlog::duck

/// A row store has three parts: `base` (rows as of the last merge), `hist` (superseded rows) and
/// `tail` (newer records). Indexes return positions in a part, and the part decides which of those
/// rows are visible to a statement.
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

/// Returns the position of `column` in `columns`, and appends it if it is missing.
std::size_t add_column(std::vector<duckdb::idx_t>& columns, duckdb::idx_t column);

/// One part of a row store, read as of one offset. Use it on one thread, within the transaction
/// that owns the snapshot. Its functions may throw.
class StorePart {
  public:
    /// `seen` lists the visible rows of the chunk, in ascending order.
    using UseSeen =
        std::function<void(duckdb::DataChunk& rows, std::span<const duckdb::idx_t> seen)>;

    /// Returns the parts that may have rows as of the offset `end`, with `tail` last. `view` must
    /// outlive them, and must still have the history for `end`.
    static std::vector<StorePart> all(duckdb::ClientContext& context, const StoreState& view,
                                      std::int64_t end);

    [[nodiscard]] bool is_tail() const { return kind_ == Kind::kTail; }
    /// Opens `base` or `hist` at the first call. `tail` has no table.
    [[nodiscard]] StoreTable& table();
    /// Like `StoreTable::fetch`. It does not check whether the rows are visible to the statement.
    void fetch(std::span<std::int64_t> places, const std::vector<duckdb::idx_t>& columns,
               const StoreTable::Use& use);
    /// Reads the rows at these positions, which may repeat. The rows begin with `columns`.
    void read(std::vector<std::int64_t> places, std::vector<duckdb::idx_t> columns,
              const UseSeen& use);

  private:
    enum class Kind : std::uint8_t { kBase, kHistory, kTail };

    StorePart(duckdb::ClientContext& context, const StoreState& view, std::int64_t end, Kind kind)
        : context_(context), view_(view), end_(end), kind_(kind) {}

    duckdb::ClientContext& context_;
    const StoreState& view_;
    std::int64_t end_;
    Kind kind_;
    std::optional<StoreTable> table_;
};

}  // namespace dlog::duck

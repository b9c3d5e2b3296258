/// A transaction's snapshot of one row store, and the SQL that reads its rows.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string>

#include "contract/offset_range.h"
#include "contract/read_mark.h"

namespace dlog::duck {

enum class RowPart : std::uint8_t;
struct RowShape;
class Overlay;
class Overlays;
class Tail;
class TailRows;
class StoreIndexes;

/// The state of a row store when a snapshot first accessed it. DuckDB's MVCC shows the
/// transaction `base` and `hist` as they were at that moment.
struct StoreState {
    std::string database;
    std::int32_t partition = 0;
    std::size_t column_count = 0;
    std::shared_ptr<const RowShape> shape = nullptr;
    /// The records before this offset have been replayed.
    std::int64_t end = 0;
    /// The leader epoch of `end`; see `contract::ReadMark`.
    std::int32_t epoch = contract::kNoEpoch;
    /// `base` holds the rows as of this offset; `tail` the records from there to `end`.
    std::int64_t merged = 0;
    std::int64_t base_count = 0;
    std::int64_t tail_count = 0;
    /// The start of the exact history. `hist` lacks versions superseded before this offset, or
    /// compaction had removed them from the log. It can be beyond `end` during a replay.
    std::int64_t first = 0;

    // Each merge replaces the indexes, because it moves rows.
    std::shared_ptr<StoreIndexes> indexes = nullptr;
    /// The tail may have grown beyond `tail_count` since this snapshot.
    std::shared_ptr<const Tail> tail = nullptr;
    std::shared_ptr<TailRows> tail_rows = nullptr;
    std::shared_ptr<Overlays> overlays = nullptr;

    /// Whether `tail` can affect a read as of this offset.
    [[nodiscard]] bool has_tail_before(std::int64_t offset) const {
        return tail_count > 0 && offset > merged;
    }
    /// Returns the position of this system column in a row.
    [[nodiscard]] std::size_t place_of(RowPart part) const {
        return column_count + static_cast<std::size_t>(part);
    }
    /// Returns the qualified SQL name of a table in the row store's file.
    [[nodiscard]] std::string path_of(const char* table) const;
};

/// An overlay that covers a cut. Like a tail, it may have grown beyond `count` records.
struct OverlayAt {
    std::shared_ptr<const Overlay> overlay;
    std::shared_ptr<TailRows> rows;
    std::shared_ptr<StoreIndexes> indexes;
    std::int64_t count = 0;
    contract::OffsetRange cut;
    /// Identifies it within its transaction, for plans.
    std::int64_t number = 0;
};

/// The rows that a statement sees in one partition: the result of the records before `end`, which
/// is the stable end of its cut, and of the later ones that the cut shows.
struct StoreAt {
    /// Valid until the snapshot is renewed. It still has the history for `end`.
    const StoreState* view = nullptr;
    std::int64_t end = 0;
    /// Null if the cut shows no later records.
    std::shared_ptr<const OverlayAt> overlay = nullptr;
};

/// Returns an upper bound on the number of current rows in these row stores.
[[nodiscard]] std::int64_t size_of(std::span<const StoreAt> views);

/// Returns the column list of `rows_before`. The table's own columns are named c0, c1 and so on.
std::string column_list(std::size_t own_count);
/// Returns SQL for the rows of these snapshots, with the columns of `KeyedRows` except `gone`.
std::string rows_before(std::span<const StoreAt> views);

}  // namespace dlog::duck

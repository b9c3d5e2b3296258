/// The view of one partition of a keyed table as one transaction sees it, and the SQL of its rows.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string>

#include "contract/read_mark.h"

namespace dlog::duck {

enum class RowPart : std::uint8_t;
struct RowShape;
class Tail;
class TailRows;
class ViewIndexes;

/// The state of a view when a transaction first looked at it. DuckDB shows the transaction its
/// tables as they were then.
struct ViewState {
    std::string database;
    std::int32_t partition = 0;
    std::size_t column_count = 0;
    std::shared_ptr<const RowShape> shape = nullptr;
    /// The offsets before it have been read.
    std::int64_t end = 0;
    /// As in `contract::ReadMark`.
    std::int32_t epoch = contract::kNoEpoch;
    /// `base` holds the rows as of this offset; `tail` the records from there to `end`.
    std::int64_t merged = 0;
    std::int64_t base_count = 0;
    std::int64_t tail_count = 0;
    /// `hist` has forgotten what ended before this offset.
    std::int64_t first = 0;

    // Each merge replaces these, since it moves rows.
    std::shared_ptr<ViewIndexes> indexes = nullptr;
    /// It may have grown beyond `tail_count` since.
    std::shared_ptr<const Tail> tail = nullptr;
    std::shared_ptr<TailRows> tail_rows = nullptr;

    /// Whether records of `tail` count for a statement that reads as of this offset.
    [[nodiscard]] bool has_tail_before(std::int64_t offset) const {
        return tail_count > 0 && offset > merged;
    }
    /// Returns the number of the column that has this part of a row.
    [[nodiscard]] std::size_t place_of(RowPart part) const {
        return column_count + static_cast<std::size_t>(part);
    }
    /// SQL's name for a table of the view's file.
    [[nodiscard]] std::string path_of(const char* table) const;
};

/// The rows that a statement sees in one partition: those that the records before `end` make.
struct ViewAt {
    /// It lives as long as the transaction, and still has the history of `end`.
    const ViewState* view = nullptr;
    std::int64_t end = 0;
};

/// Returns the number of rows that the views hold, or somewhat more.
[[nodiscard]] std::int64_t size_of(std::span<const ViewAt> views);

/// The names of the columns of `rows_before`: those of the table are c0, c1 and so on.
std::string column_list(std::size_t own_count);
/// SQL for the rows of all these views: the columns of `KeyedRows` without `gone`. With
/// `is_one_key`, the statement wants one key's row and filters the other records out.
std::string rows_before(std::span<const ViewAt> views, bool is_one_key);

}  // namespace dlog::duck

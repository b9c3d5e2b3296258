/// The indexes of a view's tables, from one merge to the next.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <utility>

#include "duck/duckdb.h"
#include "duck/row_index.h"
#include "duck/view_table.h"

namespace dlog::duck {

/// Whether a statement makes an index that is not there.
enum class Making : std::uint8_t {
    kAtOnce,  ///< It would read the whole column anyway.
    /// A plan finds its row quickly. The index is made once it would have saved as much time as it
    /// takes to make, so a large table answers at once after a start.
    kWhenItPays,
};

/// Only a merge writes `base` and `hist`, and then the view has other indexes. So all transactions
/// that have these see the same rows at the same places, and any of them can make an index.
/// No index is on disk. Any thread may call it.
class ViewIndexes {
  public:
    explicit ViewIndexes(duckdb::DatabaseInstance& database);
    ViewIndexes(const ViewIndexes&) = delete;
    ViewIndexes& operator=(const ViewIndexes&) = delete;
    ~ViewIndexes();

    /// The index of a column of `base` or `hist`. It counts against DuckDB's memory, which drops it
    /// when others need the room. Null if the statement has to do without: another one is making
    /// it, or it does not pay, or it would not fit.
    [[nodiscard]] std::shared_ptr<const RowIndex> of(duckdb::ClientContext& context,
                                                     ViewTable& table, duckdb::idx_t column,
                                                     Making making);

  private:
    struct Wanted {
        std::string name;  ///< in DuckDB's cache
        std::size_t missed = 0;
        bool is_being_made = false;
    };

    const duckdb::weak_ptr<duckdb::DatabaseInstance> database_;
    const std::uint64_t number_;

    std::mutex wanted_mutex_;
    std::map<std::pair<std::string, duckdb::idx_t>, Wanted> wanted_;  ///< by table and column
};

}  // namespace dlog::duck

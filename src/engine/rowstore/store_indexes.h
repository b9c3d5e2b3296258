/// The indexes of a view's tables, from one merge to the next.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>

#include "rowstore/computed_value.h"
#include "duck/duckdb.h"
#include "rowstore/row_index.h"
#include "rowstore/store_table.h"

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

    /// Like `of` below, for a computed value. It is made at once.
    [[nodiscard]] std::shared_ptr<const RowIndex> of_computed(duckdb::ClientContext& context,
                                                              ViewTable& table,
                                                              const ComputedValue& value);
    /// The index of a column of `base` or `hist`. It counts against DuckDB's memory, which drops it
    /// when others need the room. Null if the statement has to do without: another one is making
    /// it, or it does not pay, or it would not fit.
    [[nodiscard]] std::shared_ptr<const RowIndex> of(duckdb::ClientContext& context,
                                                     ViewTable& table, duckdb::idx_t column,
                                                     Making making);

    struct Wish {
        /// Differs from those of the view's other indexes.
        std::string name;
        /// So many statements do without the index before one makes it.
        std::size_t misses = 0;
        /// An index that was made for a lower version is made anew.
        std::int64_t version = 0;
    };
    /// Like `of`, for any class of index that has `bytes()`. `make` returns null if it does not
    /// fit.
    template <class Index>
    [[nodiscard]] std::shared_ptr<const Index> find_or_make(
        duckdb::ClientContext& context, const Wish& wish,
        const std::function<std::shared_ptr<const Index>()>& make) {
        return std::static_pointer_cast<const Index>(find(context, wish, [&] {
            const auto index = make();
            return Made{.index = index, .bytes = index ? index->bytes() : 0};
        }));
    }

  private:
    struct Made {
        std::shared_ptr<const void> index;
        std::size_t bytes = 0;
    };
    struct Wanted {
        std::string name;  ///< in DuckDB's cache
        std::size_t missed = 0;
        bool is_being_made = false;
        bool was_too_large = false;
    };

    std::shared_ptr<const void> find(duckdb::ClientContext& context, const Wish& wish,
                                     const std::function<Made()>& make);

    const duckdb::weak_ptr<duckdb::DatabaseInstance> database_;
    const std::uint64_t number_;

    std::mutex wanted_mutex_;
    std::map<std::string, Wanted> wanted_;  ///< by `Wish::name`
};

}  // namespace dlog::duck

/// Caches the in-memory indexes of a row store between two merges.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>

#include "duck/duckdb.h"
#include "rowstore/computed_value.h"
#include "rowstore/row_index.h"
#include "rowstore/store_table.h"

namespace dlog::duck {

/// The policy for building a missing index.
enum class Making : std::uint8_t {
    kAtOnce,  ///< The statement would scan the whole column anyway.
    /// A plan can find the row quickly. The index is built once the time it would have saved equals
    /// its build time, so a large table responds immediately after a restart.
    kAmortized,
};

/// Only a merge writes `base` and `hist`, and it replaces this object. So all transactions that
/// share it see the same rows at the same positions, and any of them can build an index. Indexes
/// are never stored on disk. Thread-safe.
class StoreIndexes {
  public:
    explicit StoreIndexes(duckdb::DatabaseInstance& database);
    StoreIndexes(const StoreIndexes&) = delete;
    StoreIndexes& operator=(const StoreIndexes&) = delete;
    ~StoreIndexes();

    /// Like `of` below, for a computed value. A missing index is built immediately.
    [[nodiscard]] std::shared_ptr<const RowIndex> of_computed(duckdb::ClientContext& context,
                                                              StoreTable& table,
                                                              const ComputedValue& value);
    /// Returns the index of a column of `base` or `hist`. It counts against DuckDB's memory limit,
    /// and can be evicted. Returns null if another statement is building it, if it is not worth
    /// building yet, or if it does not fit in memory.
    [[nodiscard]] std::shared_ptr<const RowIndex> of(duckdb::ClientContext& context,
                                                     StoreTable& table, duckdb::idx_t column,
                                                     Making making);

    struct Wish {
        /// Unique among the row store's indexes.
        std::string name;
        /// The number of statements that run without the index before one builds it.
        std::size_t misses = 0;
        /// A cached index with a lower version than this is rebuilt.
        std::int64_t version = 0;
    };
    /// Like `of`, for any index class that has `bytes()`. `make` returns null if memory is
    /// insufficient.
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
        std::string name;  ///< the key in DuckDB's object cache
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

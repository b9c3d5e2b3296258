/// The indexes of a view's tables, from one merge to the next.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <shared_mutex>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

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
/// that have these see the same rows at the same places, and any of them can make an index. `tail`
/// only grows meanwhile. No index is on disk. Any thread may call it.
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

    /// One record in `tail`.
    struct Version {
        std::int64_t place = 0;
        std::int64_t offset = 0;
        bool is_gone = false;
    };
    /// Reads the keys of `tail` up to so many records. `columns` are its key, offset and `gone`.
    void read_keys(ViewTable& tail, std::int64_t count, const std::vector<duckdb::idx_t>& columns);
    /// The key's newest record before the offset `end`, of those that `read_keys` has read.
    [[nodiscard]] std::optional<Version> newest(std::string_view key, std::int64_t end) const;

    /// Like `RowIndex::find`, for the first `count` records of `tail` and several hashes.
    [[nodiscard]] bool find_in_tail(ViewTable& tail, std::int64_t count, duckdb::idx_t column,
                                    const std::vector<std::uint64_t>& hashes, std::size_t most,
                                    std::vector<std::int64_t>& places);

  private:
    struct Wanted {
        std::string name;  ///< in DuckDB's cache
        std::size_t missed = 0;
        bool is_being_made = false;
    };
    struct Hash {
        using is_transparent = void;
        std::size_t operator()(std::string_view key) const { return hash_of(key); }
    };
    /// Records of `tail` with the same value are a list, the newest first. kNone ends it.
    template <class Value, class... Options>
    struct Lists {
        std::unordered_map<Value, std::int64_t, Options...> newest;
        std::vector<std::int64_t> former;  ///< by place
    };
    static constexpr std::int64_t kNone = -1;

    const duckdb::weak_ptr<duckdb::DatabaseInstance> database_;
    const std::uint64_t number_;

    std::mutex wanted_mutex_;
    std::map<std::pair<std::string, duckdb::idx_t>, Wanted> wanted_;  ///< by table and column

    mutable std::shared_mutex tail_mutex_;
    Lists<std::string, Hash, std::equal_to<>> keys_;
    std::vector<Version> versions_;                         ///< by place
    std::map<duckdb::idx_t, Lists<std::uint64_t>> hashes_;  ///< by column
};

}  // namespace dlog::duck

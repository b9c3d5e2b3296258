/// The registry of row stores: one for each partition of a keyed table that a statement has read.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <vector>

#include "contract/engine.h"
#include "duck/duckdb.h"
#include "rowstore/row_store.h"
#include "rowstore/tail.h"
#include "tables/keyed_table.h"

namespace dlog::duck {

/// Whether both topic definitions decode records into the same rows, and so can share a row store.
[[nodiscard]] bool have_same_rows(const contract::Topic& one, const contract::Topic& other);

/// All row stores of one DuckDB instance. Thread-safe.
class RowStores {
  public:
    explicit RowStores(const contract::Options& options);

    std::shared_ptr<RowStore> of(duckdb::ClientContext& context, const KeyedTable& table,
                                 std::int32_t partition);
    /// Creates a private in-memory row store. The caller must discard it.
    std::shared_ptr<RowStore> make_unshared(duckdb::ClientContext& context, const KeyedTable& table,
                                            std::int32_t partition);
    void forget(const contract::Topic& topic);
    /// Returns null if this process has not read the partition, or if its columns differ. For
    /// `version`, see `StoreOptions`.
    std::shared_ptr<RowStore> find(std::string_view topic_id, std::string_view version);
    std::shared_ptr<RowStore> find(const contract::Topic& topic, std::int32_t partition);

    /// Implements `Engine::open_tables`.
    [[nodiscard]] std::vector<contract::TopicPtr> open_tables();
    /// Implements `Engine::refresh_table`, but throws on errors.
    bool fold(const RowStore::Reader& reader);
    /// The memory used by the records in all tails and overlays.
    [[nodiscard]] std::size_t tail_bytes() const { return tails_->total_bytes(); }

  private:
    using Views = std::vector<std::shared_ptr<RowStore>>;
    struct Entry {
        /// The version of the table's columns. Its row stores serve only this version.
        std::string version;
        /// By partition. Null until a statement reads it.
        Views views;
        /// The topic as the last statement saw it. Null while the log denies background reads.
        contract::TopicPtr topic;
    };

    /// Requires the mutex. Leaves `file` empty.
    [[nodiscard]] StoreOptions options_for(const contract::Topic& topic, std::int32_t partition);
    /// Returns the row stores by partition, with null for those that are not ready.
    [[nodiscard]] Views find_ready(const contract::Topic& topic);

    const std::string dir_;
    const std::int64_t tail_max_;
    const std::shared_ptr<TailMemory> tails_;
    std::mutex mutex_;
    std::map<std::string, Entry, std::less<>> views_;  ///< keyed by topic id
    std::uint64_t made_ = 0;
};

}  // namespace dlog::duck

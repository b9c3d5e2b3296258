/// The views of all keyed tables that statements have asked for: one for each partition.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <vector>

#include "duck/duckdb.h"
#include "tables/keyed_table.h"
#include "rowstore/row_store.h"
#include "contract/engine.h"

namespace dlog::duck {

/// Whether records make the same rows in both, so that one view serves them.
[[nodiscard]] bool have_same_rows(const contract::Topic& one, const contract::Topic& other);

/// All views of one DuckDB. Any thread may call it.
class TableViews {
  public:
    explicit TableViews(const contract::Options& options);

    std::shared_ptr<TableView> of(duckdb::ClientContext& context, const KeyedTable& table,
                                  std::int32_t partition);
    /// A view in memory that nobody else gets. The caller discards it.
    std::shared_ptr<TableView> make_unshared(duckdb::ClientContext& context,
                                             const KeyedTable& table, std::int32_t partition);
    void forget(const contract::Topic& topic);
    /// Null if nobody has asked for the partition since the process began, or it has other columns.
    /// `version` is as in `ViewOptions`.
    std::shared_ptr<TableView> find(std::string_view topic_id, std::string_view version);
    std::shared_ptr<TableView> find(const contract::Topic& topic, std::int32_t partition);

    /// As `Engine::open_tables`.
    [[nodiscard]] std::vector<contract::TopicPtr> open_tables();
    /// As `Engine::fold_table`, but it throws.
    bool fold(const TableView::Reader& reader);
    /// The memory of the records in all tails.
    [[nodiscard]] std::size_t tail_bytes() const { return tails_->bytes; }

  private:
    using Views = std::vector<std::shared_ptr<TableView>>;
    struct Entry {
        /// The version of the columns: a view serves no others.
        std::string version;
        /// By partition. Null until a statement reads it.
        Views views;
        /// As the last statement knew it. Null while the log refuses to have it read for no
        /// statement.
        contract::TopicPtr topic;
    };

    /// Needs the mutex. The options name no file.
    [[nodiscard]] ViewOptions options_for(const contract::Topic& topic, std::int32_t partition);
    /// Returns the views that a statement has read to their end, by partition.
    [[nodiscard]] Views find_ready(const contract::Topic& topic);

    const std::string folder_;
    const std::int64_t tail_most_;
    const std::shared_ptr<TailMemory> tails_;
    std::mutex mutex_;
    std::map<std::string, Entry, std::less<>> views_;  ///< by the topic's id
    std::uint64_t made_ = 0;
};

}  // namespace dlog::duck

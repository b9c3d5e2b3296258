/// Publishes the topics with `columns=always` as Iceberg tables (docs/iceberg.md).
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "columnstore/column_builder.h"
#include "columnstore/column_store.h"
#include "columnstore/iceberg_snapshots.h"
#include "instance/parquet_export.h"
#include "contract/column_maintainer.h"

namespace dlog::duck {

/// A snapshot and the records from its end offsets on are every record once. For the keeper's
/// thread.
class IcebergTables {
  public:
    /// Takes the tables of an earlier process out of the catalog: their files are not checked yet.
    IcebergTables(std::shared_ptr<ColumnStore> store, Connect connect,
                  const ColumnBuilder& builder);

    /// Withdraws the tables of all other topics.
    void set_topics(std::span<const contract::TopicPtr> topics);
    [[nodiscard]] bool has(const std::string& topic_id) const { return tables_.contains(topic_id); }
    /// Gives the tables that are due a new snapshot if they have changed, and removes old ones.
    /// After an error, the next call goes on with the other tables.
    [[nodiscard]] contract::Result<void> publish(const contract::ColumnKeeper::Turn& turn);

  private:
    struct Table {
        contract::TopicPtr topic;
        IcebergSnapshots snapshots;
        std::int64_t due_ms = 0;
        /// The earliest time at which a keyed table's rows are written again.
        std::int64_t rows_due_ms = 0;
        /// The records that this process last wrote a keyed table's rows from. A file's name has
        /// room for the end of one partition only, so a table with several is written anew after a
        /// start.
        std::vector<contract::OffsetRange> written = {};
    };
    struct Visit;

    void visit(const contract::ColumnKeeper::Turn& turn, Table& table);
    [[nodiscard]] SnapshotContents find_records(const Visit& visit);
    [[nodiscard]] SnapshotContents find_rows(const Visit& visit);
    void write_rows_if_due(Visit& visit);
    void show(const Visit& visit, SnapshotContents contents);
    [[nodiscard]] bool has_records(const Visit& visit, const ColumnFilePtr& file);
    [[nodiscard]] static bool has_written_records(const Visit& visit);
    void remove_files(const std::string& topic_id, std::int32_t partition);
    void remove_leftovers(std::int64_t now_ms);

    const std::shared_ptr<ColumnStore> store_;
    const Connect connect_;
    const ColumnBuilder& builder_;
    std::string folder_;                   ///< the store's, as an absolute path
    std::map<std::string, Table> tables_;  ///< by the topic's id
    /// The paths of an earlier process's snapshots, which may still have readers.
    std::vector<std::string> leftovers_;
    std::optional<std::int64_t> started_ms_;
};

}  // namespace dlog::duck

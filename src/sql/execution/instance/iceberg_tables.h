/// Publishes the topics with `columns=always` as Iceberg tables
/// (docs/guides/sql/apache-iceberg-tables.md).
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "columnstore/column_store.h"
#include "columnstore/iceberg_snapshots.h"
#include "contract/column_maintainer.h"
#include "instance/column_builder.h"
#include "instance/parquet_export.h"

namespace dlog::duck {

/// An Iceberg snapshot plus the records from its end offsets onward contain every record exactly
/// once. Used only on the column maintainer's thread.
class IcebergTables {
  public:
    /// Removes the previous process's tables from the catalog, because their files are not
    /// validated yet.
    IcebergTables(std::shared_ptr<ColumnStore> store, Connect connect,
                  const ColumnBuilder& builder);

    /// Sets the topics to publish, and withdraws the tables of all other topics.
    void set_topics(std::span<const contract::TopicPtr> topics);
    [[nodiscard]] bool has(const std::string& topic_id) const { return tables_.contains(topic_id); }
    /// Publishes a new snapshot of each table that is due and has changed, and expires old
    /// snapshots. After an error, the next call continues with the other tables.
    [[nodiscard]] contract::Result<void> publish(const contract::ColumnMaintainer::Turn& turn);

  private:
    struct Table {
        contract::TopicPtr topic;
        IcebergSnapshots snapshots;
        std::int64_t due_ms = 0;
        /// The earliest time at which a keyed table's rows are written again.
        std::int64_t rows_due_ms = 0;
        /// The offset ranges from which this process last exported a keyed table. A file name holds
        /// only one end offset, so a table with several partitions is exported again after a
        /// restart.
        std::vector<contract::OffsetRange> written = {};
    };
    struct Visit;

    void visit(const contract::ColumnMaintainer::Turn& turn, Table& table);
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
    std::string dir_;                      ///< the store's directory, as an absolute path
    std::map<std::string, Table> tables_;  ///< by topic id
    /// The paths of a previous process's snapshots, which may still have readers.
    std::vector<std::string> leftovers_;
    std::optional<std::int64_t> started_ms_;
};

}  // namespace dlog::duck

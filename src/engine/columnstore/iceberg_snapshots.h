/// The files of one Iceberg table's snapshots, and the column files that these keep on the disk.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <string>
#include <vector>

#include "columnstore/column_store.h"
#include "iceberg/table.h"

namespace dlog::duck {

/// The files of a snapshot, and the offsets at which they end.
struct SnapshotContents {
    /// As `FileName::columns`.
    std::uint32_t columns = 0;
    std::vector<ColumnFilePtr> files = {};
    /// By partition: the first offset that it does not show.
    std::vector<std::int64_t> ends = {};

    bool operator==(const SnapshotContents&) const = default;
};

/// For one thread at a time. Its files stay when it is destroyed. Times are `Turn::now_ms`.
class IcebergSnapshots {
  public:
    /// How long readers can go on with a snapshot after the next one has come.
    static constexpr std::int64_t kHoldMs = 300'000;

    /// `folder` is an absolute path.
    IcebergSnapshots(std::string folder, std::string topic_id)
        : folder_(std::move(folder)), topic_id_(std::move(topic_id)) {}

    [[nodiscard]] bool shows(const SnapshotContents& contents) const;
    /// Makes it the current snapshot. If that fails, it withdraws the table and throws: an older
    /// snapshot would hold its files for ever.
    void publish(SnapshotContents contents, iceberg::Schema schema, const std::string& topic_name,
                 std::int64_t now_ms);
    /// Asks for each file of the older snapshots until when they may hold it at the latest.
    void limit_holds(const std::function<std::int64_t(const ColumnFilePtr&)>& latest_ms);
    /// Removes the older snapshots whose time has ended by then.
    void expire(std::int64_t now_ms);
    /// Removes the table from the catalog, and all its snapshots.
    void withdraw();

  private:
    struct Held {
        iceberg::Snapshot snapshot;
        SnapshotContents contents;
        std::vector<iceberg::DataFile> data_files = {};  ///< only of the current one
        std::int64_t until_ms = INT64_MAX;
    };

    [[nodiscard]] std::vector<iceberg::DataFile> describe(
        const std::vector<ColumnFilePtr>& files) const;
    void write_current(iceberg::Schema schema);
    void write(const std::string& name, std::string_view bytes) const;
    void remove(const std::string& name) const;
    [[nodiscard]] std::string location_of(const std::string& name) const;

    const std::string folder_;
    const std::string topic_id_;
    std::deque<Held> held_;  ///< The last is the current one.
    std::int64_t last_id_ = 0;
};

}  // namespace dlog::duck

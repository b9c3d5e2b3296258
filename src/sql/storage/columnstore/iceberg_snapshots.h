/// Writes the metadata files of one Iceberg table's snapshots, and pins their column files on disk.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <string>
#include <vector>

#include "columnstore/column_store.h"
#include "iceberg/table.h"

namespace dlog::duck {

/// The column files of a snapshot, and its end offsets.
struct SnapshotContents {
    /// The hash of the declared columns, as in `FileName::columns`.
    std::uint32_t columns = 0;
    std::vector<ColumnFilePtr> files = {};
    /// By partition: the first offset that the snapshot does not include.
    std::vector<std::int64_t> ends = {};

    bool operator==(const SnapshotContents&) const = default;
};

/// Not thread-safe. The destructor leaves the files on disk. Times come from `Turn::now_ms`.
class IcebergSnapshots {
  public:
    /// How long a snapshot stays readable after the next one is published.
    static constexpr std::int64_t kHoldMs = 300'000;

    /// `dir` is an absolute path.
    IcebergSnapshots(std::string dir, std::string topic_id)
        : dir_(std::move(dir)), topic_id_(std::move(topic_id)) {}

    [[nodiscard]] bool shows(const SnapshotContents& contents) const;
    /// Publishes `contents` as the current snapshot. On failure it withdraws the table and throws,
    /// because the previous snapshot would otherwise pin its files forever.
    void publish(SnapshotContents contents, iceberg::Schema schema, const std::string& topic_name,
                 std::int64_t now_ms);
    /// Brings the expiry of each older snapshot forward to the earliest `latest_ms` of its files.
    void limit_holds(const std::function<std::int64_t(const ColumnFilePtr&)>& latest_ms);
    /// Removes the older snapshots that have expired by `now_ms`.
    void expire(std::int64_t now_ms);
    /// Removes the table from the catalog and deletes all its snapshots.
    void withdraw();

  private:
    struct Held {
        iceberg::Snapshot snapshot;
        SnapshotContents contents;
        std::vector<iceberg::DataFile> data_files = {};  ///< only for the current snapshot
        std::int64_t until_ms = INT64_MAX;
    };

    [[nodiscard]] std::vector<iceberg::DataFile> describe(
        const std::vector<ColumnFilePtr>& files) const;
    void write_current(iceberg::Schema schema);
    void write(const std::string& name, std::string_view bytes) const;
    void remove(const std::string& name) const;
    [[nodiscard]] std::string location_of(const std::string& name) const;

    const std::string dir_;
    const std::string topic_id_;
    std::deque<Held> held_;  ///< The last entry is the current snapshot.
    std::int64_t last_id_ = 0;
};

}  // namespace dlog::duck

#include "instance/iceberg_tables.h"

#include <algorithm>
#include <filesystem>
#include <system_error>
#include <utility>

#include "columnstore/column_layout.h"
#include "columnstore/iceberg_schema.h"
#include "duck/errors.h"
#include "iceberg/file_names.h"

namespace dlog::duck {
namespace {

using contract::OffsetRange;
using contract::TopicPtr;
using Turn = contract::ColumnMaintainer::Turn;

/// The minimum interval between snapshots. It grows with the number of files and partitions.
constexpr std::int64_t kSnapshotPauseMinMs = 2'000;
constexpr std::int64_t kPausePerEntryMs = 10;
/// How long an older snapshot may still expose records that the log has deleted.
constexpr std::int64_t kDroppedHoldMs = 60'000;
/// The minimum interval between exports of a keyed table. It grows with the row count, which bounds
/// both the work and the number of copies that older snapshots hold.
constexpr std::int64_t kRowsPauseMinMs = 5'000;
constexpr std::int64_t kRowsPerPauseMs = 20;
constexpr std::int64_t kRowsFailedPauseMs = 60'000;

/// Must match `supervisor::is_iceberg_table` on the node.
bool is_published(const contract::Topic& topic) {
    return topic.columns == contract::ColumnPolicy::kAlways && topic.is_readable &&
           topic.secrecy.empty() && topic.view.empty();
}

std::vector<std::int64_t> each_of(std::span<const OffsetRange> ranges,
                                  std::int64_t OffsetRange::* side) {
    std::vector<std::int64_t> offsets(ranges.size());
    std::ranges::transform(ranges, offsets.begin(), side);
    return offsets;
}

}  // namespace

struct IcebergTables::Visit {
    const Turn& turn;
    Table& table;
    std::vector<OffsetRange> ranges;
};

IcebergTables::IcebergTables(std::shared_ptr<ColumnStore> store, Connect connect,
                             const ColumnBuilder& builder)
    : store_(std::move(store)), connect_(std::move(connect)), builder_(builder) {
    std::error_code ignored;  // If the directory is missing, the first snapshot reports the error.
    dir_ = std::filesystem::absolute(store_->dir(), ignored).lexically_normal();
    for (const auto& entry : std::filesystem::directory_iterator(dir_, ignored)) {
        const std::string name = entry.path().filename();
        if (iceberg::is_catalog_entry_name(name)) std::filesystem::remove(entry, ignored);
        if (iceberg::is_snapshot_name(name)) leftovers_.push_back(entry.path());
    }
}

void IcebergTables::set_topics(std::span<const TopicPtr> topics) {
    std::map<std::string, Table> tables;
    for (const TopicPtr& topic : topics) {
        if (!is_published(*topic) || !topic->is_keyed()) remove_files(topic->id, kRowsPartition);
        if (!is_published(*topic)) continue;
        // Remove column files that date from before the topic had a primary key.
        for (std::int32_t i = 0; topic->is_keyed() && i < topic->partition_count; ++i)
            remove_files(topic->id, i);
        tables.insert(tables_.extract(topic->id));
        Table& table =
            tables.try_emplace(topic->id, topic, IcebergSnapshots(dir_, topic->id)).first->second;
        if (table.topic->fields != topic->fields) table.due_ms = table.rows_due_ms = 0;
        table.topic = topic;
    }
    for (auto& [id, table] : tables_) table.snapshots.withdraw();
    tables_ = std::move(tables);
}

contract::Result<void> IcebergTables::publish(const Turn& turn) {
    remove_leftovers(turn.now_ms);
    // The store has evicted files to free disk space for the log, so snapshots must release them.
    const bool needs_room = !tables_.empty() && store_->is_disk_short();
    for (auto& [id, table] : tables_) {
        table.snapshots.expire(turn.now_ms + (needs_room ? IcebergSnapshots::kHoldMs : 0));
        if (turn.now_ms < table.due_ms) continue;
        table.due_ms =
            turn.now_ms + kSnapshotPauseMinMs + kPausePerEntryMs * table.topic->partition_count;
        try {
            visit(turn, table);
        } catch (const std::exception& thrown) {
            contract::Error error = error_from(duckdb::ErrorData(thrown), {});
            error.message = table.topic->name + ": " + error.message;
            return std::unexpected(std::move(error));
        }
    }
    return {};
}

void IcebergTables::visit(const Turn& turn, Table& table) {
    Visit visit{turn, table, value_or_raise(turn.log.ranges({&table.topic, 1})).at(0)};
    for (OffsetRange& range : visit.ranges) range = range.stable();
    if (!table.topic->is_keyed()) return show(visit, find_records(visit));
    try {
        write_rows_if_due(visit);
    } catch (const std::exception&) {
        show(visit, find_rows(visit));
        throw;
    }
    show(visit, find_rows(visit));
}

/// Returns, for each partition, the contiguous run of files from the log start offset.
SnapshotContents IcebergTables::find_records(const Visit& visit) {
    const contract::Topic& topic = *visit.table.topic;
    SnapshotContents contents{.columns = hash_of_columns(topic)};
    for (const OffsetRange& range : visit.ranges) {
        const auto partition = static_cast<std::int32_t>(contents.ends.size());
        std::int64_t& end = contents.ends.emplace_back(range.first);
        for (const ColumnFilePtr& file : store_->files(topic.id, partition)) {
            const columnar::FileName& name = file->name();
            if (file->is_sorted_copy() || name.offsets.end <= end) continue;
            // The first file may begin before the log start offset until the maintainer trims it.
            if (name.offsets.first > end || name.columns != contents.columns ||
                !has_records(visit, file) || !store_->check_bytes(file))
                break;
            contents.files.push_back(file);
            end = name.offsets.end;
        }
    }
    return contents;
}

/// Returns the single file of a keyed table. Without one, the table is empty as of the log start.
SnapshotContents IcebergTables::find_rows(const Visit& visit) {
    const contract::Topic& topic = *visit.table.topic;
    SnapshotContents contents{.columns = hash_of_table(topic),
                              .ends = each_of(visit.ranges, &OffsetRange::first)};
    for (const ColumnFilePtr& file : store_->files(topic.id, kRowsPartition)) {
        const bool is_older =
            topic.partition_count > 1 &&
            file->name().offsets.end != contract::sum_of_ends(visit.table.written);
        if (is_older || file->name().columns != contents.columns || !has_records(visit, file)) {
            store_->remove(file);
        } else if (store_->check_bytes(file)) {
            file->touch();
            contents.files = {file};
            contents.ends = topic.partition_count == 1
                                ? std::vector{file->name().offsets.end}
                                : each_of(visit.table.written, &OffsetRange::end);
        }
    }
    return contents;
}

void IcebergTables::write_rows_if_due(Visit& visit) {
    Table& table = visit.table;
    if (visit.turn.now_ms < table.rows_due_ms || is_too_wide(*table.topic)) return;
    if (find_rows(visit).ends == each_of(visit.ranges, &OffsetRange::end)) return;
    table.rows_due_ms = visit.turn.now_ms + kRowsFailedPauseMs;
    ColumnJob job{.topic = table.topic,
                  .target = {.topic_id = table.topic->id,
                             .partition = kRowsPartition,
                             .offsets = {0, contract::sum_of_ends(visit.ranges)},
                             .columns = hash_of_table(*table.topic)}};
    for (const ColumnFilePtr& old : store_->files(table.topic->id, kRowsPartition))
        job.replaced_bytes += old->bytes();
    const BuiltFile written = builder_.build(job, *store_, visit.turn.log, visit.turn.pause);
    table.rows_due_ms = visit.turn.now_ms + kRowsPauseMinMs + written.row_count / kRowsPerPauseMs;
    visit.ranges = table.written = written.ranges;
}

void IcebergTables::show(const Visit& visit, SnapshotContents contents) {
    const contract::Topic& topic = *visit.table.topic;
    IcebergSnapshots& snapshots = visit.table.snapshots;
    if (snapshots.shows(contents)) return;
    const std::int64_t now_ms = visit.turn.now_ms;
    visit.table.due_ms += kPausePerEntryMs * std::ssize(contents.files);

    const auto session = connect_(visit.turn.log);
    duckdb::ClientContext& context = session->context();
    std::vector<FileColumn> columns;
    context.RunFunctionInTransaction([&] {
        columns = topic.is_keyed() ? table_columns(context, topic) : file_columns(context, topic);
    });
    iceberg::Schema schema = iceberg_schema(columns, contents.columns);
    snapshots.publish(std::move(contents), std::move(schema), topic.name, now_ms);

    snapshots.limit_holds([&](const ColumnFilePtr& file) {
        const columnar::FileName& name = file->name();
        const bool has_rows = name.partition == kRowsPartition;
        if (has_rows != topic.is_keyed()) return now_ms;
        const std::int64_t first =
            has_rows ? 0 : visit.ranges.at(static_cast<std::size_t>(name.partition)).first;
        if (name.offsets.end > first && !has_records(visit, file)) return now_ms;
        return name.offsets.first < first ? now_ms + kDroppedHoldMs : INT64_MAX;
    });
    snapshots.expire(now_ms);
}

/// Whether the log still has the records from which the file was built.
bool IcebergTables::has_records(const Visit& visit, const ColumnFilePtr& file) {
    const columnar::FileName& name = file->name();
    const TopicPtr& topic = visit.table.topic;
    const bool has_rows = name.partition == kRowsPartition;
    if (has_rows && topic->partition_count > 1)
        return name.offsets.end <= contract::sum_of_ends(visit.table.written) &&
               has_written_records(visit);
    const OffsetRange& range =
        visit.ranges.at(has_rows ? 0 : static_cast<std::size_t>(name.partition));
    if (name.offsets.end > range.end) return false;
    if (!has_rows)
        return value_or_raise(store_->check_records(file, visit.turn.log, topic, range.epoch));
    return name.epoch == range.epoch ||
           value_or_raise(
               visit.turn.log.still_has(topic, 0, {.end = name.offsets.end, .epoch = name.epoch}));
}

bool IcebergTables::has_written_records(const Visit& visit) {
    for (std::size_t i = 0; i < visit.table.written.size(); ++i) {
        const OffsetRange& then = visit.table.written[i];
        const OffsetRange& now = visit.ranges.at(i);
        if (then.end > now.end) return false;
        if (then.first < then.end && then.epoch != now.epoch &&
            !value_or_raise(visit.turn.log.still_has(visit.table.topic,
                                                     static_cast<std::int32_t>(i),
                                                     {.end = then.end, .epoch = then.epoch})))
            return false;
    }
    return true;
}

void IcebergTables::remove_files(const std::string& topic_id, std::int32_t partition) {
    for (const ColumnFilePtr& file : store_->files(topic_id, partition)) store_->remove(file);
}

void IcebergTables::remove_leftovers(std::int64_t now_ms) {
    if (!started_ms_) started_ms_ = now_ms;
    if (now_ms < *started_ms_ + IcebergSnapshots::kHoldMs) return;
    std::error_code ignored;  // The next process tries again.
    for (const std::string& path : std::exchange(leftovers_, {}))
        std::filesystem::remove(path, ignored);
}

}  // namespace dlog::duck

#include "columnstore/iceberg_snapshots.h"

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <cstdio>
#include <fstream>
#include <map>
#include <system_error>
#include <utility>

#include "base/assert.h"
#include "base/sqlstate.h"
#include "duck/errors.h"
#include "iceberg/catalog.h"
#include "iceberg/file_names.h"

namespace dlog::duck {
namespace {

std::int64_t wall_clock_ms() {
    const auto now = std::chrono::system_clock::now().time_since_epoch();
    return std::chrono::duration_cast<std::chrono::milliseconds>(now).count();
}

/// Returns the `count` bytes before `end`, or none if they cannot be read.
std::string read_before(std::ifstream& file, std::int64_t end, std::int64_t count) {
    if (count > end) return {};
    std::string bytes(static_cast<std::size_t>(count), '\0');
    return file.seekg(end - count).read(bytes.data(), count) ? bytes : std::string();
}

iceberg::Footer read_footer(const ColumnFile& stored) {
    constexpr auto kTrailer = static_cast<std::int64_t>(iceberg::kTrailerBytes);
    std::ifstream file(stored.path(), std::ios::binary);
    const auto length = iceberg::footer_bytes(read_before(file, stored.bytes(), kTrailer));
    auto footer =
        iceberg::parse_footer(read_before(file, stored.bytes() - kTrailer, length.value_or(0)));
    if (!footer) raise(sqlstate::kIoError, "cannot read the footer of a column file");
    return *std::move(footer);
}

}  // namespace

bool IcebergSnapshots::shows(const SnapshotContents& contents) const {
    return !held_.empty() && held_.back().contents == contents;
}

void IcebergSnapshots::publish(SnapshotContents contents, iceberg::Schema schema,
                               const std::string& topic_name, std::int64_t now_ms) {
    try {
        std::vector<iceberg::DataFile> data_files = describe(contents.files);
        if (!held_.empty()) {
            held_.back().until_ms = now_ms + kHoldMs;
            held_.back().data_files = std::vector<iceberg::DataFile>();
        }
        last_id_ = std::max(last_id_ + 1, wall_clock_ms());
        const iceberg::Totals totals = iceberg::totals_of(data_files);
        iceberg::Snapshot snapshot{.id = last_id_,
                                   .manifest_list = location_of(
                                       iceberg::snapshot_names(topic_id_, last_id_).manifest_list),
                                   .totals = totals,
                                   .end_offsets = iceberg::offsets_json(topic_name, contents.ends),
                                   .schema_id = schema.id,
                                   .added = totals};
        held_.push_back({std::move(snapshot), std::move(contents), std::move(data_files)});
        write_current(std::move(schema));
    } catch (const std::exception&) {
        withdraw();
        throw;
    }
}

/// Reads the footers only of files that are not in the current snapshot.
std::vector<iceberg::DataFile> IcebergSnapshots::describe(
    const std::vector<ColumnFilePtr>& files) const {
    std::map<std::string_view, const iceberg::Footer*> known;
    if (!held_.empty())
        for (const iceberg::DataFile& each : held_.back().data_files)
            known.emplace(each.location, &each.footer);
    std::vector<iceberg::DataFile> described;
    for (const ColumnFilePtr& file : files) {
        DLOG_ASSERT(file->name().topic_id == topic_id_ && !file->is_sorted_copy(), file->path());
        const std::string location = location_of(file->name().text());
        const auto found = known.find(location);
        described.push_back({.location = location,
                             .bytes = file->bytes(),
                             .footer = found == known.end() ? read_footer(*file) : *found->second});
    }
    return described;
}

/// Each metadata file is written before the file that references it.
void IcebergSnapshots::write_current(iceberg::Schema schema) {
    const Held& current = held_.back();
    const iceberg::SnapshotNames names = iceberg::snapshot_names(topic_id_, current.snapshot.id);
    std::vector<iceberg::ManifestEntry> entries;
    for (const iceberg::DataFile& file : current.data_files) entries.push_back({.file = &file});
    const std::string manifest = iceberg::manifest_file(schema, entries);
    write(names.manifest, manifest);
    const iceberg::Manifest listed{.location = location_of(names.manifest),
                                   .bytes = std::ssize(manifest),
                                   .snapshot_id = current.snapshot.id,
                                   .oldest_id = current.snapshot.id,
                                   .added = current.snapshot.totals};
    write(names.manifest_list, iceberg::manifest_list_file(current.snapshot.id, {&listed, 1}));
    iceberg::Table table{.topic_id = topic_id_,
                         .location = "file://" + dir_,
                         .schemas = {std::move(schema)},
                         .snapshots = {}};
    for (const Held& each : held_)
        if (each.contents.columns == current.contents.columns)
            table.snapshots.push_back(each.snapshot);
    const std::string metadata = iceberg::metadata_json(table);
    write(names.metadata, metadata);
    write(iceberg::catalog_entry_name(topic_id_),
          iceberg::loaded_table_json(location_of(names.metadata), metadata));
}

void IcebergSnapshots::limit_holds(
    const std::function<std::int64_t(const ColumnFilePtr&)>& latest_ms) {
    for (std::size_t i = 0; i + 1 < held_.size(); ++i)
        for (const ColumnFilePtr& file : held_[i].contents.files)
            held_[i].until_ms = std::min(held_[i].until_ms, latest_ms(file));
}

void IcebergSnapshots::expire(std::int64_t now_ms) {
    std::erase_if(held_, [&](const Held& each) {
        if (each.until_ms > now_ms) return false;
        const iceberg::SnapshotNames names = iceberg::snapshot_names(topic_id_, each.snapshot.id);
        for (const std::string& name : {names.metadata, names.manifest_list, names.manifest})
            remove(name);
        return true;
    });
}

void IcebergSnapshots::withdraw() {
    remove(iceberg::catalog_entry_name(topic_id_));
    expire(INT64_MAX);
    DLOG_ASSERT(held_.empty(), topic_id_);
}

/// Does not fsync the file, because the table is published again after a restart.
void IcebergSnapshots::write(const std::string& name, std::string_view bytes) const {
    const std::string path = dir_ + '/' + name;
    const std::string unfinished = path + columnar::kUnfinishedMark;
    std::ofstream file(unfinished, std::ios::binary);
    file.write(bytes.data(), std::ssize(bytes));
    file.close();
    if (file && std::rename(unfinished.c_str(), path.c_str()) == 0) return;
    const std::string reason = std::generic_category().message(errno);
    remove(name + columnar::kUnfinishedMark);
    raise(sqlstate::kIoError, "cannot write Iceberg metadata: " + reason);
}

void IcebergSnapshots::remove(const std::string& name) const {
    (void)std::remove((dir_ + '/' + name).c_str());
}

std::string IcebergSnapshots::location_of(const std::string& name) const {
    return "file://" + dir_ + '/' + name;
}

}  // namespace dlog::duck

#include "columnstore/column_writer.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/assert.h"
#include "columnstore/bloom_filters.h"
#include "columnstore/row_sorter.h"
#include "columnstore/sorted_copy.h"
#include "duck/errors.h"
#include "duck/parquet_file.h"
#include "tables/record_columns.h"
#include "tables/table_indexes.h"

namespace dlog::duck {
namespace {

using columnar::OffsetSpan;
using duckdb::Value;

/// A row group ends early when its rows take this much memory.
constexpr std::size_t kGroupBytesMax = 24 << 20;
/// A file built from records ends soon after its rows total this much memory, so that other topics
/// are not starved.
constexpr std::size_t kMadeBytesMax = 512 << 20;
/// Sorted copies and Bloom filters are written and fsynced in pieces of this size.
constexpr std::size_t kSyncPieceBytes = 2 << 20;

/// A row group's columns share these limits, because DuckDB preallocates each dictionary.
constexpr std::int64_t kDictionaryEntries = 24'576 * kUsualWidth;
constexpr std::int64_t kDictionaryBytes = 32 << 20;

std::unique_ptr<FileWriter> make_writer(duckdb::ClientContext& context,
                                        const std::vector<FileColumn>& columns, FileUse use) {
    duckdb::vector<std::string> names;
    duckdb::vector<duckdb::LogicalType> types;
    std::int64_t width = 0;
    for (const FileColumn& column : columns) {
        width += count_leaves(column.stored_type);
        names.push_back(column.stored_name);
        types.push_back(column.stored_type);
    }
    const auto share_of = [&](std::int64_t all) {
        return Value::BIGINT(all / std::max(width, kUsualWidth));
    };
    return make_parquet_writer(context, names, std::move(types),
                               {{"parquet_version", Value(use == FileUse::kExport ? "V1" : "V2")},
                                {"compression", Value("zstd")},
                                {"write_bloom_filter", Value::BOOLEAN(false)},
                                {"dictionary_size_limit", share_of(kDictionaryEntries)},
                                {"string_dictionary_page_size_limit", share_of(kDictionaryBytes)},
                                {"field_ids", field_ids_option(columns)}});
}

GroupWriter::Append append_to(NewColumnFile& file) {
    return [&file](std::string_view bytes) { value_or_raise(file.append(bytes)); };
}

/// Passes `columns` of the file's rows within `offsets` to `take`, in the file's order.
void read_rows(duckdb::ClientContext& context, const ColumnFile& stored, OffsetSpan offsets,
               const std::vector<FileColumn>& columns,
               const std::function<void(duckdb::DataChunk&)>& take) {
    ParquetFile file(context, stored.path());
    for (const FileColumn& column : columns) {
        const auto place = file.find(column.id);
        if (!place || file.types()[*place] != column.stored_type)
            throw duckdb::IOException("a column file lacks the column %s", column.name);
        file.select(*place);
        if (column.source == Source::kOffset && offsets != stored.name().offsets)
            file.filter(*place, between_filter(Value::BIGINT(offsets.first),
                                               Value::BIGINT(offsets.end - 1)));
    }
    file.start(context);
    duckdb::vector<duckdb::LogicalType> types;
    for (const FileColumn& column : columns) types.push_back(column.type);
    for (ParquetFile::Reader reader(context, file); !reader.has_ended();) {
        duckdb::DataChunk& read = reader.read();
        if (read.size() == 0) continue;
        duckdb::DataChunk rows;
        rows.Initialize(context, types);
        for (std::size_t i = 0; i < types.size(); ++i)
            duckdb::VectorOperations::Cast(context, read.data[i], rows.data[i], read.size());
        rows.SetCardinality(read);
        take(rows);
    }
}

/// Returns the positions in `columns` by which a merged file is sorted.
std::vector<duckdb::idx_t> merge_keys(const contract::Topic& topic,
                                      const std::vector<FileColumn>& columns) {
    std::vector<Source> sources = clustering_columns(topic);
    sources.push_back(Source::kOffset);
    std::vector<duckdb::idx_t> keys;
    for (const Source source : sources) {
        const auto column = std::ranges::find(columns, source, &FileColumn::source);
        // JSON is sorted by its text, which brings equal values together.
        if (column != columns.end() && (is_sortable(column->type) || column->type.IsJSONType()))
            keys.push_back(static_cast<duckdb::idx_t>(column - columns.begin()));
    }
    return keys;
}

}  // namespace

GroupWriter::GroupWriter(duckdb::ClientContext& context, const std::vector<FileColumn>& columns,
                         FileUse use, std::int64_t group_rows, Append append, Pause pause)
    : context_(context),
      columns_(columns),
      use_(use),
      writer_(make_writer(context, columns, use)),
      group_rows_(static_cast<duckdb::idx_t>(group_rows)),
      append_(std::move(append)),
      pause_(std::move(pause)) {
    for (const FileColumn& column : columns) types_.push_back(column.type);
}

void GroupWriter::add(duckdb::DataChunk& rows) {
    if (rows.size() == 0) return;
    if (!group_)
        group_ = duckdb::make_uniq<duckdb::ColumnDataCollection>(context_, writer_->types());
    duckdb::DataChunk stored;
    stored.InitializeEmpty(writer_->types());
    for (std::size_t i = 0; i < types_.size(); ++i) {
        if (types_[i] == stored.data[i].GetType()) {
            stored.data[i].Reference(rows.data[i]);
            continue;
        }
        stored.data[i].Initialize();
        duckdb::VectorOperations::Cast(context_, rows.data[i], stored.data[i], rows.size());
    }
    stored.SetCardinality(rows);
    group_->Append(stored);
    row_count_ += static_cast<std::int64_t>(rows.size());
    if (group_->Count() < group_rows_ && group_->SizeInBytes() < kGroupBytesMax) return;
    row_bytes_ += group_->SizeInBytes();
    write_group();
    if (!pause_()) throw duckdb::InterruptException();
}

void GroupWriter::write_group() {
    if (use_ == FileUse::kColumnFile)
        for (iceberg::ChunkFilter& filter : make_bloom_filters(columns_, *group_, group_count_))
            filters_.push_back(std::move(filter));
    ++group_count_;
    writer_->write(std::move(group_));
    const std::string bytes = writer_->take();
    appended_bytes_ += std::ssize(bytes);
    append_(bytes);
}

void GroupWriter::finish() {
    if (group_) write_group();
    writer_->finish();
    const std::string rest = writer_->take();
    if (filters_.empty()) return append_(rest);
    const std::string_view tail = rest;
    const std::size_t end = tail.size() - iceberg::kTrailerBytes;
    const std::size_t start = end - iceberg::footer_bytes(tail.substr(end)).value_or(0);
    auto ending = iceberg::with_bloom_filters(tail.substr(start, end - start),
                                              appended_bytes_ + static_cast<std::int64_t>(start),
                                              std::exchange(filters_, {}));
    if (!ending) throw duckdb::IOException("cannot add Bloom filters to a column file");
    ending->insert(0, tail.substr(0, start));
    for (std::size_t at = 0; at < ending->size(); at += kSyncPieceBytes)
        append_(std::string_view(*ending).substr(at, kSyncPieceBytes));
}

BuiltFile ColumnWriter::make(contract::Log& log, FileUse use) const {
    const OffsetSpan offsets = target.offsets;
    const std::vector<FileColumn> columns =
        use == FileUse::kExport ? export_columns(context, *topic) : file_columns(context, *topic);
    std::vector<Source> sources;
    for (const FileColumn& column : columns) sources.push_back(column.source);
    std::vector<DeclaredColumn> declared;
    for (std::size_t i = 0; i < topic->fields.size(); ++i)
        declared.push_back({source_of_field(i), type_of(context, topic->fields[i])});
    const auto offset_place =
        static_cast<std::size_t>(std::ranges::find(sources, Source::kOffset) - sources.begin());

    NewColumnFile file(store, target, replaced_bytes);
    GroupWriter writer(context, columns, use, group_rows, append_to(file), pause);
    RecordColumns records(context, topic, std::move(sources), std::move(declared));
    records.open(target.partition,
                 log.read({.topic = topic,
                           .partition = target.partition,
                           .range = {.first = offsets.first, .end = offsets.end},
                           .needs_headers = true}),
                 {});
    duckdb::DataChunk rows;
    rows.Initialize(context, writer.types());
    while (records.read(rows)) {
        writer.add(rows);
        if (writer.row_bytes() < kMadeBytesMax) continue;
        file.end_at(rows.GetValue(offset_place, rows.size() - 1).GetValue<std::int64_t>() + 1);
        break;
    }
    writer.finish();
    return {.file = value_or_raise(file.finish()), .row_count = writer.row_count()};
}

BuiltFile ColumnWriter::merge(const std::vector<ColumnFilePtr>& files) const {
    const OffsetSpan offsets = target.offsets;
    const std::vector<FileColumn> columns = file_columns(context, *topic);
    NewColumnFile file(store, target, replaced_bytes);
    GroupWriter writer(context, columns, FileUse::kColumnFile, group_rows, append_to(file), pause);
    const auto is_clustered = [](const auto& each) { return each->name().clustering != 0; };
    std::optional<RowSorter> sorter;
    if (target.clustering != 0 || std::ranges::any_of(files, is_clustered))
        sorter.emplace(context, writer.types(), merge_keys(*topic, columns));
    std::int64_t unpaused_rows = 0;
    const auto take = [&](duckdb::DataChunk& rows) {
        if (!sorter) return writer.add(rows);
        sorter->add(rows);
        unpaused_rows += static_cast<std::int64_t>(rows.size());
        if (unpaused_rows < group_rows) return;
        unpaused_rows = 0;
        if (!pause()) throw duckdb::InterruptException();
    };
    std::int64_t next = offsets.first;
    for (const ColumnFilePtr& each : files) {
        const OffsetSpan part = each->name().offsets.within(offsets);
        DLOG_ASSERT(part.first == next && each->name().columns == file.name().columns,
                    each->path());
        read_rows(context, *each, part, columns, take);
        // Verify the input again: if it changed while it was read, the new file would have corrupt
        // rows and a valid checksum.
        if (!each->is_intact()) throw duckdb::IOException("a column file is corrupt");
        next = part.end;
    }
    DLOG_ASSERT(next == offsets.end, next, offsets.end);
    while (sorter) {
        duckdb::DataChunk& rows = sorter->next();
        writer.add(rows);
        if (rows.size() == 0) sorter.reset();
    }
    writer.finish();
    return {.file = value_or_raise(file.finish()), .row_count = writer.row_count()};
}

BuiltFile ColumnWriter::sort(const ColumnFile& file) const {
    const std::vector<FileColumn> all = file_columns(context, *topic);
    const auto column = std::ranges::find(all, target.sorted_by, &FileColumn::id);
    DLOG_ASSERT(column != all.end(), target.sorted_by);
    const std::vector<FileColumn> columns{*column,
                                          {.name = "_offset",
                                           .type = duckdb::LogicalType::BIGINT,
                                           .id = field_id(*topic, Source::kOffset),
                                           .source = Source::kOffset}};
    NewColumnFile copy(store, target);
    SortedCopyBuilder builder(context, file.name().offsets);
    read_rows(context, file, file.name().offsets, columns,
              [&](duckdb::DataChunk& rows) { builder.add(rows); });
    const std::string_view bytes = builder.finish();
    for (std::size_t at = 0; at < bytes.size(); at += kSyncPieceBytes)
        value_or_raise(copy.append(bytes.substr(at, kSyncPieceBytes)));
    return {.file = value_or_raise(copy.finish()), .row_count = builder.row_count()};
}

}  // namespace dlog::duck

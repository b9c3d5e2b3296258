#include "columnstore/file_scan.h"

#include <algorithm>
#include <utility>

#include <duckdb/planner/expression/bound_cast_expression.hpp>
#include <duckdb/planner/expression/bound_reference_expression.hpp>
#include <duckdb/planner/filter/expression_filter.hpp>
#include <duckdb/planner/filter/in_filter.hpp>
#include <duckdb/planner/filter/null_filter.hpp>
#include <duckdb/planner/filter/optional_filter.hpp>

#include "base/assert.h"
#include "columnstore/column_layout.h"
#include "columnstore/sorted_copy.h"
#include "duck/types/enum_type.h"
#include "duck/types/jsonb_type.h"
#include "duck/types/vector_type.h"

namespace dlog::duck {
namespace {

using columnar::OffsetSpan;
using duckdb::idx_t;
using duckdb::Value;
using Offsets = std::vector<std::int64_t>;

/// If a sorted copy finds more rows than this, nearly every row group contains one.
constexpr std::size_t kFoundMax = 256;
/// Up to this many rows are always fetched from the log: a record is cheaper to read than a row
/// group, unless several rows share the group.
constexpr std::size_t kFetchedMax = 8;
/// Rows within this many offsets usually share a record batch, and cost as much as one row.
constexpr std::int64_t kBatchOffsets = 512;

/// Whether reading the found records from the log is cheaper than reading their row groups. A row
/// group's cost grows with the number of columns read and a record batch's does not, so the spans
/// of a trace, for example, are read from the log.
bool are_records_cheaper(const Offsets& found, std::size_t column_count) {
    if (found.size() <= kFetchedMax) return true;
    std::size_t batch_count = 0;
    std::int64_t batch_end = 0;
    for (const std::int64_t offset : found) {
        if (offset < batch_end) continue;
        ++batch_count;
        batch_end = offset + kBatchOffsets;
    }
    return column_count >= kFetchedMax && batch_count <= column_count;
}

void append_offsets(duckdb::DataChunk& rows, Offsets& offsets) {
    if (rows.size() == 0) return;
    duckdb::Vector& vector = rows.data[0];
    vector.Flatten(rows.size());
    const auto* const first = duckdb::FlatVector::GetData<std::int64_t>(vector);
    offsets.insert(offsets.end(), first, first + rows.size());
}

idx_t expect_column(const ParquetFile& file, const contract::Topic& topic, Source source) {
    const auto column = file.find(field_id(topic, source));
    if (!column) throw duckdb::IOException("a column file lacks a system column");
    return *column;
}

/// Searches the sorted copies in `files` until one finds few enough rows for its column's filter.
std::optional<Offsets> find_sorted(ColumnStore& store, const ScanRequest& request,
                                   const std::vector<ColumnFilePtr>& files) {
    for (std::size_t place = 0; place < request.sources.size(); ++place) {
        if (request.sources[place] < Source::kField || request.filter_at(place) == nullptr)
            continue;
        const std::int32_t id = field_id(*request.data.table.topic(), request.sources[place]);
        for (const ColumnFilePtr& file : files) {
            if (file->name().sorted_by != id || !store.check_bytes(file)) continue;
            file->touch();
            auto found = find_in_sorted_copy(*file, request.types[place], *request.filter_at(place),
                                             kFoundMax);
            if (found) return found;
        }
    }
    return std::nullopt;
}

/// Returns a filter that skips the row groups that contain none of these offsets.
duckdb::unique_ptr<duckdb::TableFilter> groups_with(const Offsets& offsets) {
    duckdb::vector<Value> values;
    for (const std::int64_t offset : offsets) values.push_back(Value::BIGINT(offset));
    return duckdb::make_uniq<duckdb::OptionalFilter>(
        duckdb::make_uniq<duckdb::InFilter>(std::move(values)));
}

/// Returns the column's position in the file, if the file has it with its current definition.
std::optional<idx_t> find_file_column(const ParquetFile& file, const columnar::FileName& name,
                                      const ScanRequest& request, std::size_t place) {
    const contract::Topic& topic = *request.data.table.topic();
    const Source source = request.sources[place];
    // `_error` depends on every declared column, including those dropped since.
    if (source == Source::kError && name.columns != hash_of_columns(topic)) return std::nullopt;
    const auto column = file.find(field_id(topic, source));
    // The file stores JSONB as unnormalized JSON, so filters on it cannot be pushed down.
    const bool is_json = is_jsonb(request.types[place]) && request.filter_at(place) == nullptr;
    duckdb::LogicalType type = is_json ? duckdb::LogicalType::JSON() : request.types[place];
    if (request.filter_at(place) == nullptr) type = with_plain_vectors(type);
    return column && file.types()[*column] == with_plain_enums(type) ? column : std::nullopt;
}

/// Returns a column's filter for the values in the file, which has an enum as text.
duckdb::unique_ptr<duckdb::TableFilter> stored_filter(duckdb::ClientContext& context,
                                                      const duckdb::TableFilter& filter,
                                                      const duckdb::LogicalType& type) {
    const duckdb::LogicalType stored = with_plain_enums(type);
    if (stored == type) return filter.Copy();
    const auto value = duckdb::BoundCastExpression::AddCastToType(
        context, duckdb::make_uniq<duckdb::BoundReferenceExpression>(stored, 0), type, true);
    return duckdb::make_uniq<duckdb::ExpressionFilter>(filter.ToExpression(*value));
}

/// Whether a column that the file lacks is NULL in all its rows. ADD COLUMN can expose members that
/// old records already had, and those would be in `_rest`.
bool is_null_throughout(duckdb::ClientContext& context, const ParquetFile& file,
                        const ScanRequest& request, std::size_t place) {
    const contract::Topic& topic = *request.data.table.topic();
    const Source source = request.sources[place];
    if (source < Source::kField || request.filter_at(place) != nullptr) return false;
    const contract::Field& field = topic.fields[field_index(source)];
    if (field.is_generated() || file.has_name(field.member())) return false;
    const auto rest = file.find(field_id(topic, Source::kRest));
    return rest && file.is_all_null(context, *rest);
}

/// Adds filters for the offset and timestamp bounds. They are not among DuckDB's filters, because
/// the record scan enforces them itself.
void add_bounds(ParquetFile& file, const ScanData& data, OffsetSpan in_file, OffsetSpan wanted) {
    const contract::Topic& topic = *data.table.topic();
    if (wanted != in_file)
        file.filter(expect_column(file, topic, Source::kOffset),
                    between_filter(Value::BIGINT(wanted.first), Value::BIGINT(wanted.end - 1)));
    if (data.timestamps.has_all()) return;
    const auto moment = [](std::int64_t time) {
        const std::int64_t earliest = duckdb::timestamp_t::ninfinity().value;
        return Value::TIMESTAMPTZ(duckdb::timestamp_tz_t(std::max(time, earliest)));
    };
    file.filter(expect_column(file, topic, Source::kTimestamp),
                between_filter(moment(data.timestamps.from), moment(data.timestamps.to)));
}

}  // namespace

bool ScanRequest::has(Source source) const {
    return std::ranges::find(sources, source) != sources.end();
}

const duckdb::TableFilter* ScanRequest::filter_at(std::size_t place) const {
    if (!filters) return nullptr;
    const auto found = filters->filters.find(place);
    return found == filters->filters.end() ? nullptr : found->second.get();
}

bool ScanRequest::is_unread(std::size_t place) const {
    return sources[place] == Source::kRow && types[place] != duckdb::LogicalType::ROW_TYPE;
}

bool ScanRequest::benefits_from_files() const {
    const bool has_fields = !data.table.topic()->fields.empty();
    bool has_all = true;
    for (std::size_t place = 0; place < sources.size(); ++place) {
        const Source left_out = has_fields ? Source::kValue : Source::kError;
        const bool is_stored =
            sources[place] != left_out && sources[place] != Source::kRow && fits_file(types[place]);
        if (is_stored && filter_at(place) != nullptr) return true;
        has_all = has_all && (is_stored || is_unread(place));
    }
    return has_all;
}

std::unique_ptr<FileScan> FileScan::open(duckdb::ClientContext& context, ColumnStore& store,
                                         const ScanRequest& request,
                                         const std::vector<ColumnFilePtr>& files,
                                         OffsetSpan offsets) {
    const ColumnFile& stored = *files.front();
    DLOG_ASSERT(offsets == offsets.within(stored.name().offsets), offsets.first, offsets.end);
    auto scan = std::make_unique<FileScan>();
    const std::optional<Offsets> found = find_sorted(store, request, files);
    scan->is_narrowed_ = found.has_value();
    if (found && are_records_cheaper(*found, request.sources.size())) {
        for (const std::int64_t offset : *found)
            if (offsets.overlaps({offset, offset + 1})) scan->found_.push_back(offset);
        return scan;
    }

    scan->file_ = std::make_unique<ParquetFile>(context, stored.path());
    ParquetFile& file = *scan->file_;
    std::vector<std::optional<idx_t>> columns;
    bool has_all = true;
    bool has_filter = false;
    for (std::size_t place = 0; place < request.sources.size(); ++place) {
        const auto& column =
            columns.emplace_back(find_file_column(file, stored.name(), request, place));
        has_filter = has_filter || (column && request.filter_at(place) != nullptr);
        has_all = has_all && (column || request.is_unread(place) ||
                              is_null_throughout(context, file, request, place));
    }
    if (!has_all && !has_filter) return nullptr;

    const idx_t offset_column = expect_column(file, *request.data.table.topic(), Source::kOffset);
    if (!has_all || std::ranges::none_of(columns, &std::optional<idx_t>::has_value))
        file.select(offset_column);
    for (std::size_t place = 0; place < columns.size(); ++place) {
        const auto& column = columns[place];
        if (has_all) scan->places_.push_back(column ? file.select(*column) : column);
        if (column && request.filter_at(place) != nullptr)
            file.filter(*column,
                        stored_filter(context, *request.filter_at(place), request.types[place]));
    }
    add_bounds(file, request.data, stored.name().offsets, offsets);
    if (found) file.filter(offset_column, groups_with(*found));
    // Records are always read from the log in offset order.
    if (stored.name().clustering != 0 && (!has_all || request.data.order != ScanOrder::kAny))
        scan->sort_key_ = file.select(offset_column);
    file.start(context);

    std::int64_t rows = offsets.size();
    if (found) rows = std::min(rows, std::ssize(*found) * columnar::Sizes().group);
    scan->bytes_ = stored.bytes() / std::max<std::int64_t>(stored.name().offsets.size() / rows, 1) *
                   std::ssize(columns) / std::ssize(file.types());
    return scan;
}

std::int64_t FileScan::count_errors(duckdb::ClientContext& context, const ColumnFile& stored,
                                    const ScanData& data, OffsetSpan offsets) const {
    const auto column = file_->find(field_id(*data.table.topic(), Source::kError));
    if (!column || file_->is_all_null(context, *column)) return 0;
    ParquetFile errors(context, stored.path());
    errors.filter(*column, duckdb::make_uniq<duckdb::IsNotNullFilter>());
    add_bounds(errors, data, stored.name().offsets, offsets);
    errors.start(context);
    std::int64_t count = 0;
    for (ParquetFile::Reader reader(context, errors); !reader.has_ended();)
        count += static_cast<std::int64_t>(reader.read().size());
    return count;
}

void FileScan::show(duckdb::DataChunk& read, duckdb::DataChunk& out) const {
    DLOG_ASSERT(places_.size() == out.ColumnCount(), places_.size(), out.ColumnCount());
    if (read.size() == 0) return;
    for (std::size_t i = 0; i < places_.size(); ++i) {
        const auto& place = places_[i];
        if (place && is_jsonb(out.data[i].GetType()))
            read_as_jsonb(read.data[*place], out.data[i], read.size());
        else if (place && read.data[*place].GetType() != out.data[i].GetType())
            duckdb::VectorOperations::DefaultCast(read.data[*place], out.data[i], read.size());
        else if (place)
            out.data[i].Reference(read.data[*place]);
        else
            out.data[i].Reference(Value(out.data[i].GetType()));
    }
    out.SetCardinality(read.size());
}

FileScan::Reader::Reader(duckdb::ClientContext& context, const FileScan& scan)
    : context_(context), sort_key_(scan.sort_key_), stored_(context, *scan.file_) {}

idx_t FileScan::Reader::group() const {
    return sort_key_ ? static_cast<idx_t>(sorted_count_ / columnar::Sizes().group)
                     : stored_.group();
}

duckdb::DataChunk& FileScan::Reader::read() {
    if (!sort_key_) return stored_.read();
    while (!stored_.has_ended()) {
        duckdb::DataChunk& rows = stored_.read();
        if (rows.size() == 0) continue;
        if (!sorter_) sorter_.emplace(context_, rows.GetTypes(), std::vector{*sort_key_});
        sorter_->add(rows);
    }
    if (!sorter_) return no_rows_;
    duckdb::DataChunk& rows = sorter_->next();
    sorted_count_ += static_cast<std::int64_t>(rows.size());
    if (rows.size() > 0) return rows;
    sorter_.reset();
    return no_rows_;
}

Offsets FileScan::read_offsets(Reader& reader) {
    Offsets offsets;
    for (const idx_t group = reader.group(); !reader.has_ended() && reader.group() == group;)
        append_offsets(reader.read(), offsets);
    return offsets;
}

}  // namespace dlog::duck

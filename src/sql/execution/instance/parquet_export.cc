#include "instance/parquet_export.h"

#include <algorithm>
#include <span>
#include <string>
#include <utility>

#include "base/assert.h"
#include "base/bytes.h"
#include "base/joined.h"
#include "base/quotes.h"
#include "base/sqlstate.h"
#include "codec/crc32c.h"
#include "columnstore/column_copies.h"
#include "columnstore/iceberg_schema.h"
#include "duck/errors.h"
#include "operators/keyed_scan.h"
#include "session/running_query.h"

namespace dlog::duck {
namespace {

/// Change this when `export_columns` changes, so that the exported files are rewritten.
constexpr std::string_view kExportFormat = "2";

std::int32_t newest_epoch(std::span<const contract::OffsetRange> ranges) {
    return std::ranges::max(ranges, {}, &contract::OffsetRange::epoch).epoch;
}

/// Pins the transaction's snapshot of the table and returns its stable ranges. The rows may reflect
/// later records too, so that they divide no transaction. Replaying those again changes nothing.
std::vector<contract::OffsetRange> pin_table(duckdb::ClientContext& context,
                                             const contract::Topic& topic) {
    KeyedTable* const table = find_keyed_table(context, "", topic.name);
    const contract::Topic* const now = table == nullptr ? nullptr : table->topic().get();
    if (now == nullptr || now->id != topic.id || now->fields != topic.fields ||
        now->columns != topic.columns || now->subjects.digest != topic.subjects.digest)
        raise(sqlstate::kSerializationFailure,
              "the table was altered or dropped before its rows could be exported");
    auto ranges = LogTransaction::of(context, table->ParentCatalog()).ranges(table->topic());
    for (contract::OffsetRange& range : ranges) range = range.stable();
    const auto lacks_epoch = [](const contract::OffsetRange& range) {
        return range.first < range.end && range.epoch == contract::kNoEpoch;
    };
    if (std::ranges::any_of(ranges, lacks_epoch) || newest_epoch(ranges) == contract::kNoEpoch ||
        contract::sum_of_ends(ranges) == 0)
        raise(sqlstate::kObjectNotInPrerequisiteState,
              "the table's leader reported no leader epoch");
    return ranges;
}

std::unique_ptr<RunningQuery> select_rows(DuckSession& session, const contract::Topic& topic,
                                          const std::vector<FileColumn>& columns) {
    const auto name_of = [&](const FileColumn& column) {
        const bool is_declared = column.source >= Source::kField;
        return in_quotes(is_declared ? topic.fields[field_index(column.source)].name : column.name,
                         '"');
    };
    const std::string sql =
        "SELECT " + joined(columns, ", ", name_of) + " FROM " + in_quotes(topic.name, '"');
    const auto pending = session.context().PendingQuery(sql, true);
    auto result = pending->HasError() ? nullptr : result_of(*pending);
    if (!result) {
        session.discard_corrupt_stores(pending->GetErrorObject());
        pending->ThrowError();
    }
    return std::make_unique<RunningQuery>(session, std::move(result), sql);
}

contract::TopicPtr find_exported(const columnar::ExportRequest& request, contract::Log& log) {
    // The publisher may be asking whether a change that it has just seen affects the schema.
    log.forget_topics();
    contract::TopicPtr topic = value_or_raise(log.find(request.topic));
    const bool wants_rows = request.partition == columnar::kAllRows;
    if (!topic || topic->id != request.topic_id || !topic->secrecy.empty() ||
        topic->columns == contract::ColumnPolicy::kNever || !topic->view.empty() ||
        topic->is_keyed() != wants_rows || request.partition < columnar::kAllRows ||
        request.partition >= topic->partition_count)
        raise(sqlstate::kSerializationFailure, "the topic changed after the job was planned");
    if (is_too_wide(*topic))
        raise(sqlstate::kProgramLimitExceeded,
              "an Iceberg table can have at most 1000 columns, including members of structs");
    return topic;
}

/// Returns the stable part of the requested offsets in each requested partition.
std::vector<contract::OffsetRange> exported_ranges(const columnar::ExportRequest& request,
                                                   const contract::TopicPtr& topic,
                                                   contract::Log& log) {
    const auto [first, end] = request.offsets;
    const auto count = static_cast<std::size_t>(topic->is_keyed() ? topic->partition_count : 1);
    if (request.offsets.is_empty())
        return std::vector(count, contract::OffsetRange{.first = first, .end = first});
    if (topic->is_keyed()) {
        auto ranges = value_or_raise(log.ranges({&topic, 1})).at(0);
        for (contract::OffsetRange& range : ranges) range = range.stable();
        return ranges;
    }
    const auto all = value_or_raise(log.range_of(topic, request.partition)).stable();
    const std::int64_t from = std::max(first, all.first);
    return {{.first = from, .end = std::max(from, std::min(end, all.end)), .epoch = all.epoch}};
}

}  // namespace

void begin_transaction(DuckSession& session) {
    const auto begun = session.context().Query("BEGIN", false);
    if (begun->HasError()) begun->ThrowError();
}

std::vector<FileColumn> table_columns(duckdb::ClientContext& context,
                                      const contract::Topic& topic) {
    std::vector<FileColumn> columns = export_columns(context, topic);
    // A system column has another name if a declared column hides it, and SQL cannot read it then.
    std::erase_if(columns, [](const FileColumn& column) {
        return column.source < Source::kField && column.name != "_offset" &&
               column.name != "_timestamp";
    });
    return columns;
}

std::uint32_t hash_of_table(const contract::Topic& topic) {
    std::string keys(kExportFormat);
    for (const contract::Field& field : topic.fields) keys += field.is_key ? 'k' : '-';
    return codec::extend_crc32c(hash_of_columns(topic), as_bytes(keys));
}

BuiltFile write_table_file(DuckSession& session, ColumnStore& store, const contract::Topic& topic,
                           std::int64_t replaced_bytes, std::int64_t group_rows,
                           const Pause& pause) {
    DLOG_ASSERT(topic.is_keyed() && topic.secrecy.empty(), topic.name);
    duckdb::ClientContext& context = session.context();
    begin_transaction(session);
    std::vector<contract::OffsetRange> ranges;
    std::vector<FileColumn> columns;
    context.RunFunctionInTransaction([&] {
        ranges = pin_table(context, topic);
        columns = table_columns(context, topic);
    });
    NewColumnFile file(store,
                       {.topic_id = topic.id,
                        .partition = kRowsPartition,
                        .offsets = {0, contract::sum_of_ends(ranges)},
                        .epoch = newest_epoch(ranges),
                        .columns = hash_of_table(topic)},
                       replaced_bytes);
    const auto append = [&](std::string_view bytes) { value_or_raise(file.append(bytes)); };
    GroupWriter writer(context, columns, FileUse::kExport, group_rows, append, pause);
    const auto query = select_rows(session, topic, columns);
    while (const auto rows = value_or_raise(query->next())) {
        if (rows->GetTypes() != writer.types())
            raise(sqlstate::kInternalError,
                  "the table's column types differ from those of its file");
        writer.add(*rows);
    }
    writer.finish();
    return {.file = value_or_raise(file.finish()),
            .row_count = writer.row_count(),
            .ranges = std::move(ranges)};
}

std::unique_ptr<contract::TableCopy> serve_export(const columnar::ExportRequest& request,
                                                  DuckSession& session, contract::Log& log,
                                                  const contract::Options& options,
                                                  const Pause& pause) {
    const contract::TopicPtr topic = find_exported(request, log);
    duckdb::ClientContext& context = session.context();
    const std::string origin =
        (topic->is_keyed() ? "rows " : "records ") + std::to_string(topic->cleanup_generation);
    const std::uint32_t hash = codec::extend_crc32c(hash_of_table(*topic), as_bytes(origin));
    columnar::ExportResponse response;
    context.RunFunctionInTransaction([&] {
        const auto list = topic->is_keyed() ? table_columns : export_columns;
        response.schema = iceberg_schema(list(context, *topic), hash);
    });
    std::vector<contract::OffsetRange> ranges = exported_ranges(request, topic, log);
    // The file is deleted once it has been sent, so sql.columns.bytes does not limit it.
    ColumnStore scratch(options.spill_dir, INT64_MAX);
    BuiltFile built;
    const bool has_offsets =
        std::ranges::any_of(ranges, [](const auto& range) { return range.first < range.end; });
    if (has_offsets && topic->is_keyed()) {
        built = write_table_file(session, scratch, *topic, 0, options.column_group_rows, pause);
        ranges = built.ranges;
    } else if (has_offsets) {
        begin_transaction(session);
        const ColumnWriter writer{.context = context,
                                  .store = scratch,
                                  .topic = topic,
                                  .target = {.topic_id = topic->id,
                                             .partition = request.partition,
                                             .offsets = {ranges[0].first, ranges[0].end},
                                             .columns = hash},
                                  .group_rows = options.column_group_rows,
                                  .pause = pause};
        built = writer.make(log, FileUse::kExport);
        ranges[0].end = built.file->name().offsets.end;
    }
    if (built.file) scratch.remove(built.file);
    for (const contract::OffsetRange& range : ranges)
        response.sources.push_back({{range.first, range.end}, range.epoch});
    if (built.row_count == 0) return stream_file(response.text(), nullptr);
    response.row_count = built.row_count;
    response.bytes = built.file->bytes();
    response.checksum = built.file->name().checksum;
    return stream_file(response.text(), built.file);
}

}  // namespace dlog::duck

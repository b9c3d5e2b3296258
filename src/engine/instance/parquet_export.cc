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
#include "columnstore/iceberg_schema.h"
#include "duck/errors.h"
#include "operators/keyed_scan.h"
#include "session/running_query.h"

namespace dlog::duck {
namespace {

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
        now->columns != topic.columns)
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
    const auto name_of = [](const FileColumn& column) { return in_quotes(column.name, '"'); };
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

}  // namespace

void begin_transaction(DuckSession& session) {
    const auto begun = session.context().Query("BEGIN", false);
    if (begun->HasError()) begun->ThrowError();
}

std::vector<FileColumn> table_columns(duckdb::ClientContext& context,
                                      const contract::Topic& topic) {
    std::vector<FileColumn> columns = file_columns(context, topic);
    std::erase_if(columns, [&](const FileColumn& column) {
        if (column.source >= Source::kField) return !fits_iceberg(column.type);
        // In SQL, a declared column of the same name hides the system column.
        return (column.source != Source::kOffset && column.source != Source::kTimestamp) ||
               topic.find_field(column.name) != nullptr;
    });
    return columns;
}

std::uint32_t hash_of_table(const contract::Topic& topic) {
    std::string keys;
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
    GroupWriter writer(context, columns, group_rows, append, pause);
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

}  // namespace dlog::duck

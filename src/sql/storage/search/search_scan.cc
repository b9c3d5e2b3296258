#include "search/search_scan.h"

#include <algorithm>
#include <atomic>
#include <utility>

#include <duckdb/common/serializer/deserializer.hpp>
#include <duckdb/common/serializer/serializer.hpp>

#include "base/assert.h"
#include "base/sqlstate.h"
#include "duck/errors.h"
#include "search/table_reader.h"
#include "tables/plan_copies.h"

namespace dlog::duck {
namespace {

constexpr const char* kSearchScanName = "fulltext_scan";
/// The number of offsets that a thread claims at a time.
constexpr std::int64_t kSearchTaskSize = std::int64_t{1} << 18;

/// Field ids in a serialized plan, after those of `write_scan`.
enum SearchScanField : duckdb::field_id_t { kSearchedIndex = 200, kSearchedQuery };

struct SearchScanData : ScanData {
    SearchScanData(const ScanData& scan, SearchIndex used, std::string text)
        : ScanData(scan), index(std::move(used)), query(std::move(text)) {}

    SearchIndex index;
    std::string query;

    duckdb::unique_ptr<duckdb::FunctionData> Copy() const override {
        return duckdb::make_uniq<SearchScanData>(*this);
    }
    bool Equals(const duckdb::FunctionData& other) const override {
        const auto* const scan = dynamic_cast<const SearchScanData*>(&other);
        return scan != nullptr && ScanData::Equals(other) && index.series == scan->index.series &&
               query == scan->query;
    }
};

struct SearchScanState : duckdb::GlobalTableFunctionState {
    SearchScanState(duckdb::ClientContext& context, const SearchScanData& data)
        : query(value_or_raise(fulltext::Query::parse(
              data.query, schema::fulltext_analyzer(data.index.definition).value()))),
          cuts(partitions_to_read(context, data)) {
        for (const IndexedSpan& span : split_by_segments(context, data.table, &data.index, cuts)) {
            (span.segment ? indexed_count : scanned_count) += span.offsets.size();
            for (auto first = span.offsets.first; first < span.offsets.end;
                 first += kSearchTaskSize)
                tasks.push_back({span.cut, span.offsets.within({first, first + kSearchTaskSize}),
                                 span.segment});
        }
    }
    duckdb::idx_t MaxThreads() const override {
        return static_cast<duckdb::idx_t>(1 + (indexed_count + scanned_count) / kSearchTaskSize);
    }

    const fulltext::Query query;
    const std::vector<Piece> cuts;
    std::vector<IndexedSpan> tasks;
    std::atomic<std::size_t> next = 0;
    std::int64_t indexed_count = 0;
    std::int64_t scanned_count = 0;
};

ScanColumns with_indexed_column(const SearchScanData& data, ScanColumns columns) {
    const auto& sources = data.table.sources();
    columns.push_back(static_cast<duckdb::column_t>(std::ranges::find(sources, data.index.column) -
                                                    sources.begin()));
    return columns;
}

struct SearchScanThread : duckdb::LocalTableFunctionState {
    SearchScanThread(duckdb::ClientContext& context, const SearchScanData& data,
                     const ScanColumns& columns)
        : hits(context, data, columns), rest(context, data, with_indexed_column(data, columns)) {}

    LogReader hits;
    /// Reads the records that no segment covers. Its last column is the text.
    LogReader rest;
    LogReader* reader = nullptr;
    std::size_t task = 0;
};

void scan_matches(duckdb::ClientContext& context, duckdb::TableFunctionInput& input,
                  duckdb::DataChunk& out) {
    auto& scan = input.global_state->Cast<SearchScanState>();
    auto& thread = input.local_state->Cast<SearchScanThread>();
    const fulltext::Cancellation cancellation(context.interrupted);
    while (out.size() == 0) {  // DuckDB treats an empty chunk as the end of the scan.
        if (duckdb::DataChunk* const rows = thread.reader ? thread.reader->read() : nullptr) {
            if (thread.reader == &thread.rest) keep_matches(*rows, out.ColumnCount(), scan.query);
            for (duckdb::idx_t i = 0; i < out.ColumnCount(); ++i)
                out.data[i].Reference(rows->data[i]);
            out.SetCardinality(*rows);
            continue;
        }
        thread.task = scan.next++;
        if (thread.task >= scan.tasks.size()) return;
        const IndexedSpan& task = scan.tasks[thread.task];
        thread.reader = task.segment ? &thread.hits : &thread.rest;
        if (task.segment)
            thread.hits.open(*task.cut, find_matches(task, scan.query));
        else
            thread.rest.open(*task.cut, task.offsets);
    }
}

void write_search_scan(duckdb::Serializer& to, duckdb::optional_ptr<duckdb::FunctionData> data,
                       const duckdb::TableFunction& function) {
    write_scan(to, data, function);
    to.WriteProperty(kSearchedIndex, "index", data->Cast<SearchScanData>().index.definition.name);
    to.WriteProperty(kSearchedQuery, "query", data->Cast<SearchScanData>().query);
}

duckdb::unique_ptr<duckdb::FunctionData> read_search_scan(duckdb::Deserializer& from,
                                                          duckdb::TableFunction& function) {
    const auto data = read_scan(from, function);
    const auto& scan = data->Cast<ScanData>();
    const auto name = from.ReadProperty<std::string>(kSearchedIndex, "index");
    auto query = from.ReadProperty<std::string>(kSearchedQuery, "query");
    for (SearchIndex& index : search_indexes(scan.table.topic()))
        if (index.definition.name == name)
            return duckdb::make_uniq<SearchScanData>(scan, std::move(index), std::move(query));
    throw duckdb::NotImplementedException("the plan's index is not in the table's definition");
}

void describe_search_scan(duckdb::TableFunction& function) {
    function.to_string = [](duckdb::TableFunctionToStringInput& input) {
        const auto& data = input.bind_data->Cast<SearchScanData>();
        duckdb::InsertionOrderPreservingMap<std::string> lines;
        lines["Table"] = data.table.name;
        lines["Index"] = data.index.definition.name;
        lines["Query"] = data.query;
        return lines;
    };
    function.dynamic_to_string = [](duckdb::TableFunctionDynamicToStringInput& input) {
        const auto& scan = input.global_state->Cast<SearchScanState>();
        duckdb::InsertionOrderPreservingMap<std::string> lines;
        lines["Indexed offsets"] = std::to_string(scan.indexed_count);
        lines["Scanned offsets"] = std::to_string(scan.scanned_count);
        return lines;
    };
    // A query is assumed to match one record in a hundred.
    function.cardinality = [](duckdb::ClientContext& context, const duckdb::FunctionData* data) {
        duckdb::idx_t count = 0;
        for (const Piece& cut : partitions_to_read(context, data->Cast<ScanData>()))
            count += static_cast<duckdb::idx_t>(cut.range.end - cut.range.first);
        return duckdb::make_uniq<duckdb::NodeStatistics>(1 + count / 100, count);
    };
}

duckdb::TableFunction search_scan_function() {
    duckdb::TableFunction function(kSearchScanName, {}, scan_matches);
    function.bind = [](duckdb::ClientContext&, duckdb::TableFunctionBindInput&,
                       duckdb::vector<duckdb::LogicalType>&,
                       duckdb::vector<std::string>&) -> duckdb::unique_ptr<duckdb::FunctionData> {
        raise(sqlstate::kUndefinedFunction,
              std::string("function ") + kSearchScanName + "() does not exist");
    };
    function.init_global = [](duckdb::ClientContext& context, duckdb::TableFunctionInitInput& input)
        -> duckdb::unique_ptr<duckdb::GlobalTableFunctionState> {
        return duckdb::make_uniq<SearchScanState>(context, input.bind_data->Cast<SearchScanData>());
    };
    function.init_local = [](duckdb::ExecutionContext& context,
                             duckdb::TableFunctionInitInput& input,
                             duckdb::GlobalTableFunctionState*)
        -> duckdb::unique_ptr<duckdb::LocalTableFunctionState> {
        return duckdb::make_uniq<SearchScanThread>(
            context.client, input.bind_data->Cast<SearchScanData>(),
            ScanColumns(input.column_ids.begin(), input.column_ids.end()));
    };
    function.projection_pushdown = true;
    function.pushdown_complex_filter = take_bounds;
    function.get_bind_info = [](const duckdb::optional_ptr<duckdb::FunctionData> data) {
        return duckdb::BindInfo(data->Cast<ScanData>().table);
    };
    function.get_virtual_columns = [](duckdb::ClientContext&,
                                      duckdb::optional_ptr<duckdb::FunctionData> data) {
        return data->Cast<ScanData>().table.GetVirtualColumns();
    };
    // Batch indexes let DuckDB scan in parallel and still return rows in log order.
    function.get_partition_data = [](duckdb::ClientContext&,
                                     duckdb::TableFunctionGetPartitionInput& input) {
        return duckdb::OperatorPartitionData(input.local_state->Cast<SearchScanThread>().task);
    };
    function.serialize = write_search_scan;
    function.deserialize = read_search_scan;
    describe_search_scan(function);
    return function;
}

}  // namespace

void use_search_scan(duckdb::LogicalGet& scan, const SearchIndex& index, const TextCall& call) {
    DLOG_ASSERT(scan.function.name == kScanName && index.is_fulltext() && call.query);
    scan.bind_data =
        duckdb::make_uniq<SearchScanData>(scan.bind_data->Cast<ScanData>(), index, call.query_text);
    scan.function = search_scan_function();
}

void add_search_scan_function(duckdb::DatabaseInstance& database) {
    add_table_function(database, search_scan_function());
}

}  // namespace dlog::duck

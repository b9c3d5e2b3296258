/// The table function that scans a topic (FROM events), and its planner callbacks.
#include <algorithm>
#include <atomic>
#include <utility>
#include <vector>

#include <duckdb/catalog/catalog_entry/table_function_catalog_entry.hpp>

#include "ddl/views.h"
#include "duck/errors.h"
#include "operators/scan_parts.h"
#include "tables/external_table.h"
#include "tables/plan_copies.h"
#include "tables/scan_plan.h"
#include "tables/time_travel.h"
#include "tables/transaction.h"

namespace dlog::duck {
namespace {

using duckdb::ClientContext;
using duckdb::idx_t;

struct GlobalState : duckdb::GlobalTableFunctionState {
    GlobalState(ClientContext& context, ScanRequest request) : parts(context, std::move(request)) {}
    idx_t MaxThreads() const override { return std::max<idx_t>(parts.threads_max(), 1); }

    ScanParts parts;
    /// The threads that have not yet reported to EXPLAIN ANALYZE.
    std::atomic<int> unreported_threads = 0;
};

struct LocalState : duckdb::LocalTableFunctionState {
    LocalState(ClientContext& context, ScanParts& parts) : worker(context, parts) {}

    ScanParts::Worker worker;
    std::vector<std::pair<idx_t, duckdb::unique_ptr<duckdb::TableFilterState>>> filters;
};

duckdb::unique_ptr<duckdb::GlobalTableFunctionState> start_topic_scan(
    ClientContext& context, duckdb::TableFunctionInitInput& input) {
    const auto& data = input.bind_data->Cast<ScanData>();
    ScanRequest request{.data = data, .sources = {}, .types = {}, .filters = input.filters};
    const auto hidden = data.table.GetVirtualColumns();
    for (const auto column : input.column_ids) {
        request.sources.push_back(data.table.source(column));
        request.types.push_back(hidden.contains(column)
                                    ? hidden.at(column).type
                                    : data.table.GetColumn(duckdb::LogicalIndex(column)).Type());
    }
    return duckdb::make_uniq<GlobalState>(context, std::move(request));
}

duckdb::unique_ptr<duckdb::LocalTableFunctionState> start_thread(
    duckdb::ExecutionContext& context, duckdb::TableFunctionInitInput& input,
    duckdb::GlobalTableFunctionState* global) {
    ++global->Cast<GlobalState>().unreported_threads;
    auto state = duckdb::make_uniq<LocalState>(context.client, global->Cast<GlobalState>().parts);
    if (input.filters)
        for (const auto& [column, filter] : input.filters->filters)
            state->filters.emplace_back(
                column, duckdb::TableFilterState::Initialize(context.client, *filter));
    return state;
}

/// Applies the filters from WHERE, and the dynamic filters from joins and top-N operators.
void apply_filters(const ScanRequest& request, LocalState& local, duckdb::DataChunk& out) {
    if (local.filters.empty()) return;
    const idx_t count = out.size();
    duckdb::SelectionVector chosen(STANDARD_VECTOR_SIZE);
    for (idx_t i = 0; i < count; ++i) chosen.set_index(i, i);
    idx_t left = count;
    for (auto& [column, state] : local.filters) {
        duckdb::UnifiedVectorFormat format;
        out.data[column].ToUnifiedFormat(count, format);
        duckdb::ColumnSegment::FilterSelection(chosen, out.data[column], format,
                                               *request.filter_at(column), *state, count, left);
    }
    if (left < count) out.Slice(chosen, left);
}

void scan_topic(ClientContext& context, duckdb::TableFunctionInput& input, duckdb::DataChunk& out) {
    const ScanRequest& request = input.global_state->Cast<GlobalState>().parts.request();
    auto& local = input.local_state->Cast<LocalState>();
    while (out.size() == 0) {  // DuckDB treats an empty chunk as the end of the scan.
        if (context.IsInterrupted()) throw duckdb::InterruptException();
        const auto read = local.worker.read(out);
        if (read == ScanParts::Worker::Read::kEnd) return;
        if (read == ScanParts::Worker::Read::kUnfiltered && out.size() > 0)
            apply_filters(request, local, out);
    }
}

// ---- Planner callbacks

duckdb::unique_ptr<duckdb::NodeStatistics> estimate(ClientContext& context,
                                                    const duckdb::FunctionData* data) {
    idx_t count = 0;
    for (const Piece& piece : partitions_to_read(context, data->Cast<ScanData>()))
        count += static_cast<idx_t>(piece.range.end - piece.range.first);
    return duckdb::make_uniq<duckdb::NodeStatistics>(count, count);
}

/// DuckDB computes count(*) from these statistics. They are returned only if the log knows the
/// exact record counts and there is no timestamp filter.
duckdb::vector<duckdb::PartitionStatistics> count_partition_rows(
    ClientContext& context, duckdb::GetPartitionStatsInput& input) {
    const auto& data = input.bind_data->Cast<ScanData>();
    duckdb::vector<duckdb::PartitionStatistics> result;
    if (!data.timestamps.has_all()) return result;
    for (const Piece& piece : partitions_to_read(context, data)) {
        if (!piece.range.record_count) return {};
        duckdb::PartitionStatistics statistics;
        statistics.count = static_cast<idx_t>(*piece.range.record_count);
        statistics.count_type = duckdb::CountType::COUNT_EXACT;
        result.push_back(std::move(statistics));
    }
    return result;
}

duckdb::TableFunction make_scan_function() {
    duckdb::TableFunction function(kScanName, {}, scan_topic, nullptr, start_topic_scan,
                                   start_thread);
    function.projection_pushdown = true;
    function.filter_pushdown = true;
    function.pushdown_complex_filter = take_bounds;
    function.cardinality = estimate;
    function.get_partition_stats = count_partition_rows;
    function.get_bind_info = [](const duckdb::optional_ptr<duckdb::FunctionData> data) {
        return duckdb::BindInfo(data->Cast<ScanData>().table);
    };
    function.get_virtual_columns = [](ClientContext&,
                                      duckdb::optional_ptr<duckdb::FunctionData> data) {
        return data->Cast<ScanData>().table.GetVirtualColumns();
    };
    // Batch indexes let DuckDB scan in parallel and still return rows in log order.
    function.get_partition_data = [](ClientContext&,
                                     duckdb::TableFunctionGetPartitionInput& input) {
        return duckdb::OperatorPartitionData(input.local_state->Cast<LocalState>().worker.order());
    };
    function.dynamic_to_string = [](duckdb::TableFunctionDynamicToStringInput& input) {
        // DuckDB keeps any one thread's report, but only the last thread sees the totals.
        auto& global = input.global_state->Cast<GlobalState>();
        return --global.unreported_threads > 0 ? decltype(global.parts.describe())()
                                               : global.parts.describe();
    };
    function.serialize = write_scan;
    function.deserialize = read_scan;
    return function;
}

/// The function is looked up by name, because a higher module implements it.
duckdb::TableFunction bind_external_scan(ClientContext& context, LogTable& table,
                                         duckdb::unique_ptr<duckdb::FunctionData>& bind_data) {
    if (table.sources().front() < Source::kField)
        value_or_raise(ddl::check_not_external(*table.topic(), "read the records of"));
    if (as_of(context)) value_or_raise(ddl::check_not_external(*table.topic(), "read the past of"));
    bind_data = duckdb::make_uniq<ExternalScanData>(table);
    return duckdb::Catalog::GetSystemCatalog(context)
        .GetEntry<duckdb::TableFunctionCatalogEntry>(context, DEFAULT_SCHEMA, kExternalScanName)
        .functions.GetFunctionByOffset(0);
}

}  // namespace

void add_scan_function(duckdb::DatabaseInstance& database) {
    add_table_function(database, make_scan_function());
}

duckdb::TableFunction LogTable::GetScanFunction(
    ClientContext& context, duckdb::unique_ptr<duckdb::FunctionData>& bind_data) {
    if (topic_->external) return bind_external_scan(context, *this, bind_data);
    LogTransaction::of(context, catalog).will_read(topic_);
    bind_data = duckdb::make_uniq<ScanData>(*this);
    if (const auto& at = bind_data->Cast<ScanData>().at = as_of(context))
        LogTransaction::of(context, catalog).will_travel(*at);
    return make_scan_function();
}

duckdb::TableFunction LogTable::GetScanFunction(ClientContext& context,
                                                duckdb::unique_ptr<duckdb::FunctionData>& bind_data,
                                                const duckdb::EntryLookupInfo& lookup) {
    if (lookup.GetAtClause()) value_or_raise(ddl::check_not_external(*topic_, "read the past of"));
    auto function = GetScanFunction(context, bind_data);
    if (const auto at = lookup.GetAtClause())
        LogTransaction::of(context, catalog)
            .will_travel(bind_data->Cast<ScanData>().at.emplace(point_of(context, *at)));
    return function;
}

}  // namespace dlog::duck

#include "rowstore/store_scan.h"

#include <algorithm>
#include <array>
#include <string_view>
#include <utility>
#include <vector>

#include <duckdb/common/serializer/deserializer.hpp>
#include <duckdb/common/serializer/serializer.hpp>
#include <duckdb/planner/expression/bound_function_expression.hpp>
#include <duckdb/planner/expression_iterator.hpp>

#include "base/assert.h"
#include "rowstore/column_summary.h"
#include "rowstore/part_scan.h"
#include "rowstore/store_transaction.h"
#include "rowstore/tail_rows.h"
#include "tables/keyed_rows.h"
#include "tables/plan_copies.h"

namespace dlog::duck {
namespace {

using duckdb::ClientContext;
using duckdb::idx_t;

/// The field id in a serialized plan, after the fields that identify the table.
constexpr duckdb::field_id_t kArgumentsField = 110;
/// A scan uses another thread for each this many rows, which is the size of a row group.
constexpr idx_t kStoreRowsPerThread = 16384;
/// Statistics would not repay their planning time for fewer rows.
constexpr idx_t kStatisticsRowsMin = 100;
/// More than the row groups or pieces of any part.
constexpr idx_t kBatchesPerPart = idx_t{1} << 24;

/// A flat list of (partition, end offset, overlay number) triples.
using StoreEnds = duckdb::vector<std::int64_t>;

struct StoreScanData : duckdb::TableFunctionData {
    StoreScanData(ClientContext& context, KeyedTable& of, StoreEnds given)
        : table(of), arguments(std::move(given)) {
        const auto& transaction = StoreTransaction::of(context, of.ParentCatalog());
        for (std::size_t i = 0; i + 2 < arguments.size(); i += 3) {
            const StoreState* const seen =
                transaction.seen(*of.topic(), static_cast<std::int32_t>(arguments[i]));
            DLOG_ASSERT(seen != nullptr);
            StoreAt& store = stores.emplace_back(
                views.emplace_back(std::make_shared<StoreState>(*seen)).get(), arguments[i + 1]);
            if (arguments[i + 2] != kNoOverlay)
                store.overlay = transaction.overlay(arguments[i + 2]);
        }
    }

    KeyedTable& table;
    StoreEnds arguments;
    /// Copies of the snapshots that `stores` point to, because a cursor outlives its statement.
    std::vector<std::shared_ptr<const StoreState>> views;
    std::vector<StoreAt> stores;

    [[nodiscard]] std::vector<StorePart> parts(ClientContext& context) const {
        std::vector<StorePart> all;
        for (const StoreAt& store : stores)
            for (StorePart& part : StorePart::all(context, store)) all.push_back(std::move(part));
        return all;
    }
    /// An estimate. It is no upper bound for a read of `hist`.
    [[nodiscard]] idx_t row_count() const { return static_cast<idx_t>(size_of(stores)); }

    duckdb::unique_ptr<duckdb::FunctionData> Copy() const override {
        return duckdb::make_uniq<StoreScanData>(*this);
    }
    bool Equals(const duckdb::FunctionData& other) const override {
        const auto& data = other.Cast<StoreScanData>();
        return arguments == data.arguments && views.at(0)->tail == data.views.at(0)->tail;
    }
};

struct StoreScanState : duckdb::GlobalTableFunctionState {
    PartScanRequest request;
    /// The position in `request.columns` of each column of the result.
    std::vector<idx_t> output;
    std::vector<StorePart> parts;
    std::vector<std::unique_ptr<PartScan>> scans;
    idx_t thread_count = 1;

    idx_t MaxThreads() const override { return thread_count; }
};

/// Each thread helps with each part in turn, so its batch numbers ascend, as DuckDB requires.
struct StoreScanThread : duckdb::LocalTableFunctionState {
    std::size_t part = 0;
    std::unique_ptr<PartScan::Reader> reader;
    idx_t batch = 0;
};

duckdb::unique_ptr<duckdb::FunctionData> bind_store_scan(ClientContext& context,
                                                         duckdb::TableFunctionBindInput& input,
                                                         duckdb::vector<duckdb::LogicalType>& types,
                                                         duckdb::vector<std::string>& names) {
    KeyedTable& table = bound_table(context, kRowsFunction);
    types = KeyedRows::types(table);
    names = KeyedRows::names(table);
    // No visible row is `gone`.
    types.pop_back();
    names.pop_back();
    StoreEnds arguments;
    for (const duckdb::Value& value : input.inputs)
        arguments.push_back(value.GetValue<std::int64_t>());
    return duckdb::make_uniq<StoreScanData>(context, table, std::move(arguments));
}

duckdb::unique_ptr<duckdb::GlobalTableFunctionState> start_store_scan(
    ClientContext& context, duckdb::TableFunctionInitInput& input) {
    const auto& data = input.bind_data->Cast<StoreScanData>();
    auto state = duckdb::make_uniq<StoreScanState>();
    auto& [columns, filters] = state->request;
    std::vector<idx_t> places;
    for (const duckdb::ColumnIndex& column : input.column_indexes) {
        places.push_back(column.IsEmptyColumn() ? duckdb::DConstants::INVALID_INDEX
                                                : columns.size());
        if (!column.IsEmptyColumn()) columns.push_back(column);
    }
    if (input.filters && !input.filters->filters.empty()) {
        filters = input.filters;
        // DuckDB asks for the empty column only if it needs no other.
        DLOG_ASSERT(columns.size() == places.size(), columns.size(), places.size());
    }
    for (const idx_t id : input.projection_ids) state->output.push_back(places.at(id));
    if (input.projection_ids.empty()) state->output = places;
    state->parts = data.parts(context);
    for (StorePart& part : state->parts)
        state->scans.push_back(PartScan::of(context, part, state->request));
    state->thread_count = data.row_count() / kStoreRowsPerThread + 1;
    return state;
}

void scan_stores(ClientContext& /*context*/, duckdb::TableFunctionInput& input,
                 duckdb::DataChunk& out) {
    const auto& state = input.global_state->Cast<StoreScanState>();
    auto& thread = input.local_state->Cast<StoreScanThread>();
    for (; thread.part < state.scans.size(); ++thread.part, thread.reader = nullptr) {
        if (!thread.reader) thread.reader = state.scans[thread.part]->read();
        const duckdb::DataChunk* const rows = thread.reader->next();
        if (rows == nullptr) continue;
        for (idx_t i = 0; i < out.ColumnCount(); ++i) {
            if (state.output.at(i) == duckdb::DConstants::INVALID_INDEX)
                out.data[i].Reference(duckdb::Value(out.data[i].GetType()));
            else
                out.data[i].Reinterpret(rows->data[state.output[i]]);
        }
        out.SetCardinality(*rows);
        thread.batch = thread.part * kBatchesPerPart + thread.reader->batch();
        return;
    }
}

duckdb::unique_ptr<duckdb::BaseStatistics> store_statistics(ClientContext& context,
                                                            const duckdb::FunctionData* bound,
                                                            duckdb::column_t column) {
    const auto& data = bound->Cast<StoreScanData>();
    const auto& types = data.views.at(0)->shape->types;
    if (column >= types.size() || !ColumnSummary::supports(types[column]) ||
        data.row_count() < kStatisticsRowsMin)
        return nullptr;
    std::vector<PartStatistics> all;
    for (StorePart& part : data.parts(context)) {
        if (part.is_tail()) {
            all.push_back(part.tail().rows().statistics(context, part.tail().count(), column));
            continue;
        }
        const auto stored = part.table().entry().GetStatistics(context, column);
        if (!stored) return nullptr;
        all.push_back({stored->Copy(), static_cast<std::int64_t>(part.table().row_id_limit())});
    }
    return all.empty() ? nullptr : combine_statistics(types[column], all).ToUnique();
}

/// Whether the condition can be evaluated on a replaced row, which must not raise an error. Not
/// every function that can fail declares it, so this accepts only known ones.
bool never_fails(const duckdb::Expression& condition) {
    using enum duckdb::ExpressionClass;
    constexpr std::array kKinds{BOUND_COLUMN_REF, BOUND_CONSTANT, BOUND_COMPARISON,
                                BOUND_BETWEEN,    BOUND_OPERATOR, BOUND_CONJUNCTION,
                                BOUND_FUNCTION};
    constexpr std::array<std::string_view, 5> kFunctions{"prefix", "suffix", "contains", "~~",
                                                         "!~~"};
    const duckdb::ExpressionClass kind = condition.GetExpressionClass();
    bool is_safe = std::ranges::count(kKinds, kind) > 0;
    if (kind == BOUND_FUNCTION) {
        const auto& function = condition.Cast<duckdb::BoundFunctionExpression>().function;
        is_safe = std::ranges::count(kFunctions, function.name) > 0 && !condition.CanThrow();
    }
    duckdb::ExpressionIterator::EnumerateChildren(condition, [&](const duckdb::Expression& child) {
        is_safe = is_safe && never_fails(child);
    });
    return is_safe;
}

void add_planner_callbacks(duckdb::TableFunction& function) {
    function.projection_pushdown = function.filter_pushdown = function.filter_prune = true;
    function.pushdown_expression = [](ClientContext&, const duckdb::LogicalGet&,
                                      duckdb::Expression& condition) {
        return never_fails(condition);
    };
    function.statistics = store_statistics;
    function.cardinality = [](ClientContext&, const duckdb::FunctionData* data) {
        return duckdb::make_uniq<duckdb::NodeStatistics>(data->Cast<StoreScanData>().row_count());
    };
    // Without it, count(*) would read the first column.
    function.get_virtual_columns = [](ClientContext&, duckdb::optional_ptr<duckdb::FunctionData>) {
        return duckdb::virtual_column_map_t{
            {duckdb::COLUMN_IDENTIFIER_EMPTY, {"", duckdb::LogicalType::BOOLEAN}}};
    };
    function.to_string = [](duckdb::TableFunctionToStringInput& input) {
        duckdb::InsertionOrderPreservingMap<std::string> shown;
        shown["Table"] = input.bind_data->Cast<StoreScanData>().table.name;
        return shown;
    };
    function.dynamic_to_string = [](duckdb::TableFunctionDynamicToStringInput& input) {
        std::size_t count = 0;
        for (const auto& scan : input.global_state->Cast<StoreScanState>().scans)
            count += scan->checked_key_count();
        duckdb::InsertionOrderPreservingMap<std::string> shown;
        shown["Keys Checked"] = std::to_string(count);
        return shown;
    };
}

}  // namespace

void add_rows_function(duckdb::DatabaseInstance& database) {
    duckdb::TableFunction function(kRowsFunction, {}, scan_stores, bind_store_scan,
                                   start_store_scan);
    function.varargs = duckdb::LogicalType::BIGINT;
    function.init_local = [](duckdb::ExecutionContext&, duckdb::TableFunctionInitInput&,
                             duckdb::GlobalTableFunctionState*)
        -> duckdb::unique_ptr<duckdb::LocalTableFunctionState> {
        return duckdb::make_uniq<StoreScanThread>();
    };
    function.get_partition_data = [](ClientContext&,
                                     duckdb::TableFunctionGetPartitionInput& input) {
        return duckdb::OperatorPartitionData(input.local_state->Cast<StoreScanThread>().batch);
    };
    add_planner_callbacks(function);
    function.serialize = [](duckdb::Serializer& to,
                            const duckdb::optional_ptr<duckdb::FunctionData> data,
                            const duckdb::TableFunction&) {
        write_table(to, data->Cast<StoreScanData>().table);
        to.WriteProperty(kArgumentsField, "arguments", data->Cast<StoreScanData>().arguments);
    };
    function.deserialize = [](duckdb::Deserializer& from,
                              duckdb::TableFunction&) -> duckdb::unique_ptr<duckdb::FunctionData> {
        auto& table = read_table(from).Cast<KeyedTable>();
        auto arguments = from.ReadProperty<StoreEnds>(kArgumentsField, "arguments");
        return duckdb::make_uniq<StoreScanData>(from.Get<ClientContext&>(), table,
                                                std::move(arguments));
    };
    add_table_function(database, std::move(function));
}

}  // namespace dlog::duck

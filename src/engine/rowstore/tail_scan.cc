#include "rowstore/tail_scan.h"

#include <algorithm>
#include <utility>
#include <vector>

#include <duckdb/common/serializer/deserializer.hpp>
#include <duckdb/common/serializer/serializer.hpp>

#include "base/assert.h"
#include "rowstore/store_transaction.h"
#include "rowstore/tail_at.h"
#include "rowstore/tail_rows.h"
#include "tables/keyed_rows.h"
#include "tables/plan_copies.h"

namespace dlog::duck {
namespace {

using duckdb::ClientContext;
using duckdb::idx_t;

/// The field id in a serialized plan, after the fields that identify the table.
constexpr duckdb::field_id_t kArgumentsField = 110;

/// A flat list of (partition, end offset, overlay number) triples.
using TailEnds = duckdb::vector<std::int64_t>;

struct TailData : duckdb::TableFunctionData {
    TailData(ClientContext& context, KeyedTable& of, TailEnds given)
        : table(of), arguments(std::move(given)) {
        const auto& transaction = StoreTransaction::of(context, of.ParentCatalog());
        for (std::size_t i = 0; i + 2 < arguments.size(); i += 3) {
            const StoreState* const seen =
                transaction.seen(*of.topic(), static_cast<std::int32_t>(arguments[i]));
            DLOG_ASSERT(seen != nullptr);
            StoreAt store{views.emplace_back(std::make_shared<StoreState>(*seen)).get(),
                          arguments[i + 1]};
            if (arguments[i + 2] != kNoOverlay)
                store.overlay = transaction.overlay(arguments[i + 2]);
            for (TailAt& tail : TailAt::all(store)) tails.push_back(std::move(tail));
        }
    }

    KeyedTable& table;
    TailEnds arguments;
    /// Copies of the snapshots that `tails` point to, because a cursor outlives its statement.
    std::vector<std::shared_ptr<const StoreState>> views;
    std::vector<TailAt> tails;

    duckdb::unique_ptr<duckdb::FunctionData> Copy() const override {
        return duckdb::make_uniq<TailData>(*this);
    }
    bool Equals(const duckdb::FunctionData& other) const override {
        const auto& data = other.Cast<TailData>();
        return arguments == data.arguments && views.at(0)->tail == data.views.at(0)->tail;
    }
};

struct TailState : duckdb::GlobalTableFunctionState {
    duckdb::vector<duckdb::column_t> columns;
    std::size_t tail = 0;
    std::int64_t next = 0;  ///< a position in that tail
};

duckdb::unique_ptr<duckdb::FunctionData> bind_tail(ClientContext& context,
                                                   duckdb::TableFunctionBindInput& input,
                                                   duckdb::vector<duckdb::LogicalType>& types,
                                                   duckdb::vector<std::string>& names) {
    KeyedTable& table = bound_table(context, kTailFunction);
    types = KeyedRows::types(table);
    names = KeyedRows::names(table);
    TailEnds arguments;
    for (const duckdb::Value& value : input.inputs)
        arguments.push_back(value.GetValue<std::int64_t>());
    return duckdb::make_uniq<TailData>(context, table, std::move(arguments));
}

duckdb::unique_ptr<duckdb::GlobalTableFunctionState> start_tail(
    ClientContext& /*context*/, duckdb::TableFunctionInitInput& input) {
    auto state = duckdb::make_uniq<TailState>();
    state->columns = input.column_ids;
    return state;
}

void scan_tail(ClientContext& context, duckdb::TableFunctionInput& input, duckdb::DataChunk& out) {
    const auto& data = input.bind_data->Cast<TailData>();
    auto& state = input.global_state->Cast<TailState>();

    duckdb::SelectionVector newest(STANDARD_VECTOR_SIZE);
    // DuckDB treats an empty chunk as the end of the scan.
    while (out.size() == 0 && state.tail < data.tails.size()) {
        const TailAt& tail = data.tails[state.tail];
        const std::int64_t count = tail.count();
        if (state.next == count) {
            ++state.tail;
            state.next = 0;
            continue;
        }
        const std::int64_t first = state.next;
        state.next = std::min(count, first + TailRows::kPieceRecords);
        std::vector<Tail::Version> versions = tail.records().between(first, state.next);
        tail.keep_current(versions);
        idx_t size = 0;
        for (const Tail::Version& version : versions)
            newest.set_index(size++, static_cast<idx_t>(version.place - first));
        if (size == 0) continue;
        const auto rows = tail.rows().piece(context, first, count);
        for (idx_t i = 0; i < out.ColumnCount(); ++i)
            duckdb::VectorOperations::Copy(rows->data.at(state.columns[i]), out.data[i], newest,
                                           size, 0, 0);
        out.SetCardinality(size);
    }
}

}  // namespace

void add_tail_function(duckdb::DatabaseInstance& database) {
    duckdb::TableFunction function(kTailFunction, {}, scan_tail, bind_tail, start_tail);
    function.varargs = duckdb::LogicalType::BIGINT;
    function.projection_pushdown = true;
    function.cardinality = [](ClientContext&, const duckdb::FunctionData* data) {
        idx_t count = 0;
        for (const TailAt& tail : data->Cast<TailData>().tails)
            count += static_cast<idx_t>(tail.count());
        return duckdb::make_uniq<duckdb::NodeStatistics>(count, count);
    };
    function.serialize = [](duckdb::Serializer& to,
                            const duckdb::optional_ptr<duckdb::FunctionData> data,
                            const duckdb::TableFunction&) {
        write_table(to, data->Cast<TailData>().table);
        to.WriteProperty(kArgumentsField, "arguments", data->Cast<TailData>().arguments);
    };
    function.deserialize = [](duckdb::Deserializer& from,
                              duckdb::TableFunction&) -> duckdb::unique_ptr<duckdb::FunctionData> {
        auto& table = read_table(from).Cast<KeyedTable>();
        auto arguments = from.ReadProperty<TailEnds>(kArgumentsField, "arguments");
        return duckdb::make_uniq<TailData>(from.Get<ClientContext&>(), table, std::move(arguments));
    };
    add_table_function(database, std::move(function));
}

}  // namespace dlog::duck

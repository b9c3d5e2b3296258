#include "duck/tail_scan.h"

#include <algorithm>
#include <utility>

#include <duckdb/common/serializer/deserializer.hpp>
#include <duckdb/common/serializer/serializer.hpp>

#include "base/assert.h"
#include "duck/keyed_rows.h"
#include "duck/plan_copies.h"
#include "duck/tail_rows.h"
#include "duck/transaction.h"

namespace dlog::duck {
namespace {

using duckdb::ClientContext;
using duckdb::idx_t;

/// In the bytes of a plan, behind the fields that name the table.
constexpr duckdb::field_id_t kEndField = 110;
constexpr duckdb::field_id_t kPartitionField = 111;

struct TailData : duckdb::TableFunctionData {
    TailData(ClientContext& context, KeyedTable& of, std::int32_t partition, std::int64_t before)
        : table(of), end(before) {
        const auto* const seen =
            LogTransaction::of(context, of.ParentCatalog()).seen(*of.topic(), partition);
        DLOG_ASSERT(seen != nullptr);
        view = *seen;
    }

    KeyedTable& table;
    std::int64_t end;
    ViewState view;

    duckdb::unique_ptr<duckdb::FunctionData> Copy() const override {
        return duckdb::make_uniq<TailData>(*this);
    }
    bool Equals(const duckdb::FunctionData& other) const override {
        return view.tail == other.Cast<TailData>().view.tail && end == other.Cast<TailData>().end;
    }
};

struct TailState : duckdb::GlobalTableFunctionState {
    duckdb::vector<duckdb::column_t> columns;
    std::int64_t next = 0;  ///< a place
};

duckdb::unique_ptr<duckdb::FunctionData> bind_tail(ClientContext& context,
                                                   duckdb::TableFunctionBindInput& input,
                                                   duckdb::vector<duckdb::LogicalType>& types,
                                                   duckdb::vector<std::string>& names) {
    KeyedTable& table = bound_table(context, kTailFunction);
    types = KeyedRows::types(table);
    names = KeyedRows::names(table);
    return duckdb::make_uniq<TailData>(context, table, input.inputs.at(0).GetValue<std::int32_t>(),
                                       input.inputs.at(1).GetValue<std::int64_t>());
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
    const std::int64_t count = data.view.tail_count;
    duckdb::SelectionVector newest(STANDARD_VECTOR_SIZE);
    // An empty chunk would end the scan.
    while (out.size() == 0 && state.next < count) {
        const std::int64_t first = state.next;
        state.next = std::min(count, first + TailRows::kPieceRecords);
        idx_t size = 0;
        for (const Tail::Version& version : data.view.tail->between(first, state.next))
            if (version.is_newest_before(data.end))
                newest.set_index(size++, static_cast<idx_t>(version.place - first));
        if (size == 0) continue;
        const auto rows = data.view.tail_rows->piece(context, first, count);
        for (idx_t i = 0; i < out.ColumnCount(); ++i)
            duckdb::VectorOperations::Copy(rows->data.at(state.columns[i]), out.data[i], newest,
                                           size, 0, 0);
        out.SetCardinality(size);
    }
}

}  // namespace

void add_tail_function(duckdb::DatabaseInstance& database) {
    duckdb::TableFunction function(kTailFunction,
                                   {duckdb::LogicalType::INTEGER, duckdb::LogicalType::BIGINT},
                                   scan_tail, bind_tail, start_tail);
    function.projection_pushdown = true;
    function.cardinality = [](ClientContext&, const duckdb::FunctionData* data) {
        const auto count = static_cast<idx_t>(data->Cast<TailData>().view.tail_count);
        return duckdb::make_uniq<duckdb::NodeStatistics>(count, count);
    };
    function.serialize = [](duckdb::Serializer& to,
                            const duckdb::optional_ptr<duckdb::FunctionData> data,
                            const duckdb::TableFunction&) {
        write_table(to, data->Cast<TailData>().table);
        to.WriteProperty(kEndField, "end", data->Cast<TailData>().end);
        to.WriteProperty(kPartitionField, "partition", data->Cast<TailData>().view.partition);
    };
    function.deserialize = [](duckdb::Deserializer& from,
                              duckdb::TableFunction&) -> duckdb::unique_ptr<duckdb::FunctionData> {
        auto& table = read_table(from).Cast<KeyedTable>();
        const auto end = from.ReadProperty<std::int64_t>(kEndField, "end");
        const auto partition = from.ReadProperty<std::int32_t>(kPartitionField, "partition");
        return duckdb::make_uniq<TailData>(from.Get<ClientContext&>(), table, partition, end);
    };
    add_table_function(database, std::move(function));
}

}  // namespace dlog::duck

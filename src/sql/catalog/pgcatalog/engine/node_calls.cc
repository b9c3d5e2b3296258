#include "pgcatalog/engine/node_calls.h"

#include <algorithm>
#include <memory>
#include <string>

#include <duckdb/parser/parsed_data/create_scalar_function_info.hpp>

#include "base/utf8.h"
#include "duck/errors.h"
#include "tables/plan_copies.h"
#include "tables/transaction.h"

namespace dlog::duck {
namespace {

using duckdb::Value;

void call_for_rows(const NodeFunction& function, duckdb::DataChunk& input,
                   duckdb::ExpressionState& state, duckdb::Vector& result) {
    duckdb::ClientContext& context = state.GetContext();
    if (function.is_for_one_row && input.size() > 1)
        reject(std::string(function.name) +
               "() takes one row per statement: select the row first, and then call it");
    const bool is_constant = !function.has_effects && input.AllConstant();
    std::vector<Value> arguments(input.ColumnCount());
    for (duckdb::idx_t row = 0; row < (is_constant ? 1 : input.size()); ++row) {
        if (context.IsInterrupted()) throw duckdb::InterruptException();
        for (duckdb::idx_t i = 0; i < arguments.size(); ++i) arguments[i] = input.GetValue(i, row);
        const bool is_null = !function.takes_null && std::ranges::any_of(arguments, &Value::IsNull);
        result.SetValue(row, is_null ? Value(function.result) : function.call(context, arguments));
    }
    if (is_constant) result.SetVectorType(duckdb::VectorType::CONSTANT_VECTOR);
}

struct TableInfo : duckdb::TableFunctionInfo {
    explicit TableInfo(NodeTable given) : table(std::move(given)) {}
    const NodeTable table;
};

struct TableCall : duckdb::TableFunctionData {
    NodeRows (*rows)(duckdb::ClientContext& context) = nullptr;
    bool needs_node = true;
    duckdb::unique_ptr<duckdb::FunctionData> Copy() const override {
        return duckdb::make_uniq<TableCall>(*this);
    }
};

struct TableState : duckdb::GlobalTableFunctionState {
    NodeRows rows;
    std::size_t next = 0;
};

duckdb::unique_ptr<duckdb::FunctionData> bind_table(duckdb::ClientContext& /*context*/,
                                                    duckdb::TableFunctionBindInput& input,
                                                    duckdb::vector<duckdb::LogicalType>& types,
                                                    duckdb::vector<std::string>& names) {
    const NodeTable& table = input.info->Cast<TableInfo>().table;
    for (const auto& [name, type] : table.columns) {
        names.emplace_back(name);
        types.push_back(type);
    }
    auto call = duckdb::make_uniq<TableCall>();
    call->rows = table.rows;
    call->needs_node = table.needs_node;
    return call;
}

duckdb::unique_ptr<duckdb::GlobalTableFunctionState> start_table(
    duckdb::ClientContext& context, duckdb::TableFunctionInitInput& input) {
    auto state = duckdb::make_uniq<TableState>();
    const auto session = SessionState::of(context);
    const auto& call = input.bind_data->Cast<TableCall>();
    if (session && session->log && (!call.needs_node || session->log->node() != nullptr))
        state->rows = call.rows(context);
    return state;
}

void scan_table(duckdb::ClientContext& /*context*/, duckdb::TableFunctionInput& input,
                duckdb::DataChunk& out) {
    auto& state = input.global_state->Cast<TableState>();
    duckdb::idx_t count = 0;
    for (; state.next < state.rows.size() && count < STANDARD_VECTOR_SIZE; ++state.next, ++count)
        for (duckdb::idx_t i = 0; i < out.ColumnCount(); ++i)
            out.SetValue(i, count, state.rows[state.next].at(i));
    out.SetCardinality(count);
}

}  // namespace

contract::Node& node_of(duckdb::ClientContext& context) {
    const auto session = SessionState::of(context);
    contract::Node* const node = session && session->log ? session->log->node() : nullptr;
    if (node == nullptr) reject("this session is not connected to a node");
    return *node;
}

Value valid_text_value(std::string_view text) {
    std::string valid;
    while (!text.empty()) {
        const char32_t code = take_character(text).code;
        append_utf8(valid, code == 0 ? kReplacement : code);
    }
    return Value(std::move(valid));
}

void add_node_function(duckdb::ClientContext& context, NodeFunction function) {
    const auto kept = std::make_shared<const NodeFunction>(std::move(function));
    duckdb::ScalarFunctionSet forms(kept->name);
    for (const auto& arguments : kept->forms) {
        duckdb::ScalarFunction form(
            arguments, kept->result,
            [kept](duckdb::DataChunk& input, duckdb::ExpressionState& state,
                   duckdb::Vector& result) { call_for_rows(*kept, input, state, result); });
        form.SetStability(kept->has_effects ? duckdb::FunctionStability::VOLATILE
                                            : duckdb::FunctionStability::CONSISTENT_WITHIN_QUERY);
        form.SetNullHandling(duckdb::FunctionNullHandling::SPECIAL_HANDLING);
        form.SetFallible();
        forms.AddFunction(std::move(form));
    }
    duckdb::CreateScalarFunctionInfo info(std::move(forms));
    info.internal = true;
    info.schema = "pg_catalog";
    // DuckDB has stub macros with some of these names, which return the same for every user.
    duckdb::DropInfo drop;
    drop.catalog = SYSTEM_CATALOG;
    drop.schema = info.schema;
    drop.name = info.name;
    drop.allow_drop_internal = true;
    auto& catalog = duckdb::Catalog::GetSystemCatalog(context);
    auto& schema = catalog.GetSchema(context, info.schema);
    if (const auto old =
            schema.GetEntry(catalog.GetCatalogTransaction(context), info.type, info.name)) {
        drop.type = old->type;
        catalog.DropEntry(context, drop);
    }
    catalog.CreateFunction(context, info);
}

void add_node_table(duckdb::DatabaseInstance& database, NodeTable table) {
    duckdb::TableFunction function(table.name, {}, scan_table, bind_table, start_table);
    function.function_info = duckdb::make_shared_ptr<TableInfo>(std::move(table));
    add_table_function(database, std::move(function));
}

}  // namespace dlog::duck

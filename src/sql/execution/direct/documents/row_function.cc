#include "direct/documents/row_function.h"

#include <string>
#include <utility>
#include <vector>

#include <duckdb/function/function_binder.hpp>
#include <duckdb/parser/parsed_data/create_scalar_function_info.hpp>
#include <duckdb/planner/binder.hpp>
#include <duckdb/planner/expression/bound_columnref_expression.hpp>
#include <duckdb/planner/expression/bound_function_expression.hpp>

#include "base/quotes.h"
#include "base/sqlstate.h"
#include "builtins/json_parts.h"
#include "duck/errors.h"
#include "duck/types/json_column.h"
#include "duck/types/json_fields.h"
#include "duck/vectors.h"
#include "schema/key_text.h"
#include "tables/keyed_rows.h"
#include "tables/row_records.h"
#include "tables/transaction.h"

namespace dlog::duck {
namespace {

using duckdb::LogicalType;
using duckdb::Vector;

/// Returns the topic of the table that a column reference reads, or null.
const contract::Topic* topic_of_column(duckdb::Binder& binder, const duckdb::Expression& column) {
    if (column.GetExpressionClass() != duckdb::ExpressionClass::BOUND_COLUMN_REF) return nullptr;
    const auto index = column.Cast<duckdb::BoundColumnRefExpression>().binding.table_index;
    for (const auto& binding : binder.bind_context.GetBindingsList()) {
        if (binding->GetIndex() != index) continue;
        const auto* const table = dynamic_cast<const LogTable*>(binding->GetStandardEntry().get());
        return table == nullptr ? nullptr : table->topic().get();
    }
    return nullptr;
}

/// DuckDB packs a table's row into a STRUCT with the column names. A record has the members.
void name_by_members(duckdb::Binder& binder, duckdb::unique_ptr<duckdb::Expression>& row) {
    if (row->GetExpressionClass() != duckdb::ExpressionClass::BOUND_FUNCTION) return;
    auto& packed = row->Cast<duckdb::BoundFunctionExpression>();
    if (packed.function.name != "struct_pack") return;
    for (std::size_t i = 0; i < packed.children.size(); ++i) {
        const std::string& name = duckdb::StructType::GetChildName(packed.return_type, i);
        const contract::Topic* const topic = topic_of_column(binder, *packed.children[i]);
        const contract::Field* const field = topic == nullptr ? nullptr : topic->find_field(name);
        packed.children[i]->SetAlias(field == nullptr ? name : field->member());
    }
    duckdb::ErrorData error;
    auto renamed = duckdb::FunctionBinder(binder).BindScalarFunction(
        DEFAULT_SCHEMA, "struct_pack", std::move(packed.children), error);
    if (!renamed) error.Throw();
    row = std::move(renamed);
}

duckdb::unique_ptr<duckdb::FunctionData> expect_row(
    duckdb::ScalarFunctionBindInput& input, duckdb::ScalarFunction& function,
    duckdb::vector<duckdb::unique_ptr<duckdb::Expression>>& arguments) {
    if (arguments.at(0)->return_type.id() != duckdb::LogicalTypeId::STRUCT)
        raise(sqlstate::kDatatypeMismatch,
              function.name + " requires a table name as its first argument");
    name_by_members(input.binder, arguments[0]);
    return nullptr;
}

void write_rows(duckdb::DataChunk& input, duckdb::ExpressionState& state, Vector& result) {
    const duckdb::idx_t count = input.size();
    Vector& rows = input.data[0];
    rows.Flatten(count);
    std::vector<JsonColumn> columns;
    columns.reserve(duckdb::StructType::GetChildCount(rows.GetType()));
    for (std::size_t i = 0; i < duckdb::StructType::GetChildCount(rows.GetType()); ++i) {
        columns.emplace_back(duckdb::StructType::GetChildName(rows.GetType(), i));
        columns.back().read(state.GetContext(), *duckdb::StructVector::GetEntries(rows)[i], count);
    }
    const Texts rests(input.data[1], count);
    for (duckdb::idx_t row = 0; row < count; ++row) {
        std::string object;
        write_object(columns, row, object);
        const std::string_view rest = rests.at(row).value_or("");
        if (!rest.empty() && !rest.starts_with('{'))
            raise(sqlstate::kInvalidParameterValue,
                  "the second argument of dlog_row must be the _rest column");
        // A STRUCT with undeclared members, or a value that does not fit, is complete only in
        // `_rest`.
        for (const auto& [name, type] : duckdb::StructType::GetChildTypes(rows.GetType()))
            if (!rest.empty() && builtins::member_of(rest, name))
                object = without_member(object, name);
        set_text(result, row, join_objects(std::move(object), rest));
    }
}

void find_undeclared(duckdb::DataChunk& input, duckdb::ExpressionState& /*state*/, Vector& result) {
    const Texts values(input.data[1], input.size());
    JsonReader reader;
    for (duckdb::idx_t row = 0; row < input.size(); ++row) {
        duckdb_yyjson::yyjson_read_err error;
        const JsonDocument document = reader.read(values.at(row).value_or(""), error);
        duckdb::FlatVector::GetData<bool>(result)[row] =
            document && has_undeclared_members(duckdb_yyjson::yyjson_doc_get_root(document.get()),
                                               input.data[0].GetType());
    }
    if (input.AllConstant()) result.SetVectorType(duckdb::VectorType::CONSTANT_VECTOR);
}

std::string canonical_row_key(const contract::Topic& table, std::string_view key) {
    // The canonical text of some bytes is also another spelling of others.
    if (schema::is_encoded_key(key, table.fields)) return std::string(key);
    return schema::encode_key(key, table.fields).value_or(std::string(key));
}

std::string record_key(const contract::Topic& table, std::string_view key) {
    const std::string canonical = canonical_row_key(table, key);
    return formatted_key(table, canonical).value_or(canonical);
}

template <auto Encode>
void encode_keys(duckdb::DataChunk& input, duckdb::ExpressionState& state, Vector& result) {
    const Texts names(input.data[0], input.size());
    const Texts keys(input.data[1], input.size());
    contract::TopicPtr table;
    fill(input, result, [&](std::size_t row) {
        if (!names.at(row) || !keys.at(row)) return false;
        const std::string_view name = *names.at(row);
        if (!table || table->name != name)
            table = value_or_raise(log_of(state.GetContext()).find(name));
        if (!table)
            raise(sqlstate::kUndefinedTable,
                  "relation " + in_quotes(name, '"') + " does not exist");
        const std::string key = Encode(*table, *keys.at(row));
        duckdb::FlatVector::GetData<duckdb::string_t>(result)[row] =
            duckdb::StringVector::AddStringOrBlob(result, key);
        return true;
    });
}

duckdb::ScalarFunction function_of_key(const std::string& name, const LogicalType& result,
                                       const duckdb::scalar_function_t& run) {
    duckdb::ScalarFunction function(name, {LogicalType::VARCHAR, LogicalType::VARCHAR}, result,
                                    run);
    function.SetStability(duckdb::FunctionStability::CONSISTENT_WITHIN_QUERY);
    function.SetFallible();
    return function;
}

duckdb::ScalarFunction function_of_row(const std::string& name, const LogicalType& result,
                                       const duckdb::scalar_function_t& run) {
    duckdb::ScalarFunction function(name, {LogicalType::ANY, LogicalType::VARCHAR}, result, run);
    function.bind_extended = expect_row;
    function.SetNullHandling(duckdb::FunctionNullHandling::SPECIAL_HANDLING);
    return function;
}

}  // namespace

void add_row_function(duckdb::DatabaseInstance& database) {
    duckdb::Connection connection(database);
    connection.context->RunFunctionInTransaction([&] {
        for (const duckdb::ScalarFunction& function :
             {function_of_row("dlog_row", LogicalType::VARCHAR, write_rows),
              function_of_row("dlog_has_undeclared", LogicalType::BOOLEAN, find_undeclared),
              function_of_key("dlog_key", LogicalType::VARCHAR, encode_keys<canonical_row_key>),
              function_of_key("dlog_record_key", LogicalType::BLOB, encode_keys<record_key>)}) {
            duckdb::CreateScalarFunctionInfo info(function);
            info.internal = true;
            duckdb::Catalog::GetSystemCatalog(*connection.context)
                .CreateFunction(*connection.context, info);
        }
    });
}

}  // namespace dlog::duck

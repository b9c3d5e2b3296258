#include "tables/row_function.h"

#include <string>
#include <utility>
#include <vector>

#include <duckdb/parser/parsed_data/create_scalar_function_info.hpp>

#include "base/sqlstate.h"
#include "builtins/json_parts.h"
#include "duck/errors.h"
#include "duck/vectors.h"
#include "tables/row_records.h"
#include "types/json_column.h"
#include "types/json_fields.h"

namespace dlog::duck {
namespace {

using duckdb::LogicalType;
using duckdb::Vector;

duckdb::unique_ptr<duckdb::FunctionData> expect_row(
    duckdb::ClientContext& /*context*/, duckdb::ScalarFunction& function,
    duckdb::vector<duckdb::unique_ptr<duckdb::Expression>>& arguments) {
    if (arguments.at(0)->return_type.id() != duckdb::LogicalTypeId::STRUCT)
        raise(sqlstate::kDatatypeMismatch,
              function.name + " requires a table name as its first argument");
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
        // A STRUCT with undeclared members is complete only in `_rest`.
        for (const auto& [name, type] : duckdb::StructType::GetChildTypes(rows.GetType()))
            if (type.IsNested() && !rest.empty() && builtins::member_of(rest, name))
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

void add_function_of_row(duckdb::DatabaseInstance& database, const std::string& name,
                         const LogicalType& result, const duckdb::scalar_function_t& run) {
    duckdb::ScalarFunction function(name, {LogicalType::ANY, LogicalType::VARCHAR}, result, run,
                                    expect_row);
    function.SetNullHandling(duckdb::FunctionNullHandling::SPECIAL_HANDLING);
    duckdb::CreateScalarFunctionInfo info(std::move(function));
    info.internal = true;
    duckdb::Connection connection(database);
    connection.context->RunFunctionInTransaction([&] {
        duckdb::Catalog::GetSystemCatalog(*connection.context)
            .CreateFunction(*connection.context, info);
    });
}

}  // namespace

void add_row_function(duckdb::DatabaseInstance& database) {
    add_function_of_row(database, "dlog_row", LogicalType::VARCHAR, write_rows);
    add_function_of_row(database, "dlog_has_undeclared", LogicalType::BOOLEAN, find_undeclared);
}

}  // namespace dlog::duck

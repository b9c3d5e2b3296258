#include "duck/types/postgres_types.h"

#include <utility>
#include <vector>

#include <duckdb/catalog/catalog_entry/type_catalog_entry.hpp>
#include <duckdb/common/operator/cast_operators.hpp>
#include <duckdb/function/cast/cast_function_set.hpp>
#include <duckdb/parser/parsed_data/create_scalar_function_info.hpp>
#include <duckdb/parser/parsed_data/create_type_info.hpp>

#include "base/ascii.h"
#include "base/sqlstate.h"
#include "base/utf8.h"
#include "duck/errors.h"
#include "duck/types/numeric.h"
#include "duck/types/postgres_text.h"
#include "duck/types/session_client.h"
#include "duck/types/time_zones.h"
#include "duck/types/values.h"
#include "duck/vectors.h"
#include "pgtypes/binary.h"

namespace dlog::duck {
namespace {

using duckdb::idx_t;
using duckdb::LogicalType;
using duckdb::Vector;
using pgtypes::PgType;

LogicalType text_named(std::string_view name) {
    LogicalType type = LogicalType::VARCHAR;
    type.SetAlias(upper_ascii(name));
    return type;
}

std::string no_value(const PgType& type, std::string_view text) {
    return "invalid input syntax for type " + std::string(type.name) + ": \"" +
           std::string(text.substr(0, character_position(text, 100))) + '"';
}

/// Only ranges of dates and timestamps depend on session settings.
pgtypes::Style style_for(duckdb::optional_ptr<duckdb::ClientContext> context, const PgType& type) {
    if (!context || type.form < pgtypes::Form::kRange) return {};
    pgtypes::Style style = style_of(*context);
    if (type.name.starts_with("tstz")) style.zone = zone_of(*context);
    return style;
}

/// A bound cast never outlives its session's statement, so `context` stays valid.
struct CastData : duckdb::BoundCastData {
    CastData(duckdb::optional_ptr<duckdb::ClientContext> of, duckdb::BoundCastInfo usual)
        : context(of), duckdbs(std::move(usual)) {}
    duckdb::unique_ptr<BoundCastData> Copy() const override {
        return duckdb::make_uniq<CastData>(context, duckdbs.Copy());
    }

    duckdb::optional_ptr<duckdb::ClientContext> context;
    duckdb::BoundCastInfo duckdbs;
};

bool cast_to_kept(Vector& source, Vector& result, idx_t count, duckdb::CastParameters& parameters) {
    const PgType& type = *pgtypes::find_type(result.GetType().GetAlias());
    const pgtypes::Style style = style_for(parameters.cast_data->Cast<CastData>().context, type);
    const bool is_constant = source.GetVectorType() == duckdb::VectorType::CONSTANT_VECTOR;
    const Texts texts(source, count);
    result.SetVectorType(duckdb::VectorType::FLAT_VECTOR);
    bool all_fit = true;
    for (idx_t row = 0; row < (is_constant ? 1 : count); ++row) {
        const auto text = texts.at(row);
        const auto normal = text ? normal_text(type, *text, style) : std::nullopt;
        duckdb::FlatVector::SetNull(result, row, !normal);
        if (normal) set_text(result, row, *normal);
        if (!text || normal) continue;
        duckdb::HandleCastError::AssignError(no_value(type, *text), parameters);
        all_fit = false;
    }
    if (is_constant) result.SetVectorType(duckdb::VectorType::CONSTANT_VECTOR);
    return all_fit;
}

duckdb::BoundCastInfo bind_kept(duckdb::BindCastInput& input, const LogicalType& /*source*/,
                                const LogicalType& /*target*/) {
    return {cast_to_kept, duckdb::make_uniq<CastData>(input.context, nullptr)};
}

// ---- Arrays

/// Parses PostgreSQL array literals. Strings in DuckDB's syntax, `[1, 2]`, use DuckDB's cast.
bool cast_to_list(Vector& source, Vector& result, idx_t count, duckdb::CastParameters& parameters) {
    auto& data = parameters.cast_data->Cast<CastData>();
    const auto cast_as_duckdb = [&](Vector& texts, Vector& lists, idx_t rows) {
        duckdb::CastParameters own(parameters, data.duckdbs.cast_data.get(),
                                   parameters.local_state);
        return data.duckdbs.function(texts, lists, rows, own);
    };
    const bool is_constant = source.GetVectorType() == duckdb::VectorType::CONSTANT_VECTOR;
    const idx_t rows = is_constant ? 1 : count;
    const Texts texts(source, count);
    std::vector<idx_t> arrays;
    for (idx_t row = 0; row < rows; ++row)
        if (const auto text = texts.at(row); text && is_array_text(*text)) arrays.push_back(row);
    if (arrays.empty()) return cast_as_duckdb(source, result, count);
    Vector others(LogicalType::VARCHAR, rows);
    duckdb::VectorOperations::Copy(source, others, rows, 0, 0);
    for (const idx_t row : arrays) duckdb::FlatVector::SetNull(others, row, true);
    // The vector from DuckDB's cast may have no spare capacity, so elements cannot be appended to
    // it.
    Vector lists(result.GetType(), rows);
    bool all_fit = cast_as_duckdb(others, lists, rows);
    result.SetVectorType(duckdb::VectorType::FLAT_VECTOR);
    for (idx_t row = 0; row < rows; ++row) result.SetValue(row, lists.GetValue(row));
    for (const idx_t row : arrays) {
        try {
            // The labels of an enum are still text. Value::CastAs would lose an error's SQLSTATE.
            Vector parsed(
                parameter_of(*data.context, std::string(*texts.at(row)), result.GetType()));
            Vector list(result.GetType(), 1);
            duckdb::VectorOperations::Cast(*data.context, parsed, list, 1);
            result.SetValue(row, list.GetValue(0));
        } catch (const std::exception& thrown) {
            // A cast throws, and TRY_CAST returns NULL.
            if (parameters.error_message == nullptr) throw;
            duckdb::HandleCastError::AssignError(duckdb::ErrorData(thrown).RawMessage(),
                                                 parameters);
            all_fit = false;
        }
    }
    if (is_constant) result.SetVectorType(duckdb::VectorType::CONSTANT_VECTOR);
    return all_fit;
}

duckdb::BoundCastInfo bind_list(duckdb::BindCastInput& input, const LogicalType& source,
                                const LogicalType& target) {
    auto usual = duckdb::DefaultCasts::GetDefaultCastFunction(input, source, target);
    if (!input.context) return usual;
    const auto begin = [](duckdb::CastLocalStateParameters& parameters) {
        auto& duckdbs = parameters.cast_data->Cast<CastData>().duckdbs;
        duckdb::CastLocalStateParameters own(parameters, duckdbs.cast_data.get());
        return duckdbs.init_local_state ? duckdbs.init_local_state(own) : nullptr;
    };
    return {cast_to_list, duckdb::make_uniq<CastData>(input.context, std::move(usual)), begin};
}

// ---- Ranges

/// Implements range constructors such as int4range(1, 5, '[]') and int4multirange(range, ...).
void make_ranges(duckdb::DataChunk& input, duckdb::ExpressionState& state, Vector& result) {
    auto& context = state.GetContext();
    const PgType& type = *pgtypes::find_type(result.GetType().GetAlias());
    const auto part = [&](idx_t column, idx_t row) {
        const duckdb::Value value = input.GetValue(column, row);
        return value.IsNull() ? std::string() : postgres_text(context, value);
    };
    fill(input, result, [&](idx_t row) {
        std::string text;
        if (type.form == pgtypes::Form::kMultirange) {
            for (idx_t i = 0; i < input.ColumnCount(); ++i)
                text += (i > 0 ? "," : "") + part(i, row);
            text = '{' + text + '}';
        } else {
            text = input.ColumnCount() > 2 ? part(2, row) : "[)";
            if (text.size() != 2) raise(sqlstate::kSyntaxError, "invalid range bound flags");
            text.insert(1, part(0, row) + ',' + part(1, row));
        }
        const auto normal = normal_text(type, text);
        if (!normal) raise(sqlstate::kDataException, no_value(type, text));
        set_text(result, row, *normal);
        return true;
    });
}

duckdb::ScalarFunctionSet range_functions(const PgType& type) {
    const std::string_view part = pgtypes::find_type(type.part_oid)->name;
    duckdb::ScalarFunction function({}, text_named(type.name), make_ranges);
    function.SetNullHandling(duckdb::FunctionNullHandling::SPECIAL_HANDLING);
    function.SetFallible();
    duckdb::ScalarFunctionSet functions{std::string(type.name)};
    if (type.form == pgtypes::Form::kMultirange) {
        function.varargs = text_named(part);
    } else {
        function.arguments.assign(
            2, part == "numeric" ? numeric_type()
                                 : duckdb::DefaultTypeGenerator::GetDefaultType(std::string(part)));
        functions.AddFunction(function);
        function.arguments.emplace_back(LogicalType::VARCHAR);
    }
    functions.AddFunction(function);
    return functions;
}

void add_postgres_type(duckdb::ClientContext& context, std::string_view name, LogicalType type,
                       duckdb::bind_logical_type_function_t bind = nullptr) {
    duckdb::CreateTypeInfo info(std::string(name), std::move(type), bind);
    info.internal = true;
    info.temporary = true;
    info.on_conflict = duckdb::OnCreateConflict::IGNORE_ON_CONFLICT;
    duckdb::Catalog::GetSystemCatalog(context).CreateType(context, info);
}

LogicalType without_modifiers(duckdb::BindLogicalTypeInput& input) {
    return input.base_type;
}

}  // namespace

void add_postgres_types(duckdb::DatabaseInstance& database) {
    constexpr std::int64_t kCostFromText = 200;
    auto& casts = duckdb::CastFunctionSet::Get(database);
    casts.RegisterCastFunction(LogicalType::VARCHAR, LogicalType::LIST(LogicalType::ANY),
                               bind_list);
    duckdb::Connection connection(database);
    auto& context = *connection.context;
    context.RunFunctionInTransaction([&] {
        add_postgres_type(context, "varbit", LogicalType::BIT, without_modifiers);
        for (const PgType& type : pgtypes::all_types()) {
            if (!type.is_kept_as_text()) continue;
            add_postgres_type(context, type.name, text_named(type.name));
            casts.RegisterCastFunction(LogicalType::VARCHAR, text_named(type.name), bind_kept,
                                       kCostFromText);
            if (type.form < pgtypes::Form::kRange) continue;
            duckdb::CreateScalarFunctionInfo info(range_functions(type));
            info.internal = true;
            duckdb::Catalog::GetSystemCatalog(context).CreateFunction(context, info);
        }
    });
    casts.RegisterCastFunction(text_named("inet"), text_named("cidr"), bind_kept);
    casts.RegisterCastFunction(text_named("cidr"), text_named("inet"), bind_kept, kCostFromText);
}

void allow_time_precisions(duckdb::ClientContext& context, const std::string& catalog) {
    for (const char* const name :
         {"time", "time with time zone", "timestamp with time zone", "interval"})
        duckdb::Catalog::GetEntry<duckdb::TypeCatalogEntry>(context, catalog, DEFAULT_SCHEMA, name)
            .bind_function = without_modifiers;
}

}  // namespace dlog::duck

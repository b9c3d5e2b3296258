#include "duck/types/vector_type.h"

#include <algorithm>
#include <utility>
#include <vector>

#include <duckdb/common/extension_type_info.hpp>
#include <duckdb/common/operator/cast_operators.hpp>
#include <duckdb/common/type_visitor.hpp>
#include <duckdb/function/cast/cast_function_set.hpp>
#include <duckdb/parser/parsed_data/create_type_info.hpp>

#include "base/parse_number.h"
#include "base/result.h"
#include "base/sqlstate.h"
#include "duck/errors.h"
#include "duck/types/jsonb_type.h"
#include "duck/types/session_client.h"
#include "duck/types/type_names.h"
#include "duck/vectors.h"
#include "pgtypes/setting_facts.h"
#include "pgtypes/vectors.h"

namespace dlog::duck {
namespace {

using duckdb::FlatVector;
using duckdb::idx_t;
using duckdb::ListVector;
using duckdb::LogicalType;
using duckdb::Value;
using duckdb::Vector;

constexpr const char* kVectorName = "VECTOR";
constexpr const char* kDimensionsProperty = "dimensions";
constexpr const char* kEfSearch = "hnsw.ef_search";

/// DuckDB compares only the properties that both types have.
LogicalType make_vector_type(std::optional<std::size_t> dimensions) {
    auto properties = duckdb::make_uniq<duckdb::ExtensionTypeInfo>();
    if (dimensions) properties->properties[kDimensionsProperty] = Value::UBIGINT(*dimensions);
    LogicalType element = LogicalType::FLOAT;
    // Without an alias, a `Value` would not keep the type, and would cast each of its elements.
    element.SetAlias("FLOAT");
    element.SetExtensionInfo(std::move(properties));
    LogicalType type = LogicalType::LIST(element);
    type.SetAlias(kVectorName);
    if (dimensions > 0U) {
        auto modifiers = duckdb::make_uniq<duckdb::ExtensionTypeInfo>();
        modifiers->modifiers.emplace_back(Value::UBIGINT(*dimensions));
        type.SetExtensionInfo(std::move(modifiers));
    }
    return type;
}

LogicalType bind_vector_type(duckdb::BindLogicalTypeInput& input) {
    if (input.modifiers.empty()) return vector_type();
    const Value& given = input.modifiers[0].GetValue();
    if (input.modifiers.size() > 1 || given.IsNull() || !given.type().IsIntegral())
        raise(sqlstate::kInvalidParameterValue, "invalid type modifier");
    if (given.GetValue<double>() < 1)
        raise(sqlstate::kInvalidParameterValue, "dimensions for type vector must be at least 1");
    if (given.GetValue<double>() > pgtypes::kVectorDimensionsMax)
        raise(sqlstate::kInvalidParameterValue, "dimensions for type vector cannot exceed 16000");
    return vector_type(given.GetValue<std::uint64_t>());
}

/// Runs a cast. `convert(row)` sets a cell whose source is not NULL, or returns an error.
template <class Convert>
bool cast_cells(Vector& source, Vector& result, idx_t count, duckdb::CastParameters& parameters,
                const Convert& convert) {
    const bool is_constant = source.GetVectorType() == duckdb::VectorType::CONSTANT_VECTOR;
    duckdb::UnifiedVectorFormat cells;
    source.ToUnifiedFormat(count, cells);
    result.SetVectorType(duckdb::VectorType::FLAT_VECTOR);
    bool all_fit = true;
    for (idx_t row = 0; row < (is_constant ? 1 : count); ++row) {
        const bool is_null = !cells.validity.RowIsValid(cells.sel->get_index(row));
        const contract::Result<void> done = is_null ? contract::Result<void>() : convert(row);
        FlatVector::SetNull(result, row, is_null || !done);
        if (done) continue;
        if (parameters.error_message == nullptr) raise(done.error(), parameters.query_location);
        duckdb::HandleCastError::AssignError(done.error().message, parameters);  // TRY_CAST
        all_fit = false;
    }
    if (is_constant) result.SetVectorType(duckdb::VectorType::CONSTANT_VECTOR);
    return all_fit;
}

bool cast_text_to_vector(Vector& source, Vector& result, idx_t count,
                         duckdb::CastParameters& parameters) {
    const Texts texts(source, count);
    return cast_cells(source, result, count, parameters,
                      [&](idx_t row) { return store_vector(*texts.at(row), result, row); });
}

auto null_element_error() {
    return contract::fail(sqlstate::kNullValueNotAllowed, "array must not contain nulls");
}

bool cast_list_to_vector(Vector& source, Vector& result, idx_t count,
                         duckdb::CastParameters& parameters) {
    if (element_type_of(source.GetType()).IsNested())
        return cast_cells(source, result, count, parameters, [](idx_t /*row*/) {
            return contract::Result<void>(
                contract::fail(sqlstate::kDataException, "array must be 1-D"));
        });
    Vector floats(LogicalType::LIST(LogicalType::FLOAT), count);
    const bool are_floats =
        duckdb::VectorOperations::DefaultTryCast(source, floats, count, parameters.error_message);
    const VectorCells cells(floats, count);
    const auto convert = [&](idx_t row) -> contract::Result<void> {
        if (cells.has_null_element(row)) return null_element_error();
        return store_vector(*cells.at(row), result, row);
    };
    return cast_cells(floats, result, count, parameters, convert) && are_floats;
}

/// Records are written through this cast. It checks the value, because a few of DuckDB's list
/// functions, such as slicing, keep the type of their argument.
bool cast_vector_to_text(Vector& source, Vector& result, idx_t count,
                         duckdb::CastParameters& parameters) {
    const VectorCells cells(source, count);
    const auto dimensions = vector_dimensions(source.GetType());
    return cast_cells(source, result, count, parameters, [&](idx_t row) -> contract::Result<void> {
        const auto elements = *cells.at(row);
        DLOG_TRY(pgtypes::check_vector(elements, dimensions));
        const std::string text = pgtypes::vector_text(elements);
        if (!is_jsonb(result.GetType()) || !store_jsonb(text, result, row))
            set_text(result, row, text);
        return {};
    });
}

void check_ef_search(duckdb::ClientContext& /*context*/, duckdb::SetScope /*scope*/, Value& value) {
    if (value.IsNull() || value.GetValue<std::int64_t>() < 1 ||
        value.GetValue<std::int64_t>() > 1000)
        raise(sqlstate::kInvalidParameterValue,
              value.ToString() +
                  " is outside the valid range for parameter \"hnsw.ef_search\" (1 .. 1000)");
}

}  // namespace

LogicalType vector_type(std::size_t dimensions) {
    return make_vector_type(dimensions);
}

LogicalType any_vector_type() {
    return make_vector_type(std::nullopt);
}

bool is_vector(const LogicalType& type) {
    if (type.id() != duckdb::LogicalTypeId::LIST || type.AuxInfo() == nullptr) return false;
    const LogicalType& element = duckdb::ListType::GetChildType(type);
    return element.id() == duckdb::LogicalTypeId::FLOAT && element.HasExtensionInfo();
}

std::optional<std::size_t> vector_dimensions(const LogicalType& type) {
    if (!is_vector(type)) return std::nullopt;
    const auto& properties = duckdb::ListType::GetChildType(type).GetExtensionInfo()->properties;
    const std::size_t count =
        properties.empty() ? 0 : duckdb::UBigIntValue::Get(properties.begin()->second);
    return count == 0 ? std::nullopt : std::optional(count);
}

LogicalType with_plain_vectors(const LogicalType& type) {
    if (!duckdb::TypeVisitor::Contains(type, is_vector)) return type;
    return duckdb::TypeVisitor::VisitReplace(type, [](const LogicalType& part) {
        return is_vector(part) ? LogicalType::LIST(LogicalType::FLOAT) : part;
    });
}

VectorCells::VectorCells(Vector& column, std::size_t count)
    : elements_((column.ToUnifiedFormat(count, lists_), ListVector::GetEntry(column))) {
    elements_.Flatten(ListVector::GetListSize(column));
}

bool VectorCells::has_null_element(std::size_t row) const {
    const auto list = duckdb::UnifiedVectorFormat::GetData<duckdb::list_entry_t>(
        lists_)[lists_.sel->get_index(row)];
    return !FlatVector::Validity(elements_).CheckAllValid(list.offset + list.length, list.offset);
}

std::optional<std::span<const float>> VectorCells::at(std::size_t row) const {
    const idx_t cell = lists_.sel->get_index(row);
    if (!lists_.validity.RowIsValid(cell)) return std::nullopt;
    if (has_null_element(row)) raise(null_element_error().error());
    const auto list = duckdb::UnifiedVectorFormat::GetData<duckdb::list_entry_t>(lists_)[cell];
    return std::span(FlatVector::GetData<float>(elements_) + list.offset, list.length);
}

contract::Result<void> store_vector(std::span<const float> elements, Vector& column,
                                    std::size_t row) {
    DLOG_TRY(pgtypes::check_vector(elements, vector_dimensions(column.GetType())));
    const idx_t offset = ListVector::GetListSize(column);
    ListVector::Reserve(column, offset + elements.size());
    std::ranges::copy(elements, FlatVector::GetData<float>(ListVector::GetEntry(column)) + offset);
    ListVector::SetListSize(column, offset + elements.size());
    FlatVector::GetData<duckdb::list_entry_t>(column)[row] = {offset, elements.size()};
    return {};
}

contract::Result<void> store_vector(std::string_view text, Vector& column, std::size_t row) {
    std::vector<float> elements;
    elements.reserve(vector_dimensions(column.GetType()).value_or(0));
    DLOG_TRY(pgtypes::parse_vector(text, elements));
    return store_vector(elements, column, row);
}

std::size_t hnsw_ef_search(duckdb::ClientContext& context) {
    // The settings of a PostgreSQL session are transactional, so its backend keeps them.
    contract::Client* const client = client_of(context);
    if (const auto text = client == nullptr ? std::nullopt : client->setting(kEfSearch))
        if (const auto number = parse_as<std::size_t>(*text)) return *number;
    Value value;
    std::ignore = context.TryGetCurrentSetting(kEfSearch, value);
    return value.GetValue<std::uint64_t>();
}

void add_vector_type(duckdb::ClientContext& context) {
    duckdb::CreateTypeInfo info(kVectorName, vector_type(), bind_vector_type);
    info.temporary = true;
    info.internal = true;
    duckdb::Catalog::GetSystemCatalog(context).CreateType(context, info);

    auto& casts = duckdb::CastFunctionSet::Get(context);
    const LogicalType any = any_vector_type();
    for (const LogicalType& text :
         {LogicalType(LogicalType::VARCHAR), LogicalType::JSON(), jsonb_type()}) {
        casts.RegisterCastFunction(text, any, cast_text_to_vector);
        casts.RegisterCastFunction(any, text, cast_vector_to_text);
    }
    casts.RegisterCastFunction(any, any, cast_list_to_vector, 0);
    casts.RegisterCastFunction(LogicalType::LIST(LogicalType::ANY), any, cast_list_to_vector);
    casts.RegisterCastFunction(LogicalType::ARRAY(LogicalType::ANY, {}), any, cast_list_to_vector);

    const Value usual(std::string(pgtypes::find_setting(kEfSearch)->value));
    duckdb::DBConfig::GetConfig(context).AddExtensionOption(
        kEfSearch, "the size of the candidate list of an hnsw search", LogicalType::BIGINT,
        usual.DefaultCastAs(LogicalType::BIGINT), check_ef_search);
}

}  // namespace dlog::duck

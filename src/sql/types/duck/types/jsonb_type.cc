#include "duck/types/jsonb_type.h"

#include <utility>

#include <duckdb/common/type_visitor.hpp>
#include <duckdb/function/cast/cast_function_set.hpp>
#include <duckdb/parser/parsed_data/create_type_info.hpp>

#include "base/text.h"
#include "builtins/jsonb.h"
#include "duck/errors.h"
#include "duck/vectors.h"

namespace dlog::duck {
namespace {

using duckdb::LogicalType;
using duckdb::LogicalTypeId;
using duckdb::Vector;

constexpr const char* kJsonbName = "JSONB";

bool cast_text(Vector& source, Vector& result, duckdb::idx_t count,
               duckdb::CastParameters& parameters) {
    const bool is_constant = source.GetVectorType() == duckdb::VectorType::CONSTANT_VECTOR;
    const Texts texts(source, count);
    bool fits = true;
    result.SetVectorType(duckdb::VectorType::FLAT_VECTOR);
    for (std::size_t row = 0; row < (is_constant ? 1 : count); ++row) {
        const auto text = texts.at(row);
        const auto jsonb = builtins::to_jsonb(text.value_or("null"));
        duckdb::FlatVector::SetNull(result, row, !text || !jsonb);
        if (jsonb) {
            set_text(result, row, *jsonb);
            continue;
        }
        // `error_message` is set only for TRY_CAST.
        if (parameters.error_message == nullptr) raise(jsonb.error(), parameters.query_location);
        *parameters.error_message = jsonb.error().message;
        fits = false;
    }
    if (is_constant) result.SetVectorType(duckdb::VectorType::CONSTANT_VECTOR);
    return fits;
}

/// Non-string values are first converted by DuckDB's cast to JSON.
struct JsonCast : duckdb::BoundCastData {
    explicit JsonCast(duckdb::BoundCastInfo cast) : to_json(std::move(cast)) {}
    [[nodiscard]] duckdb::unique_ptr<duckdb::BoundCastData> Copy() const override {
        return duckdb::make_uniq<JsonCast>(to_json.Copy());
    }
    duckdb::BoundCastInfo to_json;
};

bool cast_other(Vector& source, Vector& result, duckdb::idx_t count,
                duckdb::CastParameters& parameters) {
    const auto& to_json = parameters.cast_data->Cast<JsonCast>().to_json;
    duckdb::CastParameters inner(parameters, to_json.cast_data.get(), parameters.local_state);
    Vector json(LogicalType::JSON(), count);
    const bool fits = to_json.function(source, json, count, inner);
    return cast_text(json, result, count, parameters) && fits;
}

duckdb::BoundCastInfo bind_other(duckdb::BindCastInput& input, const LogicalType& source,
                                 const LogicalType& /*target*/) {
    const auto start = [](duckdb::CastLocalStateParameters& parameters) {
        const auto& to_json = parameters.cast_data->Cast<JsonCast>().to_json;
        duckdb::CastLocalStateParameters inner(parameters, to_json.cast_data.get());
        return to_json.init_local_state == nullptr ? nullptr : to_json.init_local_state(inner);
    };
    return {cast_other,
            duckdb::make_uniq<JsonCast>(input.GetCastFunction(source, LogicalType::JSON())), start};
}

void add_casts(duckdb::CastFunctionSet& casts) {
    const LogicalType jsonb = jsonb_type();
    casts.RegisterCastFunction(LogicalType::VARCHAR, jsonb, cast_text);
    casts.RegisterCastFunction(LogicalType::JSON(), jsonb, cast_text);
    // This cast is implicit, so that DuckDB's JSON functions accept JSONB.
    casts.RegisterCastFunction(jsonb, LogicalType::JSON(), duckdb::DefaultCasts::ReinterpretCast,
                               1);
    // Without a dedicated cast, other types would produce their text form, which is not JSON.
    for (LogicalType type : LogicalType::AllTypes()) {
        const LogicalType any = LogicalType::ANY;
        if (type.id() == LogicalTypeId::VARCHAR || type.id() == LogicalTypeId::SQLNULL) continue;
        if (type.id() == LogicalTypeId::STRUCT) type = LogicalType::STRUCT({{"any", any}});
        if (type.id() == LogicalTypeId::UNION) type = LogicalType::UNION({{"any", any}});
        if (type.id() == LogicalTypeId::LIST) type = LogicalType::LIST(any);
        if (type.id() == LogicalTypeId::MAP) type = LogicalType::MAP(any, any);
        if (type.id() == LogicalTypeId::ARRAY) type = LogicalType::ARRAY(any, {});
        casts.RegisterCastFunction(type, jsonb, bind_other);
    }
}

}  // namespace

LogicalType jsonb_type() {
    LogicalType type(LogicalTypeId::VARCHAR);
    type.SetAlias(kJsonbName);
    return type;
}

bool is_jsonb(const LogicalType& type) {
    return type.id() == LogicalTypeId::VARCHAR && type.HasAlias() && type.GetAlias() == kJsonbName;
}

bool contains_jsonb(const LogicalType& type) {
    return duckdb::TypeVisitor::Contains(type, is_jsonb);
}

LogicalType with_plain_json(const LogicalType& type) {
    return duckdb::TypeVisitor::VisitReplace(
        type, [](const LogicalType& part) { return is_jsonb(part) ? LogicalType::JSON() : part; });
}

bool store_jsonb(std::string_view json, Vector& vector, std::size_t row) {
    const auto jsonb = builtins::to_jsonb(json);
    if (!jsonb || !is_utf8(*jsonb)) return false;
    set_text(vector, row, *jsonb);
    return true;
}

void read_as_jsonb(Vector& json, Vector& result, std::size_t count) {
    std::string reason;
    duckdb::CastParameters parameters(false, &reason);
    cast_text(json, result, count, parameters);
}

void add_jsonb_type(duckdb::ClientContext& context) {
    duckdb::CreateTypeInfo info(kJsonbName, jsonb_type());
    info.temporary = true;
    info.internal = true;
    duckdb::Catalog::GetSystemCatalog(context).CreateType(context, info);
    add_casts(duckdb::CastFunctionSet::Get(context));
}

}  // namespace dlog::duck

#include "pgcatalog/engine/catalog_types.h"

#include <algorithm>
#include <charconv>
#include <utility>

#include <duckdb/function/cast/cast_function_set.hpp>
#include <duckdb/parser/parsed_data/create_type_info.hpp>

#include "base/joined.h"
#include "base/sqlstate.h"
#include "duck/errors.h"
#include "duck/types/type_names.h"
#include "duck/vectors.h"
#include "pgcatalog/engine/node_calls.h"
#include "pgcatalog/engine/session_catalog.h"

namespace dlog::duck {
namespace {

using duckdb::BoundCastInfo;
using duckdb::CastParameters;
using duckdb::idx_t;
using duckdb::LogicalType;
using duckdb::Value;
using duckdb::Vector;
using pgcatalog::kObjectTypes;
using pgcatalog::ObjectKind;

/// If a function accepts both numbers and strings, a `regclass` is passed as a number.
constexpr std::int64_t kNumberCost = 100;
constexpr std::int64_t kTextCost = 150;

LogicalType aliased_type(LogicalType type, std::string_view name) {
    type.SetAlias(std::string(name));
    return type;
}

/// Drivers need oid columns to be reported as `oid`, even in the results of their type lookups.
LogicalType oid_type() {
    return aliased_type(LogicalType::BIGINT, "oid");
}

LogicalType oid_list_type(bool has_oids) {
    return aliased_type(LogicalType::LIST(has_oids ? oid_type() : LogicalType::SMALLINT),
                        kVectorTypes.at(has_oids ? 1 : 0));
}

// ---- Casts

struct ObjectCast : duckdb::BoundCastData {
    ObjectCast(duckdb::ClientContext& session, const LogicalType& type)
        : context(session),
          kind(static_cast<ObjectKind>(std::ranges::find(kObjectTypes, type.GetAlias()) -
                                       kObjectTypes.begin())) {}
    duckdb::unique_ptr<BoundCastData> Copy() const override {
        return duckdb::make_uniq<ObjectCast>(*this);
    }

    duckdb::ClientContext& context;
    ObjectKind kind;
};

std::vector<pgcatalog::Role> roles_for(const ObjectCast& cast) {
    if (cast.kind != ObjectKind::kRole) return {};
    std::vector<pgcatalog::Role> roles{{pgcatalog::kOwnerOid, std::string(pgcatalog::kOwner)}};
    for (contract::Role& role : listed_roles(cast.context))
        roles.push_back({role.oid, std::move(role.name)});
    return roles;
}

/// Casts each non-NULL value. `cast` takes a `Value` and returns a `contract::Result<Cell>`.
template <class Cast>
bool cast_each(Vector& source, Vector& result, idx_t count, CastParameters& parameters,
               const Cast& cast) {
    const bool is_constant = source.GetVectorType() == duckdb::VectorType::CONSTANT_VECTOR;
    result.SetVectorType(duckdb::VectorType::FLAT_VECTOR);
    bool fits = true;
    for (idx_t row = 0; row < (is_constant ? 1 : count); ++row) {
        const Value value = source.GetValue(row);
        const contract::Result<pgcatalog::Cell> cell =
            value.IsNull() ? pgcatalog::Cell() : cast(value);
        // Both TRY_CAST and the strict cast of a parameter set `error_message`. The latter must
        // throw.
        if (!cell && (parameters.error_message == nullptr || parameters.strict))
            raise(cell.error());
        if (!cell) *parameters.error_message = cell.error().message;
        fits = fits && cell.has_value();
        set_cell(result, row, cell.value_or(pgcatalog::Cell()));
    }
    if (is_constant) result.SetVectorType(duckdb::VectorType::CONSTANT_VECTOR);
    return fits;
}

bool object_to_name(Vector& source, Vector& result, idx_t count, CastParameters& parameters) {
    const auto& cast = parameters.cast_data->Cast<ObjectCast>();
    const auto catalog = SessionCatalog::of(cast.context);
    const auto roles = roles_for(cast);
    const pgcatalog::Viewer viewer = viewer_of(cast.context, *catalog, roles);
    return cast_each(source, result, count, parameters, [&](const Value& oid) {
        return contract::Result<pgcatalog::Cell>(
            pgcatalog::object_name(viewer, cast.kind, oid.GetValueUnsafe<std::int32_t>()));
    });
}

bool name_to_object(Vector& source, Vector& result, idx_t count, CastParameters& parameters) {
    const auto& cast = parameters.cast_data->Cast<ObjectCast>();
    const auto catalog = SessionCatalog::newest(cast.context);
    const auto roles = roles_for(cast);
    const pgcatalog::Viewer viewer = viewer_of(cast.context, *catalog, roles);
    return cast_each(source, result, count, parameters, [&](const Value& name) {
        return contract::Result<pgcatalog::Cell>(
            pgcatalog::find_object(viewer, cast.kind, duckdb::StringValue::Get(name)));
    });
}

BoundCastInfo bind_object_cast(duckdb::BindCastInput& input, const LogicalType& source,
                               const LogicalType& target) {
    if (!input.context) return duckdb::DefaultCasts::GetDefaultCastFunction(input, source, target);
    const bool is_to_name = target.id() == duckdb::LogicalTypeId::VARCHAR;
    return {is_to_name ? object_to_name : name_to_object,
            duckdb::make_uniq<ObjectCast>(*input.context, is_to_name ? source : target)};
}

bool vector_to_text(Vector& source, Vector& result, idx_t count, CastParameters& parameters) {
    return cast_each(source, result, count, parameters, [](const Value& list) {
        return contract::Result<pgcatalog::Cell>(
            joined(duckdb::ListValue::GetChildren(list), " ",
                   [](const Value& item) { return item.ToString(); }));
    });
}

bool text_to_vector(Vector& source, Vector& result, idx_t count, CastParameters& parameters) {
    const std::int32_t most = result.GetType() == oid_list_type(true) ? INT32_MAX : INT16_MAX;
    return cast_each(
        source, result, count, parameters,
        [&](const Value& text) -> contract::Result<pgcatalog::Cell> {
            pgcatalog::Numbers numbers;
            for (const std::string_view word :
                 pgcatalog::parts_of(duckdb::StringValue::Get(text), ' ')) {
                if (word.empty()) continue;
                std::int32_t number = 0;
                const auto [end, failed] = std::from_chars(word.begin(), word.end(), number);
                if (failed != std::errc() || end != word.end() || number > most || number < -most)
                    return contract::fail(
                        sqlstate::kInvalidTextRepresentation,
                        "invalid input syntax for type " + result.GetType().GetAlias());
                numbers.push_back(number);
            }
            return numbers;
        });
}

void add_catalog_type(duckdb::ClientContext& context, std::string_view name,
                      const LogicalType& type, const char* schema = DEFAULT_SCHEMA) {
    duckdb::CreateTypeInfo info(std::string(name), type);
    info.schema = schema;
    info.temporary = true;
    info.internal = true;
    info.on_conflict = duckdb::OnCreateConflict::IGNORE_ON_CONFLICT;
    duckdb::Catalog::GetSystemCatalog(context).CreateType(context, info);
}

}  // namespace

void add_catalog_types(duckdb::ClientContext& context) {
    auto& casts = duckdb::CastFunctionSet::Get(context);
    // DuckDB casts implicitly between differently named types only if a cost is registered.
    const auto allow = [&](const LogicalType& source, const LogicalType& target,
                           std::int64_t cost) {
        casts.RegisterCastFunction(source, target, duckdb::DefaultCasts::GetDefaultCastFunction,
                                   cost);
    };
    for (const std::string_view name : kObjectTypes) {
        const LogicalType type = aliased_type(LogicalType::INTEGER, name);
        add_catalog_type(context, name, type);
        casts.RegisterCastFunction(type, LogicalType::VARCHAR, bind_object_cast, kTextCost);
        casts.RegisterCastFunction(LogicalType::VARCHAR, type, bind_object_cast, kTextCost);
        allow(type, LogicalType::INTEGER, kNumberCost);
        allow(type, LogicalType::BIGINT, kNumberCost + 1);
        for (const LogicalType& number :
             duckdb::vector<LogicalType>{LogicalType::INTEGER, LogicalType::BIGINT, oid_type()})
            allow(number, type, kTextCost);
    }
    allow(oid_type(), LogicalType::BIGINT, kNumberCost);
    allow(oid_type(), LogicalType::INTEGER, kNumberCost + 1);
    for (const bool has_oids : {false, true}) {
        const LogicalType type = oid_list_type(has_oids);
        add_catalog_type(context, type.GetAlias(), type);
        casts.RegisterCastFunction(type, LogicalType::VARCHAR, BoundCastInfo(vector_to_text));
        casts.RegisterCastFunction(LogicalType::VARCHAR, type, BoundCastInfo(text_to_vector));
        allow(type, LogicalType::LIST(LogicalType::ANY), kNumberCost);
    }
    for (const char* const name : {"name", "aclitem", "pg_node_tree", "pg_lsn"})
        add_catalog_type(context, name, LogicalType::VARCHAR);
    for (const char* const name : {"xid", "xid8", "cid"})
        add_catalog_type(context, name, LogicalType::BIGINT);
    for (const char* const name : {"sql_identifier", "character_data", "yes_or_no"})
        add_catalog_type(context, name, LogicalType::VARCHAR, "information_schema");
    add_catalog_type(context, "cardinal_number", LogicalType::INTEGER, "information_schema");
}

LogicalType object_type(ObjectKind kind) {
    return aliased_type(LogicalType::INTEGER, kObjectTypes.at(std::to_underlying(kind)));
}

LogicalType column_type(pgcatalog::Oid type) {
    using enum pgcatalog::TypeOid;
    if (const pgcatalog::Oid element = pgcatalog::element_of(type))
        return LogicalType::LIST(column_type(element));
    switch (pgcatalog::base_of(type)) {
        case kBool:
            return LogicalType::BOOLEAN;
        case kInt2:
            return LogicalType::SMALLINT;
        case kInt4:
            return LogicalType::INTEGER;
        case kOid:
            return oid_type();
        case kInt8:
        case kXid:
            return LogicalType::BIGINT;
        case kFloat4:
            return LogicalType::FLOAT;
        case kFloat8:
        case kNumeric:
            return LogicalType::DOUBLE;
        case kTimestampTz:
            return LogicalType::TIMESTAMP_TZ;
        case kInterval:
            return LogicalType::INTERVAL;
        case kBytea:
            return LogicalType::BLOB;
        case kRegProc:
            return object_type(ObjectKind::kFunction);
        case kRegType:
            return object_type(ObjectKind::kType);
        case kInt2Vector:
        case kOidVector:
            return oid_list_type(type == kOidVector);
        default:
            return LogicalType::VARCHAR;
    }
}

void set_cell(Vector& vector, std::size_t row, const pgcatalog::Cell& cell, bool is_required) {
    using duckdb::FlatVector;
    FlatVector::SetNull(vector, row, cell.is_null() && !is_required);
    if (cell.is_null() && !is_required) return;
    const auto set = [&]<class T>(T /*kind*/) {
        FlatVector::GetData<T>(vector)[row] = static_cast<T>(cell.number());
    };
    switch (vector.GetType().InternalType()) {
        case duckdb::PhysicalType::BOOL:
            return set(bool());
        case duckdb::PhysicalType::INT16:
            return set(std::int16_t());
        case duckdb::PhysicalType::INT32:
            return set(std::int32_t());
        case duckdb::PhysicalType::INT64:
            return set(std::int64_t());
        case duckdb::PhysicalType::FLOAT:
            return set(float());
        case duckdb::PhysicalType::DOUBLE:
            return set(double());
        case duckdb::PhysicalType::VARCHAR:
            return set_text(vector, row, cell.text());
        case duckdb::PhysicalType::LIST:
            break;
        default:
            return FlatVector::SetNull(vector, row, true);
    }
    const idx_t first = duckdb::ListVector::GetListSize(vector);
    const idx_t length = cell.numbers().size() + cell.texts().size();
    duckdb::ListVector::Reserve(vector, first + length);
    Vector& items = duckdb::ListVector::GetEntry(vector);
    idx_t next = first;
    for (const std::int64_t number : cell.numbers()) set_cell(items, next++, number);
    for (const std::string& text : cell.texts()) set_cell(items, next++, text);
    duckdb::ListVector::SetListSize(vector, next);
    FlatVector::GetData<duckdb::list_entry_t>(vector)[row] = {first, length};
}

}  // namespace dlog::duck

/// PostgreSQL names for DuckDB types.
#pragma once

#include <array>
#include <string>
#include <string_view>

#include "duck/duckdb.h"

namespace dlog::duck {

struct NamedType {
    std::string_view name;  ///< as in `Builtin::signature`
    duckdb::LogicalTypeId id;
    std::string_view in_full;
};

inline constexpr NamedType kNamedTypes[] = {
    {"text", duckdb::LogicalTypeId::VARCHAR, "text"},
    {"bool", duckdb::LogicalTypeId::BOOLEAN, "boolean"},
    {"int2", duckdb::LogicalTypeId::SMALLINT, "smallint"},
    {"int4", duckdb::LogicalTypeId::INTEGER, "integer"},
    {"int", duckdb::LogicalTypeId::BIGINT, "bigint"},
    {"huge", duckdb::LogicalTypeId::HUGEINT, "numeric"},
    {"float4", duckdb::LogicalTypeId::FLOAT, "real"},
    {"float", duckdb::LogicalTypeId::DOUBLE, "double precision"},
    {"bytea", duckdb::LogicalTypeId::BLOB, "bytea"},
    {"bit", duckdb::LogicalTypeId::BIT, "bit"},
    {"date", duckdb::LogicalTypeId::DATE, "date"},
    {"time", duckdb::LogicalTypeId::TIME, "time without time zone"},
    {"timetz", duckdb::LogicalTypeId::TIME_TZ, "time with time zone"},
    {"timestamp", duckdb::LogicalTypeId::TIMESTAMP, "timestamp without time zone"},
    {"timestamptz", duckdb::LogicalTypeId::TIMESTAMP_TZ, "timestamp with time zone"},
    {"interval", duckdb::LogicalTypeId::INTERVAL, "interval"},
};

inline constexpr std::array<std::string_view, 2> kVectorTypes = {"int2vector", "oidvector"};

/// Returns the name that `pg_typeof` gives the type.
std::string postgres_name(const duckdb::LogicalType& type);

/// Returns whether this system catalog type is sent to clients as its cast to VARCHAR.
bool is_output_as_text(const duckdb::LogicalType& type);

/// Whether the type is an array. Other lists, such as `vector` and `int2vector`, are single values.
bool is_array_type(const duckdb::LogicalType& type);

/// `list` is a LIST or an ARRAY.
const duckdb::LogicalType& element_type_of(const duckdb::LogicalType& list);

}  // namespace dlog::duck

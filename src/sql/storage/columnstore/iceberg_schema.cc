#include "columnstore/iceberg_schema.h"

#include <optional>
#include <set>
#include <string>
#include <utility>

#include "base/ascii.h"

namespace dlog::duck {
namespace {

using duckdb::LogicalType;

/// Iceberg has no unsigned integers. It has TIME, but Spark rejects any table with such a column.
std::optional<std::string> iceberg_type_name(const LogicalType& type) {
    using enum duckdb::LogicalTypeId;
    switch (type.id()) {
        case BOOLEAN:
            return "boolean";
        case TINYINT:
        case SMALLINT:
        case INTEGER:
            return "int";
        case BIGINT:
            return "long";
        case FLOAT:
            return "float";
        case DOUBLE:
            return "double";
        case DECIMAL:
            return "decimal(" + std::to_string(duckdb::DecimalType::GetWidth(type)) + ", " +
                   std::to_string(duckdb::DecimalType::GetScale(type)) + ")";
        case VARCHAR:
            return "string";
        case BLOB:
            return "binary";
        case UUID:
            return "uuid";
        case DATE:
            return "date";
        case TIMESTAMP:
            return "timestamp";
        case TIMESTAMP_TZ:
            return "timestamptz";
        case LIST:
            return "list";
        case MAP:
            return "map";
        case STRUCT:
            return "struct";
        default:
            return std::nullopt;
    }
}

std::optional<iceberg::Field> iceberg_field(std::string name, const LogicalType& type,
                                            std::int32_t id) {
    auto named = iceberg_type_name(type);
    if (!named) return std::nullopt;
    iceberg::Field field{.id = id, .name = std::move(name), .type = *std::move(named)};
    for (const auto& [part, part_type] : children_of(type)) {
        auto child = iceberg_field(part, part_type, child_field_id(id, part));
        if (!child) return std::nullopt;
        field.children.push_back(*std::move(child));
    }
    return field;
}

}  // namespace

iceberg::Schema iceberg_schema(const std::vector<FileColumn>& columns, std::uint32_t columns_hash) {
    iceberg::Schema schema{.id = static_cast<std::int32_t>(columns_hash >> 1), .fields = {}};
    std::set<std::string> names;
    for (const FileColumn& column : columns) {
        auto field =
            iceberg_field(iceberg::column_name(column.name), column.stored_type, column.id);
        if (field && names.insert(lower_ascii(field->name)).second)
            schema.fields.push_back(*std::move(field));
    }
    return schema;
}

}  // namespace dlog::duck

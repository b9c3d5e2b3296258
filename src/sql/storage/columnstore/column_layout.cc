#include "columnstore/column_layout.h"

#include <algorithm>
#include <set>
#include <string>
#include <utility>

#include "base/ascii.h"
#include "base/bytes.h"
#include "base/trim.h"
#include "codec/crc32c.h"
#include "duck/types/enum_type.h"
#include "duck/types/json_fields.h"
#include "duck/types/jsonb_type.h"
#include "duck/types/vector_type.h"
#include "iceberg/schema.h"
#include "tables/table_indexes.h"
#include "translate/generation/generation.h"

namespace dlog::duck {
namespace {

using duckdb::LogicalType;
using duckdb::LogicalTypeId;
using duckdb::Value;

/// Change this when the mapping from records to rows changes. The declared columns of older files
/// are then ignored.
constexpr std::string_view kColumnFormat = "3";
/// Lower field ids belong to the system columns. Iceberg reserves the highest ids.
constexpr std::uint32_t kHashedMin = 1 << 10;
constexpr std::uint32_t kHashedCount = 1 << 30;

/// DuckDB's time to read a nested column doubles with each nesting level.
constexpr int kColumnDepthMax = 8;
/// DuckDB's writer allocates memory for every column, even an empty one.
constexpr std::int64_t kWidthMax = 1000;

std::int32_t hashed_id(const std::string& text) {
    return static_cast<std::int32_t>(kHashedMin + codec::crc32c(as_bytes(text)) % kHashedCount);
}

std::string describe_field(const contract::Topic& topic, const contract::Field& field) {
    return std::string(kColumnFormat) + '\t' + field.member() + '\t' + field.type +
           generation_version(topic, field);
}

/// A new schema version can change how older records are read, through defaults and aliases.
std::string describe_decoding(const contract::Topic& topic) {
    return topic.subjects.digest.empty() ? "" : '\t' + topic.subjects.digest;
}

/// Returns false if the field id of the column or of one of its children is already taken.
bool take_ids(const LogicalType& type, std::int32_t id, std::set<std::int32_t>& taken) {
    return taken.insert(id).second &&
           std::ranges::all_of(children_of(type), [&](const auto& child) {
               return take_ids(child.second, child_field_id(id, child.first), taken);
           });
}

/// DuckDB's FIELD_IDS option reserves names with this prefix.
bool is_reserved(const std::string& name) {
    return lower_ascii(name).starts_with("__duckdb");
}

bool is_deeper(const LogicalType& type, int depth) {
    return depth < 0 || std::ranges::any_of(
                            children_of(type),
                            [&](const auto& child) { return is_deeper(child.second, depth - 1); });
}

Value ids_of(const LogicalType& type, std::int32_t id) {
    if (!type.IsNested()) return Value::INTEGER(id);
    duckdb::child_list_t<Value> ids{{"__duckdb_field_id", Value::INTEGER(id)}};
    for (const auto& [name, child] : children_of(type))
        ids.emplace_back(name, ids_of(child, child_field_id(id, name)));
    return Value::STRUCT(std::move(ids));
}

/// Returns a type that Iceberg, Spark and Parquet all support, and to which the cast is lossless.
/// `depth` is the number of nesting levels that are left.
LogicalType export_type(const LogicalType& type, int depth) {
    using enum LogicalTypeId;
    if (type.IsNested() && depth == 0) return LogicalType::JSON();
    if (is_vector(type)) return with_plain_vectors(type);
    const auto child = [&](const LogicalType& part) { return export_type(part, depth - 1); };
    switch (type.id()) {
        case UTINYINT:
        case USMALLINT:
            return LogicalType::INTEGER;
        case UINTEGER:
            return LogicalType::BIGINT;
        case UBIGINT:
            return LogicalType::DECIMAL(20, 0);
        case TIMESTAMP_SEC:
        case TIMESTAMP_MS:
            return LogicalType::TIMESTAMP;
        // Iceberg has TIME, but Spark rejects any table with such a column.
        case TIME:
        case ENUM:
        case VARCHAR:
            return LogicalType::VARCHAR;
        case LIST:
            return LogicalType::LIST(child(duckdb::ListType::GetChildType(type)));
        case ARRAY:
            return LogicalType::LIST(child(duckdb::ArrayType::GetChildType(type)));
        case MAP:
            return LogicalType::MAP(child(duckdb::MapType::KeyType(type)),
                                    child(duckdb::MapType::ValueType(type)));
        case STRUCT: {
            auto members = children_of(type);
            for (auto& [name, member] : members) {
                if (name.empty() || is_reserved(name)) return LogicalType::JSON();
                member = child(member);
            }
            return LogicalType::STRUCT(std::move(members));
        }
        // Their text would not tell the number 1 from the string '1'.
        case UNION:
        case VARIANT:
            return LogicalType::JSON();
        default:
            return fits_file(type) ? type : LogicalType::VARCHAR;
    }
}

}  // namespace

std::int32_t field_id(const contract::Topic& topic, Source source) {
    const std::string decoding = describe_decoding(topic);
    if (source >= Source::kField)
        return hashed_id(describe_field(topic, topic.fields.at(field_index(source))) + decoding);
    const bool is_decoded = source == Source::kKey || source == Source::kValue ||
                            source == Source::kError || source == Source::kRest;
    if (is_decoded && !decoding.empty())
        return hashed_id(std::to_string(static_cast<int>(source) + 1) + decoding);
    return source == Source::kRow ? 0 : static_cast<std::int32_t>(source) + 1;
}

std::int32_t child_field_id(std::int32_t parent, std::string_view name) {
    return hashed_id(std::to_string(parent) + '.' + std::string(name));
}

duckdb::child_list_t<LogicalType> children_of(const LogicalType& type) {
    switch (type.id()) {
        case LogicalTypeId::LIST:
            return {{"element", duckdb::ListType::GetChildType(type)}};
        case LogicalTypeId::MAP:
            return {{"key", duckdb::MapType::KeyType(type)},
                    {"value", duckdb::MapType::ValueType(type)}};
        case LogicalTypeId::STRUCT:
            return duckdb::StructType::GetChildTypes(type);
        default:
            return {};
    }
}

std::uint32_t hash_of_columns(const contract::Topic& topic) {
    std::string all = std::string(kColumnFormat) + describe_decoding(topic);
    // The hash is also Iceberg's schema id, so it covers the names.
    for (const contract::Field& field : topic.fields)
        all += '\n' + describe_field(topic, field) +
               (field.member_clause.empty() ? "" : '\t' + field.name);
    return codec::crc32c(as_bytes(all));
}

std::int64_t width_of(const contract::Topic& topic) {
    std::int64_t width = 0;
    for (const contract::Field& field : topic.fields) {
        const bool is_scalar = lower_ascii(field.type).starts_with("decimal") ||
                               field.type.starts_with(schema::kEnumType);
        width += 1 + (is_scalar ? 0 : std::ranges::count(field.type, ','));
    }
    return width;
}

bool is_too_wide(const contract::Topic& topic) {
    return width_of(topic) > kWidthMax;
}

bool may_have_files(const contract::Topic& topic) {
    if (topic.is_keyed() || !topic.secrecy.empty() || is_too_wide(topic)) return false;
    return topic.columns == contract::ColumnPolicy::kAlways ||
           (topic.columns == contract::ColumnPolicy::kAuto && !topic.fields.empty());
}

std::int64_t count_leaves(const LogicalType& type) {
    std::int64_t count = 0;
    for (const auto& [name, child] : children_of(type)) count += count_leaves(child);
    return std::max<std::int64_t>(count, 1);
}

bool fits_file(const LogicalType& type) {
    switch (type.id()) {
        case LogicalTypeId::BOOLEAN:
        case LogicalTypeId::TINYINT:
        case LogicalTypeId::SMALLINT:
        case LogicalTypeId::INTEGER:
        case LogicalTypeId::BIGINT:
        case LogicalTypeId::UTINYINT:
        case LogicalTypeId::USMALLINT:
        case LogicalTypeId::UINTEGER:
        case LogicalTypeId::UBIGINT:
        case LogicalTypeId::FLOAT:
        case LogicalTypeId::DOUBLE:
        case LogicalTypeId::DECIMAL:
        case LogicalTypeId::VARCHAR:
        case LogicalTypeId::BLOB:
        case LogicalTypeId::UUID:
        case LogicalTypeId::DATE:
        case LogicalTypeId::TIME:
        case LogicalTypeId::TIMESTAMP:
        case LogicalTypeId::TIMESTAMP_TZ:
            return true;
        case LogicalTypeId::LIST:
        case LogicalTypeId::MAP:
        case LogicalTypeId::STRUCT:
            return !is_deeper(type, kColumnDepthMax) &&
                   std::ranges::all_of(children_of(type), [](const auto& child) {
                       return !is_reserved(child.first) && fits_file(child.second);
                   });
        default:
            return is_stored_enum(type);  // Files hold its labels.
    }
}

std::vector<FileColumn> file_columns(duckdb::ClientContext& context, const contract::Topic& topic) {
    std::vector<FileColumn> columns;
    std::set<std::string> names;
    std::set<std::int32_t> ids;
    const auto add = [&](const std::string& name, const LogicalType& type, Source source) {
        const std::int32_t id = field_id(topic, source);
        const std::string& stored =
            source < Source::kField ? name : topic.fields[field_index(source)].member();
        const LogicalType plain = with_plain_vectors(with_plain_json(type));
        if (fits_file(type) && !is_reserved(stored) && names.insert(lower_ascii(stored)).second &&
            take_ids(type, id, ids))
            columns.push_back({.name = name,
                               .type = plain,
                               .id = id,
                               .source = source,
                               .stored_name = stored,
                               .stored_type = with_plain_enums(plain)});
    };
    add("_partition", LogicalType::INTEGER, Source::kPartition);
    add("_offset", LogicalType::BIGINT, Source::kOffset);
    add("_timestamp", LogicalType::TIMESTAMP_TZ, Source::kTimestamp);
    add("_key", LogicalType::VARCHAR, Source::kKey);
    add("_headers", LogicalType::MAP(LogicalType::VARCHAR, LogicalType::VARCHAR), Source::kHeaders);
    if (topic.fields.empty()) {
        add("_value", LogicalType::VARCHAR, Source::kValue);
        return columns;
    }
    add("_error", LogicalType::VARCHAR, Source::kError);
    add("_rest", LogicalType::VARCHAR, Source::kRest);
    for (std::size_t i = 0; i < topic.fields.size(); ++i)
        add(topic.fields[i].name, type_of(context, topic.fields[i]), source_of_field(i));
    return columns;
}

std::vector<FileColumn> export_columns(duckdb::ClientContext& context,
                                       const contract::Topic& topic) {
    std::vector<FileColumn> columns = file_columns(context, topic);
    std::erase_if(columns, [](const auto& column) { return column.source >= Source::kField; });
    for (std::size_t i = 0; i < topic.fields.size(); ++i) {
        const contract::Field& field = topic.fields[i];
        // As in SQL, only the first field of a name is a column. The others remain in `_rest`.
        if (field.name.empty() || topic.find_field(field.name) != &field) continue;
        columns.push_back({.name = field.name,
                           .type = type_of(context, field),
                           .id = field_id(topic, source_of_field(i)),
                           .source = source_of_field(i)});
    }
    std::set<std::string> names;
    std::set<std::int32_t> ids;
    for (FileColumn& column : columns) {
        // A declared column keeps its name if Iceberg allows it, even that of a system column.
        const contract::Field* const own =
            column.source < Source::kField ? nullptr : &topic.fields[field_index(column.source)];
        const auto is_taken = [&](const std::string& name) {
            const contract::Field* const owner = topic.find_field(name);
            return iceberg::column_name(name) != name || is_reserved(name) ||
                   (owner != nullptr && owner != own) || !names.insert(lower_ascii(name)).second;
        };
        while (is_taken(column.name)) column.name.insert(0, "_log");
        column.stored_name = column.name;
        column.stored_type = export_type(column.type, kColumnDepthMax);
        // Field ids are hashes, which can collide. A JSON column needs no ids for its children.
        while (ids.contains(column.id)) ++column.id;
        if (!take_ids(column.stored_type, column.id, ids)) column.stored_type = LogicalType::JSON();
    }
    return columns;
}

std::vector<Source> sorted_columns(const contract::Topic& topic) {
    std::set<Source> sources;
    const auto add = [&](std::string_view name) {
        const contract::Field* const field = topic.find_field(name);
        if (field != nullptr && sources.size() < kSortedMax)
            sources.insert(source_of_field(static_cast<std::size_t>(field - topic.fields.data())));
    };
    for (const schema::Index& index : declared_indexes(topic))
        if (!index.is_search() && !index.columns.empty()) add(index.columns.front().name);
    return {sources.begin(), sources.end()};
}

std::vector<Source> clustering_columns(const contract::Topic& topic) {
    std::vector<Source> sources;
    const auto add = [&](Source source) {
        if (sources.size() < kSortedMax && std::ranges::count(sources, source) == 0)
            sources.push_back(source);
    };
    for (const std::string& name : topic.clustering) {
        if (const contract::Field* const field = topic.find_field(name))
            add(source_of_field(static_cast<std::size_t>(field - topic.fields.data())));
        else if (name == "_key" || name == "_timestamp")
            add(name == "_key" ? Source::kKey : Source::kTimestamp);
    }
    return sources;
}

std::uint32_t hash_of_clustering(const contract::Topic& topic) {
    std::string ids;
    for (const Source source : clustering_columns(topic))
        ids += std::to_string(field_id(topic, source)) + ',';
    return ids.empty() ? 0 : std::max(codec::crc32c(as_bytes(ids)), 1U);
}

Value field_ids_option(const std::vector<FileColumn>& columns) {
    duckdb::child_list_t<Value> ids;
    for (const FileColumn& column : columns)
        ids.emplace_back(column.stored_name, ids_of(column.stored_type, column.id));
    return Value::STRUCT(std::move(ids));
}

}  // namespace dlog::duck

/// The columns of an Iceberg table.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace dlog::iceberg {

/// A column or nested field. Readers match it to Parquet columns by id. Every field except a map
/// key is nullable.
struct Field {
    std::int32_t id = 0;
    std::string name;
    /// An Iceberg primitive type name, or "list", "map" or "struct".
    std::string type;
    /// The element of a list, the key and the value of a map, or the members of a struct.
    std::vector<Field> children = {};
};

struct Schema {
    std::int32_t id = 0;
    std::vector<Field> fields;

    [[nodiscard]] std::string json() const;
    [[nodiscard]] std::int32_t highest_field_id() const;
};

/// Prefixes `_log` to names that Iceberg reserves for metadata columns, such as `_partition`,
/// because Spark rejects tables that use them. Returns other names unchanged.
[[nodiscard]] std::string column_name(const std::string& name);

}  // namespace dlog::iceberg

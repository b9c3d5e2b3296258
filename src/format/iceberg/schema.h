/// The columns of an Iceberg table.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace dlog::iceberg {

/// A column, or a part of a nested one. Readers find it in files by its id. It may be NULL, unless
/// it is the key of a map.
struct Field {
    std::int32_t id = 0;
    std::string name;
    /// A primitive type as Iceberg writes it, or "list", "map" or "struct".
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

/// Iceberg has metadata columns, such as `_partition`, and Spark refuses a table that uses one of
/// their names. This puts `_log` before such a name, and returns any other as it is.
[[nodiscard]] std::string column_name(const std::string& name);

}  // namespace dlog::iceberg

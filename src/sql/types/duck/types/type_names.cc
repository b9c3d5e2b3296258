#include "duck/types/type_names.h"

#include <algorithm>

#include "base/ascii.h"
#include "duck/types/enum_type.h"
#include "duck/types/vector_type.h"
#include "pgcatalog/object_names.h"

namespace dlog::duck {

using duckdb::LogicalType;
using duckdb::LogicalTypeId;

std::string postgres_name(const LogicalType& type) {
    if (const auto stored = enum_in(type)) return stored->name;
    if (type.HasAlias()) return lower_ascii(type.GetAlias());
    if (type.id() == LogicalTypeId::LIST) {
        const std::string name = postgres_name(element_type_of(type));
        return name.ends_with("[]") ? name : name + "[]";
    }
    if (type.id() == LogicalTypeId::DECIMAL) return "numeric";
    if (type.id() == LogicalTypeId::STRUCT) return "record";
    const auto* const found = std::ranges::find(kNamedTypes, type.id(), &NamedType::id);
    return found == std::end(kNamedTypes) ? lower_ascii(type.ToString())
                                          : std::string(found->in_full);
}

bool is_output_as_text(const LogicalType& type) {
    if (!type.HasAlias()) return false;
    const std::string name = type.GetAlias();
    return std::ranges::count(pgcatalog::kObjectTypes, name) +
               std::ranges::count(kVectorTypes, name) >
           0;
}

bool is_array_type(const LogicalType& type) {
    return type.id() == LogicalTypeId::LIST && !type.HasAlias() && !is_vector(type);
}

const LogicalType& element_type_of(const LogicalType& list) {
    return list.id() == LogicalTypeId::ARRAY ? duckdb::ArrayType::GetChildType(list)
                                             : duckdb::ListType::GetChildType(list);
}

}  // namespace dlog::duck

#include "iceberg/schema.h"

#include <algorithm>
#include <string_view>

#include "base/ascii.h"
#include "base/assert.h"
#include "base/json.h"

namespace dlog::iceberg {
namespace {

using std::to_string;

/// Iceberg's spec, "Reserved Field IDs".
constexpr std::string_view kReservedNames[] = {"_file",
                                               "_pos",
                                               "_deleted",
                                               "_spec_id",
                                               "_partition",
                                               "_row_id",
                                               "_last_updated_sequence_number"};

std::string field_json(const Field& field);

/// Iceberg's spec, appendix C.
std::string type_json(const Field& field) {
    const std::vector<Field>& parts = field.children;
    const std::string type = json_string(field.type);
    if (field.type == "list") {
        DLOG_ASSERT(parts.size() == 1, field.name);
        return json_object({{"type", type},
                            {"element-id", to_string(parts[0].id)},
                            {"element", type_json(parts[0])},
                            {"element-required", "false"}});
    }
    if (field.type == "map") {
        DLOG_ASSERT(parts.size() == 2, field.name);
        return json_object({{"type", type},
                            {"key-id", to_string(parts[0].id)},
                            {"key", type_json(parts[0])},
                            {"value-id", to_string(parts[1].id)},
                            {"value", type_json(parts[1])},
                            {"value-required", "false"}});
    }
    if (field.type == "struct")
        return json_object({{"type", type}, {"fields", json_array(parts, field_json)}});
    return json_string(field.type);
}

std::string field_json(const Field& field) {
    return json_object({{"id", to_string(field.id)},
                        {"name", json_string(field.name)},
                        {"required", "false"},
                        {"type", type_json(field)}});
}

std::int32_t highest_id(const std::vector<Field>& fields) {
    std::int32_t highest = 0;
    for (const Field& field : fields)
        highest = std::max({highest, field.id, highest_id(field.children)});
    return highest;
}

}  // namespace

std::string Schema::json() const {
    return json_object({{"type", R"("struct")"},
                        {"schema-id", to_string(id)},
                        {"fields", json_array(fields, field_json)}});
}

std::int32_t Schema::highest_field_id() const {
    return highest_id(fields);
}

std::string column_name(const std::string& name) {
    const bool is_reserved = std::ranges::any_of(
        kReservedNames, [&](std::string_view taken) { return equal_ignoring_case(name, taken); });
    return is_reserved ? "_log" + name : name;
}

}  // namespace dlog::iceberg

#include "serde/sql_types.h"

#include <algorithm>
#include <optional>
#include <set>

#include "base/ascii.h"
#include "base/joined.h"
#include "base/json_tree.h"
#include "base/quotes.h"

namespace dlog::serde {
namespace {

// A named type can be used many times, so its SQL text could be exponential in the schema's size.
constexpr std::size_t kTypeBytesMax = 64 << 10;
constexpr std::size_t kColumnsBytesMax = 1 << 20;
constexpr int kTypeHeightMax = 24;

/// Returns the type that a nullable union or a wrapper stands for.
std::optional<TypeId> wrapped_type(const Table& table, const Type& type) {
    if (type.form.logical == Logical::kWrapper) return type.fields[0].type;
    if (const Field* branch = sole_branch(table, type)) return branch->type;
    return std::nullopt;
}

/// Returns an empty string if the type is not a scalar in SQL.
std::string scalar_type(const Type& type) {
    switch (type.form.logical) {
        case Logical::kDecimal:
            if (type.precision == 0) return "DECIMAL(38,18)";
            if (type.precision > 38) return "VARCHAR";
            return "DECIMAL(" + std::to_string(type.precision) + ',' +
                   std::to_string(type.form.scale) + ')';
        case Logical::kUuid:
            return "UUID";
        case Logical::kDate:
            return "DATE";
        case Logical::kTime:
            return "TIME";
        case Logical::kTimestamp:
            return "TIMESTAMPTZ";
        case Logical::kLocalTimestamp:
            return "TIMESTAMP";
        default:
            break;
    }
    constexpr const char* kNames[] = {"",     "BOOLEAN", "INTEGER", "BIGINT",  "BIGINT", "UBIGINT",
                                      "REAL", "DOUBLE",  "BLOB",    "VARCHAR", "BLOB",   "VARCHAR"};
    static_assert(std::size(kNames) == static_cast<std::size_t>(Kind::kEnum) + 1);
    return type.form.kind <= Kind::kEnum ? kNames[static_cast<std::size_t>(type.form.kind)] : "";
}

/// A STRUCT needs at least one member, and its names are case-insensitive.
bool fits_struct(const Type& type) {
    std::set<std::string> names;
    for (const Field& field : type.fields) names.insert(lower_ascii(field.name));
    return type.is(Kind::kRecord) && type.form.logical == Logical::kNone && !names.empty() &&
           names.size() == type.fields.size();
}

}  // namespace

SqlTypes::SqlTypes(const Table& table) : table_(table), shapes_(table.types.size()) {
    for (const TypeId root : table.roots) measure(root, 0);
    for (TypeId id = 0; id < shapes_.size(); ++id) measure(id, 0);
}

void SqlTypes::measure(TypeId id, int depth) {
    Shape& shape = shapes_[id];
    // A depth-first search finds an open type in every cycle.
    if (shape.state == Shape::State::kOpen) shape.is_json = true;
    if (shape.state != Shape::State::kNew) return;
    shape = {.state = Shape::State::kOpen, .bytes = 16};
    const auto add = [&](TypeId child, std::size_t name_bytes) {
        measure(child, depth + 1);
        const Shape& part = shapes_[child];
        shape.bytes += name_bytes + (part.is_json ? 8 : part.bytes);
        if (!part.is_json) shape.height = std::max(shape.height, part.height + 1);
    };
    const Type& type = table_[id];
    const bool may_descend = depth <= kValueDepthMax;
    if (const auto wrapped = wrapped_type(table_, type); wrapped && may_descend) {
        add(*wrapped, 0);
        shape.is_json |= is_json(*wrapped);
    } else if ((type.is(Kind::kArray) || type.is(Kind::kMap)) && may_descend) {
        add(type.item, 0);
    } else if (may_descend && fits_struct(type)) {
        for (const Field& field : type.fields) add(field.type, field.name.size());
    } else {
        shape.is_json = scalar_type(type).empty();
    }
    shape.is_json |= shape.bytes > kTypeBytesMax || shape.height > kTypeHeightMax;
    shape.is_json |=
        type.name == "google.protobuf.Struct" || type.name == "google.protobuf.ListValue";
    shape.state = Shape::State::kMeasured;
}

std::string SqlTypes::text_of(TypeId id) const {
    const Type& type = table_[id];
    if (is_json(id)) return "JSON";
    if (std::string scalar = scalar_type(type); !scalar.empty()) return scalar;
    if (const auto wrapped = wrapped_type(table_, type)) return text_of(*wrapped);
    if (type.is(Kind::kArray)) return text_of(type.item) + "[]";
    if (type.is(Kind::kMap)) {
        const bool is_avro = table_.type == SchemaType::kAvro;
        return "MAP(" + (is_avro ? "VARCHAR" : scalar_type(table_[type.fields[0].type])) + ", " +
               text_of(type.item) + ')';
    }
    const auto member = [&](const Field& field) {
        return in_quotes(field.name, '"') + ' ' + text_of(field.type);
    };
    return "STRUCT(" + joined(type.fields, ", ", member) + ')';
}

schema::Column SqlTypes::column_of(const Field& field, bool is_json) const {
    schema::Column column{.name = field.name, .type = is_json ? "JSON" : text_of(field.type)};
    const Type& type = table_[field.type];
    // SQL rounds to a declared precision. Without one, the encoder would reject `now()`.
    const Form& form = table_[wrapped_type(table_, type).value_or(field.type)].form;
    if (column.type.starts_with("TIME") && form.logical >= Logical::kTime && form.scale == 3) {
        column.type = form.logical == Logical::kTimestamp ? "TIMESTAMP(3) WITH TIME ZONE"
                                                          : column.type + "(3)";
    }
    const auto is_null = [&](const Field& branch) { return table_[branch.type].is(Kind::kNull); };
    const bool is_nullable = table_.type == SchemaType::kProtobuf
                                 ? field.presence == Presence::kExplicit
                                 : is_null(field) || (type.is(Kind::kUnion) &&
                                                      std::ranges::any_of(type.fields, is_null));
    const JsonValue value = parse_json(field.default_json).value_or(JsonValue{});
    const bool is_string = value.is(JsonValue::Kind::kString);
    if (!is_json && (value.is(JsonValue::Kind::kBoolean) || value.is(JsonValue::Kind::kNumber) ||
                     (is_string && !value.text.contains('\0'))))
        column.default_value = is_string ? in_quotes(value.text, '\'') : value.text;
    // The cast from JSON would not resolve the escapes of nested bytes.
    const bool is_nested = value.is(JsonValue::Kind::kArray) || value.is(JsonValue::Kind::kObject);
    if (is_nested && !field.default_json.contains('\\'))
        column.default_value = in_quotes(field.default_json, '\'') + "::JSON";
    column.is_required = !is_nullable;
    return column;
}

std::vector<schema::Column> SqlTypes::columns_of(TypeId root) const {
    if (const Field* branch = sole_branch(table_, table_[root])) root = branch->type;
    const Type& type = table_[root];
    // A wide union is an object with one member, so each branch can be a column.
    const bool is_union = type.is(Kind::kUnion);
    if (!is_union && (!type.is(Kind::kRecord) || type.form.logical != Logical::kNone)) return {};
    std::vector<schema::Column> columns;
    std::set<std::string> names;
    std::size_t bytes = 0;
    for (const Field& field : type.fields) {
        if (is_union && table_[field.type].is(Kind::kNull)) continue;
        const bool is_too_large = bytes > kColumnsBytesMax && shapes_[field.type].bytes > 64;
        schema::Column column = column_of(field, is_too_large || is_json(field.type));
        column.is_required &= !is_union;
        while (!names.insert(lower_ascii(column.name)).second) {
            column.name += '_' + std::to_string(columns.size() + 1);
            column.member_clause = field.name;
        }
        bytes += column.type.size();
        columns.push_back(std::move(column));
    }
    return columns;
}

}  // namespace dlog::serde

#include "schema/value_type.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "base/ascii.h"
#include "base/parse_number.h"
#include "base/trim.h"
#include "schema/generated.h"
#include "schema/user_types.h"

namespace dlog::schema {

namespace {

using ValueKind = ValueType::Kind;

constexpr int kTypeDepthMax = 16;

/// A type that `parse_type` does not know, or that can have a modifier. The name has none.
struct TypeName {
    std::string_view name;
    ValueKind kind;
    std::string_view scalar = {};  ///< the argument for `parse_type`
};

constexpr TypeName kTypeNames[] = {
    {"varchar", ValueKind::kScalar, "text"},
    {"character varying", ValueKind::kScalar, "text"},
    {"char", ValueKind::kScalar, "text"},
    {"character", ValueKind::kScalar, "text"},
    {"bpchar", ValueKind::kScalar, "text"},
    {"name", ValueKind::kScalar, "text"},
    {"inet", ValueKind::kScalar, "text"},
    {"cidr", ValueKind::kScalar, "text"},
    {"macaddr", ValueKind::kScalar, "text"},
    {"xml", ValueKind::kScalar, "text"},
    {"oid", ValueKind::kScalar, "bigint"},
    {"timestamp", ValueKind::kScalar, "timestamp"},
    {"timestamp_s", ValueKind::kScalar, "timestamp"},
    {"timestamp_ms", ValueKind::kScalar, "timestamp"},
    {"timestamp without time zone", ValueKind::kScalar, "timestamp"},
    {"timestamptz", ValueKind::kScalar, "timestamptz"},
    {"timestamp with time zone", ValueKind::kScalar, "timestamptz"},
    {"json", ValueKind::kJson, "json"},
    {"jsonb", ValueKind::kJsonb, "json"},
    {"hugeint", ValueKind::kHugeInteger},
    {"time", ValueKind::kTime},
    {"time without time zone", ValueKind::kTime},
    {"timetz", ValueKind::kTimeWithZone},
    {"time with time zone", ValueKind::kTimeWithZone},
    {"interval", ValueKind::kInterval},
    {"blob", ValueKind::kBlob},
    {"bytea", ValueKind::kBlob},
    {"binary", ValueKind::kBlob},
    {"varbinary", ValueKind::kBlob},
    {"bit", ValueKind::kBits},
    {"varbit", ValueKind::kBits},
    {"bit varying", ValueKind::kBits},
    {"vector", ValueKind::kVector},
};

/// Returns the text between the parentheses of `STRUCT(...)` or `MAP(...)`.
std::optional<std::string_view> type_arguments(std::string_view type, std::string_view name) {
    if (!equal_ignoring_case(type.substr(0, name.size()), name)) return std::nullopt;
    type = trim(type.substr(name.size()));
    if (!type.starts_with('(') || !type.ends_with(')')) return std::nullopt;
    return type.substr(1, type.size() - 2);
}

void read_plain_type(std::string_view declared, ValueType& type) {
    std::string name = lower_ascii(declared);
    std::optional<std::size_t> modifier;
    if (const std::size_t open = name.find('('), close = name.find(')');
        open < close && close != name.npos) {
        modifier = parse_as<std::size_t>(trim(declared.substr(open + 1, close - open - 1)));
        if (modifier) name = std::string(trim(name.substr(0, open))) + name.substr(close + 1);
    }
    const auto* const known = std::ranges::find(kTypeNames, name, &TypeName::name);
    const bool is_known = known != std::end(kTypeNames);
    auto scalar = parse_type(is_known ? known->scalar : declared);
    type.kind = is_known ? known->kind : scalar ? ValueKind::kScalar : ValueKind::kOpaque;
    if (scalar) type.scalar = *std::move(scalar);
    type.is_padded = name == "char" || name == "character" || name == "bpchar";
    const bool is_text = type.kind == ValueKind::kScalar && type.scalar.kind == TypeKind::kText;
    if (is_text || type.kind == ValueKind::kBits || type.kind == ValueKind::kVector)
        type.length_max = modifier;
    if (name == "bit" || name == "vector") type.length_min = modifier.value_or(1);
}

ValueType type_of_column(const Column& column, int depth);

ValueType type_named(std::string_view declared, int depth) {
    declared = trim(declared);
    ValueType type{.declared = std::string(declared)};
    if (depth > kTypeDepthMax) return type;
    if (const std::size_t open = declared.rfind('[');
        declared.ends_with(']') && open != declared.npos) {
        type.kind = ValueKind::kList;
        type.length_max =
            parse_as<std::size_t>(declared.substr(open + 1, declared.size() - open - 2));
        type.length_min = type.length_max.value_or(0);
        type.parts = {type_named(declared.substr(0, open), depth + 1)};
        type.declared = type.parts[0].declared + std::string(declared.substr(open));
        type.key_type = key_type_of(declared);
    } else if (auto labeled = enum_of(declared)) {
        type.kind = ValueKind::kEnum;
        type.declared = std::move(labeled->name);
        type.labels = std::move(labeled->labels);
        std::ranges::sort(type.labels);
    } else if (const auto members = type_arguments(declared, "struct")) {
        const auto columns = parse_columns(*members);
        if (!columns) return type;
        type.kind = ValueKind::kStruct;
        for (const Column& column : *columns)
            type.parts.push_back(type_of_column(column, depth + 1));
        std::ranges::sort(type.parts, {}, &ValueType::member);
    } else if (const auto pair = type_arguments(declared, "map")) {
        // A key type with a comma of its own is cut short, and so becomes opaque.
        const std::size_t comma = pair->find(',');
        if (comma == pair->npos) return type;
        type.kind = ValueKind::kMap;
        type.parts = {type_named(pair->substr(comma + 1), depth + 1),
                      type_named(pair->substr(0, comma), depth + 1)};
    } else {
        read_plain_type(declared, type);
        type.key_type = key_type_of(declared);
    }
    return type;
}

ValueType type_of_column(const Column& column, int depth) {
    const std::optional<UserType> domain = parse_domain(column.domain);
    ValueType type = type_named(column.type, depth);
    type.member = column.member();
    type.name = column.name;
    type.is_required = column.is_required;
    if (column.is_generated()) type.kind = ValueKind::kOpaque;
    if (!domain) return type;
    const bool is_array = type.kind == ValueKind::kList;
    type.is_required |= domain->is_required && !is_array;
    if (!domain->checks.empty() || (domain->is_required && is_array)) {
        type.kind = ValueKind::kOpaque;
        type.declared = domain->name;
    }
    return type;
}

}  // namespace

std::vector<ValueType> value_types_of(const std::vector<Column>& columns) {
    std::vector<ValueType> types;
    std::size_t key_size = 0;
    for (const Column& column : columns) {
        types.push_back(type_of_column(column, 0));
        if (column.is_key) types.back().key_index = key_size++;
    }
    return types;
}

}  // namespace dlog::schema

#include "pgcatalog/object_names.h"

#include <algorithm>
#include <utility>

#include "base/ascii.h"
#include "base/joined.h"
#include "base/parse_number.h"
#include "base/sqlstate.h"
#include "pgcatalog/facts.h"
#include "pgcatalog/stored_functions.h"
#include "pgcatalog/types.h"
#include "pgcatalog/user_types.h"
#include "schema/names.h"

namespace dlog::pgcatalog {
namespace {

constexpr std::string_view kWhitespace = " \t\r\n";

/// Consumes one part of a dotted name. As in PostgreSQL, unquoted parts may contain punctuation.
std::optional<std::string> take_part(std::string_view& text) {
    text.remove_prefix(std::min(text.find_first_not_of(kWhitespace), text.size()));
    std::string part;
    std::size_t end = std::min(text.find_first_of(". \t\r\n"), text.size());
    if (text.starts_with('"')) {
        for (end = 1; !text.substr(end).starts_with('"') || text.substr(end).starts_with("\"\"");) {
            if (end == text.size()) return std::nullopt;
            part += text[end];
            end += text[end] == '"' ? 2 : 1;
        }
        ++end;
    } else {
        part = lower_ascii(text.substr(0, end));
    }
    text.remove_prefix(std::min(text.find_first_not_of(kWhitespace, end), text.size()));
    return part.empty() ? std::nullopt : std::optional(part);
}

/// A name and its schema, which is empty if it has none.
struct Name {
    std::string schema = {};
    std::string name = {};
};

std::optional<Name> read_name(std::string_view text, std::string_view database = kDatabase) {
    Texts parts;
    while (auto part = take_part(text)) {
        parts.push_back(*std::move(part));
        if (text.empty()) {
            if (parts.size() == 3 && parts[0] != database) return std::nullopt;
            return Name{parts.size() > 1 ? parts[parts.size() - 2] : "", parts.back()};
        }
        if (!text.starts_with('.') || parts.size() == 3) break;
        text.remove_prefix(1);
    }
    return std::nullopt;
}

const Relation* find_exactly(const Viewer& viewer, std::string_view name) {
    for (const Oid schema : {kTemporarySchema, kCatalogSchema})
        if (const Relation* const found = viewer.catalog.find(schema, name)) return found;
    for (const Oid schema : viewer.path)
        if (const Relation* const found = viewer.catalog.find(schema, name)) return found;
    return nullptr;
}

const Object* stored_in(const Catalog& catalog, const Numbers& schemas, std::string_view name,
                        bool is_function) {
    for (const Oid schema : schemas)
        for (const Object& object : catalog.objects())
            if (object.schema == schema && object.name == name &&
                (object.topic->object_kind() == "function") == is_function)
                return &object;
    return nullptr;
}

const Relation* find_relation(const Viewer& viewer, std::string_view text) {
    const auto name = read_name(text, viewer.catalog.database_name());
    if (!name) return nullptr;
    const Oid schema = viewer.catalog.find_schema(name->schema);
    const Relation* const found = name->schema.empty() ? find_exactly(viewer, name->name)
                                                       : viewer.catalog.find(schema, name->name);
    if (found != nullptr) return found;
    // As in statements, a topic name with a dot also names its table.
    if (name->name.contains('.') && (name->schema.empty() || schema == kPublicSchema))
        if (const Relation* const table = viewer.catalog.of_topic(name->name)) return table;
    if (text.ends_with('"')) return nullptr;
    // As in statements, a lowercase name also matches a topic with uppercase letters.
    for (const Relation* relation : viewer.catalog.relations())
        if (equal_ignoring_case(relation->name, name->name) &&
            (name->schema.empty() ? is_visible(viewer, *relation) : relation->schema == schema))
            return relation;
    return nullptr;
}

Oid find_type(const Viewer& viewer, std::string_view text) {
    if (const auto type = parse_type(text)) return type->oid;
    if (const Oid stored = find_user_type(viewer, text)) return stored;
    const bool is_array = text.ends_with("[]");
    const Relation* const table =
        find_relation(viewer, text.substr(0, text.size() - (is_array ? 2 : 0)));
    return table == nullptr ? 0 : is_array ? table->array_type : table->row_type;
}

/// The static catalog table and name column for one kind of object.
struct Listing {
    std::string_view table;
    std::string_view name;
};

Listing listing_of(ObjectKind kind) {
    if (kind == ObjectKind::kCollation) return {"pg_collation", "collname"};
    const bool is_function =
        kind == ObjectKind::kFunction || kind == ObjectKind::kFunctionWithArguments;
    return is_function ? Listing{"pg_proc", "proname"} : Listing{"pg_operator", "oprname"};
}

std::vector<Fact> all_named(const Listing& listing, std::string_view name) {
    const Rows& rows = fixed_rows(listing.table);
    const Rows::Column names = rows.column(listing.name);
    std::vector<Fact> found;
    for (std::size_t row = 0; row < rows.size(); ++row)
        if (names[row].text() == name) found.emplace_back(rows, row);
    return found;
}

Numbers argument_types(const Fact& fact) {
    if (fact["oprleft"].is_null()) return fact["proargtypes"].numbers();
    return {fact["oprleft"].number(), fact["oprright"].number()};
}

bool has_arguments(ObjectKind kind) {
    return kind == ObjectKind::kFunctionWithArguments || kind == ObjectKind::kOperatorWithArguments;
}

std::optional<std::string> listed_name(ObjectKind kind, Oid oid) {
    const Listing listing = listing_of(kind);
    const auto fact = find_fact(listing.table, oid);
    if (!fact) return std::nullopt;
    const std::string_view plain = (*fact)[listing.name].text();
    const std::string name =
        listing.table == "pg_operator" ? std::string(plain) : schema::quoted_name(plain);
    if (!has_arguments(kind))
        return all_named(listing, plain).size() > 1 ? "pg_catalog." + name : name;
    return name + '(' +
           joined(argument_types(*fact), ",",
                  [](Oid type) { return type_name(type, std::nullopt).value_or("NONE"); }) +
           ')';
}

/// Returns 0 if there is none, and -1 if there are several.
Oid find_listed(ObjectKind kind, std::string_view text) {
    const std::size_t open = has_arguments(kind) ? text.find('(') : text.size();
    const auto name = read_name(text.substr(0, open));
    if (!name || open == text.npos || (has_arguments(kind) && !text.ends_with(')'))) return 0;
    if (!name->schema.empty() && find_schema(name->schema) != kCatalogSchema) return 0;
    auto found = all_named(listing_of(kind), name->name);
    if (has_arguments(kind)) {
        Numbers types;
        const std::string_view list = text.substr(open + 1, text.size() - open - 2);
        if (list.find_first_not_of(kWhitespace) != list.npos)
            for (const std::string_view type : parts_of(list, ','))
                types.push_back(parse_type(type).value_or(Type{0}).oid);
        std::erase_if(found, [&](const Fact& fact) { return argument_types(fact) != types; });
    }
    return found.size() == 1 ? found[0]["oid"].number() : found.empty() ? 0 : -1;
}

Oid find_unqualified(const Viewer& viewer, ObjectKind kind, std::string_view text) {
    const auto name = read_name(text);
    if (!name || !name->schema.empty()) return 0;
    if (kind == ObjectKind::kSchema) return viewer.catalog.find_schema(name->name);
    const auto role = std::ranges::find(viewer.roles, name->name, &Role::name);
    return role == viewer.roles.end() ? 0 : role->oid;
}

contract::Error missing(ObjectKind kind, std::string_view text) {
    constexpr std::array<std::pair<const char*, const char*>, kObjectTypes.size()> kErrors = {{
        {sqlstate::kUndefinedTable, "relation"},
        {sqlstate::kUndefinedObject, "type"},
        {sqlstate::kUndefinedFunction, "function"},
        {sqlstate::kUndefinedFunction, "function"},
        {sqlstate::kUndefinedFunction, "operator"},
        {sqlstate::kUndefinedFunction, "operator"},
        {sqlstate::kInvalidSchemaName, "schema"},
        {sqlstate::kUndefinedObject, "role"},
        {sqlstate::kUndefinedObject, "collation"},
    }};
    const auto& [sqlstate, noun] = kErrors.at(std::to_underlying(kind));
    std::string name(text);
    std::erase(name, '"');
    return {.sqlstate = sqlstate, .message = noun + (" \"" + name) + "\" does not exist"};
}

}  // namespace

std::string object_name(const Viewer& viewer, ObjectKind kind, Oid oid) {
    const bool is_operator =
        kind == ObjectKind::kOperator || kind == ObjectKind::kOperatorWithArguments;
    if (oid == 0) return is_operator ? "0" : "-";
    std::optional<std::string> name;
    if (kind == ObjectKind::kRelation) {
        if (const Relation* const relation = viewer.catalog.relation(oid))
            name = relation_name(viewer, *relation);
    } else if (kind == ObjectKind::kType) {
        name = format_type(viewer, oid);
    } else if (kind == ObjectKind::kSchema) {
        if (const auto plain = viewer.catalog.schema_name(oid); !plain.empty())
            name = schema::quoted_name(plain);
    } else if (kind == ObjectKind::kRole) {
        const auto role = std::ranges::find(viewer.roles, oid, &Role::oid);
        if (role != viewer.roles.end()) name = schema::quoted_name(role->name);
    } else if (const auto function = find_function(viewer.catalog, oid); function && !is_operator) {
        name = kind == ObjectKind::kFunction ? object_name(viewer, *function->object)
                                             : signature_of(viewer, *function);
    } else {
        name = listed_name(kind, oid);
    }
    return name.value_or(std::to_string(oid));
}

contract::Result<Oid> find_object(const Viewer& viewer, ObjectKind kind, std::string_view text) {
    if (const auto number = parse_as<std::int32_t>(text); number >= 0) return *number;
    if (text == "-" && kind != ObjectKind::kOperator) return 0;
    Oid oid = 0;
    if (kind == ObjectKind::kRelation) {
        if (const Relation* const relation = find_relation(viewer, text)) oid = relation->oid;
    } else if (kind == ObjectKind::kType) {
        oid = find_type(viewer, text);
    } else if (kind == ObjectKind::kSchema || kind == ObjectKind::kRole) {
        oid = find_unqualified(viewer, kind, text);
    } else {
        oid = find_listed(kind, text);
        if (oid == 0 &&
            (kind == ObjectKind::kFunction || kind == ObjectKind::kFunctionWithArguments))
            oid = function_named(viewer, text);
    }
    if (oid < 0)
        return contract::fail(sqlstate::kAmbiguousFunction,
                              "more than one object named \"" + std::string(text) + '"');
    if (oid == 0) return std::unexpected(missing(kind, text));
    return oid;
}

bool is_visible(const Viewer& viewer, const Relation& relation) {
    const Relation* const found = find_exactly(viewer, relation.name);
    // Two topics may have indexes of the same name if their settings were edited manually.
    return found != nullptr && found->schema == relation.schema;
}

std::string relation_name(const Viewer& viewer, const Relation& relation) {
    return is_visible(viewer, relation) ? schema::quoted_name(relation.name)
                                        : qualified_name(viewer.catalog, relation);
}

std::string qualified_name(const Catalog& catalog, const Relation& relation) {
    const std::string_view schema =
        relation.schema == kTemporarySchema ? "pg_temp" : catalog.schema_name(relation.schema);
    return schema::quoted_name(schema) + '.' + schema::quoted_name(relation.name);
}

bool is_visible(const Viewer& viewer, const Object& object) {
    const bool is_function = object.topic->object_kind() == "function";
    return stored_in(viewer.catalog, viewer.path, object.name, is_function) == &object;
}

std::string object_name(const Viewer& viewer, const Object& object) {
    if (is_visible(viewer, object)) return schema::quoted_name(object.name);
    return schema::quoted_name(viewer.catalog.schema_name(object.schema)) + '.' +
           schema::quoted_name(object.name);
}

const Object* find_stored(const Viewer& viewer, std::string_view text, bool is_function) {
    const Catalog& catalog = viewer.catalog;
    const auto name = read_name(text, catalog.database_name());
    if (!name) return nullptr;
    return stored_in(
        catalog, name->schema.empty() ? viewer.path : Numbers{catalog.find_schema(name->schema)},
        name->name, is_function);
}

std::optional<std::string> format_type(const Viewer& viewer, Oid type,
                                       std::optional<std::int64_t> modifier) {
    if ((type == kVector || type == kVectorArray) && !viewer.sees(kPublicSchema))
        return "public." + type_name(type, modifier).value();
    if (const Object* const stored = user_type(viewer.catalog, type))
        return object_name(viewer, *stored) + (type == stored->oid ? "" : "[]");
    const Relation* const table = viewer.catalog.owner_of(type);
    if (table == nullptr || type == table->rule) return type_name(type, modifier);
    return relation_name(viewer, *table) + (type == table->array_type ? "[]" : "");
}

}  // namespace dlog::pgcatalog

#include "pgcatalog/user_types.h"

#include "contract/role_oid.h"
#include "pgcatalog/definitions.h"
#include "pgcatalog/facts.h"
#include "pgcatalog/object_names.h"
#include "schema/foreign_sql.h"

namespace dlog::pgcatalog {
namespace {

constexpr Oid kTypeTable = 1247;

std::string shown_sql(const Catalog& catalog, std::string_view sql) {
    return catalog.unbind(schema::self_contained(sql).value_or("NULL"));
}

contract::Field base_field(const schema::UserType& domain) {
    return {.name = {}, .type = domain.base, .default_value = domain.default_value};
}

void add_type_row(const Catalog& catalog, const Object& object, bool is_array, Rows& rows) {
    const schema::UserType& type = *object.type;
    const bool is_enum = type.is_enum() && !is_array;
    const bool is_domain = !type.is_enum() && !is_array;
    const Type base = type_of_field(type.is_enum() ? schema::enum_text(type) : type.base);
    const Fact element = find_fact("pg_type", base.oid).value();
    const Oid array = element["typarray"].number();
    const Fact like =
        !is_array ? element : *find_fact("pg_type", array != 0 ? array : Oid{kTextArray});
    const auto function = [&](std::string_view column, const char* of_enum, const char* of_domain) {
        const char* const name = is_enum ? of_enum : is_domain ? of_domain : nullptr;
        return name == nullptr ? like[column] : (*find_fact("pg_proc", "proname", name))["oid"];
    };
    const Oid own_base = user_type_of(base_field(type));
    const Cell initial =
        is_domain ? unless_empty(column_default_text(catalog, base_field(type))) : Cell();
    rows.add({object.oid + (is_array ? 1 : 0),
              (is_array ? "_" : "") + object.name,
              object.schema,
              Oid{contract::role_oid(object.owner)},
              is_enum     ? 'e'
              : is_domain ? 'd'
                          : 'b',
              !is_array && base.oid == kAnyEnum ? Cell('E') : like["typcategory"],
              is_array ? object.oid : 0,
              is_array ? 0 : object.oid + 1,
              is_array ? like["typsubscript"] : Cell(0),
              like["typlen"],
              like["typbyval"],
              like["typalign"],
              like["typstorage"],
              like["typcollation"],
              function("typinput", "enum_in", "domain_in"),
              function("typoutput", "enum_out", nullptr),
              function("typreceive", "enum_recv", "domain_recv"),
              function("typsend", "enum_send", nullptr),
              is_domain && type.is_required,
              !is_domain      ? 0
              : own_base != 0 ? own_base
                              : base.oid,
              is_domain ? base.modifier : -1,
              initial,
              initial});
}

Rows user_types(const Catalog& catalog) {
    Rows rows(
        "oid typname typnamespace typowner typtype typcategory typelem typarray typsubscript "
        "typlen typbyval typalign typstorage typcollation typinput typoutput typreceive typsend "
        "typnotnull typbasetype typtypmod typdefaultbin typdefault");
    for (const Object& object : catalog.objects())
        for (const bool is_array : {false, true})
            if (object.type) add_type_row(catalog, object, is_array, rows);
    rows.fill("typisdefined", true);
    rows.fill("typdelim", ',');
    return rows;
}

Rows enum_labels(const Catalog& catalog) {
    Rows rows("oid enumtypid enumsortorder enumlabel");
    for (const Object& object : catalog.objects())
        for (std::size_t i = 0; object.type && i < object.type->labels.size(); ++i)
            rows.add({object.parts[i], object.oid, i + 1, object.type->labels[i]});
    return rows;
}

Rows domain_constraints(const Catalog& catalog) {
    Rows rows("oid conname connamespace contypid conbin");
    for (const Object& object : catalog.objects())
        for (std::size_t i = 0; object.type && i < object.type->checks.size(); ++i)
            rows.add({object.parts[i], object.type->checks[i].name, object.schema, object.oid,
                      expression_text(shown_sql(catalog, object.type->checks[i].condition))});
    rows.fill("contype", 'c');
    rows.fill("confupdtype confdeltype confmatchtype", ' ');
    rows.fill("convalidated conislocal", true);
    return rows;
}

/// pg_dump orders its output by these.
Rows type_dependencies(const Catalog& catalog) {
    constexpr Oid kClassTable = 1259;
    constexpr Oid kSchemaTable = 2615;
    Rows rows("classid objid objsubid refclassid refobjid deptype");
    for (const Object& object : catalog.objects()) {
        if (!object.type) continue;
        rows.add({kTypeTable, object.oid, 0, kSchemaTable, object.schema, 'n'});
        rows.add({kTypeTable, object.oid + 1, 0, kTypeTable, object.oid, 'i'});
        if (const Oid base = user_type_of(base_field(*object.type)))
            rows.add({kTypeTable, object.oid, 0, kTypeTable, base, 'n'});
    }
    for (const Relation* relation : catalog.relations())
        for (std::size_t i = 0; i < relation->columns.size(); ++i)
            if (const Oid type = relation->columns[i].user_type)
                rows.add({kClassTable, relation->oid, i + 1, kTypeTable, type, 'n'});
    return rows;
}

}  // namespace

const Object* user_type(const Catalog& catalog, Oid oid) {
    for (const Object& object : catalog.objects())
        if (object.type && object.oid == (oid & ~Oid{1})) return &object;
    return nullptr;
}

Oid find_user_type(const Viewer& viewer, std::string_view text) {
    const std::size_t brackets = schema::brackets_of(text).size();
    const Object* const object = find_stored(viewer, text.substr(0, text.size() - brackets), false);
    return object == nullptr || !object->type ? 0 : object->oid + (brackets > 0 ? 1 : 0);
}

Oid user_type_of(const contract::Field& field) {
    const auto type =
        field.domain.empty() ? schema::enum_of(field.type) : schema::parse_domain(field.domain);
    if (!type) return 0;
    return schema::oid_of(*type) +
           (schema::brackets_of(field.type) == schema::brackets_of(type->base) ? 0 : 1);
}

std::string column_default_text(const Catalog& catalog, const contract::Field& field) {
    const auto domain = schema::parse_domain(field.domain);
    if (domain && domain->default_value == field.default_value) return {};
    const std::string sql = shown_sql(catalog, field.default_value);
    const Oid enum_oid = user_type_of({.name = {}, .type = field.type});
    if (enum_oid == 0) return default_text(sql, type_of_field(field.type));
    std::string text = default_text(sql, Type());
    if (!text.starts_with('\'') || !text.ends_with("'::text")) return text;
    return text.replace(text.size() - 4, 4, format_type({catalog}, enum_oid).value_or("text"));
}

Cell domain_constraint_text(const Catalog& catalog, Oid oid, bool is_pretty) {
    for (const Object& object : catalog.objects())
        for (std::size_t i = 0; object.type && i < object.type->checks.size(); ++i)
            if (object.parts[i] == oid)
                return "CHECK (" +
                       expression_text(shown_sql(catalog, object.type->checks[i].condition),
                                       is_pretty) +
                       ')';
    return {};
}

Rows user_type_rows(const Catalog& catalog, std::string_view table) {
    if (table == "pg_type") return user_types(catalog);
    if (table == "pg_enum") return enum_labels(catalog);
    if (table == "pg_constraint") return domain_constraints(catalog);
    return table == "pg_depend" ? type_dependencies(catalog) : Rows();
}

}  // namespace dlog::pgcatalog

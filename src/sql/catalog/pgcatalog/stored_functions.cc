#include "pgcatalog/stored_functions.h"

#include <algorithm>

#include "base/joined.h"
#include "contract/role_oid.h"
#include "pgcatalog/definitions.h"
#include "pgcatalog/facts.h"
#include "pgcatalog/object_names.h"
#include "pgcatalog/user_types.h"
#include "schema/names.h"
#include "statements/names/binding.h"

namespace dlog::pgcatalog {
namespace {

using routines::Parameter;

Oid parameter_type(const Catalog& catalog, const std::string& type) {
    if (const auto known = parse_type(type)) return known->oid;
    const auto stored = find_object({catalog}, ObjectKind::kType,
                                    catalog.unbind("NULL::" + type).substr(sizeof "NULL::" - 1));
    return stored ? *stored : type_of_field(type).oid;
}

Numbers types_of(const Catalog& catalog, const std::vector<Parameter>& parameters) {
    Numbers types;
    for (const Parameter& each : parameters) types.push_back(parameter_type(catalog, each.type));
    return types;
}

Oid result_type(const Catalog& catalog, const routines::Routine& routine) {
    constexpr Oid kAnyRecord = 2249;
    if (!routine.result_table.empty())
        if (const Relation* const table = catalog.of_topic(routine.result_table))
            return table->row_type;
    if (routine.returns_row()) return kAnyRecord;
    return parameter_type(catalog,
                          routine.result.empty() ? routine.outputs()[0].type : routine.result);
}

std::string parameters_of(const Viewer& viewer, const StoredFunction& function, bool wants_table,
                          bool has_defaults) {
    Texts all;
    for (const Parameter& each : function.routine.parameters) {
        if ((each.mode == 't') != wants_table) continue;
        const Oid type = parameter_type(viewer.catalog, each.type);
        std::string text = each.mode == 'o' ? "OUT " : each.mode == 'b' ? "INOUT " : "";
        if (!each.name.empty()) text += schema::quoted_name(each.name) + ' ';
        text += format_type(viewer, type).value_or("???");
        if (has_defaults && !each.default_value.empty()) {
            const std::string value =
                default_text(viewer.catalog.unbind(each.default_value), {type});
            text += " DEFAULT " + (value.empty() ? "NULL" : value);
        }
        all.push_back(std::move(text));
    }
    return joined(all);
}

/// Qualifies tables only in a RETURN expression, which is resolved when a dump is restored.
std::string body_of(const Catalog& catalog, const routines::Routine& routine) {
    if (!routine.is_standard) return catalog.unbind(routine.body);
    return "RETURN " + catalog.unbind(routine.query(), true).substr(sizeof "SELECT");
}

}  // namespace

std::vector<StoredFunction> stored_functions(const Catalog& catalog, Oid only) {
    std::vector<StoredFunction> functions;
    for (const Object& object : catalog.objects()) {
        if (object.topic->object_kind() != "function" ||
            (only != 0 && (only < object.oid || only > object.oid + Oid{routines::kParametersMax})))
            continue;
        for (auto& routine : routines::parse_overloads(object.topic->object_definition())
                                 .value_or(std::vector<routines::Routine>()))
            // Overloads differ in their number of arguments.
            if (const Oid oid = object.oid + std::ssize(routine.inputs()); only == 0 || only == oid)
                functions.push_back({oid, &object, routine, body_of(catalog, routine)});
    }
    return functions;
}

std::optional<StoredFunction> find_function(const Catalog& catalog, Oid oid) {
    auto found =
        oid < kDatabaseOid ? std::vector<StoredFunction>() : stored_functions(catalog, oid);
    return found.empty() ? std::nullopt : std::optional(std::move(found[0]));
}

Oid function_named(const Viewer& viewer, std::string_view text) {
    const std::size_t list = std::min(text.find('('), text.size());
    const Object* const object = find_stored(viewer, text.substr(0, list), true);
    const auto given = routines::parse_parameters(text.substr(list));
    Oid oid = 0;
    for (const StoredFunction& each : stored_functions(viewer.catalog))
        if (each.object == object &&
            (list == text.size() || (given && types_of(viewer.catalog, *given) ==
                                                  types_of(viewer.catalog, each.routine.inputs()))))
            oid = oid == 0 ? each.oid : -1;
    return oid;
}

std::string arguments_of(const Viewer& viewer, const StoredFunction& function, bool has_defaults) {
    return parameters_of(viewer, function, false, has_defaults);
}

std::string result_of(const Viewer& viewer, const StoredFunction& function) {
    if (const std::string columns = parameters_of(viewer, function, true, false); !columns.empty())
        return "TABLE(" + columns + ')';
    return (function.routine.returns_set ? "SETOF " : "") +
           format_type(viewer, result_type(viewer.catalog, function.routine)).value_or("???");
}

std::string definition_of(const Viewer& viewer, const StoredFunction& function) {
    const routines::Routine& routine = function.routine;
    std::string quote = "$function";
    while (function.body.contains(quote)) quote += 'x';
    const std::string options = routines::options_of(routine);
    return "CREATE OR REPLACE FUNCTION " + object_name({viewer.catalog, {}}, *function.object) +
           '(' + arguments_of(viewer, function, true) + ")\n RETURNS " +
           result_of(viewer, function) + "\n LANGUAGE sql\n" + options +
           (options.empty() ? "" : "\n") +
           (routine.is_standard ? function.body
                                : "AS " + quote + '$' + function.body + quote + '$') +
           '\n';
}

std::string signature_of(const Viewer& viewer, const StoredFunction& function) {
    return object_name(viewer, *function.object) + '(' +
           joined(types_of(viewer.catalog, function.routine.inputs()), ",",
                  [&](Oid type) { return format_type(viewer, type).value_or("???"); }) +
           ')';
}

Rows procedure_rows(const Catalog& catalog) {
    constexpr Oid kSqlLanguage = 14;
    Rows rows(
        "oid proname pronamespace proowner prorows proisstrict proretset provolatile proparallel "
        "pronargs pronargdefaults prorettype proargtypes proallargtypes proargmodes proargnames "
        "prosrc proleakproof");
    for (const auto& [oid, object, routine, body] : stored_functions(catalog)) {
        Texts modes;
        Texts names;
        std::size_t defaults = 0;
        for (const Parameter& each : routine.parameters) {
            modes.emplace_back(1, each.mode);
            names.push_back(each.name);
            defaults += each.default_value.empty() ? 0 : 1;
        }
        const bool has_outputs = !routine.outputs().empty();
        rows.add({oid, object->name, object->schema, Oid{contract::role_oid(object->owner)},
                  routine.returns_set ? 1000 : 0, routine.is_strict, routine.returns_set,
                  routine.volatility, routine.parallel, routine.inputs().size(), defaults,
                  result_type(catalog, routine), types_of(catalog, routine.inputs()),
                  has_outputs ? types_of(catalog, routine.parameters) : Cell(),
                  has_outputs ? modes : Cell(), joined(names, "").empty() ? Cell() : names,
                  routine.is_standard ? "" : body, routine.is_leakproof});
    }
    rows.fill("prolang", kSqlLanguage);
    rows.fill("procost", 100);
    rows.fill("prokind", 'f');
    return rows;
}

Rows routine_rows(const Catalog& catalog) {
    Rows rows(
        "specific_schema specific_name routine_schema routine_name data_type routine_definition "
        "is_deterministic is_null_call");
    for (const auto& [oid, object, routine, body] : stored_functions(catalog)) {
        const Oid type = result_type(catalog, routine);
        const std::string_view schema = catalog.schema_name(object->schema);
        rows.add({schema, object->name + '_' + std::to_string(oid), schema, object->name,
                  element_of(type) != 0 ? "ARRAY" : type_name(type, {}).value_or("USER-DEFINED"),
                  routine.is_standard ? "" : body, routine.volatility == 'i' ? "YES" : "NO",
                  routine.is_strict ? "YES" : "NO"});
    }
    rows.fill("specific_catalog routine_catalog", catalog.database_name());
    rows.fill("routine_type", "FUNCTION");
    rows.fill("routine_body external_language", "SQL");
    rows.fill("security_type", "INVOKER");
    return rows;
}

Rows parameter_rows(const Catalog& catalog) {
    Rows rows(
        "specific_schema specific_name ordinal_position dtd_identifier parameter_mode "
        "parameter_name data_type udt_schema udt_name parameter_default");
    for (const auto& [oid, object, routine, body] : stored_functions(catalog)) {
        int number = 0;
        for (const Parameter& each : routine.parameters) {
            const Oid type = parameter_type(catalog, each.type);
            const Object* const own = user_type(catalog, type);
            const auto known = find_fact("pg_type", type);
            const bool is_array = own != nullptr ? own->oid != type : element_of(type) != 0;
            ++number;
            rows.add({catalog.schema_name(object->schema), object->name + '_' + std::to_string(oid),
                      number, std::to_string(number),
                      each.mode == 'i'   ? "IN"
                      : each.mode == 'b' ? "INOUT"
                                         : "OUT",
                      unless_empty(each.name),
                      is_array ? "ARRAY" : type_name(type, {}).value_or("USER-DEFINED"),
                      own != nullptr ? catalog.schema_name(own->schema) : "pg_catalog",
                      own != nullptr ? Cell((is_array ? "_" : "") + own->name)
                      : known        ? (*known)["typname"]
                                     : Cell(),
                      unless_empty(default_text(catalog.unbind(each.default_value), {type}))});
        }
    }
    rows.fill("specific_catalog", catalog.database_name());
    rows.fill("is_result as_locator", "NO");
    return rows;
}

void add_function_dependencies(const Catalog& catalog, Rows& rows) {
    constexpr Oid kTypeTable = 1247;
    constexpr Oid kRelationTable = 1259;
    constexpr Oid kSchemaTable = 2615;
    for (const auto& [oid, object, routine, body] : stored_functions(catalog)) {
        rows.add({kProcedures, oid, kSchemaTable, object->schema, 0, 'n'});
        Numbers types = types_of(catalog, routine.parameters);
        types.push_back(result_type(catalog, routine));
        for (const Oid type : types)
            if (type >= kDatabaseOid) rows.add({kProcedures, oid, kTypeTable, type, 0, 'n'});
        if (!routine.is_standard) continue;
        for (const names::Reference& each : catalog.references(routine.query()).references)
            if (each.kind == names::Kind::kRelation && !each.parts.empty())
                if (const Relation* const table = catalog.of_topic(each.parts.back()))
                    rows.add({kProcedures, oid, kRelationTable, table->oid, 0, 'n'});
    }
}

}  // namespace dlog::pgcatalog

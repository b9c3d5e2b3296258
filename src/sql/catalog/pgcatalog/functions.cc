#include "pgcatalog/functions.h"

#include <array>

#include "base/joined.h"
#include "base/quotes.h"
#include "base/sqlstate.h"
#include "pgcatalog/definitions.h"
#include "pgcatalog/facts.h"
#include "pgcatalog/object_names.h"
#include "pgcatalog/stored_functions.h"
#include "pgcatalog/types.h"
#include "pgcatalog/user_types.h"
#include "schema/names.h"

namespace dlog::pgcatalog {
namespace {

using CellResult = contract::Result<Cell>;

bool is_set(Arguments given, std::size_t place) {
    return place < given.size() && given[place].number() != 0;
}

// ---- Definitions

CellResult format_type_of(const Viewer& viewer, Arguments given) {
    if (given[0].number() == 0) return "-";
    const auto modifier = given[1].is_null() ? std::nullopt : std::optional(given[1].number());
    return format_type(viewer, given[0].number(), modifier).value_or("???");
}

/// The catalog stores expressions in printed form.
CellResult get_expression(const Viewer& viewer, Arguments given) {
    const std::string_view sql = given[0].text();
    // An enum's name depends on the search path.
    if (const std::size_t cast = sql.rfind("'::"); sql.starts_with('\'') && cast != sql.npos)
        if (const Oid type = find_user_type({viewer.catalog}, sql.substr(cast + 3)))
            return std::string(sql.substr(0, cast + 3)) + format_type(viewer, type).value();
    const auto sequence = sequence_in_default(sql);
    if (!sequence) {
        const std::string text =
            viewer.catalog.unbind(given[0].text(), !viewer.sees(kPublicSchema));
        return is_set(given, 2) ? expression_text(text, true) : text;
    }
    const auto oid = find_object({viewer.catalog}, ObjectKind::kRelation, *sequence);
    if (!oid) return given[0];
    return "nextval(" + in_quotes(object_name(viewer, ObjectKind::kRelation, *oid), '\'') +
           "::regclass)";
}

const IndexKey* key_at(const Relation* relation, std::int64_t number) {
    if (relation == nullptr || !relation->index || relation->column(number) == nullptr)
        return nullptr;
    return &relation->index->keys.at(number - 1);
}

CellResult get_index(const Viewer& viewer, Arguments given) {
    const Relation* const relation = viewer.catalog.relation(given[0].number());
    if (relation == nullptr || !relation->index) return Cell();
    if (!is_set(given, 1)) return index_text(viewer, *relation, is_set(given, 2));
    const IndexKey* const key = key_at(relation, given[1].number());
    return key == nullptr ? "" : key->text;
}

CellResult get_constraint(const Viewer& viewer, Arguments given) {
    const Constraint* const constraint = viewer.catalog.constraint(given[0].number());
    if (constraint == nullptr)
        return domain_constraint_text(viewer.catalog, given[0].number(), is_set(given, 1));
    return constraint_text(viewer, *constraint, is_set(given, 1));
}

CellResult get_view(const Viewer& viewer, Arguments given) {
    const Relation* const view = viewer.catalog.relation(given[0].number());
    return view == nullptr || view->rule == 0 ? Cell() : view_text(viewer, *view);
}

CellResult get_rule(const Viewer& viewer, Arguments given) {
    const Relation* const view = viewer.catalog.owner_of(given[0].number());
    if (view == nullptr || view->rule != given[0].number()) return Cell();
    return "CREATE RULE \"_RETURN\" AS\n    ON SELECT TO " + qualified_name(viewer.catalog, *view) +
           " DO INSTEAD " + view_text(viewer, *view);
}

CellResult get_serial_sequence(const Viewer& viewer, Arguments given) {
    const auto oid = find_object(viewer, ObjectKind::kRelation, given[0].text());
    if (!oid) return std::unexpected(oid.error());
    const Relation* const table = viewer.catalog.relation(*oid);
    if (table == nullptr || given[1].is_null()) return Cell();
    const Attribute* const column = table->column(table->column_number(given[1].text()));
    if (column == nullptr)
        return contract::fail(sqlstate::kUndefinedColumn,
                              "column \"" + std::string(given[1].text()) + "\" of relation \"" +
                                  table->name + "\" does not exist");
    const Relation* const sequence = viewer.catalog.relation(column->sequence);
    return sequence == nullptr ? Cell() : qualified_name(viewer.catalog, *sequence);
}

CellResult key_has_property(const Viewer& viewer, Arguments given) {
    const Relation* const relation = viewer.catalog.relation(given[0].number());
    const IndexKey* const key = key_at(relation, given[1].number());
    if (key == nullptr) return Cell();
    const bool is_ordered = relation->index->method == "btree";
    const std::string_view property = given[2].text();
    if (property == "asc" || property == "desc")
        return is_ordered && key->is_descending == (property == "desc");
    if (property == "nulls_first" || property == "nulls_last")
        return is_ordered && key->has_nulls_first == (property == "nulls_first");
    if (property == "orderable" || property == "returnable" || property.starts_with("search_"))
        return is_ordered;
    return property == "distance_orderable" ? Cell(false) : Cell();
}

CellResult method_has_property(const Viewer& /*viewer*/, Arguments given) {
    const auto method = find_fact("pg_am", given[0].number());
    if (!method || (*method)["amtype"].text() != "i") return Cell();
    const std::string_view name = (*method)["amname"].text();
    const std::string_view property = given[1].text();
    if (property == "can_order" || property == "can_unique") return name == "btree";
    if (property == "can_multi_col") return name != "hash" && name != "spgist";
    return property == "can_exclude" || property == "can_include" ? Cell(false) : Cell();
}

// ---- Functions

std::string plain_type(Oid type) {
    return type_name(type, std::nullopt).value_or("???");
}

/// The arguments whose mode is one of these letters of `pg_proc.proargmodes`.
std::string arguments_text(const Fact& function, std::string_view wanted) {
    const Numbers& types =
        function[function["proallargtypes"].is_null() ? "proargtypes" : "proallargtypes"].numbers();
    const Texts& modes = function["proargmodes"].texts();
    const Texts& names = function["proargnames"].texts();
    Texts all;
    for (std::size_t i = 0; i < types.size(); ++i) {
        const char mode = i < modes.size() ? modes[i].at(0) : 'i';
        if (!wanted.contains(mode)) continue;
        std::string text = mode == 'o'   ? "OUT "
                           : mode == 'b' ? "INOUT "
                           : mode == 'v' ? "VARIADIC "
                                         : "";
        if (i < names.size() && !names[i].empty()) text += schema::quoted_name(names[i]) + ' ';
        all.push_back(text + plain_type(types[i]));
    }
    return joined(all);
}

template <bool kHasDefaults>
CellResult get_function_arguments(const Viewer& viewer, Arguments given) {
    if (const auto stored = find_function(viewer.catalog, given[0].number()))
        return arguments_of(viewer, *stored, kHasDefaults);
    const auto function = find_fact("pg_proc", given[0].number());
    return function ? arguments_text(*function, "iobv") : Cell();
}

CellResult get_function_definition(const Viewer& viewer, Arguments given) {
    const auto stored = find_function(viewer.catalog, given[0].number());
    return stored ? definition_of(viewer, *stored) : Cell();
}

CellResult get_function_body(const Viewer& viewer, Arguments given) {
    const auto stored = find_function(viewer.catalog, given[0].number());
    return stored && stored->routine.is_standard ? stored->body : Cell();
}

CellResult get_function_result(const Viewer& viewer, Arguments given) {
    if (const auto stored = find_function(viewer.catalog, given[0].number()))
        return result_of(viewer, *stored);
    const auto function = find_fact("pg_proc", given[0].number());
    if (!function) return Cell();
    if (const std::string columns = arguments_text(*function, "t"); !columns.empty())
        return "TABLE(" + columns + ')';
    return ((*function)["proretset"].number() != 0 ? "SETOF " : "") +
           plain_type((*function)["prorettype"].number());
}

CellResult vector_types(const Viewer& viewer, Arguments given) {
    return joined(given[0].numbers(), ", ",
                  [&](Oid type) { return format_type(viewer, type).value_or("???"); });
}

// ---- Comments

CellResult object_comment(const Viewer& viewer, Arguments given) {
    const Oid oid = given[0].number();
    const auto may_be_in = [&](std::string_view table) {
        return given.size() < 2 || given[1].text() == table;
    };
    if (const Relation* const relation = viewer.catalog.relation(oid))
        return may_be_in("pg_class") ? unless_empty(relation->comment) : Cell();
    if (const Constraint* const constraint = viewer.catalog.constraint(oid))
        return may_be_in("pg_constraint") ? unless_empty(constraint->comment) : Cell();
    if (const Object* const type = user_type(viewer.catalog, oid); type && type->oid == oid)
        return may_be_in("pg_type") ? unless_empty(type->comment) : Cell();
    for (const Object& schema : viewer.catalog.schemas())
        if (schema.oid == oid && may_be_in("pg_namespace")) return unless_empty(schema.comment);
    if (const auto function = find_function(viewer.catalog, oid); function && may_be_in("pg_proc"))
        return unless_empty(function->routine.comment);
    return oid == kPublicSchema && may_be_in("pg_namespace") ? kPublicComment : Cell();
}

CellResult column_comment(const Viewer& viewer, Arguments given) {
    const Relation* const relation = viewer.catalog.relation(given[0].number());
    if (relation == nullptr || given[1].is_null()) return Cell();
    if (given[1].number() == 0) return unless_empty(relation->comment);
    const Attribute* const column = relation->column(given[1].number());
    return column == nullptr ? Cell() : unless_empty(column->comment);
}

// ---- Schemas

CellResult table_is_visible(const Viewer& viewer, Arguments given) {
    const Relation* const relation = viewer.catalog.relation(given[0].number());
    return relation == nullptr ? Cell() : is_visible(viewer, *relation);
}

CellResult type_is_visible(const Viewer& viewer, Arguments given) {
    if (given[0].number() == kVector || given[0].number() == kVectorArray)
        return viewer.sees(kPublicSchema);
    if (const Object* const stored = user_type(viewer.catalog, given[0].number()))
        return is_visible(viewer, *stored);
    if (const Relation* const table = viewer.catalog.owner_of(given[0].number()))
        return is_visible(viewer, *table);
    const auto type = find_fact("pg_type", given[0].number());
    return type ? (*type)["typnamespace"].number() == kCatalogSchema : Cell();
}

CellResult function_is_visible(const Viewer& viewer, Arguments given) {
    if (const auto stored = find_function(viewer.catalog, given[0].number()))
        return is_visible(viewer, *stored->object);
    const auto function = find_fact("pg_proc", given[0].number());
    return function ? (*function)["pronamespace"].number() == kCatalogSchema : Cell();
}

CellResult temporary_schema(const Viewer& viewer, Arguments /*given*/) {
    return viewer.catalog.has_temporary() ? kTemporarySchema : 0;
}

template <Cell (*kMeasure)(Type)>
CellResult measure(const Viewer& /*viewer*/, Arguments given) {
    return given[1].is_null() ? Cell() : kMeasure({given[0].number(), given[1].number()});
}

constexpr std::array<Function, 26> kFunctions = {{
    {"format_type", "nn", 't', format_type_of},
    {"pg_get_expr", "tn tnb", 't', get_expression},
    {"pg_get_indexdef", "n nnb", 't', get_index},
    {"pg_get_constraintdef", "n nb", 't', get_constraint},
    {"pg_get_viewdef", "r rb rn", 't', get_view},
    {"pg_get_ruledef", "n nb", 't', get_rule},
    {"pg_get_serial_sequence", "tt", 't', get_serial_sequence},
    {"pg_index_column_has_property", "rnt", 'b', key_has_property},
    {"pg_indexam_has_property", "nt", 'b', method_has_property},
    {"pg_get_function_arguments", "n", 't', get_function_arguments<true>},
    {"pg_get_function_identity_arguments", "n", 't', get_function_arguments<false>},
    {"pg_get_functiondef", "n", 't', get_function_definition},
    {"pg_get_function_sqlbody", "n", 't', get_function_body},
    {"pg_get_function_result", "n", 't', get_function_result},
    {"oidvectortypes", "v", 't', vector_types},
    {"obj_description", "n nt", 't', object_comment},
    {"col_description", "nn", 't', column_comment},
    {"pg_table_is_visible", "n", 'b', table_is_visible},
    {"pg_type_is_visible", "n", 'b', type_is_visible},
    {"pg_function_is_visible", "n", 'b', function_is_visible},
    {"pg_my_temp_schema", "", 'n', temporary_schema},
    {"_pg_char_max_length", "nn", 'n', measure<character_length>},
    {"_pg_numeric_precision", "nn", 'n', measure<numeric_precision>},
    {"_pg_numeric_scale", "nn", 'n', measure<numeric_scale>},
    {"_pg_datetime_precision", "nn", 'n', measure<datetime_precision>},
    {"_pg_numeric_precision_radix", "nn", 'n', measure<numeric_radix>},
}};

}  // namespace

std::span<const Function> functions() {
    return kFunctions;
}

}  // namespace dlog::pgcatalog

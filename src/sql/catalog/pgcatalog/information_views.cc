/// The views of `information_schema` (PostgreSQL 15, chapter 37).
#include <algorithm>
#include <array>
#include <map>
#include <utility>

#include "pgcatalog/definitions.h"
#include "pgcatalog/facts.h"
#include "pgcatalog/stored_functions.h"
#include "pgcatalog/tables.h"
#include "pgcatalog/user_types.h"

namespace dlog::pgcatalog {
namespace {

using schema::ConstraintKind;

const char* yes_or_no(bool is_so) {
    return is_so ? "YES" : "NO";
}

bool has_rows(const Relation& relation) {
    return relation.kind == Kind::kTable || relation.kind == Kind::kView ||
           relation.kind == Kind::kForeignTable;
}

// ---- Tables and columns

Rows schemata(const Catalog& catalog) {
    Rows rows("schema_name schema_owner");
    const Rows& fixed = fixed_rows("pg_namespace");
    for (std::size_t row = 0; row < fixed.size(); ++row)
        rows.add({Fact(fixed, row)["nspname"], kOwner});
    if (catalog.has_temporary()) rows.add({catalog.schema_name(kTemporarySchema), kOwner});
    for (const Object& schema : catalog.schemas()) rows.add({schema.name, schema.owner});
    return rows;
}

Rows tables(const Catalog& catalog) {
    Rows rows("table_schema table_name table_type is_insertable_into");
    for (const Relation* each : catalog.relations()) {
        if (!has_rows(*each)) continue;
        const bool is_view = each->kind == Kind::kView;
        rows.add({catalog.schema_name(each->schema), each->name,
                  each->schema == kTemporarySchema    ? "LOCAL TEMPORARY"
                  : is_view                           ? "VIEW"
                  : each->kind == Kind::kForeignTable ? "FOREIGN"
                                                      : "BASE TABLE",
                  yes_or_no(each->kind == Kind::kTable && !each->is_system())});
    }
    rows.fill("is_typed", "NO");
    return rows;
}

Rows views(const Catalog& catalog) {
    Rows rows("table_schema table_name view_definition");
    for (const Relation* each : catalog.relations())
        if (each->kind == Kind::kView)
            rows.add({catalog.schema_name(each->schema), each->name,
                      each->rule == 0 ? Cell() : view_text({catalog}, *each)});
    rows.fill("check_option", "NONE");
    rows.fill(
        "is_updatable is_insertable_into is_trigger_updatable is_trigger_deletable "
        "is_trigger_insertable_into",
        "NO");
    return rows;
}

Rows view_table_usage(const Catalog& catalog) {
    Rows rows("view_schema view_name table_schema table_name");
    for (const Relation* view : catalog.relations())
        for (const Oid oid : view->reads) {
            const Relation& read = *catalog.relation(oid);
            rows.add({catalog.schema_name(view->schema), view->name,
                      catalog.schema_name(read.schema), read.name});
        }
    return rows;
}

/// The columns from `data_type` to `udt_name`, in the order of `columns`.
std::array<Cell, 8> type_cells(Type declared) {
    const Type type{base_of(declared.oid), declared.modifier};
    const Cell length = character_length(type);
    constexpr std::int64_t kTextBytesMax = std::int64_t{1} << 30;
    constexpr std::int64_t kCharacterBytesMax = 4;
    const bool is_text = type.oid == kText || type.oid == kVarChar || type.oid == kBpChar;
    const Fact fact = find_fact("pg_type", type.oid).value();
    return {
        fact["typelem"].number() != 0 && fact["typlen"].number() < 0 ? "ARRAY" : fact["sql_name"],
        length,
        !is_text           ? Cell()
        : length.is_null() ? kTextBytesMax
                           : length.number() * kCharacterBytesMax,
        numeric_precision(type),
        numeric_radix(type),
        numeric_scale(type),
        datetime_precision(type),
        fact["typname"]};
}

/// The columns from `identity_generation` to `identity_minimum`, in the order of `columns`.
std::array<Cell, 5> identity_cells(const Catalog& catalog, const Attribute& column) {
    if (column.identity == 0) return {};
    const Relation* const relation = catalog.relation(column.sequence);
    const schema::Sequence sequence =
        relation == nullptr ? schema::Sequence() : *relation->sequence;
    return {column.identity == 'a' ? "ALWAYS" : "BY DEFAULT", std::to_string(sequence.start),
            std::to_string(sequence.increment), std::to_string(sequence.most),
            std::to_string(sequence.least)};
}

/// Returns `udt_schema` and the columns from `domain_catalog` to `domain_name`, and adjusts `type`.
std::array<Cell, 4> user_type_cells(const Catalog& catalog, Oid oid, std::array<Cell, 8>& type) {
    const Object* const own = oid == 0 ? nullptr : user_type(catalog, oid);
    if (own == nullptr) return {"pg_catalog"};
    const bool is_array = oid != own->oid;
    if (!is_array && !own->type->is_enum()) {
        const Oid base = user_type_of({.name = {}, .type = own->type->base});
        // Only an enum can be a stored base type, so this recurses once.
        return {user_type_cells(catalog, base, type)[0], catalog.database_name(),
                catalog.schema_name(own->schema), own->name};
    }
    type = {is_array ? "ARRAY" : "USER-DEFINED"};
    type.back() = (is_array ? "_" : "") + own->name;
    return {catalog.schema_name(own->schema)};
}

Rows domains(const Catalog& catalog) {
    Rows rows(
        "data_type character_maximum_length character_octet_length numeric_precision "
        "numeric_precision_radix numeric_scale datetime_precision udt_name udt_schema "
        "domain_catalog domain_schema domain_name domain_default");
    for (const Object& each : catalog.objects()) {
        if (!each.type || each.type->is_enum()) continue;
        auto type = type_cells(type_of_field(each.type->base));
        const auto names = user_type_cells(catalog, each.oid, type);
        std::vector<Cell> row(type.begin(), type.end());
        row.insert(row.end(), names.begin(), names.end());
        row.push_back(unless_empty(column_default_text(
            catalog,
            {.name = {}, .type = each.type->base, .default_value = each.type->default_value})));
        rows.add(std::move(row));
    }
    return rows;
}

/// Also serves `column_udt_usage`.
Rows columns(const Catalog& catalog) {
    Rows rows(
        "table_schema table_name column_name ordinal_position column_default is_nullable "
        "dtd_identifier is_identity is_updatable data_type character_maximum_length "
        "character_octet_length numeric_precision numeric_precision_radix numeric_scale "
        "datetime_precision udt_name identity_generation identity_start identity_increment "
        "identity_maximum identity_minimum is_generated generation_expression udt_schema "
        "domain_catalog domain_schema domain_name");
    std::map<std::pair<Oid, std::int64_t>, std::array<Cell, 8>> types;
    for (const Relation* table : catalog.relations()) {
        if (!has_rows(*table)) continue;
        const std::string_view schema = catalog.schema_name(table->schema);
        int number = 0;
        for (const Attribute& column : table->columns) {
            ++number;
            std::vector<Cell> row{
                schema,
                table->name,
                column.name,
                number,
                column.generated != 0 ? Cell() : unless_empty(column.default_value),
                yes_or_no(!column.is_required),
                std::to_string(number),
                yes_or_no(column.identity != 0),
                yes_or_no(table->kind == Kind::kTable && !table->is_system())};
            const auto [type, is_new] = types.try_emplace({column.type.oid, column.type.modifier});
            if (is_new) type->second = type_cells(column.type);
            auto shown = type->second;
            const auto names = user_type_cells(catalog, column.user_type, shown);
            row.insert(row.end(), shown.begin(), shown.end());
            for (Cell& cell : identity_cells(catalog, column)) row.push_back(std::move(cell));
            row.emplace_back(column.generated != 0 ? "ALWAYS" : "NEVER");
            row.push_back(column.generated != 0 ? unless_empty(column.default_value) : Cell());
            row.insert(row.end(), names.begin(), names.end());
            rows.add(std::move(row));
        }
    }
    rows.fill("is_self_referencing identity_cycle", "NO");
    return rows;
}

Rows element_types(const Catalog& catalog) {
    Rows rows(
        "object_schema object_name collection_type_identifier data_type udt_name dtd_identifier");
    for (const Relation* table : catalog.relations())
        for (std::size_t i = 0; i < table->columns.size() && has_rows(*table); ++i)
            if (const auto element = find_fact("pg_type", element_of(table->columns[i].type.oid)))
                rows.add({catalog.schema_name(table->schema), table->name, std::to_string(i + 1),
                          (*element)["sql_name"], (*element)["typname"],
                          'a' + std::to_string(i + 1)});
    rows.fill("object_type", "TABLE");
    rows.fill("udt_schema", "pg_catalog");
    return rows;
}

/// Omits the sequences of identity columns, which are not separate objects in standard SQL.
Rows standard_sequences(const Catalog& catalog) {
    Rows rows(
        "sequence_schema sequence_name data_type numeric_precision start_value minimum_value "
        "maximum_value increment cycle_option");
    for (const Relation* each : catalog.relations()) {
        if (!each->sequence) continue;
        const schema::Sequence& sequence = *each->sequence;
        const Relation* const table = each->topic.empty()
                                          ? catalog.find(each->schema, sequence.owner_table)
                                          : catalog.of_topic(sequence.owner_table);
        const Attribute* const owner =
            table == nullptr ? nullptr : table->column(table->column_number(sequence.owner_column));
        if (owner != nullptr && owner->identity != 0) continue;
        rows.add({catalog.schema_name(each->schema), each->name, sequence.type,
                  numeric_precision(type_of_field(sequence.type)), std::to_string(sequence.start),
                  std::to_string(sequence.least), std::to_string(sequence.most),
                  std::to_string(sequence.increment), yes_or_no(sequence.is_cycling)});
    }
    rows.fill("numeric_precision_radix", 2);
    rows.fill("numeric_scale", 0);
    return rows;
}

// ---- Constraints

/// Also serves `check_constraints`, with `wants_only_checks`. NOT NULL counts as a check.
Rows standard_constraints(const Catalog& catalog, bool wants_only_checks) {
    constexpr std::array kNames = {"PRIMARY KEY", "UNIQUE", "CHECK", "FOREIGN KEY"};
    Rows rows(
        "constraint_schema constraint_name table_schema table_name constraint_type "
        "is_deferrable initially_deferred nulls_distinct check_clause");
    for (const Constraint& each : catalog.constraints()) {
        const schema::Constraint& rule = each.rule;
        if (wants_only_checks && rule.kind != ConstraintKind::kCheck) continue;
        const Relation& table = *catalog.relation(each.table);
        const std::string_view schema = catalog.schema_name(table.schema);
        rows.add({schema, rule.name, schema, table.name, kNames.at(std::to_underlying(rule.kind)),
                  yes_or_no(rule.is_deferrable), yes_or_no(rule.is_deferred),
                  rule.kind == ConstraintKind::kUnique ? yes_or_no(!rule.has_equal_nulls) : Cell(),
                  '(' + expression_text(rule.condition) + ')'});
    }
    for (const Relation* table : catalog.relations()) {
        if (table->kind != Kind::kTable || table->is_system()) continue;
        const std::string_view schema = catalog.schema_name(table->schema);
        const std::string start = std::to_string(table->schema) + '_' + std::to_string(table->oid);
        for (std::size_t i = 0; i < table->columns.size(); ++i)
            if (table->columns[i].is_required)
                rows.add({schema, start + '_' + std::to_string(i + 1) + "_not_null", schema,
                          table->name, "CHECK", "NO", "NO", Cell(),
                          table->columns[i].name + " IS NOT NULL"});
    }
    rows.fill("enforced", "YES");
    return rows;
}

/// Returns the position of a referenced column in the index that the foreign key references.
Cell place_in_index(const Catalog& catalog, const Constraint& key, std::size_t column) {
    const Relation* const index = key.other_table == 0 ? nullptr : catalog.relation(key.index);
    if (index == nullptr) return {};
    const auto& keys = index->index->keys;
    return std::ranges::find(keys, key.other_columns.at(column), &IndexKey::column) - keys.begin() +
           1;
}

Rows key_column_usage(const Catalog& catalog) {
    Rows rows(
        "constraint_schema constraint_name table_schema table_name column_name "
        "ordinal_position position_in_unique_constraint");
    for (const Constraint& each : catalog.constraints()) {
        if (each.rule.kind == ConstraintKind::kCheck) continue;
        const Relation& table = *catalog.relation(each.table);
        const std::string_view schema = catalog.schema_name(table.schema);
        for (std::size_t i = 0; i < each.columns.size(); ++i)
            rows.add({schema, each.rule.name, schema, table.name,
                      table.column(each.columns[i])->name, i + 1,
                      place_in_index(catalog, each, i)});
    }
    return rows;
}

/// For a foreign key, lists the referenced table. Also serves `constraint_table_usage`, which has
/// one row per key.
Rows constraint_usage(const Catalog& catalog, bool wants_columns) {
    Rows rows("table_schema table_name column_name constraint_schema constraint_name");
    for (const Constraint& each : catalog.constraints()) {
        if (!wants_columns && each.rule.kind == ConstraintKind::kCheck) continue;
        const bool is_foreign = each.other_table != 0;
        const Relation& table = *catalog.relation(is_foreign ? each.other_table : each.table);
        const std::string_view schema = catalog.schema_name(table.schema);
        for (const std::int64_t column : is_foreign ? each.other_columns : each.columns) {
            rows.add({schema, table.name, table.column(column)->name,
                      catalog.schema_name(catalog.relation(each.table)->schema), each.rule.name});
            if (!wants_columns) break;
        }
    }
    return rows;
}

Rows referential_constraints(const Catalog& catalog) {
    constexpr std::array kActions = {"NO ACTION", "RESTRICT", "CASCADE", "SET NULL", "SET DEFAULT"};
    Rows rows(
        "constraint_schema constraint_name unique_constraint_schema unique_constraint_name "
        "update_rule delete_rule");
    for (const Constraint& each : catalog.constraints()) {
        if (each.other_table == 0) continue;
        const std::string_view schema = catalog.schema_name(catalog.relation(each.table)->schema);
        const Relation* const index = catalog.relation(each.index);
        rows.add({schema, each.rule.name,
                  catalog.schema_name(catalog.relation(each.other_table)->schema),
                  index == nullptr ? Cell() : index->name,
                  kActions.at(std::to_underlying(each.rule.on_update)),
                  kActions.at(std::to_underlying(each.rule.on_delete))});
    }
    rows.fill("match_option", "NONE");
    return rows;
}

// ---- The database

Rows collations(const Catalog& catalog) {
    Rows rows("collation_name");
    const Rows& fixed = fixed_rows("pg_collation");
    for (std::size_t row = 0; row < fixed.size(); ++row) rows.add({Fact(fixed, row)["collname"]});
    rows.fill("collation_catalog", catalog.database_name());
    rows.fill("collation_schema", "pg_catalog");
    rows.fill("pad_attribute", "NO PAD");
    rows.fill("character_set_name", "UTF8");
    return rows;
}

/// Also serves `information_schema_catalog_name`, which likewise has one row.
Rows character_sets(const Catalog& /*catalog*/) {
    Rows rows("character_set_name character_repertoire form_of_use");
    rows.add({"UTF8", "UCS", "UTF8"});
    return rows;
}

constexpr std::array<std::pair<std::string_view, Rows (*)(const Catalog&)>, 22> kViews = {{
    {"schemata", schemata},
    {"tables", tables},
    {"views", views},
    {"view_table_usage", view_table_usage},
    {"columns", columns},
    {"column_udt_usage", columns},
    {"domains", domains},
    {"domain_udt_usage", domains},
    {"element_types", element_types},
    {"routines", routine_rows},
    {"parameters", parameter_rows},
    {"sequences", standard_sequences},
    {"table_constraints",
     [](const Catalog& catalog) { return standard_constraints(catalog, false); }},
    {"check_constraints",
     [](const Catalog& catalog) { return standard_constraints(catalog, true); }},
    {"key_column_usage", key_column_usage},
    {"constraint_column_usage",
     [](const Catalog& catalog) { return constraint_usage(catalog, true); }},
    {"constraint_table_usage",
     [](const Catalog& catalog) { return constraint_usage(catalog, false); }},
    {"referential_constraints", referential_constraints},
    {"collations", collations},
    {"collation_character_set_applicability", collations},
    {"character_sets", character_sets},
    {"information_schema_catalog_name", character_sets},
}};

}  // namespace

Rows information_rows(const Catalog& catalog, std::string_view view) {
    const auto* const found =
        std::ranges::find(kViews, view, [](const auto& each) { return each.first; });
    Rows rows = found == kViews.end() ? Rows() : found->second(catalog);
    rows.fill(
        "catalog_name table_catalog view_catalog udt_catalog object_catalog sequence_catalog "
        "constraint_catalog unique_constraint_catalog",
        catalog.database_name());
    return rows;
}

}  // namespace dlog::pgcatalog

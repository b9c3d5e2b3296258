/// The tables and views of `pg_catalog` (PostgreSQL 15, chapters 53 and 54).
#include <array>
#include <map>
#include <utility>

#include "base/joined.h"
#include "contract/role_oid.h"
#include "pgcatalog/definitions.h"
#include "pgcatalog/facts.h"
#include "pgcatalog/object_names.h"
#include "pgcatalog/stored_functions.h"
#include "pgcatalog/tables.h"
#include "pgcatalog/user_types.h"
#include "schema/external.h"
#include "schema/indexes.h"

namespace dlog::pgcatalog {
namespace {

using schema::ConstraintKind;

/// The oids of the tables that `pg_depend` and `pg_description` name.
constexpr Oid kTypes = 1247;
constexpr Oid kClasses = 1259;
constexpr Oid kDefaults = 2604;
constexpr Oid kConstraints = 2606;
constexpr Oid kSchemas = 2615;
constexpr Oid kRules = 2618;

constexpr Oid kHeapMethod = 2;
constexpr Oid kFulltextMethod = 16200;
constexpr Oid kHnswMethod = 16201;
/// The OIDs of `schema::kVectorOperatorClasses` are consecutive.
constexpr Oid kFirstVectorClass = 16202;
constexpr Oid kDefaultTablespace = 1663;
constexpr int kUtf8 = 6;
/// The bits of `pg_index.indoption`.
constexpr int kDescending = 1;
constexpr int kNullsFirst = 2;

Fact type_fact(Oid type) {
    return find_fact("pg_type", type).value();
}

Oid method_of(const Relation& relation) {
    if (!relation.index) return relation.kind == Kind::kTable ? kHeapMethod : 0;
    if (relation.index->method == schema::kFulltextIndex) return kFulltextMethod;
    if (relation.index->method == schema::kHnswIndex) return kHnswMethod;
    const auto method = find_fact("pg_am", "amname", relation.index->method);
    return method ? (*method)["oid"].number() : kPropertyMethod;
}

// ---- Relations and their columns

bool stores_rows(const Relation& relation) {
    return relation.kind == Kind::kTable || relation.kind == Kind::kMaterializedView;
}

Rows classes(const Catalog& catalog) {
    Rows rows(
        "oid relname relnamespace reltype relam relfilenode relhasindex relpersistence relkind "
        "relnatts relchecks relhasrules relhastriggers relreplident relowner reloptions");
    for (const Relation* each : catalog.relations())
        rows.add({each->oid, each->name, each->schema, each->row_type, method_of(*each),
                  each->kind == Kind::kView ? 0 : each->oid, each->has_index,
                  each->schema == kTemporarySchema ? 't' : 'p', std::to_underlying(each->kind),
                  each->columns.size(), each->check_count, each->rule != 0, each->has_triggers,
                  stores_rows(*each) && !each->is_system() ? 'd' : 'n',
                  Oid{contract::role_oid(each->owner)},
                  each->options.empty() || each->kind == Kind::kForeignTable
                      ? Cell()
                      : Cell(each->options)});
    rows.fill("relispopulated", true);
    // PostgreSQL's value for a table that has never been analyzed.
    rows.fill("reltuples", -1);
    return rows;
}

Rows attributes(const Catalog& catalog) {
    Rows rows(
        "attrelid attname atttypid attnum attndims atttypmod attnotnull atthasdef attidentity "
        "attlen attbyval attalign attstorage attcollation attgenerated");
    std::map<Oid, std::array<Cell, 6>> types;
    for (const Relation* relation : catalog.relations()) {
        int number = 0;
        for (const Attribute& column : relation->columns) {
            const auto [known, is_new] = types.try_emplace(column.type.oid);
            if (is_new) {
                const Fact fact = type_fact(column.type.oid);
                known->second = {fact["typlen"],       fact["typbyval"],
                                 fact["typalign"],     fact["typstorage"],
                                 fact["typcollation"], element_of(column.type.oid) != 0};
            }
            const auto& [length, is_value, alignment, storage, collation, is_array] = known->second;
            rows.add({relation->oid, column.name,
                      column.user_type != 0 ? column.user_type : column.type.oid, ++number,
                      is_array, column.user_type != 0 ? -1 : column.type.modifier,
                      column.is_required, column.default_oid != 0, column.identity, length,
                      is_value, alignment, storage, collation, column.generated});
        }
    }
    rows.fill("attstattarget attcacheoff", -1);
    rows.fill("attislocal", true);
    return rows;
}

Rows defaults(const Catalog& catalog) {
    Rows rows("oid adrelid adnum adbin");
    for (const Relation* relation : catalog.relations())
        for (std::size_t i = 0; i < relation->columns.size(); ++i)
            if (const Attribute& column = relation->columns[i]; column.default_oid != 0)
                rows.add({column.default_oid, relation->oid, i + 1, column.default_value});
    return rows;
}

/// Each table and view has a type for its rows, and one for arrays of them.
Rows types(const Catalog& catalog) {
    constexpr Oid kRecord = 2249;
    constexpr Oid kRecords = 2287;
    Rows rows(
        "oid typname typnamespace typtype typcategory typrelid typelem typarray typsubscript "
        "typinput typoutput typreceive typsend");
    for (const Relation* each : catalog.relations()) {
        if (each->array_type == 0) continue;
        for (const bool is_array : {false, true}) {
            const Fact like = type_fact(is_array ? kRecords : kRecord);
            rows.add({is_array ? each->array_type : each->row_type,
                      (is_array ? "_" : "") + each->name, each->schema, is_array ? 'b' : 'c',
                      is_array ? 'A' : 'C', is_array ? 0 : each->oid, is_array ? each->row_type : 0,
                      is_array ? 0 : each->array_type, like["typsubscript"], like["typinput"],
                      like["typoutput"], like["typreceive"], like["typsend"]});
        }
    }
    rows.fill("typowner", kOwnerOid);
    rows.fill("typlen typtypmod", -1);
    rows.fill("typisdefined", true);
    rows.fill("typdelim", ',');
    rows.fill("typalign", 'd');
    rows.fill("typstorage", 'x');
    return rows;
}

Rows rules(const Catalog& catalog) {
    Rows rows("oid ev_class ev_action");
    for (const Relation* each : catalog.relations())
        if (each->rule != 0) rows.add({each->rule, each->oid, each->query});
    rows.fill("rulename", "_RETURN");
    rows.fill("ev_type", '1');
    rows.fill("ev_enabled", 'O');
    rows.fill("is_instead", true);
    rows.fill("ev_qual", "<>");
    return rows;
}

// ---- Indexes and constraints

/// Returns the named operator class, or else the default one for the type.
Oid operator_class(Oid method, Oid type, std::string_view named) {
    Oid vector_class = kFirstVectorClass;
    for (const std::string_view name : schema::kVectorOperatorClasses) {
        if (method == kHnswMethod && name == named) return vector_class;
        ++vector_class;
    }
    constexpr Oid kAnyArray = 2277;
    const Oid wanted = type == kVarChar ? Oid{kText} : element_of(type) != 0 ? kAnyArray : type;
    const Rows& rows = fixed_rows("pg_opclass");
    const Rows::Column methods = rows.column("opcmethod");
    const Rows::Column names = rows.column("opcname");
    const Rows::Column input_types = rows.column("opcintype");
    const Rows::Column are_default = rows.column("opcdefault");
    Oid found = 0;
    for (std::size_t row = 0; row < rows.size(); ++row) {
        if (methods[row].number() != method) continue;
        if (names[row].text() == named) return Fact(rows, row)["oid"].number();
        if (input_types[row].number() == wanted && are_default[row].number() != 0)
            found = Fact(rows, row)["oid"].number();
    }
    return found;
}

Rows indexes(const Catalog& catalog) {
    Rows rows(
        "indexrelid indrelid indnatts indnkeyatts indisunique indnullsnotdistinct indisprimary "
        "indimmediate indkey indcollation indclass indoption indexprs indpred");
    for (const Relation* relation : catalog.relations()) {
        if (!relation->index) continue;
        const Index& index = *relation->index;
        Numbers columns;
        Numbers collations;
        Numbers classes;
        Numbers options;
        Texts expressions;
        for (const IndexKey& key : index.keys) {
            const Oid type = relation->columns.at(columns.size()).type.oid;
            columns.push_back(key.column);
            collations.push_back(type_fact(type)["typcollation"].number());
            classes.push_back(operator_class(method_of(*relation), type, key.operators));
            options.push_back((key.is_descending ? kDescending : 0) |
                              (key.has_nulls_first ? kNullsFirst : 0));
            if (key.column == 0) expressions.push_back(key.text);
        }
        rows.add({relation->oid, index.table, columns.size(), columns.size(), index.is_unique,
                  index.has_equal_nulls, index.is_primary, !index.is_deferrable, columns,
                  collations, classes, options, unless_empty(joined(expressions)),
                  index.condition.empty() ? Cell() : expression_text(index.condition)});
    }
    rows.fill("indisvalid indisready indislive", true);
    return rows;
}

Rows constraints(const Catalog& catalog) {
    Rows rows(
        "oid conname connamespace contype condeferrable condeferred conrelid conindid confrelid "
        "confupdtype confdeltype confmatchtype connoinherit conkey confkey conbin");
    for (const Constraint& each : catalog.constraints()) {
        const schema::Constraint& rule = each.rule;
        const bool is_foreign = rule.kind == ConstraintKind::kForeignKey;
        const bool is_check = rule.kind == ConstraintKind::kCheck;
        const auto letter = [&](schema::KeyAction action) {
            return is_foreign ? std::string_view("arcnd").at(std::to_underlying(action)) : ' ';
        };
        rows.add({each.oid, rule.name, catalog.relation(each.table)->schema,
                  std::string_view("pucf").at(std::to_underlying(rule.kind)), rule.is_deferrable,
                  rule.is_deferred, each.table, each.index, each.other_table,
                  letter(rule.on_update), letter(rule.on_delete), is_foreign ? 's' : ' ', !is_check,
                  each.columns.empty() ? Cell() : each.columns,
                  is_foreign ? each.other_columns : Cell(),
                  is_check ? expression_text(rule.condition) : Cell()});
    }
    rows.fill("convalidated conislocal", true);
    return rows;
}

// ---- Dependencies and comments

void add_column_dependencies(const Catalog& catalog, const Relation& table, Rows& rows) {
    for (std::size_t i = 0; i < table.columns.size(); ++i) {
        const Attribute& column = table.columns[i];
        if (column.sequence != 0)
            rows.add({kClasses, column.sequence, kClasses, table.oid, i + 1,
                      column.identity != 0 ? 'i' : 'a'});
        if (column.default_oid == 0) continue;
        rows.add({kDefaults, column.default_oid, kClasses, table.oid, i + 1, 'a'});
        if (const auto name = sequence_in_default(column.default_value))
            if (const auto sequence = find_object({catalog}, ObjectKind::kRelation, *name))
                rows.add({kDefaults, column.default_oid, kClasses, *sequence, 0, 'n'});
    }
}

void add_index_dependencies(const Relation& relation, Rows& rows) {
    const Index& index = *relation.index;
    if (index.constraint != 0)
        return rows.add({kClasses, relation.oid, kConstraints, index.constraint, 0, 'i'});
    for (const IndexKey& key : index.keys)
        rows.add({kClasses, relation.oid, kClasses, index.table, key.column, 'a'});
}

/// `pg_dump` omits an extension whose OID is below 16384, so only dumps that need pgvector create
/// it.
Oid vector_extension(const Catalog& catalog) {
    for (const Relation* each : catalog.relations())
        for (const Attribute& column : each->columns)
            if (column.type.oid == kVector || column.type.oid == kVectorArray) return 16385;
    return 16102;
}

/// Serves `pg_extension` and `pg_available_extensions`.
Rows extensions(const Catalog& catalog) {
    Rows rows("oid extowner extnamespace");
    rows.add({vector_extension(catalog), kOwnerOid, kPublicSchema});
    rows.fill("extname name", "vector");
    rows.fill("extversion default_version installed_version", "0.8.1");
    return rows;
}

Rows dependencies(const Catalog& catalog) {
    constexpr Oid kExtensions = 3079;
    Rows rows("classid objid refclassid refobjid refobjsubid deptype");
    add_function_dependencies(catalog, rows);
    for (const Oid type : {kVector, kVectorArray})
        rows.add({kTypes, type, kExtensions, vector_extension(catalog), 0, 'e'});
    for (const Relation* each : catalog.relations()) {
        if (each->is_system()) continue;
        if (each->index)
            add_index_dependencies(*each, rows);
        else
            rows.add({kClasses, each->oid, kSchemas, each->schema, 0, 'n'});
        if (each->row_type != 0) {
            rows.add({kTypes, each->row_type, kClasses, each->oid, 0, 'i'});
            rows.add({kTypes, each->array_type, kTypes, each->row_type, 0, 'i'});
        }
        if (each->rule != 0) rows.add({kRules, each->rule, kClasses, each->oid, 0, 'i'});
        for (const Oid read : each->reads) rows.add({kRules, each->rule, kClasses, read, 0, 'n'});
        add_column_dependencies(catalog, *each, rows);
    }
    for (const Constraint& each : catalog.constraints()) {
        for (const std::int64_t column : each.columns)
            rows.add({kConstraints, each.oid, kClasses, each.table, column, 'a'});
        for (const std::int64_t column : each.other_columns)
            rows.add({kConstraints, each.oid, kClasses, each.other_table, column, 'n'});
        if (each.other_table != 0 && each.index != 0)
            rows.add({kConstraints, each.oid, kClasses, each.index, 0, 'n'});
    }
    return rows;
}

Rows descriptions(const Catalog& catalog) {
    Rows rows("objoid classoid objsubid description");
    rows.add({kPublicSchema, kSchemas, 0, kPublicComment});
    for (const StoredFunction& each : stored_functions(catalog))
        if (!each.routine.comment.empty())
            rows.add({each.oid, kProcedures, 0, each.routine.comment});
    for (const Object& schema : catalog.schemas())
        if (!schema.comment.empty()) rows.add({schema.oid, kSchemas, 0, schema.comment});
    for (const Object& each : catalog.objects())
        if (each.type && !each.comment.empty()) rows.add({each.oid, kTypes, 0, each.comment});
    for (const Relation* each : catalog.relations()) {
        if (!each->comment.empty()) rows.add({each->oid, kClasses, 0, each->comment});
        for (std::size_t i = 0; i < each->columns.size(); ++i)
            if (!each->columns[i].comment.empty())
                rows.add({each->oid, kClasses, i + 1, each->columns[i].comment});
    }
    for (const Constraint& each : catalog.constraints())
        if (!each.comment.empty()) rows.add({each.oid, kConstraints, 0, each.comment});
    return rows;
}

// ---- The database

Rows schemas(const Catalog& catalog) {
    Rows rows("oid nspname nspowner");
    for (const Object& schema : catalog.schemas())
        rows.add({schema.oid, schema.name, Oid{contract::role_oid(schema.owner)}});
    if (catalog.has_temporary())
        rows.add({kTemporarySchema, catalog.schema_name(kTemporarySchema), kOwnerOid});
    return rows;
}

Rows methods(const Catalog& /*catalog*/) {
    Rows rows("oid amname amtype");
    rows.add({kPropertyMethod, "property", 'i'});
    rows.add({kFulltextMethod, schema::kFulltextIndex, 'i'});
    rows.add({kHnswMethod, schema::kHnswIndex, 'i'});
    return rows;
}

Rows operator_classes(const Catalog& /*catalog*/) {
    Rows rows("oid opcname");
    Oid oid = kFirstVectorClass;
    for (const std::string_view name : schema::kVectorOperatorClasses) rows.add({oid++, name});
    rows.fill("opcmethod", kHnswMethod);
    rows.fill("opcnamespace", kCatalogSchema);
    rows.fill("opcowner", kOwnerOid);
    return rows;
}

/// Also serves `pg_stat_database`.
Rows databases(const Catalog& catalog) {
    Rows rows("oid datid datname datdba");
    rows.add({kDatabaseOid, kDatabaseOid, kDatabase, kOwnerOid});
    for (const Object& each : catalog.databases())
        rows.add({each.oid, each.oid, each.name, Oid{contract::role_oid(each.owner)}});
    rows.fill("encoding", kUtf8);
    rows.fill("datlocprovider", 'c');
    rows.fill("datallowconn", true);
    rows.fill("datconnlimit", -1);
    rows.fill("dattablespace", kDefaultTablespace);
    rows.fill("datcollate datctype", "C");
    return rows;
}

// ---- Views

/// For both `pg_sequence` and `pg_sequences`.
Rows sequences(const Catalog& catalog) {
    Rows rows(
        "seqrelid seqtypid seqstart seqincrement seqmax seqmin seqcache seqcycle schemaname "
        "sequencename data_type start_value increment_by max_value min_value cache_size cycle "
        "sequenceowner");
    for (const Relation* each : catalog.relations()) {
        if (!each->sequence) continue;
        const auto& [type_text, increment, least, most, start, cache, is_cycling, table, column] =
            *each->sequence;
        const Oid type = type_of_field(type_text).oid;
        rows.add({each->oid, type, start, increment, most, least, cache, is_cycling,
                  catalog.schema_name(each->schema), each->name, type, start, increment, most,
                  least, cache, is_cycling, each->owner});
    }
    return rows;
}

Rows listed_tables(const Catalog& catalog) {
    Rows rows("schemaname tablename hasindexes hastriggers tableowner");
    for (const Relation* each : catalog.relations())
        if (each->kind == Kind::kTable)
            rows.add({catalog.schema_name(each->schema), each->name, each->has_index,
                      each->has_triggers, each->owner});
    rows.fill("hasrules rowsecurity", false);
    return rows;
}

Rows listed_views(const Catalog& catalog) {
    Rows rows("schemaname viewname definition viewowner");
    for (const Relation* each : catalog.relations())
        if (each->kind == Kind::kView)
            rows.add({catalog.schema_name(each->schema), each->name,
                      each->rule == 0 ? Cell() : view_text({catalog}, *each), each->owner});
    return rows;
}

Rows listed_materialized_views(const Catalog& catalog) {
    Rows rows("schemaname matviewname hasindexes definition matviewowner");
    for (const Relation* each : catalog.relations())
        if (each->kind == Kind::kMaterializedView)
            rows.add({catalog.schema_name(each->schema), each->name, each->has_index,
                      view_text({catalog}, *each), each->owner});
    rows.fill("ispopulated", true);
    return rows;
}

Rows listed_indexes(const Catalog& catalog) {
    Rows rows("schemaname tablename indexname indexdef");
    for (const Relation* each : catalog.relations())
        if (each->index)
            rows.add({catalog.schema_name(each->schema), catalog.relation(each->index->table)->name,
                      each->name, index_text({catalog}, *each, false)});
    return rows;
}

/// `pg_stat_user_tables` and related views list the relations, but all counters are NULL.
Rows statistics(const Catalog& catalog, std::string_view view) {
    const Kind kind = view.ends_with("_tables")    ? Kind::kTable
                      : view.ends_with("_indexes") ? Kind::kIndex
                                                   : Kind::kSequence;
    Rows rows("relid schemaname relname indexrelid indexrelname");
    for (const Relation* each : catalog.relations()) {
        if (each->kind != kind || view.contains(each->is_system() ? "_user_" : "_sys_")) continue;
        const Relation& table = each->index ? *catalog.relation(each->index->table) : *each;
        rows.add({table.oid, catalog.schema_name(table.schema), table.name, each->oid, each->name});
    }
    return rows;
}

// ---- External tables

constexpr Oid kExternalServerOid = 16002;

Rows foreign_tables(const Catalog& catalog) {
    Rows rows("ftrelid ftserver ftoptions");
    for (const Relation* each : catalog.relations())
        if (each->kind == Kind::kForeignTable)
            rows.add({each->oid, kExternalServerOid, each->options});
    return rows;
}

/// Serves the server and its wrapper. They exist only with a table, so that other dumps lack them.
Rows foreign_servers(const Catalog& catalog) {
    Rows rows("oid");
    if (foreign_tables(catalog).size() > 0) rows.add({Cell(kExternalServerOid)});
    rows.fill("srvname fdwname", schema::kExternalServer);
    rows.fill("srvowner fdwowner", Oid{contract::role_oid(kOwner)});
    rows.fill("srvfdw", kExternalServerOid);
    return rows;
}

constexpr std::array<std::pair<std::string_view, Rows (*)(const Catalog&)>, 27> kTables = {{
    {"pg_extension", extensions},
    {"pg_available_extensions", extensions},
    {"pg_foreign_table", foreign_tables},
    {"pg_foreign_server", foreign_servers},
    {"pg_foreign_data_wrapper", foreign_servers},
    {"pg_class", classes},
    {"pg_attribute", attributes},
    {"pg_attrdef", defaults},
    {"pg_type", types},
    {"pg_proc", procedure_rows},
    {"pg_rewrite", rules},
    {"pg_index", indexes},
    {"pg_constraint", constraints},
    {"pg_depend", dependencies},
    {"pg_description", descriptions},
    {"pg_namespace", schemas},
    {"pg_am", methods},
    {"pg_opclass", operator_classes},
    {"pg_database", databases},
    {"pg_sequence", sequences},
    {"pg_sequences", sequences},
    {"pg_tables", listed_tables},
    {"pg_views", listed_views},
    {"pg_matviews", listed_materialized_views},
    {"pg_indexes", listed_indexes},
    {"pg_stat_database", databases},
    {"pg_stat_database_conflicts", databases},
}};

}  // namespace

Rows catalog_rows(const Catalog& catalog, std::string_view table) {
    for (const auto& [name, rows_of] : kTables)
        if (name == table) return rows_of(catalog);
    const bool is_of_relations =
        table.ends_with("_tables") || table.ends_with("_indexes") || table.ends_with("_sequences");
    return table.starts_with("pg_stat") && is_of_relations ? statistics(catalog, table) : Rows();
}

Rows computed_rows(const Catalog& catalog, const Relation& table) {
    if (table.schema != kCatalogSchema) return information_rows(catalog, table.name);
    Rows rows = catalog_rows(catalog, table.name);
    rows.append(user_type_rows(catalog, table.name));
    return rows;
}

}  // namespace dlog::pgcatalog

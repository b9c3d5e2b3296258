#include "duck/pg_catalog.h"

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>

#include <duckdb/parser/parsed_data/create_function_info.hpp>
#include <duckdb/parser/parsed_data/create_scalar_function_info.hpp>
#include <duckdb/parser/parsed_data/create_view_info.hpp>

#include "duck/transaction.h"

namespace dlog::duck {
namespace {

struct View {
    const char* name;
    const char* query;
};

/// Tables that have no rows here: the name, and the columns with the letter of their type, which is
/// INTEGER without one.
constexpr std::string_view kEmptyTables[] = {
    "pg_auth_members roleid member grantor admin_option:b",
    "pg_aggregate aggfnoid aggkind:t aggtransfn",
    "pg_cast oid castsource casttarget castfunc castcontext:t castmethod:t",
    "pg_collation oid collname:t collnamespace collowner collprovider:t collencoding",
    "pg_conversion oid conname:t connamespace conowner conforencoding contoencoding conproc "
    "condefault:b",
    "pg_db_role_setting setdatabase setrole setconfig:s",
    "pg_default_acl oid defaclrole defaclnamespace defaclobjtype:t defaclacl:s",
    "pg_depend classid objid objsubid refclassid refobjid refobjsubid deptype:t",
    "pg_description objoid classoid objsubid description:t",
    "pg_enum oid enumtypid enumsortorder enumlabel:t",
    "pg_event_trigger oid evtname:t evtevent:t evtowner evtfoid evtenabled:t evttags:s",
    "pg_extension oid extname:t extowner extnamespace extrelocatable:b extversion:t",
    "pg_foreign_data_wrapper oid fdwname:t fdwowner fdwhandler fdwvalidator fdwacl:s fdwoptions:s",
    "pg_foreign_server oid srvname:t srvowner srvfdw srvtype:t srvversion:t srvacl:s srvoptions:s",
    "pg_foreign_table ftrelid ftserver ftoptions:s",
    "pg_inherits inhrelid inhparent inhseqno inhdetachpending:b",
    "pg_language oid lanname:t lanowner lanispl:b lanpltrusted:b",
    "pg_matviews schemaname:t matviewname:t matviewowner:t tablespace:t hasindexes:b ispopulated:b "
    "definition:t",
    "pg_opclass oid opcmethod opcname:t opcnamespace opcowner opcfamily opcintype opcdefault:b "
    "opckeytype",
    "pg_operator oid oprname:t oprnamespace oprowner oprkind:t oprcanmerge:b oprcanhash:b oprleft "
    "oprright oprresult oprcom oprnegate oprcode:t",
    "pg_partitioned_table partrelid partstrat:t partnatts partdefid partattrs:i",
    "pg_policy oid polname:t polrelid polcmd:t polpermissive:b polroles:i polqual:t polwithcheck:t",
    "pg_proc oid proname:t pronamespace proowner prolang prokind:t prosecdef:b proisstrict:b "
    "proretset:b provolatile:t pronargs pronargdefaults prorettype proargtypes:i proallargtypes:i "
    "proargmodes:s proargnames:s prosrc:t proacl:s provariadic",
    "pg_publication oid pubname:t pubowner puballtables:b pubinsert:b pubupdate:b pubdelete:b "
    "pubtruncate:b pubviaroot:b",
    "pg_publication_namespace oid pnpubid pnnspid",
    "pg_publication_rel oid prpubid prrelid prqual:t prattrs:i",
    "pg_range rngtypid rngsubtype rngmultitypid rngcollation rngsubopc",
    "pg_rewrite oid rulename:t ev_class ev_type:t ev_enabled:t is_instead:b",
    "pg_sequence seqrelid seqtypid seqstart seqincrement seqmax seqmin seqcache seqcycle:b",
    "pg_shdescription objoid classoid description:t",
    "pg_statistic_ext oid stxrelid stxname:t stxnamespace stxowner stxstattarget stxkeys:i "
    "stxkind:s",
    "pg_trigger oid tgrelid tgparentid tgname:t tgfoid tgtype tgenabled:t tgisinternal:b "
    "tgconstraint",
    "pg_user_mapping oid umuser umserver umoptions:s",
};

/// Topics are made anew for each statement, and so have no number but that of their name.
constexpr std::string_view kFunctions[] = {
    "dlog_oid(name) AS (16384 + hash(name) % 2000000000)::INTEGER",
    R"(dlog_type(name) AS CASE
        WHEN name LIKE 'DECIMAL%' THEN 1700
        ELSE coalesce(MAP {'BOOLEAN': 16, 'TINYINT': 21, 'UTINYINT': 21, 'SMALLINT': 21,
            'USMALLINT': 23, 'INTEGER': 23, 'UINTEGER': 20, 'BIGINT': 20, 'UBIGINT': 1700,
            'HUGEINT': 1700, 'UHUGEINT': 1700, 'FLOAT': 700, 'DOUBLE': 701, 'DATE': 1082,
            'TIME': 1083, 'TIMESTAMP': 1114, 'TIMESTAMP_S': 1114, 'TIMESTAMP_MS': 1114,
            'TIMESTAMP_NS': 1114, 'TIMESTAMP WITH TIME ZONE': 1184, 'INTERVAL': 1186,
            'UUID': 2950, 'JSON': 114, 'BLOB': 17}[name], 25) END)",
    R"(dlog_column_type(name) AS CASE
        WHEN name LIKE '%[]' THEN MAP {16: 1000, 17: 1001, 20: 1016, 21: 1005, 23: 1007, 25: 1009,
            114: 199, 700: 1021, 701: 1022, 1082: 1182, 1083: 1183, 1114: 1115, 1184: 1185,
            1186: 1187, 1700: 1231, 2950: 2951}[dlog_type(name[:-3])]
        ELSE dlog_type(name) END)",
    R"(format_type(type, modifier) AS (SELECT max(CASE
        WHEN t.oid = 1700 AND modifier >= 4
        THEN 'numeric(' || ((modifier - 4) >> 16) || ',' || ((modifier - 4) & 65535) || ')'
        ELSE t.sql_name END) FROM dlog_types t WHERE t.oid = type))",
    "current_user() AS dlog_user()",
    "session_user() AS dlog_user()",
    "current_role() AS dlog_user()",
    "\"user\"() AS dlog_user()",
    "pg_get_userbyid(role) AS 'dlog'",
    "pg_table_is_visible(relation) AS true",
    "pg_type_is_visible(type) AS true",
    "pg_function_is_visible(function) AS true",
    "pg_collation_is_visible(collation) AS true",
    "pg_opclass_is_visible(class) AS true",
    "pg_relation_is_publishable(relation) AS false",
    "pg_get_expr(node, relation) AS node::VARCHAR, (node, relation, pretty) AS node::VARCHAR",
    R"(dlog_index(wanted, part) AS (SELECT max(CASE WHEN part = 0 THEN dlog_i.statement
        ELSE coalesce(quote_ident(dlog_i.names[part]), '') END)
        FROM dlog_indexes dlog_i WHERE dlog_i.oid = wanted))",
    "pg_get_indexdef(index) AS dlog_index(index, 0), "
    "(index, number, pretty) AS dlog_index(index, number)",
    R"(dlog_constraint(number) AS (SELECT max('PRIMARY KEY (' || k.columns || ')')
        FROM dlog_keys k WHERE k.oid = number))",
    "pg_get_constraintdef(con) AS dlog_constraint(con), (con, pretty) AS dlog_constraint(con)",
    "pg_get_viewdef(relation) AS NULL::VARCHAR, (relation, pretty) AS NULL::VARCHAR",
    "pg_get_partkeydef(relation) AS NULL::VARCHAR",
    "pg_get_ruledef(rule) AS NULL::VARCHAR, (rule, pretty) AS NULL::VARCHAR",
    "pg_get_triggerdef(trigger) AS NULL::VARCHAR, (trigger, pretty) AS NULL::VARCHAR",
    "pg_get_statisticsobjdef_columns(object) AS NULL::VARCHAR",
    "pg_get_function_result(function) AS NULL::VARCHAR",
    "pg_get_function_arguments(function) AS NULL::VARCHAR",
    "pg_get_function_identity_arguments(function) AS NULL::VARCHAR",
    "pg_get_serial_sequence(relation, name) AS NULL::VARCHAR",
    "pg_encoding_to_char(encoding) AS 'UTF8'",
    "pg_char_to_encoding(name) AS 6",
    "pg_conversion_is_visible(conversion) AS true",
    "pg_operator_is_visible(operator) AS true",
    "pg_statistics_obj_is_visible(object) AS true",
    "pg_table_size(relation) AS NULL::BIGINT",
    "pg_total_relation_size(relation) AS NULL::BIGINT",
    "pg_relation_size(relation) AS NULL::BIGINT",
    "pg_database_size(database) AS NULL::BIGINT",
    "pg_stat_get_numscans(relation) AS NULL::BIGINT",
    "pg_tablespace_location(tablespace) AS ''",
    "pg_is_in_recovery() AS false",
    "pg_advisory_unlock_all() AS NULL::VARCHAR",
    "pg_size_pretty(size) AS format_bytes(size::BIGINT)",
    "obj_description(object) AS NULL::VARCHAR, (object, catalog) AS NULL::VARCHAR",
    "shobj_description(object, catalog) AS NULL::VARCHAR",
    "col_description(relation, number) AS NULL::VARCHAR",
    R"(quote_ident(name) AS CASE WHEN regexp_full_match(name, '[a-z_][a-z0-9_$]*') THEN name
        ELSE '"' || replace(name, '"', '""') || '"' END)",
    R"(to_regclass(relation) AS (SELECT max(c.oid) FROM pg_class c
        WHERE c.relname = trim(string_split(relation, '.')[-1], '"')))",
    R"(to_regtype(type) AS (SELECT max(t.oid) FROM dlog_types t
        WHERE t.typname = type OR t.sql_name = type))",
    "to_regproc(function) AS string_split(function, '.')[-1]",
    R"(dlog_settings() AS MAP {'server_version': '15.0 (DLog)', 'server_version_num': '150000',
        'search_path': '"$user", public', 'default_table_access_method': 'heap',
        'max_index_keys': '32', 'max_identifier_length': '63', 'timezone': 'UTC',
        'standard_conforming_strings': 'on', 'server_encoding': 'UTF8', 'client_encoding': 'UTF8',
        'datestyle': 'ISO, MDY'})",
    "pg_setting(parameter) AS dlog_settings()[lower(parameter)], "
    "(parameter, is_optional) AS dlog_settings()[lower(parameter)]",
    "current_setting(parameter) AS pg_setting(parameter), "
    "(parameter, is_optional) AS pg_setting(parameter, is_optional)",
    "set_config(name, value, is_local) AS value",
    "pg_version() AS 'PostgreSQL 15.0 (DLog), 64-bit'",
    "pg_current_schema() AS 'public'",
    "pg_current_schemas(implicit) AS CASE WHEN implicit THEN ['pg_catalog', 'public'] "
    "ELSE ['public'] END",
    "pg_subscripts(list, dimension) AS unnest(generate_series(1, len(list)))",
    "_pg_expandarray(list) AS unnest(list_zip(list, range(1, len(list) + 1))::"
    "STRUCT(x INTEGER, n INTEGER)[])",
    "array_upper(list, dimension) AS CASE WHEN len(list) > 0 THEN len(list) END",
    "array_lower(list, dimension) AS CASE WHEN len(list) > 0 THEN 1 END",
    "pg_get_keywords() AS TABLE SELECT keyword_name AS word, keyword_category AS catcode "
    "FROM duckdb_keywords()",
};

constexpr View kViews[] = {
    {"dlog_base_types", R"(SELECT * FROM (VALUES
        (16, 1000, 'bool', 'boolean', 1, 'B'), (17, 1001, 'bytea', 'bytea', -1, 'U'),
        (18, 1002, 'char', '"char"', 1, 'Z'), (19, 1003, 'name', 'name', 64, 'S'),
        (20, 1016, 'int8', 'bigint', 8, 'N'), (21, 1005, 'int2', 'smallint', 2, 'N'),
        (23, 1007, 'int4', 'integer', 4, 'N'), (25, 1009, 'text', 'text', -1, 'S'),
        (26, 1028, 'oid', 'oid', 4, 'N'), (114, 199, 'json', 'json', -1, 'U'),
        (700, 1021, 'float4', 'real', 4, 'N'), (701, 1022, 'float8', 'double precision', 8, 'N'),
        (705, 0, 'unknown', 'unknown', -2, 'X'), (1042, 1014, 'bpchar', 'character', -1, 'S'),
        (1043, 1015, 'varchar', 'character varying', -1, 'S'), (1082, 1182, 'date', 'date', 4, 'D'),
        (1083, 1183, 'time', 'time without time zone', 8, 'D'),
        (1114, 1115, 'timestamp', 'timestamp without time zone', 8, 'D'),
        (1184, 1185, 'timestamptz', 'timestamp with time zone', 8, 'D'),
        (1186, 1187, 'interval', 'interval', 16, 'T'), (1700, 1231, 'numeric', 'numeric', -1, 'N'),
        (2205, 2210, 'regclass', 'regclass', 4, 'N'), (2950, 2951, 'uuid', 'uuid', 16, 'U'),
        (3802, 3807, 'jsonb', 'jsonb', -1, 'U'))
        AS t(oid, typarray, typname, sql_name, typlen, typcategory))"},
    {"dlog_types", R"(SELECT *, 0 AS typelem FROM dlog_base_types
        UNION ALL SELECT typarray, 0, '_' || typname, sql_name || '[]', -1, 'A', oid
        FROM dlog_base_types WHERE typarray <> 0)"},
    {"dlog_relations", R"(SELECT dlog_oid(table_name) AS oid, table_name AS name, 'r' AS kind,
            column_count AS columns, temporary AS is_temporary
        FROM duckdb_tables() WHERE NOT internal
        UNION ALL SELECT dlog_oid(view_name), view_name, 'v', column_count, temporary
        FROM duckdb_views() WHERE NOT internal)"},
    {"dlog_keys", R"(SELECT dlog_oid(table_name) AS relation, table_name,
            dlog_oid(table_name || '_pkey') AS oid, table_name || '_pkey' AS name,
            [i + 1 FOR i IN constraint_column_indexes]::INTEGER[] AS numbers,
            constraint_column_names AS names,
            array_to_string([quote_ident(c) FOR c IN constraint_column_names], ', ') AS columns
        FROM duckdb_constraints() WHERE constraint_type = 'PRIMARY KEY')"},
    {"dlog_indexes", R"(SELECT *, dlog_oid(table_name) AS relation,
            'CREATE ' || CASE WHEN is_key THEN 'UNIQUE ' ELSE '' END || 'INDEX ' ||
            quote_ident(name) || ' ON public.' || quote_ident(table_name) || ' USING ' ||
            definition AS statement
        FROM (SELECT oid, true AS is_key, table_name, name, 'btree' AS kind,
                'btree (' || columns || ')' AS definition, numbers, names,
                [0 FOR n IN numbers] AS options FROM dlog_keys
            UNION ALL SELECT dlog_oid(table_name || ' ' || name), false, *
            FROM dlog_topic_indexes()))"},
    {"pg_am", R"(SELECT oid, amname, amname || 'handler' AS amhandler, amtype
        FROM (VALUES (2, 'heap', 't'), (403, 'btree', 'i'), (405, 'hash', 'i'),
            (16000, 'property', 'i')) AS a(oid, amname, amtype))"},
    {"pg_namespace", R"(SELECT * FROM (VALUES (11, 'pg_catalog', 10, NULL::VARCHAR[]),
        (2200, 'public', 10, NULL), (13000, 'information_schema', 10, NULL))
        AS n(oid, nspname, nspowner, nspacl))"},
    {"pg_class", R"(SELECT oid, name AS relname, 2200 AS relnamespace, 0 AS reltype, 0 AS reloftype,
            10 AS relowner, method AS relam, oid AS relfilenode, 0 AS reltablespace, 0 AS relpages,
            -1::FLOAT AS reltuples, 0 AS relallvisible, 0 AS reltoastrelid,
            oid IN (SELECT relation FROM dlog_indexes) AS relhasindex,
            false AS relisshared, CASE WHEN is_temporary THEN 't' ELSE 'p' END AS relpersistence,
            kind AS relkind, columns::SMALLINT AS relnatts, 0 AS relchecks, false AS relhasrules,
            false AS relhastriggers, false AS relhassubclass, false AS relrowsecurity,
            false AS relforcerowsecurity, true AS relispopulated, 'n' AS relreplident,
            false AS relispartition, 0 AS relrewrite, NULL::VARCHAR[] AS relacl,
            NULL::VARCHAR[] AS reloptions, NULL::VARCHAR AS relpartbound, false AS relhasoids
        FROM (SELECT *, 2 AS method FROM dlog_relations UNION ALL
            SELECT i.oid, name, 'i', len(numbers), false, coalesce(a.oid, 0)
            FROM dlog_indexes i LEFT JOIN pg_am a ON a.amname = i.kind))"},
    {"pg_index", R"(SELECT oid AS indexrelid, relation AS indrelid, len(numbers) AS indnatts,
            len(numbers) AS indnkeyatts, is_key AS indisunique, false AS indnullsnotdistinct,
            is_key AS indisprimary, false AS indisexclusion, true AS indimmediate,
            false AS indisclustered, true AS indisvalid, false AS indcheckxmin, true AS indisready,
            true AS indislive, false AS indisreplident, numbers AS indkey,
            [0 FOR n IN numbers] AS indcollation, [0 FOR n IN numbers] AS indclass,
            options AS indoption, NULL::VARCHAR AS indexprs, NULL::VARCHAR AS indpred
        FROM dlog_indexes)"},
    {"pg_constraint", R"(SELECT oid, name AS conname, 2200 AS connamespace, 'p' AS contype,
            false AS condeferrable, false AS condeferred, true AS convalidated,
            relation AS conrelid, 0 AS contypid, oid AS conindid, 0 AS conparentid, 0 AS confrelid,
            ' ' AS confupdtype, ' ' AS confdeltype, ' ' AS confmatchtype, true AS conislocal,
            0 AS coninhcount, true AS connoinherit, numbers AS conkey, NULL::INTEGER[] AS confkey,
            NULL::VARCHAR AS conbin
        FROM dlog_keys)"},
    {"pg_attribute", R"(SELECT r.oid AS attrelid, column_name AS attname,
            dlog_column_type(data_type) AS atttypid, -1 AS attstattarget, -1 AS attlen,
            column_index::SMALLINT AS attnum, 0 AS attndims,
            CASE WHEN data_type LIKE 'DECIMAL%)' AND data_type <> 'DECIMAL(38,18)'
            THEN (numeric_precision << 16 | numeric_scale) + 4 ELSE -1 END::INTEGER AS atttypmod,
            NOT is_nullable AS attnotnull,
            column_default IS NOT NULL AS atthasdef, false AS atthasmissing,
            '' AS attidentity, '' AS attgenerated, false AS attisdropped,
            true AS attislocal, 0 AS attinhcount, 0 AS attcollation, 'x' AS attstorage, '' AS attcompression,
            NULL::VARCHAR[] AS attacl, NULL::VARCHAR[] AS attoptions
        FROM duckdb_columns() c JOIN dlog_relations r ON r.name = c.table_name
        WHERE NOT c.internal)"},
    {"pg_attrdef", R"(SELECT dlog_oid(table_name || '.' || column_name) AS oid, r.oid AS adrelid,
            column_index::SMALLINT AS adnum, column_default AS adbin
        FROM duckdb_columns() c JOIN dlog_relations r ON r.name = c.table_name
        WHERE NOT c.internal AND column_default IS NOT NULL)"},
    {"pg_type",
     R"(SELECT oid, typname, 11 AS typnamespace, 10 AS typowner, typlen::SMALLINT AS typlen,
            typlen BETWEEN 1 AND 8 AS typbyval, 'b' AS typtype, typcategory,
            false AS typispreferred, true AS typisdefined, ',' AS typdelim, 0 AS typrelid, typelem,
            typarray, CASE WHEN typelem <> 0 THEN 'array_in' ELSE typname || 'in' END AS typinput,
            CASE WHEN typelem <> 0 THEN 'array_out' ELSE typname || 'out' END AS typoutput,
            '-' AS typreceive, '-' AS typsend, '-' AS typmodin, '-' AS typmodout, 'i' AS typalign,
            'x' AS typstorage, false AS typnotnull, 0 AS typbasetype, -1 AS typtypmod,
            0 AS typndims, 0 AS typcollation, NULL::VARCHAR AS typdefault, NULL::VARCHAR[] AS typacl
        FROM dlog_types)"},
    {"information_schemata", R"(SELECT current_database() AS catalog_name, nspname AS schema_name,
            'dlog' AS schema_owner FROM pg_namespace)"},
    {"information_tables", R"(SELECT current_database() AS table_catalog, 'public' AS table_schema,
            relname AS table_name, CASE WHEN relkind = 'v' THEN 'VIEW'
            WHEN relpersistence = 't' THEN 'LOCAL TEMPORARY' ELSE 'BASE TABLE' END AS table_type,
            CASE relkind WHEN 'r' THEN 'YES' ELSE 'NO' END AS is_insertable_into
        FROM pg_class WHERE relkind IN ('r', 'v'))"},
    {"information_columns", R"(SELECT current_database() AS table_catalog,
            'public' AS table_schema, c.relname AS table_name, attname AS column_name,
            attnum::INTEGER AS ordinal_position, d.adbin AS column_default,
            CASE WHEN attnotnull THEN 'NO' ELSE 'YES' END AS is_nullable,
            CASE WHEN typelem <> 0 THEN 'ARRAY' ELSE t.sql_name END AS data_type,
            NULL::INTEGER AS character_maximum_length,
            CASE WHEN atttypmod >= 4 THEN (atttypmod - 4) >> 16 WHEN typlen > 0
            AND typcategory = 'N' THEN typlen * 8 END::INTEGER AS numeric_precision,
            CASE WHEN atttypmod >= 4 THEN (atttypmod - 4) & 65535 END::INTEGER AS numeric_scale,
            CASE typcategory WHEN 'D' THEN 6 END AS datetime_precision,
            'pg_catalog' AS udt_schema, t.typname AS udt_name, 'NO' AS is_identity,
            'NEVER' AS is_generated, 'YES' AS is_updatable
        FROM pg_attribute a JOIN pg_class c ON c.oid = a.attrelid
        LEFT JOIN pg_attrdef d ON d.adrelid = a.attrelid AND d.adnum = a.attnum
        JOIN dlog_types t ON t.oid = a.atttypid)"},
    {"pg_database", R"(SELECT 5 AS oid, current_database() AS datname, 10 AS datdba, 6 AS encoding,
            'c' AS datlocprovider, false AS datistemplate, true AS datallowconn,
            -1 AS datconnlimit, 1663 AS dattablespace, 'C' AS datcollate, 'C' AS datctype,
            NULL::VARCHAR AS daticulocale, NULL::VARCHAR AS datcollversion,
            NULL::VARCHAR[] AS datacl)"},
    {"pg_roles", R"(SELECT 10 AS oid, 'dlog' AS rolname, false AS rolsuper, true AS rolinherit,
            false AS rolcreaterole, false AS rolcreatedb, true AS rolcanlogin,
            false AS rolreplication, -1 AS rolconnlimit, NULL::VARCHAR AS rolpassword,
            NULL::TIMESTAMPTZ AS rolvaliduntil, false AS rolbypassrls,
            NULL::VARCHAR[] AS rolconfig)"},
    {"pg_user",
     "SELECT rolname AS usename, oid AS usesysid, rolcreatedb AS usecreatedb, "
     "rolsuper AS usesuper FROM pg_roles"},
    {"pg_indexes", R"(SELECT 'public' AS schemaname, table_name AS tablename, name AS indexname,
            NULL::VARCHAR AS tablespace, statement AS indexdef FROM dlog_indexes)"},
    {"pg_tablespace",
     "SELECT 1663 AS oid, 'pg_default' AS spcname, 10 AS spcowner, "
     "NULL::VARCHAR[] AS spcacl, NULL::VARCHAR[] AS spcoptions"},
    {"pg_tables", R"(SELECT 'public' AS schemaname, name AS tablename, 'dlog' AS tableowner,
            NULL::VARCHAR AS tablespace, oid IN (SELECT relation FROM dlog_indexes) AS hasindexes,
            false AS hasrules,
            false AS hastriggers, false AS rowsecurity
        FROM dlog_relations WHERE kind = 'r')"},
    {"pg_settings", R"(SELECT s.key AS name, s.value AS setting, NULL::VARCHAR AS unit,
            '' AS category, '' AS short_desc, 'user' AS context, 'string' AS vartype,
            'default' AS source, s.value AS boot_val, s.value AS reset_val,
            NULL::VARCHAR[] AS enumvals, NULL::VARCHAR AS min_val, NULL::VARCHAR AS max_val,
            false AS pending_restart
        FROM (SELECT unnest(map_entries(dlog_settings())) AS s))"},
};

/// The view's name, and the query of a table without rows.
std::pair<std::string, std::string> empty_table(std::string_view text) {
    const std::size_t name_end = text.find(' ');
    std::string query;
    for (std::size_t at = name_end; at < text.size();) {
        const std::size_t end = std::min(text.find(' ', at + 1), text.size());
        const std::string_view column = text.substr(at + 1, end - at - 1);
        const std::size_t colon = std::min(column.find(':'), column.size());
        const char type = colon < column.size() ? column[colon + 1] : ' ';
        const char* const name = type == 't'   ? "VARCHAR"
                                 : type == 'b' ? "BOOLEAN"
                                 : type == 'i' ? "INTEGER[]"
                                 : type == 's' ? "VARCHAR[]"
                                               : "INTEGER";
        query += query.empty() ? "SELECT NULL::" : ", NULL::";
        query += std::string(name) + " AS " + std::string(column.substr(0, colon));
        at = end;
    }
    return {std::string(text.substr(0, name_end)), query + " WHERE false"};
}

void add_view(duckdb::ClientContext& context, std::string name, std::string query) {
    auto view = duckdb::make_uniq<duckdb::CreateViewInfo>();
    view->schema = DEFAULT_SCHEMA;
    view->view_name = std::move(name);
    view->sql = std::move(query);
    view->internal = true;
    view = duckdb::CreateViewInfo::FromSelect(context, std::move(view));
    duckdb::Catalog::GetSystemCatalog(context).CreateView(context, *view);
}

void add_function(duckdb::ClientContext& context, std::string_view definition) {
    duckdb::Parser parser;
    parser.ParseQuery("CREATE MACRO " + std::string(definition));
    auto& info = *parser.statements.at(0)->Cast<duckdb::CreateStatement>().info;
    info.catalog = SYSTEM_CATALOG;
    info.schema = DEFAULT_SCHEMA;
    info.internal = true;
    info.on_conflict = duckdb::OnCreateConflict::REPLACE_ON_CONFLICT;
    duckdb::Catalog::GetSystemCatalog(context).CreateFunction(
        context, info.Cast<duckdb::CreateFunctionInfo>());
}

/// Adds dlog_user(), the name of the user who signed in.
void add_user(duckdb::ClientContext& context) {
    duckdb::ScalarFunction function(
        "dlog_user", {}, duckdb::LogicalType::VARCHAR,
        [](duckdb::DataChunk& /*arguments*/, duckdb::ExpressionState& state,
           duckdb::Vector& result) {
            const auto session = SessionState::of(state.GetContext());
            result.Reference(duckdb::Value(session ? session->user : std::string()));
        });
    function.SetStability(duckdb::FunctionStability::CONSISTENT_WITHIN_QUERY);
    duckdb::CreateScalarFunctionInfo info(std::move(function));
    info.internal = true;
    duckdb::Catalog::GetSystemCatalog(context).CreateFunction(context, info);
}

}  // namespace

void add_pg_catalog(duckdb::DatabaseInstance& database) {
    duckdb::Connection connection(database);
    auto& context = *connection.context;
    context.RunFunctionInTransaction([&] {
        add_user(context);
        for (const std::string_view function : kFunctions) add_function(context, function);
        for (const std::string_view text : kEmptyTables) {
            auto [name, query] = empty_table(text);
            add_view(context, std::move(name), std::move(query));
        }
        for (const View& view : kViews) add_view(context, view.name, view.query);
    });
}

}  // namespace dlog::duck

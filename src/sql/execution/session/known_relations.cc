#include "session/known_relations.h"

#include <algorithm>
#include <array>
#include <set>
#include <utility>

#include <duckdb/catalog/catalog_entry/view_catalog_entry.hpp>

#include "base/ascii.h"
#include "base/sql_words.h"
#include "ddl/recorded_columns.h"
#include "duck/errors.h"
#include "pgcatalog/catalog.h"
#include "pgcatalog/engine/session_catalog.h"
#include "tables/catalog.h"
#include "tables/time_travel.h"
#include "tables/transaction.h"
#include "translate/parsing.h"
#include "translate/postgres_sql.h"
#include "translate/scopes/object_names.h"
#include "translate/scopes/present_names.h"
#include "translate/scopes/stored_text.h"
#include "translate/statement_rules.h"

namespace dlog::duck {
namespace {

KnownRelation known_system_relation(const pgcatalog::Relation& relation) {
    KnownRelation known{.name = relation.name,
                        .system_columns = {"tableoid", "xmin", "xmax", "cmin", "cmax", "ctid"}};
    for (const pgcatalog::Attribute& column : relation.columns)
        known.columns.push_back(column.name);
    return known;
}

std::optional<KnownRelation> find_temporary_relation(duckdb::ClientContext& context,
                                                     const std::string& name) {
    std::optional<KnownRelation> known;
    in_transaction(context, [&] {
        const auto entry =
            duckdb::Catalog::GetCatalog(context, TEMP_CATALOG)
                .GetEntry(context, DEFAULT_SCHEMA, {duckdb::CatalogType::TABLE_ENTRY, name},
                          duckdb::OnEntryNotFound::RETURN_NULL);
        if (!entry) return;
        known.emplace(entry->name);
        if (entry->type == duckdb::CatalogType::TABLE_ENTRY) {
            known->columns = entry->Cast<duckdb::TableCatalogEntry>().GetColumns().GetColumnNames();
            known->system_columns = {"ctid", "rowid"};
            return;
        }
        const auto& view = entry->Cast<duckdb::ViewCatalogEntry>();
        const auto bound = view.GetColumnInfo();
        known->is_open = !bound;
        known->columns = view.aliases;
        for (std::size_t i = view.aliases.size(); bound && i < bound->names.size(); ++i)
            known->columns.push_back(bound->names[i]);
    });
    return known;
}

KnownRelation known_topic(const contract::Topic& topic) {
    KnownRelation known{.name = topic.name, .is_topic = true};
    const bool is_view = !topic.view.empty();
    for (const contract::Field& field : is_view ? ddl::recorded_columns(topic) : topic.fields)
        if (!topic.sequence || !field.is_key) known.columns.push_back(field.name);
    known.is_open = is_view && known.columns.empty();
    if (is_view) return known;
    if (topic.external) {
        known.system_columns = {"_file"};
        return known;
    }
    if (known.columns.empty())
        known.columns = {"partition", "offset", "timestamp", "key", "value", "headers"};
    known.system_columns = {"_partition",       "_offset", "_timestamp",
                            topic.key_column(), "_error",  "ctid"};
    if (topic.is_keyed())
        known.system_columns.emplace_back("_rest");
    else
        known.system_columns.append_range(std::array{"_value", "_headers"});
    return known;
}

}  // namespace

FindRelation relations_of(duckdb::ClientContext& context, bool is_stored) {
    return [&context, is_stored](const duckdb::BaseTableRef& ref,
                                 const std::string& name) -> std::optional<KnownRelation> {
        const std::string schema = lower_ascii(ref.schema_name);
        if ((schema.empty() && !is_stored) || schema == TEMP_CATALOG ||
            schema.starts_with("pg_temp"))
            if (auto temporary = find_temporary_relation(context, name)) return temporary;
        if (const auto* const system =
                pgcatalog::find_system_relation(schema.empty() ? "pg_catalog" : schema, name))
            return known_system_relation(*system);
        if (!schema.empty() && schema != "public" && schema != DEFAULT_SCHEMA) return std::nullopt;
        // A table had other columns in the past, and perhaps another name.
        if (ref.at_clause || as_of(context)) return std::nullopt;
        const contract::TopicPtr topic = log_of(context).find(name).value_or(nullptr);
        if (!topic || !topic->object.empty()) return std::nullopt;
        return known_topic(*topic);
    };
}

ResolvedQuery resolve_view_query(duckdb::ClientContext& context, const std::string& query) {
    check_parse_cost(query);
    const PostgresSql sql(query);
    duckdb::Parser parser;
    parse_with_keyword_retry(parser, sql.for_parser());
    if (parser.statements.size() != 1) reject("a view must be a single SELECT");
    duckdb::SQLStatement& statement = *parser.statements[0];
    statement.query = sql.located_text(statement);
    return resolve_for_storing(statement, relations_of(context, true));
}

std::vector<schema::Dependency> dependencies_in(duckdb::ClientContext& context,
                                                const std::string& query) {
    ResolvedQuery resolved{.text = {}, .columns = {}, .is_complete = false};
    try {
        resolved = resolve_view_query(context, query);
    } catch (const std::exception&) {
        // The names of a function's parameters, for example, are unknown here.
        if (context.IsInterrupted()) throw;
    }
    const std::set<std::string> words = identifiers_in(query);
    contract::Log& log = log_of(context);
    std::vector<schema::Dependency> objects;
    for (const names::Reference& each : find_references(query).references) {
        const auto written = written_name(each);
        const bool is_table =
            each.kind == names::Kind::kRelation && each.form < names::Reference::Form::kRawLiteral;
        if (!written || each.form == names::Reference::Form::kColumn ||
            (each.kind == names::Kind::kFunction &&
             is_builtin_entry(context, duckdb::CatalogType::MACRO_ENTRY, each.parts.back())) ||
            pgcatalog::find_system_relation("pg_catalog", *written) != nullptr)
            continue;
        const bool is_local = each.form == names::Reference::Form::kRegclass;
        const contract::TopicPtr topic =
            log.find((is_local ? names::database_topic(log.database()) : "") + *written)
                .value_or(nullptr);
        if (topic == nullptr && !is_table) continue;
        const auto known = std::ranges::find(objects, *written, &schema::Dependency::written);
        schema::Dependency& object =
            known != objects.end() ? *known
                                   : objects.emplace_back(*written, topic ? topic->name : *written);
        const bool has_own_columns = std::ranges::contains(each.parts, LogCatalog::kRecordsSchema);
        if (topic == nullptr || !is_table || has_own_columns || !object.columns.empty()) continue;
        for (const contract::Field& column : ddl::visible_columns(*topic)) {
            object.is_approximate = !resolved.is_complete;
            if (resolved.columns[topic->name].contains(column.name) ||
                (object.is_approximate && words.contains(lower_ascii(column.name))))
                object.columns.push_back({column.name, column.member()});
        }
        if (resolved.columns[topic->name].contains(kRowFields))
            object.columns.push_back({kRowFields, kRowFields});
    }
    return objects;
}

}  // namespace dlog::duck

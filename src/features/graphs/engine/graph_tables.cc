#include "graphs/engine/graph_tables.h"

#include <string_view>

#include <duckdb/main/database_manager.hpp>
#include <duckdb/parser/keyword_helper.hpp>

#include "base/joined.h"
#include "base/quotes.h"
#include "base/sqlstate.h"
#include "duck/errors.h"
#include "duck/missing_entries.h"
#include "graphs/cypher/json.h"
#include "graphs/cypher/property_graph.h"
#include "graphs/cypher/translator/translator_state.h"
#include "graphs/engine/cypher_environment.h"
#include "tables/time_travel.h"
#include "tables/transaction.h"

namespace dlog::duck {
namespace {

constexpr const char* kDefinition = "property_graph";

/// Returns an always-true condition that fails to bind if the table or one of the columns does not
/// exist.
std::string names_columns(const std::string& table, const std::vector<std::string>& columns) {
    const std::string list = joined(columns, ", ", sql_identifier);
    return " AND NOT EXISTS (SELECT " + (list.empty() ? "1" : list) + " FROM " +
           sql_identifier(DEFAULT_SCHEMA) + '.' + sql_identifier(table) + " WHERE false)";
}

/// Returns Cypher's name for a temporal type, or null for any other type.
const char* time_tag(const duckdb::LogicalType& type) {
    switch (type.id()) {
        case duckdb::LogicalTypeId::DATE:
            return "date";
        case duckdb::LogicalTypeId::TIME:
            return "localtime";
        case duckdb::LogicalTypeId::TIME_TZ:
            return "time";
        case duckdb::LogicalTypeId::TIMESTAMP:
        case duckdb::LogicalTypeId::TIMESTAMP_SEC:
        case duckdb::LogicalTypeId::TIMESTAMP_MS:
        case duckdb::LogicalTypeId::TIMESTAMP_NS:
            return "localdatetime";
        case duckdb::LogicalTypeId::TIMESTAMP_TZ:
            return "datetime";
        default:
            return nullptr;
    }
}

/// Returns SQL that converts a value to a property. JSON has no temporal types, NaN or infinity, so
/// these are tagged in the format of `encode`.
std::string property_of(const std::string& value, const duckdb::LogicalType& type) {
    if (type.IsFloating())
        return "CASE WHEN isfinite(coalesce(" + value + ", 0)) THEN to_json(" + value +
               ") ELSE json_object('~number', CASE WHEN isnan(" + value + ") THEN 'NaN' WHEN " +
               value + " > 0 THEN 'Infinity' ELSE '-Infinity' END) END";
    const char* const tag = time_tag(type);
    if (tag == nullptr) return value;
    // Values that Cypher cannot represent, such as infinity and 24:00, remain strings.
    const std::string is_known = std::string_view(tag).contains("date")
                                     ? "year(" + value + ") BETWEEN 1 AND 9999"
                                     : "hour(" + value + ") < 24";
    return "CASE WHEN " + is_known + " THEN json_object('~" + tag + "', replace(CAST(" + value +
           " AS VARCHAR), ' ', 'T')) ELSE to_json(" + value + ") END";
}

/// Returns SQL that converts the row `t` to a JSON object of properties.
std::string properties_sql(const duckdb::TableCatalogEntry& table) {
    std::string members;
    for (const auto& column : table.GetColumns().Logical())
        members += (members.empty() ? "" : ", ") + sql_string(column.Name()) + ": " +
                   property_of("t." + sql_identifier(column.Name()), column.Type());
    return "to_json({" + members + "})::VARCHAR";
}

/// Returns the graph definition from the newest record of the table that stores it.
std::string read_definition(LogTransaction& transaction, const contract::TopicPtr& topic) {
    std::string text;
    const auto& ranges = transaction.ranges(topic);
    for (std::size_t i = 0; i < ranges.size(); ++i) {
        const auto cursor = transaction.log().read(
            {.topic = topic, .partition = static_cast<std::int32_t>(i), .range = ranges[i]});
        while (const auto records = value_or_raise(cursor->next()))
            for (const contract::Record& record : records->all()) {
                const auto row = cypher::decode(record.value);
                if (!row || row->kind() != cypher::Kind::kMap) continue;
                const auto found = row->map().find(kDefinition);
                if (found != row->map().end() && found->second.kind() == cypher::Kind::kString)
                    text = found->second.text();
            }
    }
    return text;
}

[[noreturn]] void reject_changed_graph(const std::string& name) {
    raise(sqlstate::kFeatureNotSupported,
          "Cypher cannot read \"" + name + "\" as it was before its definition changed",
          "Use a later time, or query the tables in SQL with AT.");
}

}  // namespace

GraphTables find_graph(duckdb::ClientContext& context, const std::string& name,
                       const duckdb::Value& at) {
    const std::string time =
        at.IsNull() ? "" : " AT (TIMESTAMP => TIMESTAMPTZ '" + at.ToString() + "')";
    const std::optional<PointInTime> point =
        at.IsNull() ? as_of(context) : point_of(context, duckdb::BoundAtClause("TIMESTAMP", at));
    const std::string& database = duckdb::DatabaseManager::GetDefaultDatabase(context);
    auto& transaction = LogTransaction::of(context, duckdb::Catalog::GetCatalog(context, database));
    const auto named = [&](const contract::Topic& topic) {
        return sql_identifier(database) + '.' + sql_identifier(DEFAULT_SCHEMA) + '.' +
               sql_identifier(topic.name);
    };
    const auto topic = transaction.find(name);
    if (!topic)
        raise_missing(transaction.log(), name,
                      {.sqlstate = sqlstate::kUndefinedTable,
                       .message = "graph \"" + name + "\" does not exist",
                       .hint = "CREATE GRAPH " + name + " creates it."});
    // The SQL is generated from the present definitions, but AT binds it to those of its time.
    const auto earlier = [&](const contract::TopicPtr& present) {
        return point ? transaction.find_at(present->name, *point) : present;
    };
    const contract::TopicPtr then = earlier(topic);
    if (topic->model == "graph" ? then->model != "graph" : then->id != topic->id)
        reject_changed_graph(name);
    if (topic->model == "graph") {
        const std::string table = named(*topic);
        return {.sql = cypher::stored_graph(table + time), .topic = topic, .table = table};
    }
    if (topic->fields.size() != 1 || topic->fields[0].name != kDefinition)
        raise(sqlstate::kWrongObjectType, '"' + name + "\" is not a graph",
              "Use CREATE GRAPH, or CREATE PROPERTY GRAPH for a graph over tables.");
    const std::string text = read_definition(transaction, topic);
    const auto graph = cypher_value_or_raise(cypher::parse_property_graph(text), text);
    const auto find = [&](const std::string& table) -> cypher::TableSource {
        const auto source = transaction.find(table);
        if (!source)
            raise_missing(
                transaction.log(), table,
                {.sqlstate = sqlstate::kUndefinedTable,
                 .message = "table \"" + table + "\" of graph \"" + name + "\" does not exist"});
        if (earlier(source)->fields != source->fields) reject_changed_graph(table);
        const auto& entry =
            duckdb::Catalog::GetCatalog(context, database)
                .GetEntry<duckdb::TableCatalogEntry>(context, DEFAULT_SCHEMA, source->name);
        cypher::TableSource found{
            .sql = named(*source) + " t" + time, .key = {}, .properties = properties_sql(entry)};
        for (const contract::Field& field : source->fields)
            if (field.is_key) found.key.push_back(field.name);
        // Without a primary key, partition and offset identify a record.
        if (found.key.empty()) found.key = {"_partition", "_offset"};
        return found;
    };
    return {.sql = cypher::graph_of(graph, find), .topic = nullptr, .table = ""};
}

std::string store_property_graph(const std::string& definition) {
    const auto graph = cypher_value_or_raise(cypher::parse_property_graph(definition), definition);
    std::string sql = "CREATE TABLE " + sql_identifier(graph.name) +
                      " WITH (\"retention.ms\" = '-1') AS SELECT " + sql_string(definition) +
                      " AS " + kDefinition + " WHERE true";
    for (const cypher::VertexTable& vertex : graph.vertices)
        sql += names_columns(vertex.table, vertex.key);
    for (const cypher::EdgeTable& edge : graph.edges)
        for (const auto* const columns : {&edge.own.key, &edge.source_key, &edge.destination_key})
            sql += names_columns(edge.own.table, *columns);
    return sql;
}

}  // namespace dlog::duck

#include "graphs/engine/cypher_graph.h"

#include <algorithm>
#include <iterator>
#include <limits>
#include <numeric>
#include <unordered_map>
#include <utility>

#include <duckdb/main/database_manager.hpp>

#include "base/joined.h"
#include "base/quotes.h"
#include "base/result.h"
#include "duck/errors.h"
#include "graphs/cypher/interpreter/lookup.h"
#include "graphs/cypher/json.h"
#include "graphs/cypher/translator/translator.h"
#include "graphs/cypher/translator/translator_state.h"
#include "operators/row_collector.h"
#include "tables/keyed_rows.h"
#include "tables/row_records.h"
#include "tables/transaction.h"

namespace dlog::duck {
namespace {

LogTransaction& log_transaction(duckdb::ClientContext& context) {
    const std::string& database = duckdb::DatabaseManager::GetDefaultDatabase(context);
    return LogTransaction::of(context, duckdb::Catalog::GetCatalog(context, database));
}

/// Returns an IN condition for the ids. It uses a subquery, since a long IN list is slow to plan.
std::string in_ids(std::span<const std::int64_t> ids) {
    const std::string list = joined(ids, ",", [](auto id) { return std::to_string(id); });
    return " IN (SELECT unnest(CAST('[" + list + "]' AS BIGINT[])))";
}

/// The maximum number of elements to look up by id. A query scans all elements if it needs more.
constexpr std::int64_t kFewMax = 20'000;
/// A graph with at most this many records is scanned, and needs no indexes.
constexpr std::int64_t kSmallGraphRecords = 1'000;
/// Within these limits, the interpreter finishes before DuckDB would have planned the query.
constexpr std::int64_t kNarrowElements = 10'000;
constexpr std::int64_t kNarrowSteps = 200'000;
/// The fixed overhead of one lookup equals the cost of loading this many nodes or relationships.
constexpr std::int64_t kStepElements = 20;
/// Finding one relationship in an index costs as much as scanning this many.
constexpr std::int64_t kScanLinks = 30;
constexpr std::int64_t kAllElements = std::numeric_limits<std::int32_t>::max();

/// Thrown through the interpreter if it needs an SQL query while a statement is being planned.
struct NeedsScan : std::exception {};

std::string text_or_empty(const duckdb::Value& value) {
    return value.IsNull() ? "" : value.ToString();
}

std::int64_t id_at(const duckdb::ColumnDataRow& row, duckdb::idx_t column) {
    return row.GetValue(column).GetValue<std::int64_t>();
}

std::optional<std::string> json_at(const duckdb::Value& value) {
    return value.IsNull() ? std::nullopt : std::optional(value.ToString());
}

cypher::Result<cypher::Map> decode_stored_properties(const std::optional<std::string>& json) {
    if (!json) return cypher::Map();
    auto properties = cypher::decode_properties(*json);
    // The error position refers to the stored JSON, not to the query.
    if (!properties) properties.error().at = 0;
    return properties;
}

/// Stops a query that was cancelled or has loaded too much. Call it for each loaded element.
cypher::Result<void> check_loading(const duckdb::ClientContext& context,
                                   const cypher::Graph& graph) {
    if (context.IsInterrupted()) throw duckdb::InterruptException();
    return graph.check_size();
}

duckdb::TableCatalogEntry& graph_entry(duckdb::ClientContext& context, const std::string& name) {
    return duckdb::Catalog::GetEntry<duckdb::TableCatalogEntry>(
        context, duckdb::DatabaseManager::GetDefaultDatabase(context), DEFAULT_SCHEMA, name);
}

/// Queues the deleted, the updated or the inserted elements for the constraint checks.
void collect_elements(duckdb::ClientContext& context, KeyedTable& table,
                      const std::vector<RowChange>& changes, bool has_before, bool has_after) {
    RowCollector collector(context, table);
    std::vector<std::optional<std::string>> keys;
    KeyedRows rows(context, table);
    duckdb::vector<duckdb::column_t> columns(table.GetTypes().size());
    std::iota(columns.begin(), columns.end(), 0);
    const auto flush = [&] {
        if (keys.empty()) return;
        if (has_before) collector.add_before(keys);
        duckdb::DataChunk after;
        after.InitializeEmpty(table.GetTypes());
        after.ReferenceColumns(rows.chunk(), columns);
        if (has_after) collector.add_after(after);
        keys.clear();
        rows.clear();
    };
    for (const RowChange& change : changes) {
        if ((change.expected != contract::kNoRecord) != has_before ||
            change.value.has_value() != has_after)
            continue;
        keys.emplace_back(change.key);
        if (has_after) rows.add({.key = change.key, .value = *change.value});
        if (keys.size() == STANDARD_VECTOR_SIZE) flush();
    }
    flush();
    collector.finish();
}

/// Adds the changes to the transaction, and queues them for the checks of the graph's constraints.
void change_elements(duckdb::ClientContext& context, const contract::TopicPtr& topic,
                     std::vector<RowChange> changes) {
    if (constraints_of(topic)) {
        auto& table = graph_entry(context, topic->name).Cast<KeyedTable>();
        collect_elements(context, table, changes, true, false);
        collect_elements(context, table, changes, true, true);
        collect_elements(context, table, changes, false, true);
    }
    log_transaction(context).change_rows(topic, std::move(changes));
}

}  // namespace

StoredGraph::StoredGraph(duckdb::ClientContext& context, const std::string& name)
    : context_(context), graph_([&] {
          GraphTables graph;
          context.RunFunctionInTransaction([&] { graph = find_graph(context, name); }, false);
          return graph;
      }()) {
    if (!graph_.topic) return;
    context_.RunFunctionInTransaction(
        [&] { end_ = contract::sum_of_ends(log_transaction(context_).ranges(graph_.topic)); },
        false);
}

StoredGraph::StoredGraph(duckdb::ClientContext& context, KeyedTable& table,
                         const std::optional<PointInTime>& at)
    : context_(context),
      graph_{.sql = {}, .topic = table.topic(), .table = ""},
      is_planning_(true),
      end_(contract::sum_of_ends(log_transaction(context).ranges(table.topic()))),
      elements_(*end_ > kSmallGraphRecords ? GraphElements::open(context, table, at) : nullptr) {}

std::optional<cypher::Table> StoredGraph::run_narrow(const cypher::Query& query,
                                                     const cypher::Environment& environment,
                                                     cypher::Graph& graph, cypher::Ids& ids) {
    if (end_.value_or(0) <= kSmallGraphRecords || !cypher::has_selective_start(query) ||
        elements() == nullptr)
        return std::nullopt;
    std::optional<cypher::Table> table;
    room_ = kNarrowElements;
    try {
        auto found = cypher::Interpreter(graph, environment, ids, kNarrowSteps).run(query);
        if (found) table = *std::move(found);
    } catch (const NeedsScan&) {  // NOLINT(bugprone-empty-catch): the caller falls back to SQL
    }
    room_.reset();
    return table;
}

std::size_t StoredGraph::lookup_max() const {
    return static_cast<std::size_t>(std::clamp<std::int64_t>(room_.value_or(kFewMax), 0, kFewMax));
}

cypher::Result<void> StoredGraph::take_room(std::int64_t elements) {
    if (!room_) return {};
    *room_ -= kStepElements + elements;
    if (*room_ >= 0) return {};
    return cypher::fail(cypher::Reason::kLimitExceeded, 0,
                        "the query reads too many nodes and relationships");
}

duckdb::unique_ptr<duckdb::MaterializedQueryResult> StoredGraph::ask(const std::string& sql) {
    if (is_planning_) throw NeedsScan();
    // Check first, because starting a query clears a pending interrupt.
    if (context_.IsInterrupted()) throw duckdb::InterruptException();
    auto result = context_.Query(sql, duckdb::QueryParameters(false));
    if (result->HasError()) result->GetErrorObject().Throw();
    return duckdb::unique_ptr_cast<duckdb::QueryResult, duckdb::MaterializedQueryResult>(
        std::move(result));
}

GraphElements* StoredGraph::elements() {
    if (!end_) return nullptr;
    if (elements_) return elements_->get();
    context_.RunFunctionInTransaction(
        [&] {
            auto& table = graph_entry(context_, graph_.topic->name);
            elements_ = is_keyed(table) ? GraphElements::open(context_, table.Cast<KeyedTable>(),
                                                              as_of(context_))
                                        : nullptr;
        },
        false);
    return elements_->get();
}

std::vector<NodeRow> StoredGraph::select_nodes(const std::string& condition, cypher::Parts parts) {
    const auto rows = ask(std::string("SELECT id, ") + (parts.labels ? "labels, " : "NULL, ") +
                          (parts.properties ? "props" : "NULL") + " FROM (" + graph_.sql.nodes +
                          ") WHERE id IS NOT NULL" + condition);
    std::vector<NodeRow> all;
    for (const auto& row : rows->Collection().Rows()) {
        if (context_.IsInterrupted()) throw duckdb::InterruptException();
        all.push_back({.id = id_at(row, 0), .properties = json_at(row.GetValue(2))});
        if (const duckdb::Value labels = row.GetValue(1); !labels.IsNull())
            for (const duckdb::Value& label : duckdb::ListValue::GetChildren(labels))
                all.back().labels.push_back(label.ToString());
    }
    return all;
}

std::vector<NodeRow> StoredGraph::read_nodes(std::span<const std::int64_t> ids,
                                             cypher::Parts parts) {
    if (ids.empty()) return {};
    if (std::ssize(ids) <= kFewMax && elements() != nullptr)
        if (auto found = elements()->nodes(ids, parts)) return *std::move(found);
    return select_nodes(" AND id" + in_ids(ids), parts);
}

cypher::Result<void> StoredGraph::add_nodes(std::vector<NodeRow> rows, cypher::Parts parts,
                                            cypher::Graph& graph) {
    for (NodeRow& row : rows) {
        DLOG_TRY_ASSIGN(cypher::Map properties,
                        decode_stored_properties(std::exchange(row.properties, {})));
        std::ranges::sort(row.labels);
        graph.add(
            cypher::Node{
                .id = row.id, .labels = std::move(row.labels), .properties = std::move(properties)},
            parts);
        DLOG_TRY(check_loading(context_, graph));
    }
    return {};
}

cypher::Result<void> StoredGraph::load_nodes(std::string_view label, std::string_view key,
                                             std::span<const cypher::Value> values,
                                             cypher::Graph& graph) {
    if (!key.empty() && elements() != nullptr) {
        if (auto rows = elements()->nodes_with(key, values, lookup_max())) {
            DLOG_TRY(take_room(std::ssize(*rows)));
            std::erase_if(*rows, [&](const NodeRow& row) {
                return !label.empty() && std::ranges::find(row.labels, label) == row.labels.end();
            });
            return add_nodes(*std::move(rows), cypher::kAllParts, graph);
        }
    }
    DLOG_TRY(take_room(kAllElements));
    std::string condition;
    if (!label.empty()) condition += " AND list_contains(labels, " + sql_string(label) + ')';
    if (!key.empty()) {
        const std::string wanted(cypher::kKeyFunction);
        const std::string all =
            cypher::encode(cypher::Value(cypher::List(values.begin(), values.end())));
        condition += " AND " + wanted + '(' + cypher::property_text("props", key) +
                     ") IN (SELECT " + wanted + "(unnest(" + cypher::kElementsFunction + '(' +
                     sql_string(all) + "))))";
    }
    return add_nodes(select_nodes(condition, cypher::kAllParts), cypher::kAllParts, graph);
}

cypher::Result<void> StoredGraph::load_relationships(std::span<const std::int64_t> nodes,
                                                     const cypher::Hop& hop, cypher::Graph& graph) {
    if (nodes.empty()) return {};
    if (std::ssize(nodes) <= kFewMax && elements() != nullptr) {
        if (auto found = elements()->follow(nodes, hop, lookup_max())) {
            DLOG_TRY(take_room(std::ssize(*found)));
            return add_relationships(*std::move(found), hop, graph);
        }
    }
    DLOG_TRY(take_room(kAllElements));
    const std::string ids = in_ids(nodes);
    std::string condition = hop.direction == cypher::Direction::kLeft ? "b" + ids : "a" + ids;
    if (hop.direction == cypher::Direction::kEither) condition += " OR b" + ids;
    return add_relationships(select_relationships(condition, hop), hop, graph);
}

cypher::Result<void> StoredGraph::load_paths(std::span<const std::int64_t> relationships,
                                             cypher::Graph& graph) {
    if (relationships.empty()) return {};
    DLOG_TRY(take_room(std::ssize(relationships)));
    if (std::ssize(relationships) <= kFewMax && elements() != nullptr)
        if (auto found = elements()->relationships(relationships))
            return add_relationships(*std::move(found), {}, graph);
    return add_relationships(select_relationships("id" + in_ids(relationships), {}), {}, graph);
}

std::vector<RelationshipRow> StoredGraph::select_relationships(const std::string& condition,
                                                               const cypher::Hop& hop) {
    std::string sql = std::string("SELECT id, type, a, b, ") +
                      (hop.has_properties ? "props" : "NULL") + " FROM (" + graph_.sql.edges +
                      ") WHERE id IS NOT NULL AND a IS NOT NULL AND b IS NOT NULL AND (" +
                      condition + ')';
    if (!hop.types.empty()) sql += " AND type IN (" + joined(hop.types, ", ", sql_string) + ')';
    const auto rows = ask(sql);
    std::vector<RelationshipRow> all;
    for (const auto& row : rows->Collection().Rows()) {
        if (context_.IsInterrupted()) throw duckdb::InterruptException();
        all.push_back({.id = id_at(row, 0),
                       .type = text_or_empty(row.GetValue(1)),
                       .from = id_at(row, 2),
                       .to = id_at(row, 3),
                       .properties = json_at(row.GetValue(4))});
    }
    return all;
}

cypher::Result<void> StoredGraph::add_relationships(std::vector<RelationshipRow> rows,
                                                    const cypher::Hop& hop, cypher::Graph& graph) {
    std::vector<std::int64_t> unknown;
    for (const RelationshipRow& row : rows) {
        if (hop.direction != cypher::Direction::kRight && !graph.find_node(row.from, hop.ends))
            unknown.push_back(row.from);
        if (hop.direction != cypher::Direction::kLeft && !graph.find_node(row.to, hop.ends))
            unknown.push_back(row.to);
    }
    DLOG_TRY(add_nodes(read_nodes(unknown, hop.ends), hop.ends, graph));
    for (RelationshipRow& row : rows) {
        cypher::NodePtr from = graph.find_node(row.from);
        cypher::NodePtr to = graph.find_node(row.to);
        // Skip a relationship whose start or end node has been deleted.
        if (!from || !to || graph.find_node(row.id)) continue;
        DLOG_TRY_ASSIGN(cypher::Map properties,
                        decode_stored_properties(std::exchange(row.properties, {})));
        graph.add(cypher::Relationship{.id = row.id,
                                       .type = std::move(row.type),
                                       .from = std::move(from),
                                       .to = std::move(to),
                                       .properties = std::move(properties)},
                  hop.has_properties);
        DLOG_TRY(check_loading(context_, graph));
    }
    return {};
}

std::vector<cypher::Link> StoredGraph::read_links(std::span<const std::int64_t> nodes,
                                                  const cypher::Hop& hop) {
    if (context_.IsInterrupted()) throw duckdb::InterruptException();
    if (!links_ && elements() != nullptr) {
        // Use the indexes until their total cost equals that of scanning all links.
        const std::int64_t most = std::max(kFewMax, *end_ / kScanLinks) - link_count_;
        if (const auto rows = elements()->follow(
                nodes, hop, static_cast<std::size_t>(std::max<std::int64_t>(most, 0)))) {
            link_count_ += std::ssize(*rows);
            std::vector<cypher::Link> links;
            for (const RelationshipRow& row : *rows)
                links.push_back({.id = row.id, .from = row.from, .to = row.to});
            return links;
        }
    }
    if (!links_)
        links_.emplace(*ask("SELECT id, coalesce(type, ''), a, b FROM (" + graph_.sql.edges +
                            ") WHERE id IS NOT NULL AND a IS NOT NULL AND b IS NOT NULL"));
    return links_->follow(nodes, hop);
}

bool StoredGraph::write(std::vector<cypher::ElementChange> changes,
                        std::unordered_set<std::int64_t>& taken) {
    if (changes.empty()) return true;
    if (!graph_.topic)
        reject("Cypher: cannot change a graph that is defined over tables",
               "Change the tables with UPDATE, INSERT or DELETE.");
    std::vector<std::int64_t> ids;
    for (const cypher::ElementChange& change : changes) ids.push_back(change.id);
    struct Stored {
        std::int64_t offset = 0;
        std::string rest;
    };
    std::unordered_map<std::int64_t, Stored> stored;
    const auto rows =
        ask("SELECT id, _offset, _rest FROM " + graph_.table + " WHERE id" + in_ids(ids));
    for (const auto& row : rows->Collection().Rows())
        stored.emplace(
            row.GetValue(0).GetValue<std::int64_t>(),
            Stored{row.GetValue(1).GetValue<std::int64_t>(), text_or_empty(row.GetValue(2))});
    std::vector<RowChange> all;
    bool is_free = true;
    for (cypher::ElementChange& change : changes) {
        RowChange row{.key = std::to_string(change.id), .value = std::move(change.record)};
        if (const auto known = stored.find(change.id); known != stored.end()) {
            if (change.is_new) {
                taken.insert(change.id);
                is_free = false;
            }
            row.expected = known->second.offset;
            if (row.value) row.value = join_objects(*std::move(row.value), known->second.rest);
        }
        all.push_back(std::move(row));
    }
    if (!is_free) return false;
    context_.RunFunctionInTransaction(
        [&] { change_elements(context_, graph_.topic, std::move(all)); }, false);
    return true;
}

bool has_large_graph(duckdb::ClientContext& context, const std::string& name) {
    auto& transaction = log_transaction(context);
    const auto topic = transaction.find(name);
    return topic && topic->is_readable && topic->model == "graph" &&
           contract::sum_of_ends(transaction.ranges(topic)) > kSmallGraphRecords;
}

}  // namespace dlog::duck

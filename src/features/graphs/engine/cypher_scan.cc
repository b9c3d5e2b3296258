#include "graphs/engine/cypher_scan.h"

#include <algorithm>
#include <utility>

#include <duckdb/main/external_dependencies.hpp>
#include <duckdb/parser/tableref/table_function_ref.hpp>
#include <duckdb/planner/binder.hpp>
#include <duckdb/planner/expression/bound_cast_expression.hpp>
#include <duckdb/planner/operator/logical_projection.hpp>
#include <duckdb/planner/planner_extension.hpp>

#include "base/assert.h"
#include "duck/plan_expressions.h"
#include "duck/sql_trees.h"
#include "graphs/cypher/interpreter/lookup.h"
#include "graphs/cypher/json.h"
#include "graphs/cypher/operators.h"
#include "graphs/engine/cypher_environment.h"
#include "graphs/engine/cypher_graph.h"
#include "operators/index_scan.h"
#include "session/streamsession/pinned_log.h"
#include "tables/catalog.h"
#include "tables/transaction.h"

namespace dlog::duck {
namespace {

using duckdb::ClientContext;
using duckdb::LogicalType;

constexpr const char* kCypherFunction = "cypher";
constexpr const char* kWithoutLookupsState = "dlog_without_graph_lookups";
/// The SQL translation streams a larger result, which a plan would have to hold in memory.
constexpr std::size_t kGraphResultBytesMax = std::size_t{16} << 20;

/// Everything that step 2 needs. The transaction keeps the table alive.
struct DeferredCypher : duckdb::DependencyItem {
    CypherCall call;
    /// The call's own time, or that of the view that contains it.
    std::optional<duckdb::BoundAtClause> at;
    duckdb::unique_ptr<duckdb::FunctionData> scan;  ///< a `KeyedScanData`
};

struct CypherPlaceholder : duckdb::TableFunctionData {
    duckdb::shared_ptr<DeferredCypher> deferred;

    duckdb::unique_ptr<duckdb::FunctionData> Copy() const override {
        return duckdb::make_uniq<CypherPlaceholder>(*this);
    }
    bool Equals(const duckdb::FunctionData& other) const override {
        return deferred == other.Cast<CypherPlaceholder>().deferred;
    }
};

bool may_use_graph_indexes(ClientContext& context, const CypherCall& call) {
    // A live query is analyzed and guarded by its table scans.
    return call.graph && !call.query.columns.empty() && cypher::has_selective_start(call.query) &&
           dynamic_cast<PinnedLog*>(SessionState::of(context)->log.get()) == nullptr &&
           !context.registered_state->Get<duckdb::ClientContextState>(kWithoutLookupsState);
}

/// Resolves the graph's table as the binder does for any table, so that the checks for views and
/// functions apply. Returns false if it is not a keyed table.
bool bind_graph_table(duckdb::Binder& binder, DeferredCypher& deferred) {
    auto& retriever = binder.EntryRetriever();
    if (!deferred.call.at.IsNull())
        deferred.at.emplace("TIMESTAMP", deferred.call.at);
    else if (const auto inherited = retriever.GetAtClause())
        deferred.at.emplace(*inherited);
    const duckdb::EntryLookupInfo lookup(
        duckdb::CatalogType::TABLE_ENTRY, deferred.call.graph->name,
        deferred.at ? &*deferred.at : nullptr, duckdb::QueryErrorContext());
    auto entry = retriever.GetEntry(LogCatalog::kDatabase, DEFAULT_SCHEMA, lookup,
                                    duckdb::OnEntryNotFound::RETURN_NULL);
    auto* const table = dynamic_cast<KeyedTable*>(entry.get());
    if (table == nullptr) return false;
    binder.GetStatementProperties().RegisterDBRead(table->ParentCatalog(), binder.context);
    table->GetScanFunction(binder.context, deferred.scan, lookup);
    return true;
}

duckdb::unique_ptr<duckdb::SelectStatement> parse_translation(ClientContext& context,
                                                              const std::string& sql) {
    duckdb::Parser parser(context.GetParserOptions());
    parser.ParseQuery(sql);
    return duckdb::unique_ptr_cast<duckdb::SQLStatement, duckdb::SelectStatement>(
        std::move(parser.statements.at(0)));
}

/// Returns null if the query must run as SQL.
duckdb::unique_ptr<duckdb::ColumnDataCollection> look_up_graph_rows(
    ClientContext& context, const DeferredCypher& deferred,
    const duckdb::vector<LogicalType>& types) {
    if (!deferred.call.parameters) return nullptr;
    const auto& scan = deferred.scan->Cast<KeyedScanData>();
    StoredGraph stored(context, scan.table, scan.at);
    const CypherEnvironment world(context, &*deferred.call.parameters);
    cypher::Graph graph(&stored);
    cypher::Ids no_ids;
    const auto table = stored.run_narrow(deferred.call.query, world.environment(), graph, no_ids);
    if (!table) return nullptr;
    auto& allocator = duckdb::BufferAllocator::Get(context);
    auto rows = duckdb::make_uniq<duckdb::ColumnDataCollection>(allocator, types);
    duckdb::DataChunk chunk;
    chunk.Initialize(allocator, types,
                     std::clamp<std::size_t>(table->rows.size(), 1, STANDARD_VECTOR_SIZE));
    std::size_t bytes = 0;
    for (const auto& row : table->rows) {
        for (std::size_t i = 0; i < types.size(); ++i) {
            duckdb::Value value;
            try {
                value = cypher_column_value(context, row[i], types[i]);
            } catch (const duckdb::InvalidInputException&) {
                return nullptr;  // SQL cannot represent this date, and reports its own error
            }
            const bool is_text = !value.IsNull() && types[i].id() == duckdb::LogicalTypeId::VARCHAR;
            bytes +=
                sizeof(duckdb::string_t) + (is_text ? duckdb::StringValue::Get(value).size() : 0);
            if (bytes > kGraphResultBytesMax) return nullptr;
            chunk.SetValue(i, chunk.size(), value);
        }
        chunk.SetCardinality(chunk.size() + 1);
        if (chunk.size() < STANDARD_VECTOR_SIZE && &row != &table->rows.back()) continue;
        rows->Append(chunk);
        chunk.Reset();
    }
    return rows;
}

/// Returns the plan of the SQL translation, with the placeholder's output.
duckdb::unique_ptr<duckdb::LogicalOperator> bind_translation(duckdb::Binder& parent,
                                                             DeferredCypher& deferred,
                                                             const duckdb::LogicalGet& get) {
    const auto binder = duckdb::Binder::CreateBinder(parent.context, &parent);
    if (deferred.at) binder->EntryRetriever().SetAtClause(&*deferred.at);
    const auto select = parse_translation(parent.context, deferred.call.sql);
    duckdb::BoundStatement bound = binder->Bind(*select->node);
    const auto bindings = bound.plan->GetColumnBindings();
    BoundArguments outputs;
    for (std::size_t i = 0; i < get.returned_types.size(); ++i)
        outputs.push_back(duckdb::BoundCastExpression::AddCastToType(
            parent.context,
            duckdb::make_uniq<duckdb::BoundColumnRefExpression>(bound.types.at(i), bindings.at(i)),
            get.returned_types[i]));
    auto plan = duckdb::make_uniq<duckdb::LogicalProjection>(get.table_index, std::move(outputs));
    plan->children.push_back(std::move(bound.plan));
    return plan;
}

void replace_cypher_placeholders(duckdb::Binder& binder,
                                 duckdb::unique_ptr<duckdb::LogicalOperator>& plan) {
    for (auto& child : plan->children) replace_cypher_placeholders(binder, child);
    if (plan->type != Operator::LOGICAL_GET) return;
    const auto& get = plan->Cast<duckdb::LogicalGet>();
    if (get.function.name != kCypherFunction) return;
    // The subquery around the placeholder selects all columns, in order.
    DLOG_ASSERT(get.GetColumnIds().size() == get.returned_types.size(), get.GetColumnIds().size());
    DeferredCypher& deferred = *get.bind_data->Cast<CypherPlaceholder>().deferred;
    if (auto rows = look_up_graph_rows(binder.context, deferred, get.returned_types))
        plan = make_index_scan(get.table_index, deferred.call.graph->name, kCypherFunction,
                               std::move(rows));
    else
        plan = bind_translation(binder, deferred, get);
}

}  // namespace

TableTree plan_cypher_call(duckdb::Binder& binder, CypherCall call) {
    const auto deferred = duckdb::make_shared_ptr<DeferredCypher>();
    deferred->call = std::move(call);
    if (!may_use_graph_indexes(binder.context, deferred->call) ||
        !bind_graph_table(binder, *deferred))
        return as_table(std::move(parse_translation(binder.context, deferred->call.sql)->node),
                        kCypherFunction);
    auto placeholder = duckdb::make_uniq<duckdb::TableFunctionRef>();
    const auto unused = [] {
        return duckdb::make_uniq<duckdb::ConstantExpression>(duckdb::Value(""));
    };
    placeholder->function = call_of(kCypherFunction, unused(), unused());
    placeholder->function->Cast<duckdb::FunctionExpression>().catalog = SYSTEM_CATALOG;
    placeholder->function->Cast<duckdb::FunctionExpression>().schema = DEFAULT_SCHEMA;
    placeholder->external_dependency = duckdb::make_shared_ptr<duckdb::ExternalDependency>();
    placeholder->external_dependency->AddDependency(kCypherFunction, deferred);
    auto select = duckdb::make_uniq<duckdb::SelectNode>();
    select->from_table = std::move(placeholder);
    const auto& columns = deferred->call.query.columns;
    const auto names = numbered_names("c", columns.size());
    for (std::size_t i = 0; i < columns.size(); ++i) {
        select->select_list.push_back(column_named(kCypherFunction, names[i]));
        select->select_list.back()->SetAlias(columns[i].name);
    }
    return as_table(std::move(select), kCypherFunction);
}

bool is_cypher_placeholder(const duckdb::TableFunctionBindInput& input) {
    return input.ref.external_dependency != nullptr;
}

duckdb::unique_ptr<duckdb::FunctionData> bind_cypher_placeholder(
    ClientContext& /*context*/, duckdb::TableFunctionBindInput& input,
    duckdb::vector<LogicalType>& types, duckdb::vector<std::string>& names) {
    auto data = duckdb::make_uniq<CypherPlaceholder>();
    data->deferred = duckdb::shared_ptr_cast<duckdb::DependencyItem, DeferredCypher>(
        input.ref.external_dependency->GetDependency(kCypherFunction));
    for (const cypher::Column& column : data->deferred->call.query.columns)
        types.push_back(cypher_column_type(column.type));
    names = numbered_names("c", types.size());
    return data;
}

void register_cypher_scans(duckdb::DBConfig& config) {
    duckdb::PlannerExtension extension;
    extension.post_bind_function = [](duckdb::PlannerExtensionInput& input,
                                      duckdb::BoundStatement& statement) {
        const auto session = SessionState::of(input.context);
        if (session && !session->is_describing && statement.plan)
            replace_cypher_placeholders(input.binder, statement.plan);
    };
    duckdb::PlannerExtension::Register(config, std::move(extension));
}

WithoutGraphLookups::WithoutGraphLookups(ClientContext& context) : context_(context) {
    context.registered_state->GetOrCreate<duckdb::ClientContextState>(kWithoutLookupsState);
}

WithoutGraphLookups::~WithoutGraphLookups() {
    context_.registered_state->Remove(kWithoutLookupsState);
}

LogicalType cypher_column_type(cypher::Type type) {
    switch (type) {
        case cypher::Type::kInteger:
            return LogicalType::BIGINT;
        case cypher::Type::kBoolean:
            return LogicalType::BOOLEAN;
        case cypher::Type::kFloat:
            return LogicalType::DOUBLE;
        case cypher::Type::kDate:
            return LogicalType::DATE;
        case cypher::Type::kString:
        case cypher::Type::kTemporal:
        case cypher::Type::kDuration:
            return LogicalType::VARCHAR;
        default:
            return LogicalType::JSON();
    }
}

duckdb::Value cypher_column_value(duckdb::ClientContext& context, const cypher::Value& value,
                                  const LogicalType& type) {
    if (value.is_null()) return duckdb::Value(type);
    if (type.IsJSONType()) {
        duckdb::Value json(cypher::show(value));
        json.Reinterpret(type);
        return json;
    }
    return duckdb::Value(cypher::text_of(value).value_or("")).CastAs(context, type);
}

}  // namespace dlog::duck

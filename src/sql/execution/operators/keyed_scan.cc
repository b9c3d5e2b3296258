#include "operators/keyed_scan.h"

#include <algorithm>
#include <array>
#include <map>
#include <numeric>
#include <span>
#include <utility>

#include <duckdb/planner/binder.hpp>
#include <duckdb/planner/expression/bound_cast_expression.hpp>
#include <duckdb/planner/operator/logical_column_data_get.hpp>
#include <duckdb/planner/operator/logical_delete.hpp>
#include <duckdb/planner/operator/logical_filter.hpp>
#include <duckdb/planner/operator/logical_materialized_cte.hpp>
#include <duckdb/planner/operator/logical_merge_into.hpp>
#include <duckdb/planner/operator/logical_projection.hpp>

#include "base/assert.h"
#include "base/sorted.h"
#include "duck/errors.h"
#include "duck/plan_expressions.h"
#include "duck/spilled_inserts.h"
#include "operators/assigned_values.h"
#include "operators/evaluation_counts.h"
#include "operators/fixed_values.h"
#include "operators/index_scan.h"
#include "operators/join_conditions.h"
#include "operators/outer_joins.h"
#include "operators/plan_checks.h"
#include "operators/plan_corrections.h"
#include "operators/plan_privileges.h"
#include "operators/row_locks.h"
#include "operators/side_effects.h"
#include "operators/subqueries.h"
#include "operators/temporary_savepoints.h"
#include "operators/upserts.h"
#include "rowstore/misfit_rows.h"
#include "rowstore/ordered_lookup.h"
#include "rowstore/row_stores.h"
#include "rowstore/store_snapshots.h"
#include "rowstore/store_transaction.h"
#include "tables/char_padding.h"
#include "tables/keyed_rows.h"
#include "tables/plan_copies.h"
#include "tables/read_validation.h"
#include "tables/scan_plan.h"
#include "tables/time_travel.h"
#include "tables/transaction.h"

namespace dlog::duck {
namespace {

using duckdb::ClientContext;
using duckdb::LogicalOperator;

constexpr const char* kChangesFunction = "dlog_changes";
/// A scan reads this many rows in the time that it takes to fetch one row by position.
constexpr std::int64_t kKeyedScanFactor = 200;
/// Up to this many rows are fetched by position, regardless of the table's size.
constexpr std::int64_t kKeyedFewRows = 100;

// ---- The transaction's write set, as a table function

/// The bind data of `dlog_changes()`, which reads the transaction's write set. Only the engine can
/// bind it, while it expands a keyed table's placeholder scan.
struct ChangesData : duckdb::TableFunctionData {
    explicit ChangesData(KeyedTable& of) : table(of) {}
    KeyedTable& table;

    duckdb::unique_ptr<duckdb::FunctionData> Copy() const override {
        return duckdb::make_uniq<ChangesData>(table);
    }
    bool Equals(const duckdb::FunctionData& other) const override {
        return table.topic()->id == other.Cast<ChangesData>().table.topic()->id;
    }
};

struct ChangesState : duckdb::GlobalTableFunctionState {
    ChangesState(ClientContext& context, KeyedTable& table, LogTransaction& transaction)
        : rows(context, table),
          spilled(transaction.spilled().scan(*table.topic())),
          changes(spilled ? nullptr : &transaction.changes(table.topic()).all()) {}
    KeyedRows rows;
    /// Exactly one of these two is set.
    std::optional<SpilledInserts::Scan> spilled;
    const std::vector<RowChange>* changes;
    std::size_t next = 0;
};

duckdb::unique_ptr<duckdb::FunctionData> bind_changes(ClientContext& context,
                                                      duckdb::TableFunctionBindInput& /*input*/,
                                                      duckdb::vector<duckdb::LogicalType>& types,
                                                      duckdb::vector<std::string>& names) {
    KeyedTable& table = bound_table(context, kChangesFunction);
    types = KeyedRows::types(table);
    names = KeyedRows::names(table);
    return duckdb::make_uniq<ChangesData>(table);
}

duckdb::unique_ptr<duckdb::GlobalTableFunctionState> start_changes(
    ClientContext& context, duckdb::TableFunctionInitInput& input) {
    KeyedTable& table = input.bind_data->Cast<ChangesData>().table;
    auto& transaction = LogTransaction::of(context, table.ParentCatalog());
    return duckdb::make_uniq<ChangesState>(context, table, transaction);
}

void scan_changes(ClientContext& /*context*/, duckdb::TableFunctionInput& input,
                  duckdb::DataChunk& out) {
    auto& state = input.global_state->Cast<ChangesState>();
    state.rows.clear();
    std::string key;
    std::string value;
    while (state.spilled && !state.rows.is_full() && state.spilled->next(key, value))
        state.rows.add({.offset = contract::kNoRecord, .key = key, .value = value});
    while (state.changes != nullptr && state.next < state.changes->size() &&
           !state.rows.is_full()) {
        const RowChange& change = (*state.changes)[state.next++];
        contract::Record record{.offset = change.expected,
                                .timestamp_ms = change.timestamp_ms.value_or(0),
                                .key = change.key};
        if (change.value) record.value = *change.value;
        state.rows.add(record, change.misplaced);
    }
    out.Reference(state.rows.chunk());
}

// ---- The rows that a statement sees

/// Returns the partitions that can have rows passing the filter. Empty means all partitions.
std::vector<std::int32_t> partitions_for(ClientContext& context, const duckdb::LogicalGet& get,
                                         const duckdb::LogicalFilter* filter) {
    const KeyedTable& table = get.bind_data->Cast<KeyedScanData>().table;
    const std::int32_t count = table.topic()->partition_count;
    if (count == 1 || filter == nullptr) return {};
    const auto key = find_whole_key(context, *filter, get, table);
    if (!key || key->empty()) return {};
    return {home_of(*table.topic(), record_key_of(table, *key))};
}

std::string rows_for(ClientContext& context, const KeyedScanData& scan,
                     std::span<const StoreAt> stores) {
    const std::string rows = rows_before(stores);
    auto& transaction = LogTransaction::of(context, scan.table.ParentCatalog());
    const contract::TopicPtr& topic = scan.table.topic();
    if (scan.at ||
        (!transaction.spilled().prefers_scan(*topic) && transaction.changes(topic).all().empty()))
        return rows;
    const std::string changes = std::string(kChangesFunction) + "()";
    // A record that a producer wrote to the wrong partition can have the same key as a row in
    // another partition.
    const char* const same = scan.table.topic()->partition_count == 1 ? "key" : "key, part";
    return "SELECT * FROM (" + rows + ") ANTI JOIN " + changes + " USING (" + same +
           ") UNION ALL SELECT " + column_list(scan.table.sources().size()) + " FROM " + changes +
           " WHERE NOT gone";
}

std::vector<duckdb::idx_t> places_of(const KeyedTable& table, const duckdb::LogicalGet& get) {
    std::vector<duckdb::idx_t> places;
    for (const auto& id : get.GetColumnIds())
        if (const auto place = keyed_column_place(table, id.GetPrimaryIndex()))
            places.push_back(*place);
    return places;
}

/// Returns a projection with the same output as the table's scan. `rows` has the columns at
/// `places`.
duckdb::unique_ptr<LogicalOperator> project(const duckdb::LogicalGet& get, const KeyedTable& table,
                                            duckdb::unique_ptr<LogicalOperator> rows,
                                            const std::vector<duckdb::idx_t>& places) {
    rows->ResolveOperatorTypes();
    const auto from = rows->GetColumnBindings();
    duckdb::vector<duckdb::unique_ptr<duckdb::Expression>> wanted;
    const auto add_constant = [&](const duckdb::Value& value) {
        wanted.push_back(duckdb::make_uniq<duckdb::BoundConstantExpression>(value));
    };
    for (const auto& id : get.GetColumnIds()) {
        if (const auto place = keyed_column_place(table, id.GetPrimaryIndex())) {
            const auto i =
                static_cast<std::size_t>(std::ranges::find(places, *place) - places.begin());
            DLOG_ASSERT(i < from.size(), i, from.size());
            wanted.push_back(
                duckdb::make_uniq<duckdb::BoundColumnRefExpression>(rows->types[i], from[i]));
        } else {
            add_constant(duckdb::Value::BOOLEAN(true));
        }
    }
    if (wanted.empty()) add_constant(duckdb::Value::BOOLEAN(true));
    auto result = duckdb::make_uniq<duckdb::LogicalProjection>(get.table_index, std::move(wanted));
    result->children.push_back(std::move(rows));
    return result;
}

/// Uses an index to find a small superset of the rows that pass the filter. Returns null if there
/// are too many rows, or if no condition has an index.
duckdb::unique_ptr<LogicalOperator> find_by_hash_index(duckdb::PlannerExtensionInput& input,
                                                       duckdb::LogicalGet& get,
                                                       const duckdb::LogicalFilter& filter,
                                                       std::span<const std::int32_t> partitions) {
    auto& scan = get.bind_data->Cast<KeyedScanData>();
    const auto fixed = find_fixed_values(input.context, filter, get, scan.table);
    auto& transaction = LogTransaction::of(input.context, scan.table.ParentCatalog());
    if (fixed.empty() || (!scan.at && !transaction.changes(scan.table.topic()).all().empty()))
        return nullptr;
    const std::vector<StoreAt> views =
        snapshot_stores(input.context, scan.table, scan.at, partitions);
    const auto all_types = KeyedRows::types(scan.table);
    const std::vector<duckdb::idx_t> places = places_of(scan.table, get);
    duckdb::vector<duckdb::LogicalType> types;
    for (const duckdb::idx_t place : places) types.push_back(all_types[place]);
    auto found = duckdb::make_uniq<duckdb::ColumnDataCollection>(input.context, types);
    duckdb::DataChunk chunk;
    chunk.Initialize(duckdb::Allocator::DefaultAllocator(), types);
    const auto add = [&](duckdb::DataChunk& rows, duckdb::idx_t row) {
        for (duckdb::idx_t i = 0; i < types.size(); ++i)
            duckdb::VectorOperations::Copy(rows.data[i], chunk.data[i], row + 1, row, chunk.size());
        chunk.SetCardinality(chunk.size() + 1);
        if (chunk.size() < STANDARD_VECTOR_SIZE) return;
        found->Append(chunk);
        chunk.Reset();
    };
    const auto most = static_cast<std::size_t>(kKeyedFewRows + size_of(views) / kKeyedScanFactor);
    RowLookup lookup(input.context, scan.table, views, places);
    const auto finds = [&](const FixedValue& value) {
        return lookup.find_values(value.column, {value.bytes}, most, add);
    };
    if (!std::ranges::any_of(fixed, finds)) return nullptr;
    if (chunk.size() > 0) found->Append(chunk);
    return project(get, scan.table,
                   duckdb::make_uniq<duckdb::LogicalColumnDataGet>(
                       input.binder.GenerateTableIndex(), types, std::move(found)),
                   places);
}

/// Finds the rows that the operators `above` the scan need, through the PRIMARY KEY or a
/// user-defined index. Returns null if no index is cheaper than a scan.
duckdb::unique_ptr<LogicalOperator> find_by_order(duckdb::PlannerExtensionInput& input,
                                                  duckdb::LogicalGet& get,
                                                  std::span<LogicalOperator* const> above,
                                                  std::span<const std::int32_t> partitions) {
    auto& scan = get.bind_data->Cast<KeyedScanData>();
    const std::vector<duckdb::idx_t> places = places_of(scan.table, get);
    ScanConditions conditions = find_conditions(input.context, get, above, places);
    add_join_conditions(input.context, get, above, conditions);
    const std::vector<IndexPlan> plans = plan_indexes(scan.table, conditions);
    if (plans.empty()) return nullptr;
    auto& transaction = LogTransaction::of(input.context, scan.table.ParentCatalog());
    const SeenRows seen{.table = scan.table,
                        .views = snapshot_stores(input.context, scan.table, scan.at, partitions),
                        .changes = scan.at ? nullptr : &transaction.changes(scan.table.topic())};

    for (const IndexPlan& plan : plans) {
        auto rows = find_ordered_rows(input.context, seen, places, conditions, plan);
        if (!rows) continue;
        return project(get, scan.table,
                       make_index_scan(input.binder.GenerateTableIndex(), scan.table.name,
                                       plan.index.name, std::move(rows)),
                       places);
    }
    return nullptr;
}

/// Tells `dlog_changes()` and `dlog_rows()` which table to bind to, for the lifetime of this guard.
class BoundTable {
  public:
    BoundTable(SessionState& session, KeyedTable& table) : session_(session) {
        DLOG_ASSERT(session.bound_table == nullptr);
        session.bound_table = &table;
    }
    BoundTable(const BoundTable&) = delete;
    BoundTable& operator=(const BoundTable&) = delete;
    ~BoundTable() { session_.bound_table = nullptr; }

  private:
    SessionState& session_;
};

const SearchPasses& passes_of(duckdb::PlannerExtensionInput& input) {
    return static_cast<const SearchPasses&>(*input.info);
}

/// Returns the plan that replaces the table's placeholder scan. `above` lists the operators from
/// the plan's root to the scan's parent.
duckdb::unique_ptr<LogicalOperator> rows_in_place_of(duckdb::PlannerExtensionInput& input,
                                                     duckdb::LogicalGet& get,
                                                     std::span<LogicalOperator* const> above) {
    auto& scan = get.bind_data->Cast<KeyedScanData>();
    auto& transaction = LogTransaction::of(input.context, scan.table.catalog);
    transaction.checks().note_read(scan.table.topic());
    const bool has_filter =
        !above.empty() && above.back()->type == duckdb::LogicalOperatorType::LOGICAL_FILTER;
    auto* const filter = has_filter ? &above.back()->Cast<duckdb::LogicalFilter>() : nullptr;
    if (filter != nullptr) filter->SplitPredicates();
    const std::vector<std::int32_t> partitions = partitions_for(input.context, get, filter);
    // These indexes would move the rows of a large load into memory.
    const bool uses_indexes = scan.at || !transaction.spilled().prefers_scan(*scan.table.topic());
    duckdb::unique_ptr<LogicalOperator> result;
    if (uses_indexes && filter != nullptr)
        result = find_by_hash_index(input, get, *filter, partitions);
    if (uses_indexes && !result) result = find_by_order(input, get, above, partitions);
    if (!result) result = passes_of(input).replace_scan(input.context, get, above);
    if (result) return result;
    const auto stores = snapshot_stores(input.context, scan.table, scan.at, partitions);
    auto shown = places_of(scan.table, get);
    // A write reads `_error` as a part of the row id, and does not show it.
    constexpr std::array kWrites{Operator::LOGICAL_UPDATE, Operator::LOGICAL_DELETE,
                                 Operator::LOGICAL_MERGE_INTO};
    if (std::ranges::find_first_of(above, kWrites, {}, &LogicalOperator::type) != above.end())
        std::erase(shown, scan.table.sources().size() + std::to_underlying(RowPart::kError));
    count_misfit_rows(input.context, *scan.table.topic(), stores, shown);
    duckdb::Parser parser;
    parser.ParseQuery(rows_for(input.context, scan, stores));
    auto& select = parser.statements.at(0)->Cast<duckdb::SelectStatement>();
    const auto session = SessionState::of(input.context);
    const BoundTable bound(*session, scan.table);
    const auto binder = duckdb::Binder::CreateBinder(input.context, &input.binder);
    auto rows = binder->Bind(*select.node);
    std::vector<duckdb::idx_t> places(rows.types.size());
    std::iota(places.begin(), places.end(), 0);
    return project(get, scan.table, std::move(rows.plan), places);
}

duckdb::LogicalGet* find_scan(LogicalOperator& plan, duckdb::idx_t table_index) {
    if (plan.type == duckdb::LogicalOperatorType::LOGICAL_GET &&
        plan.Cast<duckdb::LogicalGet>().table_index == table_index)
        return &plan.Cast<duckdb::LogicalGet>();
    for (const auto& child : plan.children)
        if (auto* const found = find_scan(*child, table_index)) return found;
    return nullptr;
}

/// DuckDB scans only the row ids for a DELETE, but RETURNING needs the columns too.
void return_deleted(duckdb::LogicalDelete& remove) {
    const auto& id = remove.expressions.at(0)->Cast<duckdb::BoundColumnRefExpression>();
    auto* const scan = find_scan(remove, id.binding.table_index);
    if (scan == nullptr) reject("this DELETE does not support RETURNING");
    for (const auto& column : remove.table.GetColumns().Logical()) {
        remove.expressions.push_back(duckdb::make_uniq<duckdb::BoundColumnRefExpression>(
            column.Type(), duckdb::ColumnBinding(scan->table_index, scan->GetColumnIds().size())));
        scan->AddColumnId(column.Logical().index);
    }
}

/// As in PostgreSQL, NOT MATERIALIZED is ignored if the query is volatile or locks rows, because
/// each reference would otherwise get different rows.
void materialize_if_volatile(duckdb::LogicalMaterializedCTE& with) {
    if (with.materialize != duckdb::CTEMaterialize::CTE_MATERIALIZE_NEVER) return;
    for_each_expression(*with.children.at(0), [&](const BoundPtr& part) {
        if (part->IsVolatile()) with.materialize = duckdb::CTEMaterialize::CTE_MATERIALIZE_ALWAYS;
    });
}

void put_rows(duckdb::PlannerExtensionInput& input, duckdb::unique_ptr<LogicalOperator>& plan,
              std::vector<LogicalOperator*>& above) {
    place_row_locks(input.context, plan, above);
    note_temporary_change(input.context, *plan);
    if (plan->type == duckdb::LogicalOperatorType::LOGICAL_DELETE) {
        auto& remove = plan->Cast<duckdb::LogicalDelete>();
        if (remove.return_chunk && is_keyed(remove.table)) return_deleted(remove);
    }
    // The plan below an EXECUTE was already handled when it was bound.
    if (plan->type == duckdb::LogicalOperatorType::LOGICAL_MERGE_INTO &&
        std::ranges::count(above, duckdb::LogicalOperatorType::LOGICAL_EXECUTE,
                           &LogicalOperator::type) == 0)
        handle_repeated_keys(input.binder, plan->Cast<duckdb::LogicalMergeInto>(),
                             SessionState::of(input.context)->on_conflict);
    if (plan->type == duckdb::LogicalOperatorType::LOGICAL_GET &&
        plan->Cast<duckdb::LogicalGet>().function.name == kKeyedScanName) {
        plan = rows_in_place_of(input, plan->Cast<duckdb::LogicalGet>(), above);
        return;
    }
    if (plan->type == duckdb::LogicalOperatorType::LOGICAL_GET) {
        auto& get = plan->Cast<duckdb::LogicalGet>();
        if (auto rows = passes_of(input).replace_scan(input.context, get, above))
            plan = std::move(rows);
    }
    above.push_back(plan.get());
    if (starts_with_right_side(input.context, above)) {
        put_rows(input, plan->children[1], above);
        put_rows(input, plan->children[0], above);
    } else {
        for (auto& child : plan->children) put_rows(input, child, above);
    }
    above.pop_back();
    if (plan->type == duckdb::LogicalOperatorType::LOGICAL_MATERIALIZED_CTE)
        materialize_if_volatile(plan->Cast<duckdb::LogicalMaterializedCTE>());
}

void after_bind(duckdb::PlannerExtensionInput& input, duckdb::BoundStatement& statement) {
    const auto session = SessionState::of(input.context);
    if (!session) return;  // a row store's internal connection
    check_plan(input, statement);
    if (!statement.plan) return;
    check_postgres_rules(*statement.plan);
    if (session->is_describing) return;
    // Otherwise EXECUTE would start reading the row stores' databases before they have the new
    // records.
    input.binder.SetAlwaysRequireRebind();
    // The plan below an EXECUTE has already been through these passes.
    if (statement.plan->type != duckdb::LogicalOperatorType::LOGICAL_EXECUTE) {
        fit_assigned_values(input.binder, *statement.plan, session->on_conflict);
        apply_char_padding(input.context, statement.plan);
    }
    correct_expressions(input.binder, *statement.plan);
    passes_of(input).prepare(input.context, *statement.plan);
    std::vector<LogicalOperator*> above;
    put_rows(input, statement.plan, above);
    // These come last, because they put operators between those that the passes above match.
    plan_outer_joins(input.binder, statement.plan);
    correct_evaluation_counts(input.binder, *statement.plan);
    correct_subqueries(input.binder, *statement.plan);
    keep_side_effects(input.binder, statement.plan);
    correct_operators(input.context, *statement.plan);
}

// ---- Single-row lookup without a plan

/// Caches the schema in which a session found each table. Searching all schemas is expensive, and
/// only a rollback, or a DuckDB query such as CREATE TEMP TABLE, can change the result.
struct FoundSchemas : duckdb::ClientContextState {
    void QueryBegin(ClientContext& /*context*/) override { by_name.clear(); }
    void QueryEnd() override { by_name.clear(); }
    using ClientContextState::TransactionRollback;
    void TransactionRollback(duckdb::MetaTransaction& /*transaction*/,
                             ClientContext& /*context*/) override {
        by_name.clear();
    }

    /// Keyed by the schema and table names in the statement. The log's schemas are never destroyed.
    std::map<std::pair<std::string, std::string>, duckdb::SchemaCatalogEntry*> by_name;
};
constexpr std::size_t kFoundSchemasMax = 256;

/// Counts a transaction's lookups by key in loads that queries scan in place.
struct LoadLookups : duckdb::ClientContextState {
    void TransactionBegin(duckdb::MetaTransaction& /*transaction*/,
                          ClientContext& /*context*/) override {
        count = 0;
    }

    std::size_t count = 0;
};
constexpr std::size_t kScannedLookupsMax = 4;

/// Whether a lookup by key must scan a spilled load. Each scan decodes all rows, so repeated
/// lookups move the load to the write set if it fits there.
bool must_scan_load(ClientContext& context, LogTransaction& transaction,
                    const contract::TopicPtr& topic) {
    if (!transaction.spilled().prefers_scan(*topic)) return false;
    const auto lookups = context.registered_state->GetOrCreate<LoadLookups>("dlog_load_lookups");
    if (++lookups->count <= kScannedLookupsMax) return true;
    try {
        transaction.changes(topic);
        return false;
    } catch (const duckdb::Exception&) {
        // A load that does not fit has not moved.
        if (transaction.spilled().prefers_scan(*topic)) return true;
        throw;
    }
}

/// Makes a deep copy, which stays valid after the data that `rows` references is freed.
duckdb::unique_ptr<duckdb::DataChunk> copy_row(duckdb::DataChunk& rows, duckdb::idx_t row,
                                               const std::vector<duckdb::idx_t>& columns) {
    duckdb::vector<duckdb::LogicalType> types;
    for (const duckdb::idx_t column : columns) types.push_back(rows.data[column].GetType());
    auto copy = duckdb::make_uniq<duckdb::DataChunk>();
    copy->Initialize(duckdb::Allocator::DefaultAllocator(), types, 1);
    for (duckdb::idx_t i = 0; i < columns.size(); ++i)
        duckdb::VectorOperations::Copy(rows.data[columns[i]], copy->data[i], row + 1, row, 0);
    copy->SetCardinality(1);
    return copy;
}

/// Like `open_lookup`, but does not add the table to the transaction's read set.
RowLookup lookup_in(ClientContext& context, KeyedTable& table, std::vector<duckdb::idx_t> columns,
                    std::span<const std::int32_t> partitions,
                    const std::optional<PointInTime>& at = {}) {
    const std::optional<PointInTime> point = at ? at : as_of(context);
    if (point) LogTransaction::of(context, table.catalog).will_travel(*point);
    return {context, table, snapshot_stores(context, table, point, partitions), std::move(columns)};
}

}  // namespace

std::optional<duckdb::idx_t> keyed_column_place(const KeyedTable& table, duckdb::column_t column) {
    const std::size_t own = table.sources().size();
    if (column < own) return column;
    const auto part = [&](RowPart which) { return own + static_cast<std::size_t>(which); };
    switch (table.source(column)) {
        case Source::kKey:
            return part(RowPart::kKey);
        case Source::kRest:
            return part(RowPart::kRest);
        case Source::kError:
            return part(RowPart::kError);
        case Source::kTimestamp:
            return part(RowPart::kTimestamp);
        case Source::kOffset:
            return part(RowPart::kOffset);
        case Source::kPartition:
            return part(RowPart::kPartition);
        default:
            return std::nullopt;
    }
}

std::string record_key_of(const KeyedTable& table, const std::vector<duckdb::Value>& key) {
    const auto columns = table.key_columns();
    DLOG_ASSERT(key.size() == columns.size(), key.size(), columns.size());
    if (key.size() == 1 && key[0].type().id() == duckdb::LogicalTypeId::VARCHAR)
        return duckdb::StringValue::Get(key[0]);
    if (key.size() == 1 && key[0].type().IsIntegral())
        return std::to_string(key[0].GetValue<std::int64_t>());
    duckdb::DataChunk row;
    row.InitializeEmpty(table.GetTypes());
    for (std::size_t i = 0; i < columns.size(); ++i) row.data[columns[i]].Reference(key[i]);
    row.SetCardinality(1);
    return RowKeys(table).read(row).at(0).value();
}

LogTable* find_log_table(ClientContext& context, const std::string& schema,
                         const std::string& name) {
    if (!schema.empty() && !duckdb::StringUtil::CIEquals(schema, DEFAULT_SCHEMA) &&
        !duckdb::StringUtil::CIEquals(schema, "public"))
        return nullptr;
    const duckdb::EntryLookupInfo lookup(duckdb::CatalogType::TABLE_ENTRY, name);
    const auto found = context.registered_state->GetOrCreate<FoundSchemas>("dlog_found_schemas");
    const auto known = found->by_name.find({schema, name});
    duckdb::SchemaCatalogEntry* const home =
        known == found->by_name.end() ? nullptr : known->second;
    auto entry = home != nullptr
                     ? home->LookupEntry(home->GetCatalogTransaction(context), lookup)
                     : duckdb::Catalog::GetEntry(context, INVALID_CATALOG, schema, lookup,
                                                 duckdb::OnEntryNotFound::RETURN_NULL);
    auto* const table = dynamic_cast<LogTable*>(entry.get());
    if (table != nullptr && home == nullptr && found->by_name.size() < kFoundSchemasMax)
        found->by_name.emplace(std::pair(schema, name), &table->schema);
    return table;
}

KeyedTable* find_keyed_table(ClientContext& context, const std::string& schema,
                             const std::string& name) {
    return dynamic_cast<KeyedTable*>(find_log_table(context, schema, name));
}

RowLookup open_lookup(ClientContext& context, KeyedTable& table, std::vector<duckdb::idx_t> columns,
                      const std::optional<PointInTime>& at,
                      std::span<const std::int32_t> partitions) {
    LogTransaction::of(context, table.catalog).checks().note_read(table.topic());
    return lookup_in(context, table, std::move(columns), partitions, at);
}

FoundRow look_up_row(ClientContext& context, KeyedTable& table,
                     const std::vector<duckdb::Value>& key,
                     const std::vector<duckdb::idx_t>& columns, bool will_lock) {
    auto& transaction = LogTransaction::of(context, table.ParentCatalog());
    const contract::TopicPtr& topic = table.topic();
    if (must_scan_load(context, transaction, topic)) return {.is_known = false};
    const std::string text = record_key_of(table, key);
    const std::int32_t home = home_of(*topic, text);
    const bool is_autocommit = context.transaction.IsAutoCommit();
    const bool can_renew = transaction.can_renew_snapshot();
    // An autocommit statement needs no read set: it either writes the row that it reads, or writes
    // nothing.
    if (!is_autocommit) transaction.checks().note_key_read(topic, text);
    if (const RowChange* const change = transaction.changes(topic).find(text)) {
        // A lasting snapshot is fixed by the transaction's first table access.
        if (!can_renew) transaction.snapshot(topic);
        if (!change->value) return {};
        KeyedRows rows(context, table, 1);
        rows.add({.offset = change->expected, .key = change->key, .value = *change->value});
        return {.row = copy_row(rows.chunk(), 0, columns)};
    }
    // The key's partition is enough for an autocommit statement, and for a row whose lock will
    // reveal a newer version, unless constraint checks will read other rows.
    const bool is_pinned = topic->constraints.empty() && !as_of(context) &&
                           (is_autocommit ? topic->partition_count > 1 : will_lock && can_renew);
    if (is_pinned) transaction.pin_partition(topic, home);
    std::vector<duckdb::idx_t> places(columns.size());
    std::iota(places.begin(), places.end(), 0);
    FoundRow found;
    const auto take = [&](duckdb::DataChunk& rows, duckdb::idx_t row) {
        found.row = copy_row(rows, row, places);
    };
    found.is_known =
        lookup_in(context, table, columns, {&home, 1}).find_keys({text}, Making::kAmortized, take);
    if (found.row || !is_pinned || is_autocommit) return found;
    // No lock confirms that a row is absent.
    transaction.renew_snapshot();
    return found.is_known ? look_up_row(context, table, key, columns, false) : std::move(found);
}

std::optional<std::string> find_row(ClientContext& context, KeyedTable& table,
                                    const std::vector<std::string>& keys) {
    if (keys.empty()) return {};
    std::optional<std::string> found;
    const duckdb::idx_t key = table.sources().size() + static_cast<duckdb::idx_t>(RowPart::kKey);
    const auto take = [&](duckdb::DataChunk& rows, duckdb::idx_t row) {
        if (!found) found.emplace(bytes_at(rows.data[0], row));
    };
    std::vector<std::int32_t> homes;
    for (const std::string& text : keys) homes.push_back(home_of(*table.topic(), text));
    sort_unique(homes);
    lookup_in(context, table, {key}, homes).search_keys({keys.begin(), keys.end()}, take);
    // COMMIT validates written keys. A key rejected as a duplicate is not written, so it counts as
    // read.
    if (found)
        LogTransaction::of(context, table.catalog).checks().note_key_read(table.topic(), *found);
    return found;
}

void add_changes_function(duckdb::DatabaseInstance& database) {
    duckdb::TableFunction function(kChangesFunction, {}, scan_changes, bind_changes, start_changes);
    function.serialize =
        [](duckdb::Serializer& to, const duckdb::optional_ptr<duckdb::FunctionData> data,
           const duckdb::TableFunction&) { write_table(to, data->Cast<ChangesData>().table); };
    function.deserialize = [](duckdb::Deserializer& from,
                              duckdb::TableFunction&) -> duckdb::unique_ptr<duckdb::FunctionData> {
        return duckdb::make_uniq<ChangesData>(read_table(from).Cast<KeyedTable>());
    };
    add_table_function(database, std::move(function));
}

void register_keyed_tables(duckdb::DBConfig& config, SearchPasses search) {
    duckdb::PlannerExtension extension;
    extension.post_bind_function = after_bind;
    extension.planner_info = duckdb::make_shared_ptr<SearchPasses>(std::move(search));
    duckdb::PlannerExtension::Register(config, std::move(extension));
}

}  // namespace dlog::duck

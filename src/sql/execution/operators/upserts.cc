#include "operators/upserts.h"

#include <algorithm>
#include <memory>
#include <mutex>
#include <numeric>
#include <utility>

#include <duckdb/function/create_sort_key.hpp>
#include <duckdb/main/client_data.hpp>
#include <duckdb/main/prepared_statement_data.hpp>
#include <duckdb/parser/statement/execute_statement.hpp>
#include <duckdb/planner/expression/bound_case_expression.hpp>
#include <duckdb/planner/expression/bound_cast_expression.hpp>
#include <duckdb/planner/expression/bound_function_expression.hpp>
#include <duckdb/planner/expression_binder.hpp>
#include <duckdb/planner/operator/logical_distinct.hpp>
#include <duckdb/planner/operator/logical_merge_into.hpp>

#include "base/sqlstate.h"
#include "ddl/column_types.h"
#include "duck/errors.h"
#include "duck/key_set.h"
#include "duck/plan_expressions.h"
#include "duck/vectors.h"
#include "operators/added_columns.h"
#include "operators/keyed_write.h"
#include "tables/char_padding.h"
#include "tables/keyed_table.h"
#include "tables/table_expressions.h"

namespace dlog::duck {
namespace {

using duckdb::idx_t;
using duckdb::LogicalType;
using duckdb::MergeActionType;
using duckdb::OnConflictAction;
/// The physical column indexes of each key.
using UniqueKeys = std::vector<std::vector<idx_t>>;

/// Removes the outermost DISTINCT ON from a plan. Returns the slot that held it, or null if there
/// is none.
duckdb::unique_ptr<duckdb::LogicalOperator>* remove_distinct(
    duckdb::unique_ptr<duckdb::LogicalOperator>& plan) {
    if (plan->type == duckdb::LogicalOperatorType::LOGICAL_DISTINCT &&
        plan->Cast<duckdb::LogicalDistinct>().distinct_type == duckdb::DistinctType::DISTINCT_ON) {
        auto rows = std::move(plan->children.at(0));
        plan = std::move(rows);
        return &plan;
    }
    for (auto& child : plan->children)
        if (auto* const place = remove_distinct(child)) return place;
    return nullptr;
}

/// Numbers the rows of `source`, an input of `join`, and restores their order after the join.
void keep_source_order(duckdb::Binder& binder, duckdb::unique_ptr<duckdb::LogicalOperator>& source,
                       duckdb::unique_ptr<duckdb::LogicalOperator>& join) {
    duckdb::vector<duckdb::BoundOrderByNode> order;
    order.emplace_back(duckdb::OrderType::ASCENDING, duckdb::OrderByNullType::NULLS_LAST,
                       number_rows(binder, source));
    put_above(join, duckdb::make_uniq<duckdb::LogicalOrder>(std::move(order)));
}

/// Computes the generated columns of `excluded`, whose first expressions are the proposed row.
/// ON CONFLICT compares and reads them before the writer does.
void generate_proposed(duckdb::ClientContext& context, const LogTable& table,
                       duckdb::LogicalOperator& excluded) {
    const contract::Topic& topic = *table.topic();
    const auto types = table.GetTypes();
    for (idx_t i = 0; i < topic.fields.size(); ++i) {
        if (!topic.fields[i].is_generated()) continue;
        const GenerationPtr generation = generation_of(context, topic, i);
        duckdb::ScalarFunction function(
            "dlog_generate", {}, types[i],
            [generation, count = types.size()](duckdb::DataChunk& input, duckdb::ExpressionState&,
                                               duckdb::Vector& result) {
                std::vector<duckdb::Vector*> fields(count);
                for (idx_t place = 0; place < generation->inputs().size(); ++place)
                    fields[generation->inputs()[place]] = &input.data[place];
                std::vector<duckdb::sel_t> rows(input.size());
                std::iota(rows.begin(), rows.end(), 0);
                generation->compute(fields, rows, result, nullptr);
            });
        function.SetNullHandling(duckdb::FunctionNullHandling::SPECIAL_HANDLING);
        function.SetStability(duckdb::FunctionStability::VOLATILE);
        function.SetFallible();
        BoundArguments inputs;
        for (const std::size_t input : generation->inputs()) {
            inputs.push_back(duckdb::BoundCastExpression::AddCastToType(
                context, excluded.expressions.at(input)->Copy(), types[input]));
            if (ddl::has_modifier(topic.fields[input].type))
                fit_expression(context, inputs.back(), topic.fields[input].type);
            function.arguments.push_back(types[input]);
        }
        excluded.expressions.at(i) = duckdb::make_uniq<duckdb::BoundFunctionExpression>(
            types[i], std::move(function), std::move(inputs), nullptr);
    }
}

/// The keys of the rows that a statement has written so far. Each execution binds a new plan, and
/// so starts with none. Thread-safe.
class ClaimedKeys {
  public:
    ClaimedKeys(duckdb::ClientContext& context, UniqueKeys keys, ConflictClause clause)
        : keys_(std::move(keys)), clause_(std::move(clause)), claimed_(context) {}

    /// `input` has the columns of all keys, concatenated. Sets `result` to whether all keys of a
    /// row were unclaimed; only then does the row claim them. A conflict throws, except for DO
    /// NOTHING.
    void claim(duckdb::DataChunk& input, duckdb::Vector& result) {
        const auto rows = encode(input);
        const std::lock_guard lock(mutex_);
        for (idx_t row = 0; row < input.size(); ++row) {
            const bool is_free = std::ranges::none_of(
                rows[row], [&](const std::string& key) { return claimed_.contains(key); });
            if (is_free)
                for (const std::string& key : rows[row]) claimed_.insert(key);
            if (!is_free && clause_.action != OnConflictAction::NOTHING)
                reject_second_change(clause_.is_upsert());
            duckdb::FlatVector::GetData<bool>(result)[row] = is_free;
        }
    }

  private:
    /// Returns the keys of each row. Keys that contain a NULL are omitted, because they never
    /// conflict.
    std::vector<std::vector<std::string>> encode(duckdb::DataChunk& input) const {
        input.Flatten();
        std::vector<std::vector<std::string>> rows(input.size());
        idx_t column = 0;
        for (const auto& key : keys_) {
            std::vector<std::string> encoded(input.size(), std::to_string(column) + ':');
            for (const idx_t end = column + key.size(); column < end; ++column)
                append_column(input.data[column], encoded);
            for (idx_t row = 0; row < input.size(); ++row)
                if (!encoded[row].empty()) rows[row].push_back(std::move(encoded[row]));
        }
        return rows;
    }

    /// Appends a column to each row's key. A NULL clears the key, which then stays empty.
    static void append_column(duckdb::Vector& column, std::vector<std::string>& keys) {
        duckdb::Vector sort_keys(LogicalType::BLOB, keys.size());
        duckdb::CreateSortKeyHelpers::CreateSortKey(
            column, keys.size(),
            {duckdb::OrderType::ASCENDING, duckdb::OrderByNullType::NULLS_LAST}, sort_keys);
        const Texts parts(sort_keys, keys.size());
        for (idx_t row = 0; row < keys.size(); ++row) {
            if (duckdb::FlatVector::IsNull(column, row)) keys[row].clear();
            if (!keys[row].empty()) keys[row] += *parts.at(row);
        }
    }

    const UniqueKeys keys_;
    const ConflictClause clause_;
    std::mutex mutex_;
    CountedKeySet claimed_;
};

/// Restricts the action to the rows that pass its own condition and then succeed in claiming their
/// keys.
void require_claim(duckdb::BoundMergeIntoAction& action,
                   const std::shared_ptr<ClaimedKeys>& claimed, duckdb::vector<BoundPtr> columns) {
    duckdb::ScalarFunction function(
        "dlog_claim_keys", {}, LogicalType::BOOLEAN,
        [claimed](duckdb::DataChunk& input, duckdb::ExpressionState&, duckdb::Vector& result) {
            claimed->claim(input, result);
        });
    for (const BoundPtr& column : columns) function.arguments.push_back(column->return_type);
    function.SetNullHandling(duckdb::FunctionNullHandling::SPECIAL_HANDLING);
    function.SetStability(duckdb::FunctionStability::VOLATILE);
    function.SetFallible();
    BoundPtr claim = duckdb::make_uniq<duckdb::BoundFunctionExpression>(
        LogicalType::BOOLEAN, std::move(function), std::move(columns), nullptr);
    // Unlike AND, CASE has a fixed order of evaluation.
    if (action.condition)
        claim = duckdb::make_uniq<duckdb::BoundCaseExpression>(
            std::move(action.condition), std::move(claim),
            duckdb::make_uniq<duckdb::BoundConstantExpression>(duckdb::Value::BOOLEAN(false)));
    action.condition = std::move(claim);
}

UniqueKeys conflict_keys(duckdb::ClientContext& context, duckdb::TableCatalogEntry& table,
                         const ConflictClause& clause) {
    UniqueKeys keys;
    if (clause.action == OnConflictAction::THROW) return keys;
    if (!clause.columns.empty()) {
        keys.emplace_back();
        for (const std::string& name : clause.columns)
            keys[0].push_back(table.GetColumn(name).Physical().index);
        return keys;
    }
    for (const duckdb::IndexInfo& index : table.GetStorageInfo(context).index_info)
        if (index.is_unique) keys.emplace_back(index.column_set.begin(), index.column_set.end());
    return keys;
}

void claim_inserted_keys(duckdb::ClientContext& context, duckdb::BoundMergeIntoAction& insert,
                         const UniqueKeys& keys, const ConflictClause& clause) {
    duckdb::vector<BoundPtr> columns;
    for (const auto& key : keys)
        for (const idx_t column : key) {
            const auto& places = insert.column_index_map;
            const BoundPtr& value =
                insert.expressions[places.empty() ? column : places[duckdb::PhysicalIndex(column)]];
            columns.push_back(value->Copy());
            duckdb::ExpressionBinder::PushCollation(context, columns.back(), value->return_type);
        }
    require_claim(insert, std::make_shared<ClaimedKeys>(context, keys, clause), std::move(columns));
}

/// Requests the locks of the conflicting rows in `ids`, which has `KeyedTable::kRowIds`.
void request_conflicting_rows(duckdb::ClientContext& context, const contract::TopicPtr& topic,
                              LockKind kind, duckdb::DataChunk& ids) {
    LogTransaction& transaction = LogTransaction::of(context);
    for (idx_t row = 0; row < ids.size(); ++row) {
        const RowChange seen =
            deletion_at(transaction, topic, ids.GetValue(1, row).GetValue<std::string>(),
                        ids.GetValue(3, row).GetValue<std::int32_t>(),
                        ids.GetValue(0, row).GetValue<std::int64_t>());
        if (!seen.misplaced && transaction.changes(topic).find(seen.key) == nullptr)
            transaction.locks().request_row(topic, kind, seen.key, {seen.expected});
    }
}

/// Adds an action for the conflicting rows that ON CONFLICT leaves unchanged. As in PostgreSQL,
/// DO UPDATE locks them, and DO NOTHING only waits for a transaction that is changing them.
void lock_unchanged_rows(duckdb::LogicalMergeInto& merge, const ConflictClause& clause) {
    const contract::TopicPtr topic = merge.table.Cast<KeyedTable>().topic();
    const LockKind kind = clause.is_upsert()
                              ? LockKind{locking::kNoKeyExclusive}
                              : LockKind{.mode = contract::LockMode::kShared, .is_instant = true};
    duckdb::ScalarFunction function(
        "dlog_lock_conflicts", {}, LogicalType::BOOLEAN,
        [topic, kind](duckdb::DataChunk& ids, duckdb::ExpressionState& state,
                      duckdb::Vector& result) {
            request_conflicting_rows(state.GetContext(), topic, kind, ids);
            result.Reference(duckdb::Value::BOOLEAN(true));
        });
    function.SetNullHandling(duckdb::FunctionNullHandling::SPECIAL_HANDLING);
    function.SetStability(duckdb::FunctionStability::VOLATILE);
    function.SetFallible();
    duckdb::LogicalOperator& rows = *merge.children[0];
    rows.ResolveOperatorTypes();
    duckdb::vector<BoundPtr> ids;
    for (idx_t i = merge.row_id_start; i < merge.row_id_start + KeyedTable::kRowIds; ++i) {
        function.arguments.push_back(rows.types.at(i));
        ids.push_back(duckdb::make_uniq<duckdb::BoundColumnRefExpression>(
            rows.types[i], rows.GetColumnBindings()[i]));
    }
    auto action = duckdb::make_uniq<duckdb::BoundMergeIntoAction>();
    action->action_type = MergeActionType::MERGE_DO_NOTHING;
    action->condition = duckdb::make_uniq<duckdb::BoundFunctionExpression>(
        LogicalType::BOOLEAN, std::move(function), std::move(ids), nullptr);
    auto& matched = merge.actions[duckdb::MergeActionCondition::WHEN_MATCHED];
    if (!clause.is_upsert()) matched.clear();
    matched.push_back(std::move(action));
}

}  // namespace

ConflictClause conflict_clause_of(duckdb::ClientContext& context,
                                  const duckdb::SQLStatement& statement) {
    if (statement.type == duckdb::StatementType::EXPLAIN_STATEMENT)
        return conflict_clause_of(context, *statement.Cast<duckdb::ExplainStatement>().stmt);
    if (statement.type == duckdb::StatementType::EXECUTE_STATEMENT) {
        const auto& prepared = duckdb::ClientData::Get(context).prepared_statements;
        const auto found = prepared.find(statement.Cast<duckdb::ExecuteStatement>().name);
        if (found != prepared.end())
            return conflict_clause_of(context, *found->second->unbound_statement);
    }
    if (statement.type != duckdb::StatementType::INSERT_STATEMENT) return {};
    const auto& conflict = statement.Cast<duckdb::InsertStatement>().on_conflict_info;
    if (!conflict) return {};
    return {.action = conflict->action_type, .columns = conflict->indexed_columns};
}

void handle_repeated_keys(duckdb::Binder& binder, duckdb::LogicalMergeInto& merge,
                          const ConflictClause& clause) {
    const UniqueKeys keys = conflict_keys(binder.context, merge.table, clause);
    // DuckDB deduplicates rows before it checks for conflicts, with one DISTINCT ON per key. These
    // operators are above any DISTINCT ON of the statement itself.
    for (std::size_t i = 0; i < keys.size(); ++i) {
        auto& join = merge.children[0]->children[0];
        auto* const source = remove_distinct(join);
        if (i == 0 && source != nullptr && is_keyed(merge.table))
            generate_proposed(binder.context, merge.table.Cast<LogTable>(), **source);
        // If several new rows have the same key, DO NOTHING inserts the first. ORMs match the rows
        // of RETURNING with their objects by position.
        const bool needs_order = clause.action == OnConflictAction::NOTHING || merge.return_chunk;
        if (i == 0 && source != nullptr && needs_order) keep_source_order(binder, *source, join);
    }
    const auto changed =
        std::make_shared<ClaimedKeys>(binder.context, UniqueKeys(1, {idx_t{0}}), clause);
    for (auto& [match, actions] : merge.actions)
        for (auto& action : actions) {
            const MergeActionType type = action->action_type;
            if (type == MergeActionType::MERGE_INSERT && !keys.empty())
                claim_inserted_keys(binder.context, *action, keys, clause);
            // The writer of a keyed table detects a second change by itself.
            if (!merge.table.IsDuckTable()) continue;
            if (type != MergeActionType::MERGE_UPDATE && type != MergeActionType::MERGE_DELETE)
                continue;
            duckdb::vector<BoundPtr> row_id;
            row_id.push_back(duckdb::make_uniq<duckdb::BoundColumnRefExpression>(
                LogicalType(LogicalType::ROW_TYPE),
                merge.children[0]->GetColumnBindings()[merge.row_id_start]));
            require_claim(*action, changed, std::move(row_id));
        }
    if (clause.action != OnConflictAction::THROW && is_keyed(merge.table))
        lock_unchanged_rows(merge, clause);
}

void reject_second_change(bool is_upsert) {
    const char* const hint =
        is_upsert ? "Ensure that no rows proposed for insertion within the same command have "
                    "duplicate constrained values."
                  : "Ensure that not more than one source row matches any one target row.";
    raise(sqlstate::kCardinalityViolation,
          std::string(is_upsert ? "ON CONFLICT DO UPDATE" : "MERGE") +
              " command cannot affect row a second time",
          hint);
}

}  // namespace dlog::duck

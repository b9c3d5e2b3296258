#include "operators/row_locks.h"

#include <algorithm>
#include <memory>
#include <mutex>
#include <numeric>
#include <optional>
#include <utility>
#include <vector>

#include <duckdb/execution/expression_executor.hpp>
#include <duckdb/parser/expression/list.hpp>
#include <duckdb/parser/parsed_data/create_scalar_function_info.hpp>
#include <duckdb/parser/parsed_expression_iterator.hpp>
#include <duckdb/parser/query_node/list.hpp>
#include <duckdb/parser/statement/delete_statement.hpp>
#include <duckdb/parser/statement/update_statement.hpp>
#include <duckdb/parser/tableref/list.hpp>
#include <duckdb/planner/expression/bound_function_expression.hpp>
#include <duckdb/planner/operator/logical_dependent_join.hpp>
#include <duckdb/planner/operator/logical_filter.hpp>

#include "base/ascii.h"
#include "base/parse_number.h"
#include "base/quotes.h"
#include "base/sqlstate.h"
#include "duck/errors.h"
#include "duck/sql_trees.h"
#include "operators/ctid.h"
#include "operators/keyed_write.h"
#include "statements/parser/lock_clauses.h"
#include "tables/keyed_table.h"
#include "tables/read_validation.h"
#include "tables/transaction.h"

namespace dlog::duck {
namespace {

using duckdb::ClientContext;
using duckdb::ExpressionClass;
using duckdb::LogicalOperatorType;
using duckdb::LogicalType;
using duckdb::StatementType;
using duckdb::TableReferenceType;

/// dlog_lock_row(most, 'position key', 'topic', 'FOR UPDATE', 'NOWAIT', ...) locks a row of each
/// listed table, and returns whether it has. It accepts `most` rows at most, unless that is
/// negative.
constexpr const char* kLockFunction = "dlog_lock_row";
constexpr std::size_t kLockArgumentsPerTable = 4;

// ---- Step 1: turn the locking clauses into sort keys in the parse tree

struct Clause {
    std::string strength;
    std::string wait;
    std::vector<std::string> tables;  ///< empty means all tables
};

std::optional<Clause> clause_in(const duckdb::ParsedExpression& column) {
    if (column.GetExpressionClass() != ExpressionClass::FUNCTION) return std::nullopt;
    const auto& call = column.Cast<duckdb::FunctionExpression>();
    if (call.function_name != parser::kLockClauseFunction || call.children.size() < 2)
        return std::nullopt;
    std::vector<std::string> texts;
    for (const auto& argument : call.children) {
        if (argument->GetExpressionClass() != ExpressionClass::CONSTANT) return std::nullopt;
        texts.push_back(argument->Cast<duckdb::ConstantExpression>().value.ToString());
    }
    return Clause{
        .strength = texts[0], .wait = texts[1], .tables = {texts.begin() + 2, texts.end()}};
}

void add_sort_key(duckdb::SelectNode& select, ExpressionTree key) {
    auto& modifiers = select.modifiers;
    if (modifiers.empty() || modifiers[0]->type != duckdb::ResultModifierType::ORDER_MODIFIER)
        modifiers.insert(modifiers.begin(), duckdb::make_uniq<duckdb::OrderModifier>());
    modifiers[0]->Cast<duckdb::OrderModifier>().orders.emplace_back(
        duckdb::OrderType::ASCENDING, duckdb::OrderByNullType::NULLS_LAST, std::move(key));
}

class ClauseReader {
  public:
    ClauseReader(ClientContext& context, std::vector<std::string>& unlocked)
        : context_(context), unlocked_(unlocked) {}

    void visit(duckdb::SQLStatement& statement) {
        if (statement.type == StatementType::SELECT_STATEMENT) {
            visit(*statement.Cast<duckdb::SelectStatement>().node);
        } else if (statement.type == StatementType::INSERT_STATEMENT) {
            auto& insert = statement.Cast<duckdb::InsertStatement>();
            visit(insert.cte_map);
            if (insert.select_statement) visit(*insert.select_statement->node);
        } else if (statement.type == StatementType::UPDATE_STATEMENT) {
            auto& update = statement.Cast<duckdb::UpdateStatement>();
            visit(update.cte_map);
            if (update.from_table) visit(*update.from_table);
            for (const ExpressionTree& value : update.set_info->expressions) visit(*value);
            if (update.set_info->condition) visit(*update.set_info->condition);
        } else if (statement.type == StatementType::DELETE_STATEMENT) {
            auto& remove = statement.Cast<duckdb::DeleteStatement>();
            visit(remove.cte_map);
            for (const auto& table : remove.using_clauses) visit(*table);
            if (remove.condition) visit(*remove.condition);
        } else if (statement.type == StatementType::EXPLAIN_STATEMENT) {
            visit(*statement.Cast<duckdb::ExplainStatement>().stmt);
        }
    }

  private:
    void visit(duckdb::CommonTableExpressionMap& tables) {
        for (const auto& [name, table] : tables.map) {
            visit(*table->query->node);
            named_queries_.push_back(name);
        }
    }

    void visit(duckdb::ParsedExpression& expression) {
        if (expression.GetExpressionClass() == ExpressionClass::SUBQUERY)
            visit(*expression.Cast<duckdb::SubqueryExpression>().subquery->node);
        duckdb::ParsedExpressionIterator::EnumerateChildren(
            expression, [&](duckdb::ParsedExpression& child) { visit(child); });
    }

    void visit(duckdb::TableRef& table) {
        if (table.type == TableReferenceType::SUBQUERY)
            visit(*table.Cast<duckdb::SubqueryRef>().subquery->node);
        if (table.type != TableReferenceType::JOIN) return;
        auto& join = table.Cast<duckdb::JoinRef>();
        visit(*join.left);
        visit(*join.right);
        if (join.condition) visit(*join.condition);
    }

    void visit(duckdb::QueryNode& query) {
        const std::size_t outer_count = named_queries_.size();
        visit(query.cte_map);
        if (query.type == duckdb::QueryNodeType::SELECT_NODE) {
            auto& select = query.Cast<duckdb::SelectNode>();
            visit(*select.from_table);
            for (const ExpressionTree& column : select.select_list) visit(*column);
            if (select.where_clause) visit(*select.where_clause);
            while (select.select_list.size() > 1) {
                const auto clause = clause_in(*select.select_list[0]);
                if (!clause) break;
                select.select_list.erase(select.select_list.begin());
                keyless_table_.clear();
                has_keyed_table_ = false;
                lock(select, *clause);
                if (!has_keyed_table_ && !keyless_table_.empty())
                    reject(clause->strength + " cannot lock rows of \"" + keyless_table_ +
                               "\", which has no PRIMARY KEY",
                           "Add a PRIMARY KEY, or use LOCK TABLE or an advisory lock.");
            }
        }
        named_queries_.resize(outer_count);
    }

    void lock(duckdb::SelectNode& select, const Clause& clause) {
        const auto is_distinct = [](const auto& modifier) {
            return modifier->type == duckdb::ResultModifierType::DISTINCT_MODIFIER;
        };
        if (std::ranges::any_of(select.modifiers, is_distinct))
            reject(clause.strength + " is not allowed with DISTINCT clause");
        if (!select.groups.group_expressions.empty() || select.having)
            reject(clause.strength + " is not allowed with GROUP BY clause");
        if (select.qualify) reject(clause.strength + " is not supported with WITH TIES or QUALIFY");
        std::vector<std::string> missing = clause.tables;
        lock(select, *select.from_table, clause, missing);
        if (!missing.empty())
            raise(sqlstate::kUndefinedTable, "relation \"" + missing[0] + "\" in " +
                                                 clause.strength +
                                                 " clause not found in FROM clause");
    }

    /// Removes the table names that it finds from `missing`.
    void lock(duckdb::SelectNode& select, duckdb::TableRef& from, const Clause& clause,
              std::vector<std::string>& missing) {
        if (from.type == TableReferenceType::JOIN) {
            lock(select, *from.Cast<duckdb::JoinRef>().left, clause, missing);
            return lock(select, *from.Cast<duckdb::JoinRef>().right, clause, missing);
        }
        const bool is_table = from.type == TableReferenceType::BASE_TABLE;
        const std::string& name = is_table && from.alias.empty()
                                      ? from.Cast<duckdb::BaseTableRef>().table_name
                                      : from.alias;
        const auto is_name = [&](const std::string& one) { return equal_ignoring_case(one, name); };
        if (!clause.tables.empty() && std::ranges::none_of(clause.tables, is_name)) return;
        std::erase_if(missing, is_name);
        if (is_table) return lock_table(select, from.Cast<duckdb::BaseTableRef>(), name, clause);
        if (from.type != TableReferenceType::SUBQUERY) return;
        duckdb::QueryNode& inner = *from.Cast<duckdb::SubqueryRef>().subquery->node;
        if (inner.type != duckdb::QueryNodeType::SELECT_NODE)
            reject(clause.strength + " is not allowed with UNION/INTERSECT/EXCEPT");
        lock(inner.Cast<duckdb::SelectNode>(),
             {.strength = clause.strength, .wait = clause.wait, .tables = {}});
    }

    void lock_table(duckdb::SelectNode& select, const duckdb::BaseTableRef& table,
                    const std::string& name, const Clause& clause) {
        const auto is_query = [&](const auto& one) {
            return equal_ignoring_case(one, table.table_name);
        };
        if (table.schema_name.empty() && std::ranges::any_of(named_queries_, is_query)) return;
        const auto entry = duckdb::Catalog::GetEntry(
            context_, table.catalog_name, table.schema_name,
            duckdb::EntryLookupInfo(duckdb::CatalogType::TABLE_ENTRY, table.table_name),
            duckdb::OnEntryNotFound::RETURN_NULL);
        const auto* const keyed = dynamic_cast<const KeyedTable*>(entry.get());
        if ((entry && entry->type == duckdb::CatalogType::VIEW_ENTRY && !entry->internal) ||
            (keyed != nullptr && keyed->topic()->is_materialized()))
            reject(clause.strength + " cannot be applied to a view",
                   "Select from the view's tables, or list only the other tables after OF.");
        // Temporary tables are private, and streams are append-only.
        if (keyed == nullptr) {
            const auto* const log = dynamic_cast<const LogTable*>(entry.get());
            if (log != nullptr) keyless_table_ = log->name;
            if (log == nullptr || log->topic()->is_stream()) return;
            unlocked_.push_back(log->name);
            has_keyed_table_ = true;
            return;
        }
        has_keyed_table_ = true;
        const bool has_partitions = keyed->topic()->partition_count > 1;
        const std::string key_column = keyed->topic()->key_column();
        if (keyed->topic()->find_field("_offset") != nullptr ||
            keyed->topic()->find_field(key_column) != nullptr ||
            (has_partitions && keyed->topic()->find_field("_partition") != nullptr))
            reject(clause.strength + " is not supported for a table that declares a column " +
                   key_column + ", _offset or _partition");
        auto offset = duckdb::make_uniq<duckdb::ColumnRefExpression>("_offset", name);
        const ExpressionTree place = has_partitions ? with_partition(*offset, kOffsetBits)
                                                    : ExpressionTree(std::move(offset));
        const duckdb::ColumnRefExpression key(key_column, name);
        duckdb::vector<ExpressionTree> arguments;
        arguments.push_back(
            duckdb::make_uniq<duckdb::ConstantExpression>(duckdb::Value::BIGINT(-1)));
        arguments.push_back(expression_of("$1::VARCHAR || ' ' || $2", {place.get(), &key}));
        for (const std::string& text : {keyed->topic()->name, clause.strength, clause.wait})
            arguments.push_back(duckdb::make_uniq<duckdb::ConstantExpression>(duckdb::Value(text)));
        add_sort_key(select, duckdb::make_uniq<duckdb::FunctionExpression>(kLockFunction,
                                                                           std::move(arguments)));
    }

    ClientContext& context_;
    std::vector<std::string>& unlocked_;
    /// The names of the WITH queries in scope, which are not tables.
    std::vector<std::string> named_queries_;
    // The tables of the current clause. With only keyless ones, it would exclude nobody.
    std::string keyless_table_;
    bool has_keyed_table_ = false;
};

// ---- Step 2: replace those sort keys by locking filters in the plan

/// Returns the `kLockFunction` call in the projection `below` that a sort key refers to, or null.
duckdb::unique_ptr<duckdb::Expression>* lock_call_in(duckdb::LogicalOperator& below,
                                                     const duckdb::BoundOrderByNode& key) {
    if (below.type != LogicalOperatorType::LOGICAL_PROJECTION ||
        key.expression->GetExpressionClass() != ExpressionClass::BOUND_COLUMN_REF)
        return nullptr;
    const auto& binding = key.expression->Cast<duckdb::BoundColumnRefExpression>().binding;
    if (binding.table_index != below.GetTableIndex().at(0)) return nullptr;
    auto& column = below.expressions.at(binding.column_index);
    const bool is_lock =
        column->GetExpressionClass() == ExpressionClass::BOUND_FUNCTION &&
        column->Cast<duckdb::BoundFunctionExpression>().function.name == kLockFunction;
    if (!is_lock) return nullptr;
    // The call moves above the projection, so its other arguments must be constant.
    const auto& arguments = column->Cast<duckdb::BoundFunctionExpression>().children;
    const auto is_constant = [](const auto& argument) { return argument->IsFoldable(); };
    const bool can_move = arguments.size() == 1 + kLockArgumentsPerTable &&
                          std::all_of(arguments.begin() + 2, arguments.end(), is_constant);
    return can_move ? &column : nullptr;
}

/// Removes the locking sort keys, and returns one call that locks the rows of all their tables.
duckdb::unique_ptr<duckdb::BoundFunctionExpression> take_lock_call(duckdb::LogicalOrder& sort) {
    duckdb::unique_ptr<duckdb::BoundFunctionExpression> all;
    for (auto& keys = sort.orders; !keys.empty(); keys.pop_back()) {
        auto* const column = lock_call_in(*sort.children[0], keys.back());
        if (column == nullptr) break;
        // The projection now outputs the row's position and key instead of the call.
        auto call = duckdb::unique_ptr_cast<duckdb::Expression, duckdb::BoundFunctionExpression>(
            std::move(*column));
        *column = std::exchange(call->children[1], std::move(keys.back().expression));
        call->children[1]->return_type = LogicalType::VARCHAR;
        if (all)
            std::move(call->children.begin() + 1, call->children.end(),
                      back_inserter(all->children));
        else
            all = std::move(call);
    }
    return all;
}

bool skips_locked_rows(ClientContext& context, const duckdb::BoundFunctionExpression& call) {
    for (std::size_t i = kLockArgumentsPerTable; i < call.children.size();
         i += kLockArgumentsPerTable)
        if (duckdb::ExpressionExecutor::EvaluateScalar(context, *call.children[i]).ToString() ==
            parser::kSkipLocked)
            return true;
    return false;
}

/// Whether the operator is in a subquery that runs for each row of another query.
bool runs_per_outer_row(const duckdb::LogicalOperator& plan,
                        std::span<duckdb::LogicalOperator* const> above) {
    for (std::size_t i = 0; i < above.size(); ++i) {
        if (above[i]->type != LogicalOperatorType::LOGICAL_DEPENDENT_JOIN) continue;
        const auto& join = above[i]->Cast<duckdb::LogicalDependentJoin>();
        if (join.children[1].get() == (i + 1 < above.size() ? above[i + 1] : &plan) &&
            !join.correlated_columns.empty())
            return true;
    }
    return false;
}

/// Returns the number of rows that the LIMIT reads. As in PostgreSQL, OFFSET rows are locked too.
std::int64_t rows_read_by(const duckdb::LogicalLimit& limit) {
    constexpr duckdb::idx_t kAll = duckdb::idx_t{1} << 40;
    const auto count = [](const duckdb::BoundLimitNode& node, duckdb::idx_t if_unset) {
        if (node.Type() == duckdb::LimitNodeType::UNSET) return if_unset;
        if (node.Type() != duckdb::LimitNodeType::CONSTANT_VALUE)
            reject("SKIP LOCKED requires LIMIT and OFFSET to be constants or parameters");
        return std::min(node.GetConstantValue(), duckdb::idx_t{kAll});
    };
    return static_cast<std::int64_t>(count(limit.limit_val, kAll) + count(limit.offset_val, 0));
}

// ---- Step 4: lock the rows that pass through such a filter

/// Counts the rows that a call of `kLockFunction` has accepted, in all threads.
struct AcceptedRows : duckdb::FunctionData {
    struct Counter {
        std::mutex mutex;
        std::size_t count = 0;
    };
    std::shared_ptr<Counter> counter = std::make_shared<Counter>();

    duckdb::unique_ptr<duckdb::FunctionData> Copy() const override {
        return duckdb::make_uniq<AcceptedRows>(*this);
    }
    bool Equals(const duckdb::FunctionData& other) const override {
        return counter == other.Cast<AcceptedRows>().counter;
    }
};

duckdb::unique_ptr<duckdb::FunctionData> bind_lock(
    ClientContext& /*context*/, duckdb::ScalarFunction& /*function*/,
    duckdb::vector<duckdb::unique_ptr<duckdb::Expression>>& /*arguments*/) {
    return duckdb::make_uniq<AcceptedRows>();
}

/// Locks the rows of one table in one input chunk of `kLockFunction`.
class ChunkLocker {
  public:
    using Rows = std::vector<duckdb::idx_t>;

    /// The table's arguments begin at `column`.
    ChunkLocker(ClientContext& context, duckdb::DataChunk& input, duckdb::idx_t column)
        : transaction_(LogTransaction::of(context)), cells_(input.data[column]) {
        const auto text = [&](duckdb::idx_t i) { return input.GetValue(column + i, 0).ToString(); };
        transaction_.session().block->expect_writable("SELECT " + text(2));
        if (text(2).ends_with("SHARE")) kind_.mode = contract::LockMode::kShared;
        if (text(2) == "FOR NO KEY UPDATE") kind_.mode = locking::kNoKeyExclusive;
        if (text(3) == parser::kNoWait) kind_.wait = contract::LockWait::kFail;
        if (text(3) == parser::kSkipLocked) kind_.wait = contract::LockWait::kSkip;
        topic_ = transaction_.find(text(1));
        if (!topic_ || !topic_->is_keyed()) reject('"' + text(1) + "\" has no rows to lock");
        value_or_raise(transaction_.staged().check_write(topic_));
        ranges_ = transaction_.snapshot(topic_);
    }

    bool skips() const { return kind_.wait == contract::LockWait::kSkip; }

    /// For SKIP LOCKED: locks and returns the first `most` rows that nobody else has locked.
    Rows try_rows(const Rows& rows, std::size_t most) const {
        std::vector<std::optional<StoredRow>> stored;
        std::vector<std::string> keys;
        for (const duckdb::idx_t row : rows)
            if (stored.emplace_back(stored_at(row))) keys.push_back(stored.back()->key);
        TransactionLocks& locks = transaction_.locks();
        const auto grants = locks.lock_free_rows(transaction_, topic_, kind_.mode, keys, most);
        auto grant = grants.begin();
        Rows locked;
        for (std::size_t i = 0; i < rows.size(); ++i) {
            const TransactionLocks::Grant own = stored[i] ? *grant++ : TransactionLocks::Grant();
            if (own.latest && *own.latest != stored[i]->offset) locks.reject_stale(*topic_);
            if (own.is_granted && locked.size() < most) locked.push_back(rows[i]);
        }
        return locked;
    }

    /// Requests the locks that `try_rows` has not acquired, and has COMMIT validate the rows.
    void accept(const Rows& rows) const {
        TransactionLocks& locks = transaction_.locks();
        std::vector<std::int64_t> places;
        for (const duckdb::idx_t row : rows) {
            const auto stored = stored_at(row);
            if (!stored) continue;
            places.push_back(stored->place);
            if (!skips()) locks.request_row(topic_, kind_, stored->key, {stored->offset});
        }
        const bool is_shared = kind_.mode == contract::LockMode::kShared;
        transaction_.checks().lock_rows(topic_, places, ranges_, transaction_.staged().step(),
                                        is_shared);
    }

  private:
    struct StoredRow {
        std::int64_t place;
        std::int64_t offset;
        std::string key;
    };

    /// Returns nothing for a row that needs no lock: the missing side of an outer join, a row that
    /// the transaction has inserted, or a misplaced record.
    std::optional<StoredRow> stored_at(duckdb::idx_t row) const {
        const duckdb::Value cell = cells_.GetValue(row);
        if (cell.IsNull()) return std::nullopt;
        const std::string& text = duckdb::StringValue::Get(cell);
        const auto place = parse_prefix<std::int64_t>(text);
        const auto partition = static_cast<std::size_t>(place >> kOffsetBits);
        const std::int64_t offset = place & ((std::int64_t{1} << kOffsetBits) - 1);
        if (partition >= ranges_.size() || offset >= ranges_[partition].end) return std::nullopt;
        RowChange read = deletion_at(transaction_, topic_, text.substr(text.find(' ') + 1),
                                     static_cast<std::int32_t>(partition), offset);
        if (read.misplaced) return std::nullopt;
        return StoredRow{.place = place, .offset = offset, .key = std::move(read.key)};
    }

    LogTransaction& transaction_;
    const duckdb::Vector& cells_;
    LockKind kind_;
    contract::TopicPtr topic_;
    std::vector<contract::OffsetRange> ranges_;
};

void lock_rows(duckdb::DataChunk& input, duckdb::ExpressionState& state, duckdb::Vector& result) {
    // One request tries this many more rows than are needed, because others may hold some.
    constexpr std::size_t kSpareRows = 64;
    if (input.size() == 0) return;
    std::vector<ChunkLocker> tables;
    for (duckdb::idx_t i = 1; i + kLockArgumentsPerTable <= input.ColumnCount();
         i += kLockArgumentsPerTable)
        tables.emplace_back(state.GetContext(), input, i);
    const duckdb::Value limit = input.GetValue(0, 0);
    const auto most =
        limit.IsNull() ? SIZE_MAX : static_cast<std::size_t>(limit.GetValue<std::int64_t>());
    auto& accepted =
        *state.expr.Cast<duckdb::BoundFunctionExpression>().bind_info->Cast<AcceptedRows>().counter;
    const std::lock_guard lock(accepted.mutex);
    bool* const is_locked = duckdb::FlatVector::GetData<bool>(result);
    std::fill_n(is_locked, input.size(), false);
    for (duckdb::idx_t next = 0; next < input.size() && accepted.count < most;) {
        const std::size_t wanted = std::min<std::size_t>(most - accepted.count, input.size());
        ChunkLocker::Rows rows(std::min<std::size_t>(wanted + kSpareRows, input.size() - next));
        std::iota(rows.begin(), rows.end(), next);
        next += rows.size();
        for (const ChunkLocker& table : tables) {
            if (table.skips()) rows = table.try_rows(rows, wanted);
            // The rows after the last one that was locked have not been tried.
            if (rows.size() == wanted) next = std::min(next, rows.back() + 1);
        }
        for (const ChunkLocker& table : tables) table.accept(rows);
        for (const duckdb::idx_t row : rows) is_locked[row] = true;
        accepted.count += rows.size();
    }
}

duckdb::unique_ptr<duckdb::FunctionData> reject_clause(
    ClientContext& /*context*/, duckdb::ScalarFunction& /*function*/,
    duckdb::vector<duckdb::unique_ptr<duckdb::Expression>>& /*arguments*/) {
    reject("rows cannot be locked in this part of a statement",
           "Lock them with a separate SELECT ... FOR UPDATE.");
}

}  // namespace

void read_row_locks(ClientContext& context, duckdb::SQLStatement& statement,
                    std::vector<std::string>& unlocked) {
    context.RunFunctionInTransaction([&] { ClauseReader(context, unlocked).visit(statement); });
}

void place_row_locks(ClientContext& context, duckdb::unique_ptr<duckdb::LogicalOperator>& plan,
                     std::span<duckdb::LogicalOperator* const> above) {
    const bool has_limit = plan->type == LogicalOperatorType::LOGICAL_LIMIT;
    auto& sorted = has_limit ? plan->children[0] : plan;
    if (sorted->type != LogicalOperatorType::LOGICAL_ORDER_BY) return;
    auto call = take_lock_call(sorted->Cast<duckdb::LogicalOrder>());
    if (!call) return;
    if (sorted->Cast<duckdb::LogicalOrder>().orders.empty())
        sorted = std::move(sorted->children[0]);
    const bool is_below_limit = has_limit && skips_locked_rows(context, *call);
    if (is_below_limit) {
        if (runs_per_outer_row(*plan, above))
            reject("SKIP LOCKED with LIMIT is not supported in a correlated subquery");
        call->children[0] = duckdb::make_uniq<duckdb::BoundConstantExpression>(
            duckdb::Value::BIGINT(rows_read_by(plan->Cast<duckdb::LogicalLimit>())));
    }
    auto& input = is_below_limit ? sorted : plan;
    if (is_below_limit || !has_limit) {
        // Without a barrier, DuckDB would push the filter below sorts and joins, and lock rows that
        // are not returned. The barrier also passes sorted rows on in one thread.
        auto barrier = duckdb::make_uniq<duckdb::LogicalLimit>(
            duckdb::BoundLimitNode(), duckdb::BoundLimitNode::ConstantValue(0));
        barrier->children.push_back(std::move(input));
        input = std::move(barrier);
    }
    auto filter = duckdb::make_uniq<duckdb::LogicalFilter>(std::move(call));
    filter->children.push_back(std::move(input));
    input = std::move(filter);
}

void add_lock_functions(duckdb::DatabaseInstance& database) {
    duckdb::ScalarFunction lock(kLockFunction, {LogicalType::BIGINT}, LogicalType::BOOLEAN,
                                lock_rows, bind_lock);
    lock.varargs = LogicalType::VARCHAR;
    lock.SetFallible();
    lock.SetNullHandling(duckdb::FunctionNullHandling::SPECIAL_HANDLING);
    lock.SetStability(duckdb::FunctionStability::VOLATILE);
    duckdb::ScalarFunction clause(parser::kLockClauseFunction, {}, LogicalType::BOOLEAN, lock_rows,
                                  reject_clause);
    clause.varargs = LogicalType::ANY;
    duckdb::Connection connection(database);
    connection.context->RunFunctionInTransaction([&] {
        for (const duckdb::ScalarFunction& function : {lock, clause}) {
            duckdb::CreateScalarFunctionInfo info(function);
            info.internal = true;
            duckdb::Catalog::GetSystemCatalog(*connection.context)
                .CreateFunction(*connection.context, info);
        }
    });
}

}  // namespace dlog::duck

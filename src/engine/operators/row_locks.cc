#include "operators/row_locks.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include <duckdb/parser/expression/list.hpp>
#include <duckdb/parser/parsed_data/create_scalar_function_info.hpp>
#include <duckdb/parser/parsed_expression_iterator.hpp>
#include <duckdb/parser/query_node/list.hpp>
#include <duckdb/parser/statement/delete_statement.hpp>
#include <duckdb/parser/statement/update_statement.hpp>
#include <duckdb/parser/tableref/list.hpp>
#include <duckdb/planner/expression/bound_function_expression.hpp>
#include <duckdb/planner/operator/logical_filter.hpp>

#include "base/ascii.h"
#include "base/quotes.h"
#include "base/sql_lexer.h"
#include "base/sqlstate.h"
#include "duck/errors.h"
#include "duck/sql_trees.h"
#include "operators/ctid.h"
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

/// dlog_lock_clause('FOR UPDATE', 'table named after OF', ...)
constexpr const char* kClauseFunction = "dlog_lock_clause";
/// Locks a row: (offset, 'topic', 'FOR UPDATE'). Returns the offset.
constexpr const char* kLockFunction = "dlog_lock_row";

// ---- Step 1: rewrite the locking clauses in the SQL text

/// Finds and rewrites the locking clauses in SQL text.
class Marker {
  public:
    explicit Marker(const std::string& text) : text_(text), lexer_(text) {}

    std::string mark() {
        for (step(); token_.kind != SqlToken::Kind::kEnd;) read_token();
        std::ranges::sort(edits_, {},
                          [](const Edit& edit) { return std::pair(edit.first, edit.end); });
        std::string marked;
        std::size_t done = 0;
        for (const Edit& edit : edits_) {
            marked.append(text_, done, edit.first - done).append(edit.text);
            done = edit.end;
        }
        return marked.append(text_, done);
    }

  private:
    /// The parser state for one level of parentheses.
    struct Level {
        /// The position at which the select list of the level's last SELECT begins.
        std::optional<std::size_t> columns = {};
        /// The name of a clause that forbids locking, or null if there is none.
        const char* obstacle = nullptr;
    };
    struct Edit {
        std::size_t first = 0;
        std::size_t end = 0;
        std::string text;
    };

    void step() { token_ = lexer_.next(); }
    bool take(std::string_view word) {
        if (!token_.is(word)) return false;
        step();
        return true;
    }
    std::size_t position() const {
        if (token_.kind == SqlToken::Kind::kEnd) return text_.size();
        return static_cast<std::size_t>(token_.text.data() - text_.data());
    }

    void read_token() {
        Level& level = levels_.back();
        if (take("select")) {
            take("all");
            level = {.columns = position(), .obstacle = is_combined_ ? level.obstacle : nullptr};
            if (token_.is("distinct") && !is_combined_) level.obstacle = "DISTINCT clause";
            is_combined_ = false;
            return;
        }
        if (token_.is("for") && level.columns) return read_clause(level);
        if (token_.is("union") || token_.is("intersect") || token_.is("except")) {
            level.obstacle = "UNION/INTERSECT/EXCEPT";
            is_combined_ = true;
        } else if (token_.is_sign('(')) {
            levels_.emplace_back();
            is_combined_ = false;
        } else if (token_.is_sign(')') && levels_.size() > 1) {
            // A locking clause may follow a parenthesized query, as in (SELECT ...) FOR UPDATE.
            const Level inner = level;
            levels_.pop_back();
            if (!levels_.back().columns) levels_.back() = inner;
        }
        step();
    }

    /// Returns null if FOR begins something else, as in substring(a FROM 1 FOR 2).
    const char* read_strength() {
        step();
        if (take("update")) return "FOR UPDATE";
        if (take("share")) return "FOR SHARE";
        if (take("key")) return take("share") ? "FOR KEY SHARE" : nullptr;
        return take("no") && take("key") && take("update") ? "FOR NO KEY UPDATE" : nullptr;
    }

    void read_clause(const Level& level) {
        const std::size_t first = position();
        const char* const strength = read_strength();
        if (strength == nullptr) return;
        if (level.obstacle != nullptr)
            reject(std::string(strength) + " is not allowed with " + level.obstacle);
        std::string call = ' ' + std::string(kClauseFunction) + "('" + strength + '\'';
        for (bool has_more = token_.is("of"); has_more; has_more = token_.is_sign(',')) {
            step();
            call += ", " + in_quotes(token_.value(), '\'');
            step();
            if (token_.is_sign('.'))
                raise(sqlstate::kSyntaxError,
                      std::string(strength) + " must specify unqualified relation names");
        }
        // NOWAIT and SKIP LOCKED are ignored, because row locks never block.
        if (!take("nowait") && take("skip") && !take("locked"))
            raise(sqlstate::kSyntaxError, "syntax error: expected LOCKED after SKIP");
        edits_.push_back({*level.columns, *level.columns, call + "), "});
        edits_.push_back({first, position(), " "});
    }

    const std::string& text_;
    SqlLexer lexer_;
    SqlToken token_;
    std::vector<Level> levels_{1};
    bool is_combined_ = false;  ///< The next SELECT follows UNION, INTERSECT or EXCEPT.
    std::vector<Edit> edits_;
};

// ---- Step 2: turn the locking clauses into sort keys in the parse tree

struct Clause {
    std::string strength;
    std::vector<std::string> tables;  ///< empty means all tables
};

std::optional<Clause> clause_in(const duckdb::ParsedExpression& column) {
    if (column.GetExpressionClass() != ExpressionClass::FUNCTION) return std::nullopt;
    const auto& call = column.Cast<duckdb::FunctionExpression>();
    if (call.function_name != kClauseFunction || call.children.empty()) return std::nullopt;
    std::vector<std::string> texts;
    for (const auto& argument : call.children) {
        if (argument->GetExpressionClass() != ExpressionClass::CONSTANT) return std::nullopt;
        texts.push_back(argument->Cast<duckdb::ConstantExpression>().value.ToString());
    }
    return Clause{.strength = texts[0], .tables = {texts.begin() + 1, texts.end()}};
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
    explicit ClauseReader(ClientContext& context) : context_(context) {}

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
                lock(select, *clause);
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
        lock(inner.Cast<duckdb::SelectNode>(), {.strength = clause.strength, .tables = {}});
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
        if (entry && entry->type == duckdb::CatalogType::VIEW_ENTRY && !entry->internal)
            reject(clause.strength + " cannot be applied to a view",
                   "Select from the view's tables, or list only the other tables after OF.");
        // Only keyed tables need locks: other topics are append-only, and temporary tables are
        // private.
        const auto* const keyed = dynamic_cast<const KeyedTable*>(entry.get());
        if (keyed == nullptr) return;
        const bool has_partitions = keyed->topic()->partition_count > 1;
        if (keyed->topic()->find_field("_offset") != nullptr ||
            (has_partitions && keyed->topic()->find_field("_partition") != nullptr))
            reject(clause.strength +
                   " is not supported for a table that declares a column _offset or _partition");
        auto offset = duckdb::make_uniq<duckdb::ColumnRefExpression>("_offset", name);
        duckdb::vector<ExpressionTree> arguments;
        arguments.push_back(has_partitions ? with_partition(*offset, kOffsetBits)
                                           : ExpressionTree(std::move(offset)));
        for (const std::string& text : {keyed->topic()->name, clause.strength})
            arguments.push_back(duckdb::make_uniq<duckdb::ConstantExpression>(duckdb::Value(text)));
        add_sort_key(select, duckdb::make_uniq<duckdb::FunctionExpression>(kLockFunction,
                                                                           std::move(arguments)));
    }

    ClientContext& context_;
    /// The names of the WITH queries in scope, which are not tables.
    std::vector<std::string> named_queries_;
};

// ---- Step 3: replace those sort keys by locking filters in the plan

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
    return arguments.at(1)->IsFoldable() && arguments.at(2)->IsFoldable() ? &column : nullptr;
}

void lock_rows(duckdb::DataChunk& input, duckdb::ExpressionState& state, duckdb::Vector& result) {
    result.Reference(input.data[0]);
    ClientContext& context = state.GetContext();
    if (input.size() == 0) return;
    SessionState::of(context)->block->expect_writable("SELECT " + input.GetValue(2, 0).ToString());
    auto& transaction = LogTransaction::of(context);
    const contract::TopicPtr topic = transaction.find(input.GetValue(1, 0).ToString());
    if (!topic || !topic->is_keyed()) return;
    value_or_raise(transaction.staged().check_write(topic));
    const std::vector<contract::OffsetRange>& ranges = transaction.snapshot(topic);
    duckdb::UnifiedVectorFormat cells;
    input.data[0].ToUnifiedFormat(input.size(), cells);
    std::vector<std::int64_t> places;
    for (duckdb::idx_t row = 0; row < input.size(); ++row) {
        const duckdb::idx_t cell = cells.sel->get_index(row);
        if (!cells.validity.RowIsValid(cell)) continue;  // An outer join found no matching row.
        // Rows that the transaction has inserted have no record yet.
        const auto place = duckdb::UnifiedVectorFormat::GetData<std::int64_t>(cells)[cell];
        const auto partition = static_cast<std::size_t>(place >> kOffsetBits);
        const std::int64_t offset = place & ((std::int64_t{1} << kOffsetBits) - 1);
        if (partition < ranges.size() && offset < ranges[partition].end) places.push_back(place);
    }
    transaction.checks().lock_rows(topic, places, transaction.staged().step());
}

duckdb::unique_ptr<duckdb::FunctionData> reject_clause(
    ClientContext& /*context*/, duckdb::ScalarFunction& /*function*/,
    duckdb::vector<duckdb::unique_ptr<duckdb::Expression>>& /*arguments*/) {
    reject("rows cannot be locked in this part of a statement",
           "Lock them with a separate SELECT ... FOR UPDATE.");
}

}  // namespace

std::string mark_row_locks(std::string text) {
    const auto is_same = [](char one, char small) { return lower_ascii(one) == small; };
    if (std::ranges::search(text, std::string_view("for"), is_same).empty()) return text;
    return Marker(text).mark();
}

void read_row_locks(ClientContext& context, duckdb::SQLStatement& statement) {
    if (!statement.query.contains(kClauseFunction)) return;
    context.RunFunctionInTransaction([&] { ClauseReader(context).visit(statement); });
}

void place_row_locks(duckdb::unique_ptr<duckdb::LogicalOperator>& plan) {
    auto& sorted = plan->type == LogicalOperatorType::LOGICAL_LIMIT ? plan->children[0] : plan;
    if (sorted->type != LogicalOperatorType::LOGICAL_ORDER_BY) return;
    auto& keys = sorted->Cast<duckdb::LogicalOrder>().orders;
    if (keys.empty() || lock_call_in(*sorted->children[0], keys.back()) == nullptr) return;
    auto filter = duckdb::make_uniq<duckdb::LogicalFilter>();
    for (; !keys.empty(); keys.pop_back()) {
        auto* const column = lock_call_in(*sorted->children[0], keys.back());
        if (column == nullptr) break;
        // The projection now outputs the offset instead of the call.
        auto call = std::move(*column);
        auto& offset = call->Cast<duckdb::BoundFunctionExpression>().children[0];
        *column = std::move(offset);
        offset = std::move(keys.back().expression);
        // The filter accepts all rows, because no record has this offset.
        filter->expressions.push_back(duckdb::make_uniq<duckdb::BoundComparisonExpression>(
            duckdb::ExpressionType::COMPARE_DISTINCT_FROM, std::move(call),
            duckdb::make_uniq<duckdb::BoundConstantExpression>(duckdb::Value::BIGINT(INT64_MIN))));
    }
    if (keys.empty()) sorted = std::move(sorted->children[0]);
    if (plan->type != LogicalOperatorType::LOGICAL_LIMIT) {
        // Without a barrier, DuckDB would push the filter below joins and lock rows that are not
        // returned.
        auto barrier = duckdb::make_uniq<duckdb::LogicalLimit>(
            duckdb::BoundLimitNode(), duckdb::BoundLimitNode::ConstantValue(0));
        barrier->children.push_back(std::move(plan));
        plan = std::move(barrier);
    }
    filter->children.push_back(std::move(plan));
    plan = std::move(filter);
}

void add_lock_functions(duckdb::DatabaseInstance& database) {
    duckdb::ScalarFunction lock(kLockFunction,
                                {LogicalType::BIGINT, LogicalType::VARCHAR, LogicalType::VARCHAR},
                                LogicalType::BIGINT, lock_rows);
    lock.SetNullHandling(duckdb::FunctionNullHandling::SPECIAL_HANDLING);
    lock.SetStability(duckdb::FunctionStability::VOLATILE);
    duckdb::ScalarFunction clause(kClauseFunction, {}, LogicalType::BOOLEAN, lock_rows,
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

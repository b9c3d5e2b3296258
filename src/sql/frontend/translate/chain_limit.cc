#include "translate/chain_limit.h"

#include <algorithm>
#include <utility>
#include <vector>

#include <duckdb/parser/expression/list.hpp>
#include <duckdb/parser/query_node/recursive_cte_node.hpp>
#include <duckdb/parser/query_node/set_operation_node.hpp>
#include <duckdb/parser/tableref/basetableref.hpp>
#include <duckdb/parser/tableref/joinref.hpp>
#include <duckdb/parser/tableref/subqueryref.hpp>

#include "base/ascii.h"
#include "base/sqlstate.h"
#include "duck/errors.h"
#include "translate/expansion_limit.h"

namespace dlog::duck {
namespace {

/// An output may have so many nodes more than a multiple of the whole select list.
constexpr std::size_t kExtraAliasNodesMax = 2000;
constexpr std::size_t kAliasFactorMax = 4;
/// DuckDB rejects a deeper chain of aliases itself (`max_expression_depth`).
constexpr std::size_t kAliasDepthMax = 250;
/// A query may have so many columns more than the statement names. PostgreSQL allows 1,664 in all.
constexpr std::size_t kExtraColumnsMax = 2000;

/// DuckDB replaces a name that is not a column by a copy of the output with that alias. Columns are
/// not known here, so each name of an alias counts as such a reference.
class AliasSizes {
  public:
    explicit AliasSizes(duckdb::SelectNode& select) {
        for (const auto& output : select.select_list)
            if (output->HasAlias()) outputs_.try_emplace(output->GetAlias());
        if (outputs_.size() < 2) return;
        for (const auto& output : select.select_list)
            if (output->HasAlias()) add(*output);
    }

    void check() {
        for (auto& [alias, output] : outputs_) expand(output, 0);
    }

  private:
    struct Output {
        std::size_t size = 0;
        /// The aliases that it uses, with the number of instances.
        std::vector<std::pair<Output*, std::size_t>> uses;
        /// An alias cannot refer to itself, so `x / (x + y) AS x` shows that `x` is a column.
        bool is_column = false;
        bool is_visited = false;
    };

    void add(duckdb::ParsedExpression& expression) {
        Output& output = outputs_.at(expression.GetAlias());
        ExpansionMeter meter;
        meter.at_node = [&](const duckdb::ParsedExpression& part, std::size_t instances) {
            output.size += instances;
            written_ += instances;
            if (part.GetExpressionClass() != duckdb::ExpressionClass::COLUMN_REF) return;
            const auto& names = part.Cast<duckdb::ColumnRefExpression>().column_names;
            const auto used = outputs_.find(names.back());
            if (used == outputs_.end()) return;
            if (&used->second == &output)
                output.is_column = true;
            else if (names.size() == 1 || equal_ignoring_case(names[0], "alias"))
                output.uses.emplace_back(&used->second, instances);
        };
        meter.add(expression);
    }

    /// WHERE may use the aliases in any order, so later outputs count too.
    void expand(Output& output, std::size_t depth) {
        if (depth > kAliasDepthMax || std::exchange(output.is_visited, true)) return;
        std::size_t size = output.size;
        for (const auto& [used, instances] : output.uses) {
            if (used->is_column) continue;
            expand(*used, depth + 1);
            size += instances * (used->size - 1);
            if (size > kExtraAliasNodesMax + kAliasFactorMax * written_)
                raise(sqlstate::kStatementTooComplex, "the statement is too complex",
                      "Each use of an output alias is expanded separately. Compute intermediate "
                      "results in a WITH query. If a column has the name of an alias, qualify it "
                      "with its table.");
        }
        output.size = size;
    }

    duckdb::case_insensitive_map_t<Output> outputs_;
    std::size_t written_ = 0;
};

}  // namespace

void reject_chain() {
    raise(sqlstate::kStatementTooComplex, "the statement is too complex",
          "Each use of a view, function, macro or * is expanded separately. Compute "
          "intermediate results in a WITH query, a table or a materialized view.");
}

void ChainMeter::add_select(duckdb::SelectNode& select) {
    AliasSizes(select).check();
    written_outputs_ += select.select_list.size();
    std::size_t count = 0;
    for (const auto& output : select.select_list) {
        const auto* const star = output->GetExpressionClass() == duckdb::ExpressionClass::STAR
                                     ? &output->Cast<duckdb::StarExpression>()
                                     : nullptr;
        if (star == nullptr || star->expr || !select.from_table) {
            ++count;
            continue;
        }
        const std::size_t all = column_count(*select.from_table, star->relation_name);
        count += all - std::min(all, star->exclude_list.size());
    }
    if (count > kExtraColumnsMax + written_outputs_) reject_chain();
    select_column_counts_[&select] = count;
}

void ChainMeter::add_cte(const std::string& name, const duckdb::QueryNode& query) {
    cte_column_counts_[name] = column_count(query);
}

std::size_t ChainMeter::column_count(const duckdb::QueryNode& query) const {
    if (query.type == duckdb::QueryNodeType::SET_OPERATION_NODE)
        return column_count(*query.Cast<duckdb::SetOperationNode>().children.at(0));
    if (query.type == duckdb::QueryNodeType::RECURSIVE_CTE_NODE)
        return column_count(*query.Cast<duckdb::RecursiveCTENode>().left);
    const auto known = select_column_counts_.find(&query);
    return known == select_column_counts_.end() ? 1 : known->second;
}

std::size_t ChainMeter::column_count(const duckdb::TableRef& table,
                                     const std::string& relation) const {
    using enum duckdb::TableReferenceType;
    if (table.type == JOIN) {
        const auto& join = table.Cast<duckdb::JoinRef>();
        const std::size_t left = column_count(*join.left, relation);
        const std::size_t right = column_count(*join.right, relation);
        if (join.type == duckdb::JoinType::SEMI || join.type == duckdb::JoinType::ANTI) return left;
        const std::size_t shared =
            join.ref_type == duckdb::JoinRefType::NATURAL ? SIZE_MAX : join.using_columns.size();
        return left + right - std::min({left, right, shared});
    }
    const std::string& name =
        table.type == BASE_TABLE ? table.Cast<duckdb::BaseTableRef>().table_name : table.alias;
    if (!relation.empty() &&
        !equal_ignoring_case(relation, table.alias.empty() ? name : table.alias))
        return 0;
    if (table.type == SUBQUERY)
        return column_count(*table.Cast<duckdb::SubqueryRef>().subquery->node);
    const auto cte = cte_column_counts_.find(name);
    return table.type == BASE_TABLE && cte != cte_column_counts_.end() ? cte->second : 1;
}

}  // namespace dlog::duck

#include "translate/recursion_rules.h"

#include <string>
#include <vector>

#include <duckdb/parser/query_node/list.hpp>
#include <duckdb/parser/tableref/list.hpp>

#include "base/ascii.h"
#include "duck/errors.h"
#include "duck/sql_trees.h"
#include "duck/statement_walk.h"

namespace dlog::duck {
namespace {

/// Finds the path from a query to one reference in a FROM clause.
class ReferencePath {
  public:
    explicit ReferencePath(const duckdb::TableRef& reference) : reference_(reference) {}

    bool leads_from(const duckdb::QueryNode& query) {
        for (const auto& [name, with] : query.cte_map.map)
            if (leads_from(*with->query->node)) return true;
        if (query.type == duckdb::QueryNodeType::SELECT_NODE)
            return leads_from(*query.Cast<duckdb::SelectNode>().from_table);
        if (query.type == duckdb::QueryNodeType::RECURSIVE_CTE_NODE)
            return leads_from(*query.Cast<duckdb::RecursiveCTENode>().left) ||
                   leads_from(*query.Cast<duckdb::RecursiveCTENode>().right);
        if (query.type != duckdb::QueryNodeType::SET_OPERATION_NODE) return false;
        const auto& operation = query.Cast<duckdb::SetOperationNode>();
        for (std::size_t i = 0; i < operation.children.size(); ++i) {
            if (!leads_from(*operation.children[i])) continue;
            using enum duckdb::SetOperationType;
            if (operation.setop_type == INTERSECT && operation.setop_all)
                forbidden = "within INTERSECT";
            if (operation.setop_type == EXCEPT && (operation.setop_all || i > 0))
                forbidden = "within EXCEPT";
            return true;
        }
        return false;
    }

    /// The part of the path that must not contain the reference, or null.
    const char* forbidden = nullptr;

  private:
    bool leads_from(const duckdb::TableRef& table) {
        if (table.type == duckdb::TableReferenceType::SUBQUERY)
            return leads_from(*table.Cast<duckdb::SubqueryRef>().subquery->node);
        if (table.type != duckdb::TableReferenceType::JOIN) return &table == &reference_;
        const auto& join = table.Cast<duckdb::JoinRef>();
        const bool is_left = leads_from(*join.left);
        if (!is_left && !leads_from(*join.right)) return false;
        using enum duckdb::JoinType;
        if (join.type == OUTER || join.type == (is_left ? RIGHT : LEFT))
            forbidden = "within an outer join";
        return true;
    }

    const duckdb::TableRef& reference_;
};

}  // namespace

void check_recursion(duckdb::SelectStatement& definition) {
    if (definition.node->type != duckdb::QueryNodeType::RECURSIVE_CTE_NODE) return;
    const auto& query = definition.node->Cast<duckdb::RecursiveCTENode>();
    // DuckDB's USING KEY has semantics of its own.
    if (!query.key_targets.empty()) return;
    std::vector<const duckdb::TableRef*> references;
    StatementWalk walk;
    walk.at_table = [&](const TableTree& from) {
        if (from->type != duckdb::TableReferenceType::BASE_TABLE) return;
        const auto& table = from->Cast<duckdb::BaseTableRef>();
        if (table.schema_name.empty() && equal_ignoring_case(table.table_name, query.ctename) &&
            !walk.is_cte_reference(table))
            references.push_back(&table);
    };
    walk.visit(definition);
    if (references.empty()) return;
    ReferencePath path(*references[0]);
    const char* const place = references.size() > 1          ? "more than once"
                              : path.leads_from(*query.left) ? "within its non-recursive term"
                              : path.leads_from(query)       ? path.forbidden
                                                             : "within a subquery";
    if (place == nullptr) return;
    raise({.sqlstate = "42P19",  // invalid_recursion
           .message =
               "recursive reference to query \"" + query.ctename + "\" must not appear " + place},
          references.back()->query_location);
}

}  // namespace dlog::duck

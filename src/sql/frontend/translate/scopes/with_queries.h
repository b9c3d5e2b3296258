/// The WITH queries in scope.
///
/// DuckDB decorrelates a WITH query that refers to an outer query only for the readers of its own
/// level. A reader in a further subquery therefore gets a copy of the definition. No copy is made
/// if a name in it would mean something else there, and `correct_subqueries` then rejects the plan.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include <duckdb/parser/tableref/basetableref.hpp>

#include "duck/duckdb.h"
#include "translate/scopes/scope.h"

namespace dlog::duck {

/// The columns of a query.
struct QueryOutputs {
    std::vector<std::string> names = {};
    /// More columns may follow.
    bool is_open = false;
};

struct KnownWithQuery {
    std::string name;
    QueryOutputs outputs = {};
    /// Null for the recursive reference in its own definition.
    duckdb::CommonTableExpressionInfo* definition = nullptr;
    /// The scope around the query that has the WITH clause.
    const NameScope* outer = nullptr;
    /// The number of WITH queries in scope at its definition.
    std::size_t position = 0;
    /// The number of copies of other definitions that this one contains.
    std::size_t copy_count = 0;
    /// The tables of outer queries whose columns it uses.
    duckdb::case_insensitive_set_t outer_tables = {};
    /// The tables and earlier WITH queries that it reads.
    duckdb::case_insensitive_set_t relations = {};
};

class WithScope {
  public:
    /// The innermost comes last.
    [[nodiscard]] const std::vector<KnownWithQuery>& visible() const { return visible_; }
    void add(KnownWithQuery query);
    void keep_first(std::size_t count) { visible_.resize(count); }

    /// The notes between these calls describe the definition of `query`.
    void begin_definition(KnownWithQuery query);
    [[nodiscard]] KnownWithQuery end_definition();

    /// Returns true if the item is outside a definition, which must then qualify its columns.
    bool note_use(const FromItem& item);
    /// `found` is the WITH query that has this name, or null.
    void note_relation(const std::string& name, const KnownWithQuery* found);

    /// Makes `table`, which names `query`, read a copy if it needs one. `reader` is the query whose
    /// FROM has the table, and `outer` the scope around it. Returns the number of definitions that
    /// have been copied so far, or 0 if it has made no copy.
    std::size_t copy_for(const KnownWithQuery& query, duckdb::BaseTableRef& table,
                         duckdb::QueryNode& reader, const NameScope* outer);

  private:
    [[nodiscard]] bool keeps_meaning(const KnownWithQuery& query, const NameScope* outer) const;

    std::vector<KnownWithQuery> visible_;
    std::vector<KnownWithQuery> defining_;
    std::size_t copy_count_ = 0;
};

}  // namespace dlog::duck

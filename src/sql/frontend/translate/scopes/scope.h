/// Looks up a column name as PostgreSQL does, and tells whether DuckDB would find something else.
#pragma once

#include <cstdint>
#include <span>

#include <duckdb/parser/query_node/select_node.hpp>

#include "duck/duckdb.h"
#include "translate/scopes/from_list.h"
#include "translate/scopes/source_text.h"

namespace dlog::duck {

/// One level of names, and the chain of the levels around it.
struct NameScope {
    const NameScope* outer = nullptr;
    const FromList& tables;
    /// Only DuckDB sees these tables: it treats the right side of every join as LATERAL.
    bool is_hidden = false;
    /// The query whose output aliases only DuckDB sees, and these aliases. Both may be null.
    duckdb::SelectNode* select = nullptr;
    const duckdb::case_insensitive_set_t* aliases = nullptr;
    /// The names are those of a WHERE or ON, which cannot have an aggregate of this level.
    bool is_filter = false;
};

struct ColumnMatch {
    /// Null if DuckDB must decide. The name may then belong to an open table, or to none.
    const FromColumn* column = nullptr;
    /// The number of parts that name the column. Those after it are fields of its value.
    std::size_t part_count = 1;
    /// DuckDB would find something else, unless the name is replaced by `qualified_reference`.
    bool is_captured = false;
    /// A column that is added later could capture the name, or make it ambiguous.
    bool is_fragile = false;
    /// Set if the name stands for a whole row of this table.
    const FromItem* row = nullptr;
    /// Set if an alias of this query may hide a column of an open table.
    duckdb::SelectNode* uncertain = nullptr;
};

/// `parts` is `column` or `table.column`, and then any fields. Throws PostgreSQL's error if only
/// DuckDB would find the name; `at` is its position.
[[nodiscard]] ColumnMatch match_column(const NameScope& scope, std::span<const Identifier> parts,
                                       duckdb::optional_idx at);

/// Throws 42703 for a quoted name that differs only in case from that of a column.
[[noreturn]] void reject_spelling(const std::string& written, const std::string& column,
                                  duckdb::optional_idx at = {});

}  // namespace dlog::duck

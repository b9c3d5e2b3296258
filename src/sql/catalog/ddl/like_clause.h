/// The definition of a new table, and the LIKE clause that copies parts of another table into it.
#pragma once

#include <vector>

#include "ddl/columns.h"

namespace dlog::ddl {

struct TableDefinition {
    std::vector<ColumnDefinition> columns;
    /// Both table constraints and column constraints.
    std::vector<schema::Constraint> constraints;
    /// Only LIKE defines indexes and comments. The indexes have no names yet.
    std::vector<schema::Index> indexes;
    std::vector<schema::Comment> comments;
    Settings settings;
};

/// Adds the source's columns and the included parts. As in PostgreSQL, foreign keys and settings
/// are never copied.
[[nodiscard]] Done add_like(Database& database, const parser::Like& like,
                            TableDefinition& definition);

}  // namespace dlog::ddl

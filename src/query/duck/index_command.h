/// CREATE INDEX and DROP INDEX, as PostgreSQL and Neo4j write them. DuckDB's parser wants a name
/// for each index, and forgets DESC.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/error.h"
#include "schema/indexes.h"

namespace dlog::duck {

struct IndexCommand {
    bool is_drop = false;
    /// IF NOT EXISTS, or IF EXISTS.
    bool is_optional = false;
    /// Empty for SQL's DROP INDEX, which names no table.
    std::string table = {};
    /// Cypher's DROP INDEX looks for the name in one graph; SQL's looks in all tables.
    bool is_cypher = false;
    /// For CREATE. Its name is empty if the statement gives none.
    schema::Index index = {};
    /// For DROP.
    std::vector<std::string> names = {};
    /// Why a topic cannot have this index. A temporary table may: it is DuckDB's own.
    std::optional<engine::Error> refusal = {};
};

/// Returns nothing for any other statement, and if it names a schema or a database without topics.
/// ALTER INDEX, REINDEX and ALTER TABLE ... ADD CONSTRAINT become commands with a refusal.
[[nodiscard]] std::optional<IndexCommand> read_sql_index_command(std::string_view text);
/// Returns nothing for any other query, and for the forms of Neo4j that are not possible here.
[[nodiscard]] std::optional<IndexCommand> read_cypher_index_command(std::string graph,
                                                                    std::string_view text);

}  // namespace dlog::duck

/// The CREATE and DROP of indexes and uniqueness constraints, in Neo4j's syntax.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "contract/error.h"
#include "schema/indexes.h"

namespace dlog::duck {

struct IndexCommand {
    bool is_drop = false;
    /// True for CONSTRAINT. `index` then has the label and properties that must be unique.
    bool is_constraint = false;
    /// True if the command has IF NOT EXISTS or IF EXISTS.
    bool is_optional = false;
    std::string table = {};  ///< the graph
    /// The index name is empty if the statement omits it. DROP sets only the name.
    schema::Index index = {};
    std::optional<contract::Error> rejection = {};
};

/// Returns nullopt for any other query, and for Neo4j syntax that is not supported.
[[nodiscard]] std::optional<IndexCommand> read_cypher_index_command(std::string graph,
                                                                    std::string_view text);

}  // namespace dlog::duck

/// CREATE INDEX and DROP INDEX, as Neo4j writes them.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "contract/error.h"
#include "schema/indexes.h"

namespace dlog::duck {

struct IndexCommand {
    bool is_drop = false;
    /// IF NOT EXISTS, or IF EXISTS.
    bool is_optional = false;
    std::string table = {};  ///< the graph
    /// Its name is empty if the statement gives none. DROP gives nothing else.
    schema::Index index = {};
    std::optional<contract::Error> refusal = {};
};

/// Returns nothing for any other query, and for the forms of Neo4j that are not possible here.
[[nodiscard]] std::optional<IndexCommand> read_cypher_index_command(std::string graph,
                                                                    std::string_view text);

}  // namespace dlog::duck

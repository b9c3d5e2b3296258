/// CREATE PROPERTY GRAPH (SQL:2023, part 16), which lets Cypher read tables as a graph.
///
///     CREATE PROPERTY GRAPH shop
///         VERTEX TABLES (users LABEL User, products LABEL Product)
///         EDGE TABLES (orders SOURCE KEY (user_id) REFERENCES users
///                      DESTINATION KEY (product_id) REFERENCES products LABEL BOUGHT)
#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "graphs/cypher/error.h"
#include "graphs/cypher/translator/translator.h"

namespace dlog::cypher {

struct VertexTable {
    std::string table = {};
    std::vector<std::string> key = {};  ///< empty for the table's PRIMARY KEY
    std::string label = {};             ///< defaults to the table name
};

struct EdgeTable {
    VertexTable own = {};
    std::vector<std::string> source_key = {};
    std::string source = {};
    std::vector<std::string> destination_key = {};
    std::string destination = {};
};

struct PropertyGraph {
    std::string name = {};
    std::vector<VertexTable> vertices = {};
    std::vector<EdgeTable> edges = {};
};

[[nodiscard]] Result<PropertyGraph> parse_property_graph(std::string_view text);

/// A table of the graph: its FROM item, with the alias `t`, and the key columns of its rows.
struct TableSource {
    std::string sql;
    std::vector<std::string> key;
    /// SQL that encodes the columns of row `t` as JSON for `decode_properties`.
    std::string properties = "to_json(t)::VARCHAR";
};
using FindTable = std::function<TableSource(const std::string& name)>;

/// Returns SQL that presents the tables' rows as graph elements. An element's id is a hash of its
/// table name and key.
[[nodiscard]] GraphSql graph_of(const PropertyGraph& graph, const FindTable& find);

}  // namespace dlog::cypher

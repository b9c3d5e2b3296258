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

#include "cypher/error.h"
#include "cypher/translator/translator.h"

namespace dlog::cypher {

struct VertexTable {
    std::string table = {};
    std::vector<std::string> key = {};  ///< empty for the table's PRIMARY KEY
    std::string label = {};             ///< the table's name, if no other is given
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

/// A table of the graph, as SQL names it and as it identifies its rows.
struct TableSource {
    std::string sql;
    std::vector<std::string> key;
    /// The columns of its row `t`, as `decode_properties` reads them.
    std::string properties = "to_json(t)::VARCHAR";
};
using FindTable = std::function<TableSource(const std::string& name)>;

/// The rows of the tables as elements. An element's id is a hash of its table and its key.
[[nodiscard]] GraphSql graph_of(const PropertyGraph& graph, const FindTable& find);

}  // namespace dlog::cypher

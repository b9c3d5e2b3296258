/// Collects the nodes and relationships found anywhere in the rows of a query result.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "graphs/cypher/value.h"

namespace dlog::cli {

class Picture {
  public:
    /// Adds the graph elements in a JSON value returned by cypher(). Other values are ignored.
    void add(std::string_view json);

    [[nodiscard]] bool is_empty() const { return nodes_.empty() && edges_.empty(); }
    [[nodiscard]] std::size_t node_count() const { return nodes_.size(); }
    [[nodiscard]] std::size_t edge_count() const { return edges_.size(); }
    /// Renders the graph in the Graphviz DOT language.
    [[nodiscard]] std::string dot() const;
    /// Renders the graph for a terminal of `width` columns, using `draw_graph`.
    [[nodiscard]] std::string text(std::size_t width) const;

  private:
    void add(const cypher::Value& value);

    std::map<std::int64_t, cypher::Map> nodes_;
    std::map<std::int64_t, cypher::Map> edges_;
};

}  // namespace dlog::cli

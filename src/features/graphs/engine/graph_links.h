/// An in-memory index of all relationships of a graph by start and end node. A shortest-path
/// statement builds it if the graph has no indexes, or if it would read much of the graph through
/// them.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "duck/duckdb.h"
#include "graphs/cypher/graph.h"
#include "rowstore/row_index.h"

namespace dlog::duck {

class GraphLinks {
  public:
    /// The columns of `rows` are id, type, from and to. None may be NULL.
    explicit GraphLinks(duckdb::QueryResult& rows);

    /// See `cypher::Source::read_links`.
    [[nodiscard]] std::vector<cypher::Link> follow(std::span<const std::int64_t> nodes,
                                                   const cypher::Hop& hop) const;

  private:
    using End = std::int64_t cypher::Link::*;
    [[nodiscard]] RowIndex index_of(End end) const;

    std::vector<cypher::Link> links_;
    std::vector<std::uint32_t> types_;  ///< per link, an index into `type_names_`
    std::vector<std::string> type_names_;
    std::optional<RowIndex> by_from_;
    std::optional<RowIndex> by_to_;
};

}  // namespace dlog::duck

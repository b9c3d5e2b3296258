/// Shortest path search between two nodes. It works on element ids only, so that only the elements
/// on the resulting paths must be loaded.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <limits>
#include <span>
#include <string>
#include <vector>

#include "graphs/cypher/tree.h"

namespace dlog::cypher {

/// A request for the shortest paths from one node to another.
struct PathQuery {
    std::int64_t from = 0;
    std::int64_t to = 0;
    /// The direction of the relationships along the path from `from` to `to`.
    Direction direction = Direction::kRight;
    /// An empty list stands for any type.
    std::vector<std::string> types = {};
    /// Maximum path length, in relationships.
    std::int64_t most = std::numeric_limits<std::int64_t>::max();
    /// Whether to find all shortest paths instead of one.
    bool finds_all = false;
    /// Ids of relationships that the paths must not use.
    std::vector<std::int64_t> without = {};
    /// Maximum number of relationships to examine before the search is aborted.
    std::size_t steps_max = std::numeric_limits<std::size_t>::max();
};

struct ShortestPaths {
    /// The length of each path, in relationships. It is 0 if there is no path, or if both ends are
    /// the same node.
    std::int64_t length = 0;
    /// The ids of the relationships on all paths, without duplicates and in no particular order.
    std::vector<std::int64_t> relationships = {};
    /// The number of relationships examined. If it exceeds `steps_max`, the search was aborted and
    /// may have missed paths.
    std::size_t steps = 0;
};

/// The ids of a relationship and of its end nodes.
struct Link {
    std::int64_t id = 0;
    std::int64_t from = 0;
    std::int64_t to = 0;
};

/// Returns the relationships of the query's types that lead from these nodes in this direction. A
/// relationship between two of the nodes may be returned twice.
using ReadLinks =
    std::function<std::vector<Link>(std::span<const std::int64_t> nodes, Direction direction)>;

/// Runs a bidirectional breadth-first search, which reads few relationships.
[[nodiscard]] ShortestPaths search_paths(const PathQuery& query, const ReadLinks& read);

}  // namespace dlog::cypher

/// The search for the shortest ways between two nodes. It knows elements by their ids alone, so
/// that only those on the ways have to be loaded.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <limits>
#include <span>
#include <string>
#include <vector>

#include "cypher/tree.h"

namespace dlog::cypher {

/// Asks for the shortest ways from one node to another.
struct WayQuery {
    std::int64_t from = 0;
    std::int64_t to = 0;
    /// The direction in which the relationships lead on the way from `from` to `to`.
    Direction direction = Direction::kRight;
    /// An empty list stands for any type.
    std::vector<std::string> types = {};
    /// How many relationships a way may have.
    std::int64_t most = std::numeric_limits<std::int64_t>::max();
    /// Whether to find all shortest ways, and not only one.
    bool finds_all = false;
    /// Relationships that no way may use.
    std::vector<std::int64_t> without = {};
    /// How many relationships the search may look at before it gives up.
    std::size_t steps_most = std::numeric_limits<std::size_t>::max();
};

struct Ways {
    /// How many relationships each way has. It is 0 if there is no way, and none leads from a node
    /// to itself.
    std::int64_t length = 0;
    /// The relationships of all ways, each once, in any order.
    std::vector<std::int64_t> relationships = {};
    /// How many relationships the search has looked at. If they are more than `steps_most`, it has
    /// given up, and there may be ways that it has not found.
    std::size_t steps = 0;
};

/// A relationship and its ends.
struct Link {
    std::int64_t id = 0;
    std::int64_t from = 0;
    std::int64_t to = 0;
};

/// Returns the relationships of the query's types that lead from these nodes in this direction. One
/// between two of the nodes may be there twice.
using ReadLinks =
    std::function<std::vector<Link>(std::span<const std::int64_t> nodes, Direction direction)>;

/// Searches from both ends at once, breadth first, so that it reads few relationships.
[[nodiscard]] Ways shortest_ways(const WayQuery& query, const ReadLinks& read);

}  // namespace dlog::cypher

/// Draws a graph as text, for a terminal. Pure.
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

namespace dlog::cli {

struct DrawnNode {
    std::string text;  ///< "Ada:User"
    std::int64_t id = 0;
    auto operator<=>(const DrawnNode&) const = default;
};

struct DrawnEdge {
    std::int64_t from = 0;
    std::int64_t to = 0;
    std::string type;
};

/// Draws each edge once, as an arrow from left to right:
///
///     (Ada:User) -+- FOLLOWS -> (Bob:User) --- FOLLOWS -> (Ada:User) ...
///                 `- LIKES ---> (Tea:Drink)
///
/// A node appears once for each incoming arrow. Its outgoing arrows are drawn at one occurrence and
/// abbreviated as " ..." at the others. Nodes with the same text are numbered. An endpoint that is
/// not in `nodes` is labeled with its id.
///
/// A line exceeds `width` only if a single node with its outgoing arrows does. Ties are broken by
/// the order of `nodes`.
[[nodiscard]] std::string draw_graph(std::vector<DrawnNode> nodes,
                                     const std::vector<DrawnEdge>& edges, std::size_t width);

}  // namespace dlog::cli

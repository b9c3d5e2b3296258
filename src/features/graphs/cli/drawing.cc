#include "graphs/cli/drawing.h"

#include <algorithm>
#include <compare>
#include <map>
#include <numeric>
#include <set>
#include <string_view>
#include <utility>

#include "base/joined.h"
#include "base/text.h"
#include "wire/rows/printer.h"

namespace dlog::cli {

namespace {

using rows::width_of;

constexpr std::size_t kNowhere = SIZE_MAX;

/// All edges from one node to another.
struct Arrow {
    std::string types;
    std::size_t to = 0;
    auto operator<=>(const Arrow&) const = default;
};

struct Node {
    std::string text;
    std::vector<Arrow> arrows = {};
    std::size_t types_width = 0;   ///< width of the widest arrow label
    std::size_t arrows_width = 0;  ///< width of the arrows including their target nodes
    /// Whether the node has an incoming edge from another node.
    bool is_reached = false;
    /// Whether the position of the node's outgoing arrows is decided: at the end of the arrow from
    /// `parent`, or at the start of a line if `parent` is kNowhere.
    bool is_placed = false;
    std::size_t parent = kNowhere;
};

/// "FOLLOWS, PAID x3"
std::string types_text(const std::map<std::string, std::size_t>& counts) {
    return joined(counts, ", ", [](const auto& type) {
        const auto& [name, count] = type;
        return printable(name) + (count > 1 ? " x" + std::to_string(count) : "");
    });
}

class Drawing {
  public:
    Drawing(std::vector<DrawnNode> nodes, const std::vector<DrawnEdge>& edges, std::size_t width)
        : width_(width) {
        add_missing_ends(nodes, edges);
        std::map<std::string, std::size_t> same;
        for (const DrawnNode& node : nodes) ++same[node.text];
        std::map<std::string, std::size_t> numbers;
        std::map<std::int64_t, std::size_t> places;
        for (const DrawnNode& node : nodes) {
            std::string text = '(' + printable(node.text);
            if (same[node.text] > 1) text += " #" + std::to_string(++numbers[node.text]);
            places.emplace(node.id, nodes_.size());
            nodes_.push_back({.text = text + ')'});
        }
        add_arrows(edges, places);
    }

    std::string draw() {
        bool was_single = false;
        for (auto& part : parts()) {
            const bool is_single = part.size() == 1;
            if (!text_.empty() && !(was_single && is_single)) text_ += '\n';
            was_single = is_single;
            // Lines start at nodes without incoming edges. A cycle has none, so it starts at the
            // node with the most outgoing arrows.
            std::ranges::sort(part, {}, [&](std::size_t index) {
                const Node& node = nodes_[index];
                return std::pair(node.is_reached ? 1 + nodes_.size() - node.arrows.size() : 0,
                                 index);
            });
            for (const std::size_t index : part)
                if (!nodes_[index].is_placed) draw_all_from(index);
        }
        return std::move(text_);
    }

  private:
    static void add_missing_ends(std::vector<DrawnNode>& nodes,
                                 const std::vector<DrawnEdge>& edges) {
        std::set<std::int64_t> known;
        for (const DrawnNode& node : nodes) known.insert(node.id);
        for (const DrawnEdge& edge : edges)
            for (const std::int64_t id : {edge.from, edge.to})
                if (known.insert(id).second) nodes.push_back({std::to_string(id), id});
    }

    void add_arrows(const std::vector<DrawnEdge>& edges,
                    const std::map<std::int64_t, std::size_t>& places) {
        std::map<std::pair<std::size_t, std::size_t>, std::map<std::string, std::size_t>> types;
        for (const DrawnEdge& edge : edges)
            ++types[{places.at(edge.from), places.at(edge.to)}][edge.type];
        for (const auto& [ends, counts] : types) {
            const auto [from, to] = ends;
            nodes_[from].arrows.push_back({types_text(counts), to});
            if (from != to) nodes_[to].is_reached = true;
        }
        for (Node& node : nodes_) {
            std::ranges::sort(node.arrows);
            std::size_t end_width = 0;
            for (const Arrow& arrow : node.arrows) {
                node.types_width = std::max(node.types_width, width_of(arrow.types));
                end_width = std::max(end_width, width_of(text_of_end(nodes_[arrow.to])));
            }
            node.arrows_width = std::string_view(" ---  -> ").size() + node.types_width + end_width;
        }
    }

    /// Returns the nodes of each connected component. Isolated nodes come last.
    [[nodiscard]] std::vector<std::vector<std::size_t>> parts() const {
        // Union-find: each node points towards its component's representative, which is the lowest
        // index.
        std::vector<std::size_t> nearer(nodes_.size());
        std::iota(nearer.begin(), nearer.end(), std::size_t{0});
        const auto first_of = [&](std::size_t index) {
            while (nearer[index] != index) {
                nearer[index] = nearer[nearer[index]];
                index = nearer[index];
            }
            return index;
        };
        for (std::size_t from = 0; from < nodes_.size(); ++from) {
            for (const Arrow& arrow : nodes_[from].arrows) {
                const auto [low, high] = std::minmax({first_of(from), first_of(arrow.to)});
                nearer[high] = low;
            }
        }
        std::map<std::size_t, std::vector<std::size_t>> by_first;
        for (std::size_t index = 0; index < nodes_.size(); ++index)
            by_first[first_of(index)].push_back(index);
        std::vector<std::vector<std::size_t>> all;
        for (auto& [first, part] : by_first) all.push_back(std::move(part));
        std::ranges::sort(
            all, {}, [](const auto& part) { return std::pair(part.size() == 1, part.front()); });
        return all;
    }

    /// Draws all unplaced nodes that are reachable from `root`.
    void draw_all_from(std::size_t root) {
        // Traverse breadth first, so that nodes are placed as far left as possible.
        nodes_[root].is_placed = true;
        std::vector<std::size_t> reached = {root};
        for (std::size_t i = 0; i < reached.size(); ++i) {
            for (const Arrow& arrow : nodes_[reached[i]].arrows) {
                Node& next = nodes_[arrow.to];
                if (std::exchange(next.is_placed, true)) continue;
                next.parent = reached[i];
                reached.push_back(arrow.to);
            }
        }
        line_starts_ = {root};
        for (std::size_t i = 0; i < line_starts_.size(); ++i) {
            const Node& node = nodes_[line_starts_[i]];
            text_ += node.text;
            if (node.arrows.empty()) text_ += '\n';
            draw_arrows(line_starts_[i], std::string(width_of(node.text), ' '));
        }
    }

    /// Recursively draws the node's outgoing arrows, continuing the last line. `margin` is the
    /// prefix for subsequent lines.
    void draw_arrows(std::size_t index, const std::string& margin) {
        const Node& node = nodes_[index];
        for (const Arrow& arrow : node.arrows) {
            const bool is_first = &arrow == &node.arrows.front();
            const bool is_last = &arrow == &node.arrows.back();
            if (is_first) {
                text_ += is_last ? " --- " : " -+- ";
            } else {
                text_ += margin + (is_last ? "  `- " : "  |- ");
            }
            text_ += arrow.types + ' ';
            text_.append(1 + node.types_width - width_of(arrow.types), '-') += "> ";

            const Node& next = nodes_[arrow.to];
            const bool goes_on = next.parent == index && !next.arrows.empty();
            std::string next_margin = margin + (is_last ? "   " : "  |");
            next_margin.append(node.types_width + 6 + width_of(next.text), ' ');
            if (goes_on && next_margin.size() + next.arrows_width <= width_) {
                text_ += next.text;
                draw_arrows(arrow.to, next_margin);
            } else {
                text_ += text_of_end(next) + '\n';
                if (goes_on) line_starts_.push_back(arrow.to);
            }
        }
    }

    /// Returns the node's text for an occurrence whose outgoing arrows are not drawn.
    static std::string text_of_end(const Node& node) {
        return node.arrows.empty() ? node.text : node.text + " ...";
    }

    const std::size_t width_;
    std::vector<Node> nodes_;
    /// Nodes that start a new line because their arrows did not fit where they were reached.
    std::vector<std::size_t> line_starts_;
    std::string text_;
};

}  // namespace

std::string draw_graph(std::vector<DrawnNode> nodes, const std::vector<DrawnEdge>& edges,
                       std::size_t width) {
    return Drawing(std::move(nodes), edges, width).draw();
}

}  // namespace dlog::cli

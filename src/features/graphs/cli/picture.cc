#include "graphs/cli/picture.h"

#include <algorithm>
#include <array>
#include <cstdint>
#include <initializer_list>
#include <utility>
#include <vector>

#include "cli/text.h"
#include "graphs/cli/drawing.h"
#include "graphs/cypher/json.h"
#include "graphs/cypher/operators.h"

namespace dlog::cli {

namespace {

using cypher::Map;
using cypher::Value;

constexpr std::size_t kPropertiesShown = 3;

bool has_keys(const Map& map, std::initializer_list<std::string_view> keys) {
    return map.size() == keys.size() &&
           std::ranges::all_of(keys, [&](std::string_view key) { return map.contains(key); });
}

std::string plain(const Value& value) {
    return cypher::text_of(value).value_or(cypher::show(value));
}

/// Escapes text for use inside a Graphviz string literal.
std::string graphviz_escaped(std::string_view text) {
    std::string safe;
    for (const char c : text) {
        if (c == '"' || c == '\\') safe += '\\';
        if (c == '\n')
            safe += "\\n";
        else
            safe += c;
    }
    return safe;
}

/// ":User:Admin"
std::string labels_of(const Map& node) {
    std::string text;
    if (const Value& labels = node.at("labels"); labels.kind() == cypher::Kind::kList)
        for (const Value& label : labels.list()) text += ':' + plain(label);
    return text;
}

/// Returns a node's labels and first few properties, one per line.
std::string node_caption(const Map& node) {
    std::string text = labels_of(node);
    const Value& properties = node.at("props");
    if (properties.kind() != cypher::Kind::kMap) return text;
    std::size_t count = 0;
    for (const auto& [name, value] : properties.map()) {
        if (count++ == kPropertiesShown) break;
        text += (text.empty() ? "" : "\n") + name + ": " + plain(value);
    }
    return text;
}

/// Ranks a property as a node caption; lower is better. Names rank first, as in Neo4j Browser.
std::size_t caption_rank(std::string_view name, const Value& value) {
    constexpr std::array<std::string_view, 3> kBest = {"name", "title", "label"};
    const auto best = std::ranges::find(kBest, name);
    if (best != kBest.end()) return static_cast<std::size_t>(best - kBest.begin());
    if (name.ends_with("name") || name.ends_with("Name")) return kBest.size();
    if (name == "id") return kBest.size() + 1;
    return kBest.size() + (value.kind() == cypher::Kind::kString ? 2 : 3);
}

/// Returns the value of the node's best caption property, or null if there is none.
Value caption_of(const Map& node) {
    const Value& properties = node.at("props");
    if (properties.kind() != cypher::Kind::kMap) return {};
    std::pair<std::size_t, Value> best = {SIZE_MAX, {}};
    for (const auto& [name, value] : properties.map()) {
        const std::size_t rank = caption_rank(name, value);
        if (rank < best.first && !cypher::text_of(value).value_or("").empty()) best = {rank, value};
    }
    return best.second;
}

std::string shortened(const std::string& text, std::size_t width) {
    constexpr std::string_view kDots = "...";
    if (columns_of(text) <= width) return text;
    return clipped(text, width - std::min(width, kDots.size())).append(kDots);
}

}  // namespace

void Picture::add(std::string_view json) {
    if (const auto value = cypher::decode(json)) add(*value);
}

void Picture::add(const Value& value) {
    if (value.kind() == cypher::Kind::kList)
        for (const Value& each : value.list()) add(each);
    if (value.kind() != cypher::Kind::kMap) return;
    const Map& map = value.map();
    const auto has_integer = [&](std::string_view name) {
        const auto found = map.find(name);
        return found != map.end() && found->second.kind() == cypher::Kind::kInteger;
    };
    if (has_integer("id") && has_keys(map, {"id", "labels", "props"})) {
        nodes_.emplace(map.at("id").integer(), map);
    } else if (has_integer("id") && has_integer("from") && has_integer("to") &&
               has_keys(map, {"id", "type", "from", "to", "props"})) {
        edges_.emplace(map.at("id").integer(), map);
    } else {
        for (const auto& [name, each] : map) add(each);
    }
}

std::string Picture::dot() const {
    std::string text = "digraph {\n";
    for (const auto& [id, node] : nodes_)
        text += "  " + std::to_string(id) + " [label=\"" + graphviz_escaped(node_caption(node)) +
                "\"];\n";
    for (const auto& [id, edge] : edges_)
        text += "  " + plain(edge.at("from")) + " -> " + plain(edge.at("to")) + " [label=\"" +
                graphviz_escaped(plain(edge.at("type"))) + "\"];\n";
    return text + "}\n";
}

std::string Picture::text(std::size_t width) const {
    // Sort by caption, since ids have no meaningful order.
    std::vector<std::pair<Value, DrawnNode>> sorted;
    for (const auto& [id, node] : nodes_) {
        const Value caption = caption_of(node);
        // Truncate captions so that two nodes and an arrow fit on one line.
        std::string text = caption.is_null() ? "" : shortened(plain(caption), width / 4);
        text += labels_of(node);
        sorted.emplace_back(caption, DrawnNode{text.empty() ? std::to_string(id) : text, id});
    }
    std::ranges::sort(sorted, [](const auto& left, const auto& right) {
        const int captions = cypher::order(left.first, right.first);
        return captions != 0 ? captions < 0 : left.second < right.second;
    });
    std::vector<DrawnNode> nodes;
    for (auto& [caption, node] : sorted) nodes.push_back(std::move(node));
    std::vector<DrawnEdge> edges;
    for (const auto& [id, edge] : edges_)
        edges.push_back(
            {edge.at("from").integer(), edge.at("to").integer(), plain(edge.at("type"))});
    return draw_graph(std::move(nodes), edges, width);
}

}  // namespace dlog::cli

/// A graph in memory: all of one, or as much of a stored one as a query asks for.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <unordered_map>
#include <unordered_set>
#include <utility>
#include <vector>

#include "cypher/error.h"
#include "cypher/interpreter/used_properties.h"
#include "cypher/value.h"
#include "cypher/interpreter/shortest_paths.h"

namespace dlog::cypher {

class Graph;

/// The relationships that one step of a pattern follows from a node.
struct Hop {
    Direction direction = Direction::kEither;
    /// An empty list stands for any type.
    std::vector<std::string> types = {};
    /// Whether the relationships' properties are wanted.
    bool has_properties = true;
    /// The hop loads these parts of the nodes that it reaches.
    Parts ends = kAllParts;

    bool operator==(const Hop&) const = default;
    [[nodiscard]] bool has_type(std::string_view type) const {
        return types.empty() || std::ranges::find(types, type) != types.end();
    }
};

/// Where a graph is stored. Each call puts elements into `graph`, where those that it has only get
/// the parts that they lack. Elements are whole, unless a hop wants less.
class Source {
  public:
    virtual ~Source() = default;
    /// The nodes with this label; all nodes if it is empty. If `key` is not empty, only those whose
    /// property of that name may be one of `values`.
    [[nodiscard]] virtual Result<void> load_nodes(std::string_view label, std::string_view key,
                                                  std::span<const Value> values, Graph& graph) = 0;
    /// At least the relationships that the hop follows from these nodes, and the nodes at their
    /// other ends.
    [[nodiscard]] virtual Result<void> load_relationships(std::span<const std::int64_t> nodes,
                                                          const Hop& hop, Graph& graph) = 0;
    /// The relationships with these ids that are still there, and the nodes at their ends.
    [[nodiscard]] virtual Result<void> load_ways(std::span<const std::int64_t> relationships,
                                                 Graph& graph) = 0;
    /// As `ReadLinks`; it loads nothing. The nodes at the other ends may be gone.
    [[nodiscard]] virtual std::vector<Link> read_links(std::span<const std::int64_t> nodes,
                                                       const Hop& hop) = 0;
};

/// An element that a query has created, changed or deleted.
struct ElementChange {
    std::int64_t id = 0;
    /// The element was not there before.
    bool is_new = false;
    /// The JSON to be stored; nothing if the element is deleted.
    std::optional<std::string> record = {};
};

/// Ids are those of nodes and of relationships alike: no two elements share one.
class Graph {
  public:
    /// The memory that the elements may take. It is estimated.
    static constexpr std::size_t kBytesMost = std::size_t{2} << 30;

    /// Without a source, the graph is what `create_…` and `add` put into it.
    explicit Graph(Source* source = nullptr, std::size_t bytes_most = kBytesMost)
        : source_(source), bytes_most_(bytes_most) {}

    /// Sets which parts of elements a hop loads. By default it loads all parts.
    void set_needs(Needs needs) { needs_ = std::move(needs); }
    [[nodiscard]] const Needs& needs() const { return needs_; }

    /// An element as it is stored, with these of its parts. If the graph has it already, that one
    /// gets the parts that it lacks and is returned.
    NodePtr add(Node node, Parts parts = kAllParts);
    /// The ends may be nodes of which only the id is known.
    RelationshipPtr add(Relationship relationship, bool has_properties = true);
    /// Null if the graph does not have the node with these parts.
    [[nodiscard]] NodePtr find_node(std::int64_t id, Parts parts = {}) const;
    /// Fails if the elements take too much memory. To be called while many are added.
    [[nodiscard]] Result<void> check_size() const;

    /// Calls `use` for nodes that may have the label and the property, until it returns false. An
    /// empty label or key stands for any.
    [[nodiscard]] Result<void> find_nodes(std::string_view label, std::string_view key,
                                          const Value& value,
                                          const std::function<Result<bool>(const NodePtr&)>& use);
    /// Tells the source which values `find_nodes` will ask for, so that it is asked once for all.
    [[nodiscard]] Result<void> expect_nodes(std::string_view label, std::string_view key,
                                            std::span<const Value> values);
    /// The relationships that the hop follows from the node, deleted ones too.
    [[nodiscard]] Result<std::vector<RelationshipPtr>> relationships_of(const Node& node,
                                                                        const Hop& hop = {});

    /// Whether `find_ways` can be called. The source does not know what the query has changed.
    [[nodiscard]] bool knows_ways() const { return source_ != nullptr && touched_.empty(); }
    /// Finds the shortest ways between two nodes, and loads their relationships. Returns nothing if
    /// it finds ways again and again whose nodes are gone.
    [[nodiscard]] Result<std::optional<Ways>> find_ways(WayQuery query);
    [[nodiscard]] const RelationshipPtr& relationship(std::int64_t id) const {
        return relationships_.at(id);
    }

    NodePtr create_node(std::int64_t id, std::vector<std::string> labels, Map properties);
    RelationshipPtr create_relationship(std::int64_t id, std::string type, NodePtr from, NodePtr to,
                                        Map properties);
    /// To be called after a change of the element's labels or properties.
    void note_change(const NodePtr& node);
    void note_change(const RelationshipPtr& relationship);
    void remove(const NodePtr& node);
    void remove(const RelationshipPtr& relationship);

    [[nodiscard]] bool has(std::int64_t id) const {
        return nodes_.contains(id) || relationships_.contains(id);
    }
    /// In the order in which the elements were touched first.
    [[nodiscard]] std::vector<ElementChange> changes() const;

  private:
    struct Index {
        std::string label;
        std::string key;
        /// By the sort keys of values. Nodes that have changed may be there twice, or wrongly.
        std::unordered_map<std::string, std::vector<NodePtr>> nodes;
    };
    Index& index(std::string_view label, std::string_view key);
    [[nodiscard]] Parts parts_of(std::int64_t id) const;
    /// Returns the parts that the element had before.
    Parts add_parts(std::int64_t id, Parts parts, bool is_new);
    static void put(Index& index, const NodePtr& node);
    /// Asks the source for the hop's relationships, unless it has given those of this node.
    [[nodiscard]] Result<void> expand(const Node& node, const Hop& hop);
    /// Puts the nodes that were loaded meanwhile in place of those of which only the id was known.
    void fill_ends();
    void touch(std::int64_t id, bool is_new);

    Source* source_;
    std::size_t bytes_most_;
    std::size_t bytes_ = 0;
    Needs needs_;
    /// The parts of the elements that are not whole. Such nodes are in none of the `indexes_`.
    std::unordered_map<std::int64_t, Parts> partial_;
    std::unordered_map<std::int64_t, NodePtr> nodes_;
    std::vector<NodePtr> in_order_;
    std::unordered_map<std::int64_t, RelationshipPtr> relationships_;
    std::unordered_map<std::int64_t, std::vector<RelationshipPtr>> by_node_;
    /// For each hop, the nodes whose relationships the source has given.
    std::vector<std::pair<Hop, std::unordered_set<std::int64_t>>> expanded_;
    /// The source has no relationships of these nodes.
    std::unordered_set<std::int64_t> created_nodes_;
    /// Labels whose nodes the source has given; an empty one stands for all.
    std::unordered_set<std::string> loaded_labels_;
    /// As above, for one value of one property: label, key and sort key, divided by zeros.
    std::unordered_set<std::string> loaded_values_;
    std::vector<Index> indexes_;
    bool has_changed_nodes_ = false;
    /// Ids of elements, each with whether the element is new.
    std::vector<std::pair<std::int64_t, bool>> touched_;
    std::unordered_set<std::int64_t> is_touched_;
};

}  // namespace dlog::cypher

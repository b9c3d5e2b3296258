/// An in-memory property graph: either a complete graph, or the part of a stored graph that a query
/// has loaded.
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

#include "graphs/cypher/error.h"
#include "graphs/cypher/interpreter/shortest_paths.h"
#include "graphs/cypher/interpreter/used_properties.h"
#include "graphs/cypher/value.h"

namespace dlog::cypher {

class Graph;

/// The type and direction of the relationships that one step of a pattern traverses from a node.
struct Hop {
    Direction direction = Direction::kEither;
    /// An empty list stands for any type.
    std::vector<std::string> types = {};
    /// Whether to load the relationships' properties.
    bool has_properties = true;
    /// The parts (labels, properties) to load for the nodes that the hop reaches.
    Parts ends = kAllParts;

    bool operator==(const Hop&) const = default;
    [[nodiscard]] bool has_type(std::string_view type) const {
        return types.empty() || std::ranges::find(types, type) != types.end();
    }
};

/// The storage backend of a graph. Each call adds elements to `graph`; an element that is already
/// loaded only gains its missing parts. Elements are loaded in full unless a hop requests less.
class Source {
  public:
    virtual ~Source() = default;
    /// Loads the nodes with this label, or all nodes if `label` is empty. A non-empty `key`
    /// restricts them to nodes whose property `key` may be one of `values`.
    [[nodiscard]] virtual Result<void> load_nodes(std::string_view label, std::string_view key,
                                                  std::span<const Value> values, Graph& graph) = 0;
    /// Loads at least the relationships that the hop follows from these nodes, and the nodes at
    /// their other ends.
    [[nodiscard]] virtual Result<void> load_relationships(std::span<const std::int64_t> nodes,
                                                          const Hop& hop, Graph& graph) = 0;
    /// Loads the relationships with these ids that still exist, and their end nodes.
    [[nodiscard]] virtual Result<void> load_paths(std::span<const std::int64_t> relationships,
                                                  Graph& graph) = 0;
    /// Implements `ReadLinks` and loads nothing into the graph. The nodes at the other ends may
    /// have been deleted.
    [[nodiscard]] virtual std::vector<Link> read_links(std::span<const std::int64_t> nodes,
                                                       const Hop& hop) = 0;
};

/// An element that a query has created, changed or deleted.
struct ElementChange {
    std::int64_t id = 0;
    /// The query created the element.
    bool is_new = false;
    /// The JSON to store, or nullopt if the element was deleted.
    std::optional<std::string> record = {};
};

/// Nodes and relationships share one id space: no two elements have the same id.
class Graph {
  public:
    /// Limit on the estimated memory of all elements.
    static constexpr std::size_t kBytesMax = std::size_t{2} << 30;

    /// Without a source, the graph contains only the elements passed to `create_…` and `add`.
    explicit Graph(Source* source = nullptr, std::size_t bytes_max = kBytesMax)
        : source_(source), bytes_max_(bytes_max) {}

    /// Sets which parts of elements a hop loads. By default it loads all parts.
    void set_needs(UsedProperties needs) { needs_ = std::move(needs); }
    [[nodiscard]] const UsedProperties& needs() const { return needs_; }

    /// Adds a stored node, of which `parts` were loaded. If the graph already has the node, fills
    /// in its missing parts and returns it.
    NodePtr add(Node node, Parts parts = kAllParts);
    /// The end nodes may be stubs that have only an id.
    RelationshipPtr add(Relationship relationship, bool has_properties = true);
    /// Returns null unless the node is loaded with these parts.
    [[nodiscard]] NodePtr find_node(std::int64_t id, Parts parts = {}) const;
    /// Fails if the elements exceed the memory limit. Call it regularly while adding many elements.
    [[nodiscard]] Result<void> check_size() const;

    /// Calls `use` for each node that may have the label and the property value, until it returns
    /// false. An empty label or key matches any node.
    [[nodiscard]] Result<void> find_nodes(std::string_view label, std::string_view key,
                                          const Value& value,
                                          const std::function<Result<bool>(const NodePtr&)>& use);
    /// Prefetches the nodes for all `values` in one call to the source, ahead of the `find_nodes`
    /// calls.
    [[nodiscard]] Result<void> expect_nodes(std::string_view label, std::string_view key,
                                            std::span<const Value> values);
    /// Returns the node's relationships that match `hop`, including deleted ones.
    [[nodiscard]] Result<std::vector<RelationshipPtr>> relationships_of(const Node& node,
                                                                        const Hop& hop = {});

    /// Whether `find_shortest` can be called. It searches the source, which does not see the
    /// query's own writes.
    [[nodiscard]] bool can_find_paths() const { return source_ != nullptr && touched_.empty(); }
    /// Finds the shortest paths between two nodes and loads their relationships. Returns nullopt if
    /// every retry finds paths through deleted nodes.
    [[nodiscard]] Result<std::optional<ShortestPaths>> find_shortest(PathQuery query);
    [[nodiscard]] const RelationshipPtr& relationship(std::int64_t id) const {
        return relationships_.at(id);
    }

    NodePtr create_node(std::int64_t id, std::vector<std::string> labels, Map properties);
    RelationshipPtr create_relationship(std::int64_t id, std::string type, NodePtr from, NodePtr to,
                                        Map properties);
    /// Call after changing the element's labels or properties.
    void note_change(const NodePtr& node);
    void note_change(const RelationshipPtr& relationship);
    void remove(const NodePtr& node);
    void remove(const RelationshipPtr& relationship);

    [[nodiscard]] bool has(std::int64_t id) const {
        return nodes_.contains(id) || relationships_.contains(id);
    }
    /// Returns the changes in the order in which the elements were first modified.
    [[nodiscard]] std::vector<ElementChange> changes() const;

  private:
    struct Index {
        std::string label;
        std::string key;
        /// Keyed by the value's sort key. A modified node may have duplicate or stale entries.
        std::unordered_map<std::string, std::vector<NodePtr>> nodes;
    };
    Index& index(std::string_view label, std::string_view key);
    [[nodiscard]] Parts parts_of(std::int64_t id) const;
    /// Records that these parts (labels, properties) of an element are loaded. Returns the parts
    /// that were loaded before.
    Parts add_parts(std::int64_t id, Parts parts, bool is_new);
    static void put(Index& index, const NodePtr& node);
    /// Loads from storage the node's relationships that match `hop`, unless they are already
    /// loaded.
    [[nodiscard]] Result<void> expand(const Node& node, const Hop& hop);
    /// Replaces stub end nodes (id only) with the nodes that have since been loaded.
    void fill_ends();
    void touch(std::int64_t id, bool is_new);

    Source* source_;
    std::size_t bytes_max_;
    std::size_t bytes_ = 0;
    UsedProperties needs_;
    /// The loaded parts of each partially loaded element. Such nodes are not in `indexes_`.
    std::unordered_map<std::int64_t, Parts> partial_;
    std::unordered_map<std::int64_t, NodePtr> nodes_;
    std::vector<NodePtr> in_order_;
    std::unordered_map<std::int64_t, RelationshipPtr> relationships_;
    std::unordered_map<std::int64_t, std::vector<RelationshipPtr>> by_node_;
    /// For each hop, the nodes whose relationships have been loaded.
    std::vector<std::pair<Hop, std::unordered_set<std::int64_t>>> expanded_;
    /// Nodes created by this query. The source has no relationships for them.
    std::unordered_set<std::int64_t> created_nodes_;
    /// Labels whose nodes have been loaded. The empty label means all nodes.
    std::unordered_set<std::string> loaded_labels_;
    /// Property lookups that have been loaded: label, key and sort key, separated by NUL bytes.
    std::unordered_set<std::string> loaded_values_;
    std::vector<Index> indexes_;
    bool has_changed_nodes_ = false;
    /// Ids of the modified elements, each with a flag for whether the element is new.
    std::vector<std::pair<std::int64_t, bool>> touched_;
    std::unordered_set<std::int64_t> is_touched_;
};

}  // namespace dlog::cypher

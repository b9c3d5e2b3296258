#include "graphs/cypher/graph.h"

#include <algorithm>
#include <iterator>

#include "base/assert.h"
#include "base/result.h"
#include "base/sorted.h"
#include "graphs/cypher/json.h"

namespace dlog::cypher {

namespace {

/// Maximum number of path searches when the paths found contain deleted nodes.
constexpr int kTriesMax = 10;

/// Estimated memory of an element without its properties, and of a property without its strings.
constexpr std::size_t kElementBytes = 300;
constexpr std::size_t kPropertyBytes = 120;

std::size_t bytes_of(const Map& properties) {
    std::size_t bytes = kElementBytes;
    for (const auto& [name, value] : properties)
        bytes += kPropertyBytes + value.text_bytes() + value.extent().count * sizeof(Value);
    return bytes;
}

std::string value_name(std::string_view label, std::string_view key, const Value& value) {
    std::string name(label);
    name += '\0';
    name += key;
    name += '\0';
    return name + sort_key(value);
}

}  // namespace

Parts Graph::parts_of(std::int64_t id) const {
    const auto found = partial_.find(id);
    return found == partial_.end() ? kAllParts : found->second;
}

Parts Graph::add_parts(std::int64_t id, Parts parts, bool is_new) {
    const Parts before = is_new ? Parts() : parts_of(id);
    if (before.with(parts) == kAllParts)
        partial_.erase(id);
    else
        partial_[id] = before.with(parts);
    return before;
}

NodePtr Graph::find_node(std::int64_t id, Parts parts) const {
    const auto found = nodes_.find(id);
    return found != nodes_.end() && parts_of(id).has(parts) ? found->second : nullptr;
}

NodePtr Graph::add(Node node, Parts parts) {
    const auto [place, is_new] = nodes_.try_emplace(node.id);
    NodePtr& known = place->second;
    const Parts before = add_parts(node.id, parts, is_new);
    if (!is_new && before.has(parts)) return known;
    bytes_ += bytes_of(node.properties);
    if (is_new) {
        known = in_order_.emplace_back(std::make_shared<Node>(std::move(node)));
    } else {
        if (!before.labels) known->labels = std::move(node.labels);
        if (!before.properties) known->properties = std::move(node.properties);
    }
    if (before.with(parts) == kAllParts)
        for (Index& index : indexes_) put(index, known);
    return known;
}

RelationshipPtr Graph::add(Relationship relationship, bool has_properties) {
    const auto [place, is_new] = relationships_.try_emplace(relationship.id);
    const Parts before =
        add_parts(relationship.id, {.labels = true, .properties = has_properties}, is_new);
    if (!is_new && has_properties && !before.properties) {
        bytes_ += bytes_of(relationship.properties);
        place->second->properties = std::move(relationship.properties);
    }
    if (!is_new) return place->second;
    const auto known = [&](NodePtr& end) {
        const auto found = nodes_.find(end->id);
        if (found != nodes_.end()) end = found->second;
    };
    known(relationship.from);
    known(relationship.to);
    place->second = std::make_shared<Relationship>(std::move(relationship));
    const RelationshipPtr& added = place->second;
    bytes_ += bytes_of(added->properties);
    by_node_[added->from->id].push_back(added);
    if (added->from->id != added->to->id) by_node_[added->to->id].push_back(added);
    return added;
}

Result<void> Graph::check_size() const {
    if (bytes_ <= bytes_max_) return {};
    return fail(Reason::kLimitExceeded, 0,
                "the nodes and relationships of the query take more than " +
                    std::to_string(bytes_max_ >> 20U) + " MiB; split it into several queries");
}

Result<void> Graph::expect_nodes(std::string_view label, std::string_view key,
                                 std::span<const Value> values) {
    if (source_ == nullptr || loaded_labels_.contains("") ||
        loaded_labels_.contains(std::string(label)))
        return {};
    if (key.empty()) {
        loaded_labels_.emplace(label);
        return source_->load_nodes(label, key, {}, *this);
    }
    std::vector<Value> missing;
    for (const Value& value : values)
        if (loaded_values_.insert(value_name(label, key, value)).second) missing.push_back(value);
    if (missing.empty()) return {};
    return source_->load_nodes(label, key, missing, *this);
}

Graph::Index& Graph::index(std::string_view label, std::string_view key) {
    const auto known = std::ranges::find_if(
        indexes_, [&](const Index& index) { return index.label == label && index.key == key; });
    if (known != indexes_.end()) return *known;
    Index& added = indexes_.emplace_back(
        Index{.label = std::string(label), .key = std::string(key), .nodes = {}});
    for (const NodePtr& node : in_order_)
        if (!partial_.contains(node->id)) put(added, node);
    return added;
}

void Graph::put(Index& index, const NodePtr& node) {
    if (!index.label.empty() && !node->has_label(index.label)) return;
    std::string value;
    if (!index.key.empty()) {
        const auto property = node->properties.find(index.key);
        if (property == node->properties.end()) return;
        value = sort_key(property->second);
    }
    index.nodes[value].push_back(node);
}

Result<void> Graph::find_nodes(std::string_view label, std::string_view key, const Value& value,
                               const std::function<Result<bool>(const NodePtr&)>& use) {
    DLOG_TRY(expect_nodes(label, key, std::span(&value, 1)));
    const bool is_any = label.empty() && key.empty();
    // `use` may create nodes, which must not be visited in this call.
    std::vector<NodePtr> found;
    if (is_any) {
        found = in_order_;
    } else {
        const auto& nodes = index(label, key).nodes;
        const auto place = nodes.find(key.empty() ? std::string() : sort_key(value));
        if (place != nodes.end()) found = place->second;
    }
    // A modified node can appear in an index more than once.
    std::unordered_set<const Node*> seen;
    for (const NodePtr& node : found) {
        if (node->is_deleted || (has_changed_nodes_ && !seen.insert(node.get()).second)) continue;
        DLOG_TRY_ASSIGN(const bool goes_on, use(node));
        if (!goes_on) break;
    }
    return {};
}

Result<void> Graph::expand(const Node& node, const Hop& hop) {
    if (source_ == nullptr || created_nodes_.contains(node.id)) return {};
    auto known = std::ranges::find_if(expanded_, [&](const auto& one) { return one.first == hop; });
    if (known == expanded_.end()) known = expanded_.insert(known, {hop, {}});
    std::unordered_set<std::int64_t>& expanded = known->second;
    if (expanded.contains(node.id)) return {};
    // Load the relationships of all known nodes in one call, since the query will need them next.
    std::vector<std::int64_t> ids;
    for (const NodePtr& each : in_order_)
        if (!created_nodes_.contains(each->id) && expanded.insert(each->id).second)
            ids.push_back(each->id);
    DLOG_TRY(source_->load_relationships(ids, hop, *this));
    fill_ends();
    return {};
}

Result<std::vector<RelationshipPtr>> Graph::relationships_of(const Node& node, const Hop& hop) {
    DLOG_TRY(expand(node, hop));
    // Return a copy, since other hops append to the node's list while the caller iterates.
    std::vector<RelationshipPtr> followed;
    for (const RelationshipPtr& each : by_node_[node.id]) {
        const NodePtr& start = hop.direction == Direction::kLeft ? each->to : each->from;
        const bool leaves = hop.direction == Direction::kEither || start->id == node.id;
        if (leaves && hop.has_type(each->type)) followed.push_back(each);
    }
    return followed;
}

void Graph::fill_ends() {
    for (auto& [id, relationship] : relationships_)
        for (NodePtr* const end : {&relationship->from, &relationship->to})
            if ((*end)->is_stub)
                if (const auto known = nodes_.find((*end)->id); known != nodes_.end())
                    *end = known->second;
}

Result<std::optional<ShortestPaths>> Graph::find_shortest(PathQuery query) {
    DLOG_ASSERT(can_find_paths());
    const auto read = [&](std::span<const std::int64_t> nodes, Direction direction) {
        return source_->read_links(
            nodes,
            {.direction = direction, .types = query.types, .has_properties = false, .ends = {}});
    };
    const auto is_here = [&](std::int64_t id) {
        const auto found = relationships_.find(id);
        return found != relationships_.end() && !partial_.contains(id) &&
               !partial_.contains(found->second->from->id) &&
               !partial_.contains(found->second->to->id);
    };
    std::size_t steps = 0;
    for (int tries = 0; tries < kTriesMax; ++tries) {
        ShortestPaths ways = search_paths(query, read);
        ways.steps += std::exchange(steps, 0);
        if (ways.steps > query.steps_max) return ways;
        std::vector<std::int64_t> missing = ways.relationships;
        std::erase_if(missing, is_here);
        if (!missing.empty()) {
            DLOG_TRY(source_->load_paths(missing, *this));
            fill_ends();
            std::erase_if(missing, is_here);
        }
        if (missing.empty()) return ways;
        steps = ways.steps;
        std::ranges::copy(missing, std::back_inserter(query.without));
    }
    return std::nullopt;
}

NodePtr Graph::create_node(std::int64_t id, std::vector<std::string> labels, Map properties) {
    // With a duplicate id, `add` would return the existing element.
    DLOG_ASSERT(!has(id), id);
    sort_unique(labels);
    created_nodes_.insert(id);
    touch(id, true);
    return add(Node{.id = id, .labels = std::move(labels), .properties = std::move(properties)});
}

RelationshipPtr Graph::create_relationship(std::int64_t id, std::string type, NodePtr from,
                                           NodePtr to, Map properties) {
    DLOG_ASSERT(!has(id), id);
    touch(id, true);
    // Both end nodes are rewritten, so that this query conflicts with one that deletes either.
    touch(from->id, false);
    touch(to->id, false);
    return add(Relationship{.id = id,
                            .type = std::move(type),
                            .from = std::move(from),
                            .to = std::move(to),
                            .properties = std::move(properties)});
}

void Graph::touch(std::int64_t id, bool is_new) {
    if (is_touched_.insert(id).second) touched_.emplace_back(id, is_new);
}

void Graph::note_change(const NodePtr& node) {
    touch(node->id, false);
    has_changed_nodes_ = true;
    for (Index& index : indexes_) put(index, node);
}

void Graph::note_change(const RelationshipPtr& relationship) {
    touch(relationship->id, false);
}

void Graph::remove(const NodePtr& node) {
    node->is_deleted = true;
    touch(node->id, false);
}

void Graph::remove(const RelationshipPtr& relationship) {
    relationship->is_deleted = true;
    touch(relationship->id, false);
}

std::vector<ElementChange> Graph::changes() const {
    std::vector<ElementChange> all;
    for (const auto& [id, is_new] : touched_) {
        ElementChange change{.id = id, .is_new = is_new};
        if (const auto node = nodes_.find(id); node != nodes_.end()) {
            if (!node->second->is_deleted) change.record = record_of(*node->second);
        } else if (const auto& other = *relationships_.at(id); !other.is_deleted) {
            change.record = record_of(other);
        }
        if (change.is_new && !change.record) continue;
        all.push_back(std::move(change));
    }
    return all;
}

}  // namespace dlog::cypher

/// An ordered map with string keys and cheap, independent copies: an update copies only the path to
/// its key. It can also find all keys that are prefixes of a given string.
#pragma once

#include <algorithm>
#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace dlog::access {

/// A radix tree over bytes. Traversal is recursive and the depth can reach the length of the
/// longest key, so callers must limit key length. Nodes are immutable, so any thread may read a
/// copy.
template <class Value>
class PrefixMap {
  public:
    [[nodiscard]] bool is_empty() const { return root_ == nullptr; }
    /// True if one map is an unchanged copy of the other.
    [[nodiscard]] bool is_copy_of(const PrefixMap& other) const { return root_ == other.root_; }

    /// Returns null if `name` is absent. The pointer is valid while any copy of the map has the
    /// value.
    [[nodiscard]] const Value* find(std::string_view name) const {
        const Value* found = nullptr;
        visit_prefixes(name, [&](std::size_t size_bytes, const Value& value) {
            if (size_bytes == name.size()) found = &value;
        });
        return found;
    }

    /// Calls `visit(size_bytes, value)` for every key that is a prefix of `name` or equal to it,
    /// shortest first.
    template <class Visit>
    void visit_prefixes(std::string_view name, Visit visit) const {
        const Node* node = root_.get();
        std::size_t at = 0;
        while (node != nullptr && node->begins(name, at)) {
            at += node->label.size();
            if (node->value) visit(at, *node->value);
            node = at == name.size() ? nullptr : node->child(name[at]);
        }
    }

    /// Calls `visit(name, value)` for every key in byte order. Stops and returns false as soon as
    /// `visit` returns false.
    template <class Visit>
    bool visit_all(Visit visit) const {
        std::string name;
        return root_ == nullptr || visit_below(*root_, name, visit);
    }

    void set(std::string_view name, Value value) {
        root_ = with(root_.get(), name, std::move(value));
    }

    /// Does nothing if `name` is absent.
    void remove(std::string_view name) {
        if (find(name) != nullptr) root_ = without(*root_, name);
    }

  private:
    struct Node;
    using NodePtr = std::shared_ptr<const Node>;

    struct Node {
        /// The bytes that this node appends to its parent's key. Only the root's label may be
        /// empty.
        std::string label;
        std::optional<Value> value = {};
        /// The first bytes of the children's labels, ascending.
        std::string heads = {};
        std::vector<NodePtr> children = {};

        [[nodiscard]] std::size_t place_of(char head) const {
            const auto is_less = [](char a, char b) {
                return static_cast<unsigned char>(a) < static_cast<unsigned char>(b);
            };
            const auto place = std::lower_bound(heads.begin(), heads.end(), head, is_less);
            return static_cast<std::size_t>(place - heads.begin());
        }
        // `child` and `begins` dominate the cost of a lookup. Their strings are usually a few bytes
        // long, so a loop is faster than a call to memchr or memcmp.
        [[nodiscard]] const Node* child(char head) const {
            const std::size_t count = heads.size();
            const char* const bytes = heads.data();
            for (std::size_t place = 0; place < count; ++place) {
                if (bytes[place] == head) return children[place].get();
            }
            return nullptr;
        }
        /// Returns true if the label occurs in `name` at index `at`.
        [[nodiscard]] bool begins(std::string_view name, std::size_t at) const {
            if (name.size() - at < label.size()) return false;
            const char* const bytes = label.data();
            for (std::size_t i = 0; i < label.size(); ++i) {
                if (bytes[i] != name[at + i]) return false;
            }
            return true;
        }
        void add(NodePtr node) {
            const char head = node->label.front();
            const std::size_t place = place_of(head);
            const auto offset = static_cast<std::ptrdiff_t>(place);
            if (place < heads.size() && heads[place] == head) {
                children[place] = std::move(node);
                return;
            }
            heads.insert(heads.begin() + offset, head);
            children.insert(children.begin() + offset, std::move(node));
        }
    };

    template <class Visit>
    static bool visit_below(const Node& node, std::string& name, Visit& visit) {
        name += node.label;
        bool goes_on = !node.value || visit(std::string_view(name), *node.value);
        for (std::size_t i = 0; goes_on && i < node.children.size(); ++i) {
            goes_on = visit_below(*node.children[i], name, visit);
        }
        name.resize(name.size() - node.label.size());
        return goes_on;
    }

    static NodePtr with(const Node* node, std::string_view name, Value value) {
        if (node == nullptr) {
            return std::make_shared<const Node>(Node{std::string(name), std::move(value)});
        }
        const std::string_view label = node->label;
        const auto common =
            static_cast<std::size_t>(std::ranges::mismatch(label, name).in1 - label.begin());
        const std::string_view rest = name.substr(common);
        Node changed;
        if (common == label.size()) {
            changed = *node;
        } else {  // Split the node: the common prefix becomes the parent.
            changed.label = label.substr(0, common);
            Node lower = *node;
            lower.label = label.substr(common);
            changed.add(std::make_shared<const Node>(std::move(lower)));
        }
        if (rest.empty()) {
            changed.value = std::move(value);
        } else {
            changed.add(with(changed.child(rest.front()), rest, std::move(value)));
        }
        return std::make_shared<const Node>(std::move(changed));
    }

    /// `name` must be present. Returns null if removing it leaves the subtree empty.
    static NodePtr without(const Node& node, std::string_view name) {
        Node changed = node;
        name.remove_prefix(node.label.size());
        if (name.empty()) {
            changed.value.reset();
        } else {
            const std::size_t place = node.place_of(name.front());
            NodePtr child = without(*node.children[place], name);
            if (child != nullptr) {
                changed.children[place] = std::move(child);
            } else {
                changed.heads.erase(place, 1);
                changed.children.erase(changed.children.begin() +
                                       static_cast<std::ptrdiff_t>(place));
            }
        }
        if (changed.value || changed.children.size() > 1) {
            return std::make_shared<const Node>(std::move(changed));
        }
        if (changed.children.empty()) return nullptr;
        // Merge a node that has no value with its only child.
        Node joined = *changed.children.front();
        joined.label.insert(0, changed.label);
        return std::make_shared<const Node>(std::move(joined));
    }

    NodePtr root_;
};

}  // namespace dlog::access

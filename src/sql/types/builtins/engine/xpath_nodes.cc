#include "builtins/engine/xpath_nodes.h"

#include <algorithm>
#include <functional>

#include "base/ascii.h"
#include "base/sqlstate.h"
#include "duck/errors.h"

namespace dlog::duck::xpath {
namespace {

/// pugixml parses in place, so the address of a node's name or text gives its document order.
const char* place_of(const Node& node) {
    if (node.attribute()) return node.attribute().name();
    switch (node.node().type()) {
        case pugi::node_document:
            return nullptr;
        case pugi::node_element:
        case pugi::node_pi:
            return node.node().name();
        default:
            return node.node().value();
    }
}

bool is_before(const Node& left, const Node& right) {
    return std::less<>()(place_of(left), place_of(right));
}

bool is_text(const pugi::xml_node& node) {
    return node.type() == pugi::node_pcdata || node.type() == pugi::node_cdata;
}

/// Namespace declarations are attributes in pugixml, but not in XPath (§5.3).
bool is_declaration(const pugi::xml_attribute& attribute) {
    const std::string_view name = attribute.name();
    return name == "xmlns" || name.starts_with("xmlns:");
}

bool matches_name(const Step& step, std::string_view name) {
    switch (step.test) {
        case Test::kName:
            return name == step.name;
        case Test::kPrefix:
            return name.starts_with(step.name) && name.substr(step.name.size()).starts_with(':');
        default:
            return step.test == Test::kAnyName || step.test == Test::kAnyNode;
    }
}

/// Whether the node passes the step's node test (XPath 1.0 §2.3).
bool matches(const Step& step, const pugi::xml_node& node) {
    switch (step.test) {
        case Test::kAnyNode:
            return true;
        case Test::kText:
            return is_text(node);
        case Test::kComment:
            return node.type() == pugi::node_comment;
        case Test::kInstruction:
            return node.type() == pugi::node_pi && (step.name.empty() || step.name == node.name());
        default:
            return node.type() == pugi::node_element && matches_name(step, node.name());
    }
}

bool has_default_namespace(pugi::xml_node element, Steps& steps) {
    if (!steps.may_have_namespaces()) return false;
    for (; element; element = element.parent()) {
        steps.count();
        for (const pugi::xml_attribute& attribute : element.attributes()) {
            steps.count();
            if (std::string_view(attribute.name()) == "xmlns") return *attribute.value() != '\0';
        }
    }
    return false;
}

/// Walks along the axes of one node.
class Walker {
  public:
    Walker(const Step& step, Steps& steps, Nodes& found)
        : step_(step), steps_(steps), found_(found) {}

    void add(const pugi::xml_node& node) {
        steps_.count();
        if (!node || !matches(step_, node)) return;
        // §2.3: a name without a prefix matches only elements in no namespace.
        if (step_.test == Test::kName && has_default_namespace(node, steps_)) return;
        found_.emplace_back(node);
    }
    void add_attributes(const pugi::xml_node& node) {
        for (const pugi::xml_attribute& attribute : node.attributes()) {
            steps_.count();
            if (!is_declaration(attribute) && matches_name(step_, attribute.name()))
                found_.emplace_back(attribute, node);
        }
    }
    /// Adds the descendants of `top` without recursion, since nesting depth is unlimited.
    void add_descendants(const pugi::xml_node& top) {
        pugi::xml_node at = top.first_child();
        while (at) {
            add(at);
            if (at.first_child()) {
                at = at.first_child();
                continue;
            }
            while (at != top && !at.next_sibling()) at = at.parent();
            at = at == top ? pugi::xml_node() : at.next_sibling();
        }
    }
    /// Adds the descendants of `top` in reverse document order.
    void add_descendants_backwards(const pugi::xml_node& top) {
        pugi::xml_node at = last_within(top);
        while (at != top) {
            add(at);
            at = at.previous_sibling() ? last_within(at.previous_sibling()) : at.parent();
        }
    }
    void add_ancestors(pugi::xml_node node) {
        while ((node = node.parent())) add(node);
    }
    void add_following(pugi::xml_node node) {
        for (; node; node = node.parent()) {
            for (pugi::xml_node at = node.next_sibling(); at; at = at.next_sibling()) {
                add(at);
                add_descendants(at);
            }
        }
    }
    void add_preceding(pugi::xml_node node) {
        for (; node; node = node.parent()) {
            for (pugi::xml_node at = node.previous_sibling(); at; at = at.previous_sibling()) {
                add_descendants_backwards(at);
                add(at);
            }
        }
    }

  private:
    /// Returns the last descendant of `node` in document order, or `node` itself.
    static pugi::xml_node last_within(pugi::xml_node node) {
        while (node.last_child()) node = node.last_child();
        return node;
    }

    const Step& step_;
    Steps& steps_;
    Nodes& found_;
};

/// An attribute has no children and no siblings, and its element is its parent.
void select_from_attribute(const Step& step, const Node& from, Walker& walker, Nodes& found) {
    const pugi::xml_node owner = from.parent();
    switch (step.axis) {
        case Axis::kSelf:
        case Axis::kDescendantOrSelf:
        case Axis::kAncestorOrSelf:
            // On these axes, a name test matches only elements (§2.3).
            if (step.test == Test::kAnyNode) found.push_back(from);
            if (step.axis != Axis::kAncestorOrSelf) return;
            [[fallthrough]];
        case Axis::kAncestor:
            walker.add(owner);
            return walker.add_ancestors(owner);
        case Axis::kParent:
            return walker.add(owner);
        case Axis::kFollowing:
            walker.add_descendants(owner);
            return walker.add_following(owner);
        case Axis::kPreceding:
            return walker.add_preceding(owner);
        default:
            return;
    }
}

void select_from_node(const Step& step, const pugi::xml_node& from, Walker& walker) {
    switch (step.axis) {
        case Axis::kSelf:
            return walker.add(from);
        case Axis::kChild:
            for (const pugi::xml_node& child : from.children()) walker.add(child);
            return;
        case Axis::kAttribute:
            return walker.add_attributes(from);
        case Axis::kDescendantOrSelf:
            walker.add(from);
            [[fallthrough]];
        case Axis::kDescendant:
            return walker.add_descendants(from);
        case Axis::kParent:
            return walker.add(from.parent());
        case Axis::kAncestorOrSelf:
            walker.add(from);
            [[fallthrough]];
        case Axis::kAncestor:
            return walker.add_ancestors(from);
        case Axis::kFollowingSibling:
            for (auto at = from.next_sibling(); at; at = at.next_sibling()) walker.add(at);
            return;
        case Axis::kPrecedingSibling:
            for (auto at = from.previous_sibling(); at; at = at.previous_sibling()) walker.add(at);
            return;
        case Axis::kFollowing:
            return walker.add_following(from);
        case Axis::kPreceding:
            return walker.add_preceding(from);
        case Axis::kNamespace:
            return;
    }
}

}  // namespace

void Steps::check() const {
    if (context_.IsInterrupted()) throw duckdb::InterruptException();
    if (count_ > most_)
        raise(sqlstate::kProgramLimitExceeded, "the XPath expression needs more than " +
                                                   std::to_string(most_) +
                                                   " steps for one document");
}

void sort_nodes(Nodes& nodes) {
    const auto is_out_of_order = [](const Node& left, const Node& right) {
        return !is_before(left, right);
    };
    if (std::ranges::adjacent_find(nodes, is_out_of_order) == nodes.end()) return;
    std::ranges::sort(nodes, is_before);
    const auto repeated = std::ranges::unique(nodes);
    nodes.erase(repeated.begin(), repeated.end());
}

std::string text_of(const Node& node, Steps& steps) {
    if (node.attribute()) return node.attribute().value();
    const auto type = node.node().type();
    if (type != pugi::node_element && type != pugi::node_document) return node.node().value();
    Step step;
    step.test = Test::kText;
    Nodes texts;
    Walker(step, steps, texts).add_descendants(node.node());
    std::string text;
    for (const Node& each : texts) text += each.node().value();
    return text;
}

void select(const Step& step, const Node& from, Steps& steps, Nodes& found) {
    Walker walker(step, steps, found);
    if (from.attribute()) return select_from_attribute(step, from, walker, found);
    select_from_node(step, from.node(), walker);
}

std::string_view name_of(const Node& node) {
    return node.attribute() ? node.attribute().name() : node.node().name();
}

std::string_view namespace_of(const Node& node) {
    const std::string_view name = name_of(node);
    const std::size_t colon = name.find(':');
    // An attribute without a prefix is in no namespace.
    if (colon == std::string_view::npos && node.attribute()) return {};
    const std::string declaration =
        colon == std::string_view::npos ? "xmlns" : "xmlns:" + std::string(name.substr(0, colon));
    for (pugi::xml_node at = node.attribute() ? node.parent() : node.node(); at; at = at.parent())
        if (const auto declared = at.attribute(declaration.c_str())) return declared.value();
    return {};
}

bool is_in_language(const Node& node, std::string_view language) {
    for (pugi::xml_node at = node.attribute() ? node.parent() : node.node(); at; at = at.parent()) {
        const auto declared = at.attribute("xml:lang");
        if (!declared) continue;
        const std::string_view value = declared.value();
        return equal_ignoring_case(value.substr(0, language.size()), language) &&
               (value.size() == language.size() || value[language.size()] == '-');
    }
    return false;
}

}  // namespace dlog::duck::xpath

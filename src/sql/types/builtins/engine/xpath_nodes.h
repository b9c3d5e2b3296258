/// The XPath 1.0 data model of an XML document: document order, string-values and axes.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include <pugixml.hpp>

#include "builtins/engine/xpath_tree.h"
#include "duck/duckdb.h"

namespace dlog::duck::xpath {

/// An attribute or any other node.
using Node = pugi::xpath_node;
using Nodes = std::vector<Node>;

/// Counts evaluation steps, and throws if the statement is cancelled or exceeds the step limit. The
/// limit is needed because each path inside a predicate multiplies the work.
class Steps {
  public:
    explicit Steps(duckdb::ClientContext& context) : context_(context) {}
    void count() {
        if (++count_ % kBetweenChecks == 0) check();
    }
    /// Resets the count for the next document.
    void begin(std::string_view xml) {
        count_ = 0;
        most_ = kLeast + kPerByte * xml.size();
        may_have_namespaces_ = xml.contains("xmlns");
    }
    /// If false, the search for namespace declarations can be skipped.
    [[nodiscard]] bool may_have_namespaces() const { return may_have_namespaces_; }

  private:
    static constexpr std::uint32_t kBetweenChecks = 4096;
    /// Enough to visit each node many times, yet only a fraction of a second: DuckDB's optimizer
    /// evaluates calls with constant arguments several times.
    static constexpr std::size_t kLeast = 2'000'000;
    static constexpr std::size_t kPerByte = 10;
    void check() const;

    duckdb::ClientContext& context_;
    std::size_t count_ = 0;
    std::size_t most_ = kLeast;
    bool may_have_namespaces_ = false;
};

/// Sorts into document order and removes duplicates.
void sort_nodes(Nodes& nodes);

/// Returns the node's string-value (§5).
std::string text_of(const Node& node, Steps& steps);

/// Appends the nodes that a step selects from `from`, nearest first, ignoring predicates (§2.4).
void select(const Step& step, const Node& from, Steps& steps, Nodes& found);

/// Returns the name of an element, attribute or processing instruction; empty for other nodes.
std::string_view name_of(const Node& node);
/// Returns the namespace URI that the node's prefix is bound to.
std::string_view namespace_of(const Node& node);
/// Whether xml:lang says that the node is in `language` (§4.3).
bool is_in_language(const Node& node, std::string_view language);

}  // namespace dlog::duck::xpath

/// The nodes of an XML document as XPath 1.0 sees them: their order, their texts and their axes.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include <pugixml.hpp>

#include "duck/duckdb.h"
#include "functions/xpath_tree.h"

namespace dlog::duck::xpath {

/// An attribute, or another node.
using Node = pugi::xpath_node;
using Nodes = std::vector<Node>;

/// Counts what an evaluation looks at, and ends it if its statement was cancelled or it takes too
/// much: each path within a predicate multiplies the work.
class Steps {
  public:
    explicit Steps(duckdb::ClientContext& context) : context_(context) {}
    void count() {
        if (++count_ % kBetweenChecks == 0) check();
    }
    /// Starts the count for the next document.
    void begin(std::string_view xml) {
        count_ = 0;
        most_ = kLeast + kPerByte * xml.size();
        may_have_namespaces_ = xml.contains("xmlns");
    }
    /// If false, no steps are needed to look for namespace declarations.
    [[nodiscard]] bool may_have_namespaces() const { return may_have_namespaces_; }

  private:
    static constexpr std::uint32_t kBetweenChecks = 4096;
    /// Enough to look at each node of a document again and again, and a fraction of a second:
    /// DuckDB's optimizer tries calls of constants several times.
    static constexpr std::size_t kLeast = 2'000'000;
    static constexpr std::size_t kPerByte = 10;
    void check() const;

    duckdb::ClientContext& context_;
    std::size_t count_ = 0;
    std::size_t most_ = kLeast;
    bool may_have_namespaces_ = false;
};

/// In the document's order, each node once.
void sort_nodes(Nodes& nodes);

/// §5: the string-value.
std::string text_of(const Node& node, Steps& steps);

/// Appends what a step selects from `from`, but for its predicates: the nearest first (§2.4).
void select(const Step& step, const Node& from, Steps& steps, Nodes& found);

/// The name of an element, an attribute or an instruction; empty for other nodes.
std::string_view name_of(const Node& node);
/// The URI that the node's prefix stands for.
std::string_view namespace_of(const Node& node);
/// Whether xml:lang says that the node is in `language` (§4.3).
bool is_in_language(const Node& node, std::string_view language);

}  // namespace dlog::duck::xpath

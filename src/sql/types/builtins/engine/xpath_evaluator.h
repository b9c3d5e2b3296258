/// Evaluates XPath 1.0 expressions. Unlike pugixml's own evaluator, this one can be cancelled.
#pragma once

#include <cstddef>
#include <string>
#include <variant>

#include "builtins/engine/xpath_nodes.h"
#include "builtins/engine/xpath_tree.h"

namespace dlog::duck::xpath {

/// A node-set is in document order.
using Value = std::variant<Nodes, bool, double, std::string>;

/// Not thread-safe. Throws DuckDB's InterruptException if the statement is cancelled.
class Evaluator {
  public:
    explicit Evaluator(duckdb::ClientContext& context) : steps_(context) {}

    /// The evaluation context (§1): context node, position and size.
    struct Place {
        Node node;
        std::size_t position = 1;
        std::size_t size = 1;
    };
    Value evaluate(const Expression& expression, const Place& place);
    /// Call before each document. The step limit depends on its size.
    void begin(std::string_view xml) { steps_.begin(xml); }
    std::string text_of(const Value& value);
    Steps& steps() { return steps_; }

  private:
    Nodes nodes_of(const Expression& expression, const Place& place);
    std::string text_of(const Expression& expression, const Place& place);
    double number_of(const Expression& expression, const Place& place);
    bool truth_of(const Expression& expression, const Place& place);
    double number_of(const Value& value);

    Nodes follow(const Expression& path, const Place& place);
    Nodes take_step(const Step& step, const Nodes& from);
    /// Keeps only the nodes for which the predicate holds (§2.4).
    void filter(const Expression& predicate, Nodes& nodes);
    Nodes unite(const Expression& expression, const Place& place);
    bool compare(const Expression& expression, const Place& place);
    template <class Holds>
    bool compare(const Value& left, const Value& right, const Holds& holds);
    Value compute(const Expression& expression, const Place& place);

    Value call(const Expression& call, const Place& place);
    Value call_on_node(const Expression& call, const Place& place);
    std::string call_on_text(const Expression& call, const Place& place);
    std::string concat(const Expression& call, const Place& place);
    double sum(const Nodes& nodes);

    Steps steps_;
};

}  // namespace dlog::duck::xpath

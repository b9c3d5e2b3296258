/// Evaluates a JSONPath query against a JSON document (RFC 9535).
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include <duckdb/common/re2_regex.hpp>

#include "builtins/jsonpath/path.h"
#include "duck/duckdb.h"

namespace dlog::duck {

/// Not thread-safe. Recursion depth is bounded by the limits of `jsonpath::parse`, so documents may
/// be nested to any depth.
class JsonPathFinder {
  public:
    using Node = duckdb_yyjson::yyjson_val;

    /// Evaluation throws DuckDB's InterruptException if the statement is cancelled.
    explicit JsonPathFinder(duckdb::ClientContext& context) : context_(context) {}

    /// Appends at most `most` values of the document to `found`, in the order of RFC 9535 §2.5.2.2.
    void find(const jsonpath::Query& query, Node* root, std::size_t most,
              std::vector<Node*>& found);

  private:
    struct Matches {
        std::size_t most = SIZE_MAX;
        std::size_t count = 0;
        Node* first = nullptr;
        std::vector<Node*>* all = nullptr;

        /// Returns false once `most` matches have been found.
        bool add(Node* node);
    };
    /// The remaining segments of a query, starting at `segment`.
    struct Rest {
        const jsonpath::Query& query;
        std::size_t segment;
        Matches& matches;
    };
    struct Nothing {};
    /// `monostate` is JSON null. A `Node*` is an array or an object.
    using Value =
        std::variant<Nothing, std::monostate, bool, std::int64_t, double, std::string_view, Node*>;

    // These return false once enough matches have been found.
    bool select(const Rest& rest, Node* node);
    bool take(const jsonpath::Name& name, Node* node, const Rest& rest);
    bool take(const jsonpath::Wildcard& all, Node* node, const Rest& rest);
    bool take(const jsonpath::Index& index, Node* node, const Rest& rest);
    bool take(const jsonpath::Slice& slice, Node* node, const Rest& rest);
    bool take(const jsonpath::Filter& filter, Node* node, const Rest& rest);

    bool holds(const jsonpath::Condition& condition, Node* node);
    bool test(const jsonpath::Operand& operand, Node* node);
    bool test(const jsonpath::Comparison& comparison, Node* node);
    bool test(const jsonpath::Junction& junction, Node* node);
    bool matches_pattern(const jsonpath::Call& call, Node* node);

    Matches select_for(const jsonpath::Query& query, Node* node, std::size_t most);
    Node* find_single(const jsonpath::Query& query, Node* node);
    Value value_of(const jsonpath::Operand& operand, Node* node);
    Value value_of(const jsonpath::Call& call, Node* node);
    static Value value_of(const jsonpath::Literal& literal);
    static Value value_of(Node* node);
    bool is_equal(const Value& left, const Value& right);
    static bool is_less(const Value& left, const Value& right);
    bool is_same_tree(Node* left, Node* right);

    const duckdb_re2::Regex& expression(std::string_view pattern);
    /// Called for each visited value, to check periodically for cancellation.
    void count_step();

    duckdb::ClientContext& context_;
    Node* root_ = nullptr;
    std::uint32_t steps_ = 0;
    std::map<std::string, duckdb_re2::Regex, std::less<>> expressions_;
};

}  // namespace dlog::duck

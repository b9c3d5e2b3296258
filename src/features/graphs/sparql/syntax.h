/// Declares the Parser class, which spans several files and has one function per grammar rule
/// (SPARQL §19.8).
#pragma once

#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "graphs/sparql/parser.h"
#include "graphs/sparql/query.h"
#include "graphs/sparql/token_reader.h"

namespace dlog::sparql {

/// A recursive descent parser, so `depth_` is limited.
class Parser final : TokenReader {
  public:
    Parser(std::string_view text, std::string_view base)
        : TokenReader(text, std::string(base)), text_(text) {}

    Result<Request> read_request();
    Result<Expression> read_inner_expression();

  private:
    /// Serialized expressions need a higher limit, since `expression_text` parenthesizes each
    /// operator.
    static constexpr int kInnerDepthMax = 3 * kDepthMax;
    /// Maximum depth of a chain of arithmetic operators. `1 + 2 + 3` is nested, since its left
    /// operand is `1 + 2`.
    static constexpr int kChainMax = kDepthMax;

    using GroupPtr = std::shared_ptr<const Group>;
    /// How blank nodes are interpreted, which depends on the enclosing clause.
    enum class Blank : std::uint8_t {
        kVariable,   ///< in a pattern
        kNew,        ///< in a template
        kForbidden,  ///< in DELETE
    };

    // ---- Tokens

    [[nodiscard]] bool is_sign(std::string_view sign) const { return token_.is_sign(sign); }
    [[nodiscard]] bool is_word(std::string_view word) const { return token_.is_word(word); }
    bool take_word(std::string_view word);
    Result<void> expect_sign(std::string_view sign);
    Result<void> expect_word(std::string_view word);
    [[nodiscard]] static std::unexpected<Error> fail_at(std::size_t at, std::string message) {
        return std::unexpected(Error{at, std::move(message)});
    }
    /// Calls `read` one level deeper.
    template <class Read>
    auto descend(const Read& read) -> decltype(read()) {
        if (depth_ == (is_inner_ ? kInnerDepthMax : kDepthMax))
            return fail("a query can be nested at most " + std::to_string(kDepthMax) +
                        " levels deep");
        ++depth_;
        auto result = read();
        --depth_;
        return result;
    }
    Result<void> count(int& counter, int most, const char* what);
    [[nodiscard]] Result<void> check_variables() const;

    // ---- parser.cc

    Result<void> read_prologue();
    Result<Query> read_query();
    Result<void> read_construct(Query& query);
    Result<void> read_describe(Query& query);
    Result<void> read_dataset(Dataset& dataset, std::string_view word);
    Result<void> read_select_clause(Select& select, bool& is_all);
    Result<void> read_where(Select& select);
    Result<void> read_modifiers(Select& select);
    Result<void> read_group_keys(Select& select);
    Result<void> read_order(Select& select);
    Result<void> read_slice(Select& select);
    Result<void> finish_select(Select& select, bool is_all, std::size_t at);
    Result<void> check_grouping(const Select& select, std::size_t at) const;
    Result<std::shared_ptr<const Select>> read_subselect();

    // ---- patterns.cc

    /// Counts a triple, a group or a path step against `kPatternsMax`.
    Result<void> count_pattern();
    Result<GroupPtr> read_group();
    Result<void> read_parts(Group& group);
    /// Parses a group element other than triples or FILTER. Returns false if none starts here.
    Result<bool> read_part(Group& group);
    Result<void> read_bind(Group& group);
    Result<void> read_unions(Group& group);
    Result<void> read_graph(Group& group);
    Result<Values> read_values();
    Result<std::vector<std::optional<std::string>>> read_value_row(std::size_t count);
    Result<void> read_triples_block(std::vector<Triple>& to);
    [[nodiscard]] bool begins_triples() const;
    Result<void> read_same_subject(std::vector<Triple>& to);
    Result<void> read_properties(const Node& subject, std::vector<Triple>& to);
    [[nodiscard]] bool begins_verb() const;
    Result<void> read_verb(Triple& triple);
    Result<Node> read_graph_node(std::vector<Triple>& to);
    Result<Node> read_collection(std::vector<Triple>& to);
    Result<Node> read_node();
    Result<Node> read_variable_or_iri();
    Result<Node> make_blank(const std::string& label);

    Result<Path> read_path();
    Result<Path> read_path_sequence();
    Result<Path> read_path_step();
    Result<Path> read_path_primary();
    Result<Path> read_negated_set();
    Result<Path> read_property();

    // ---- expressions.cc

    Result<Expression> read_expression();
    Result<Expression> read_infixes(int level);
    Result<Expression> read_relation();
    Result<Expression> read_unary();
    Result<Expression> read_primary();
    Result<Expression> read_bracketed();
    /// Parses a Constraint, the argument of FILTER.
    Result<Expression> read_constraint();
    Result<Expression> read_call();
    Result<Expression> read_exists(bool is_negated);
    Result<Expression> read_aggregate(Aggregate aggregate);
    Result<void> read_arguments(Expression& call);
    [[nodiscard]] bool begins_literal() const;

    // ---- updates.cc

    Result<Update> read_update();
    Result<Operation> read_operation();
    Result<Operation> read_data(bool is_insert);
    Result<Operation> read_delete_where();
    /// Parses a modify operation, starting at WITH or just after INSERT or DELETE.
    Result<Operation> read_modify(bool is_insert);
    Result<Operation> read_clear();
    Result<Operation> read_copy(bool clears_target, bool clears_source);
    Result<std::string> read_graph_or_default();
    Result<std::vector<Quad>> read_quads(const Node& default_graph, Blank blank);
    static GroupPtr group_of(const std::vector<Quad>& quads);

    // ---- Names

    int variable(const std::string& name);
    int new_variable();

    std::string_view text_;
    int depth_ = 0;
    int patterns_ = 0;
    int expressions_ = 0;
    /// The length of the longest chain in the operands that `read_infixes` has read so far.
    int chain_ = 0;

    std::vector<std::string> variables_;
    std::map<std::string, int, std::less<>> variable_numbers_;
    Blank blank_ = Blank::kVariable;
    bool has_paths_ = true;
    bool has_variables_ = true;
    bool has_aggregates_ = false;
    /// The input was serialized by `expression_text`.
    bool is_inner_ = false;
    /// A blank node label is scoped to one basic graph pattern (§5.1.1) or one INSERT DATA.
    int basic_pattern_ = 0;
    std::map<std::string, std::pair<int, int>, std::less<>> blank_patterns_;
};

/// Calls `use` with the expression and all its subexpressions, except the arguments of aggregates.
template <class Use>
void for_each_expression(const Expression& expression, const Use& use) {
    use(expression);
    if (expression.op == Operator::kAggregate) return;
    for (const Expression& argument : expression.arguments) for_each_expression(argument, use);
}

/// Whether `test` returns true for any expression that `for_each_expression` visits.
template <class Test>
bool any_expression(const Expression& expression, const Test& test) {
    bool is_found = false;
    for_each_expression(expression,
                        [&](const Expression& each) { is_found = is_found || test(each); });
    return is_found;
}

}  // namespace dlog::sparql

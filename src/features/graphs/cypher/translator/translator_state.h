/// Declares the Translator class, which is implemented in the .cc files of this directory.
#pragma once

#include <array>
#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "graphs/cypher/translator/translator.h"

namespace dlog::cypher {

/// Each clause becomes a common table expression over the previous one. Columns are passed through:
/// the translator tracks which are in scope, and DuckDB prunes the rest. Rows that are read twice
/// are materialized.
class Translator {
  public:
    Translator(GraphSql graph, const Environment& environment, bool needs_ends);

    Result<void> add(const Part& part, std::size_t end);
    /// Returns a SELECT of the variables in scope, as JSON.
    [[nodiscard]] RowsBefore rows() const;
    /// Returns a SELECT of the last projection's items as the query's result columns.
    [[nodiscard]] std::string select(const std::vector<Column>& columns,
                                     const Projection& last) const;
    [[nodiscard]] std::string definitions() const;
    void begin_part();

  private:
    /// The SQL expressions for a variable's parts in the current clause.
    struct Variable {
        enum class Shape : std::uint8_t { kNode, kRelationship, kValue } shape = Shape::kValue;
        std::string value = {};   ///< the JSON, or an element's id
        std::string labels = {};  ///< nodes only
        std::string type = {};    ///< relationships only, like the next three
        std::string from = {};
        std::string to = {};
        std::string ends = {};  ///< both end nodes as JSON; empty if not needed
        std::string properties = {};

        /// Calls `use` with each non-empty part of `variable` and its column name suffix.
        template <class Self, class Use>
        static void each_part(Self& variable, const Use& use) {
            const auto take = [&](auto& part, const char* suffix) {
                if (!part.empty()) use(part, suffix);
            };
            take(variable.value, "");
            take(variable.labels, "_l");
            take(variable.type, "_t");
            take(variable.from, "_a");
            take(variable.to, "_b");
            take(variable.ends, "_e");
            take(variable.properties, "_p");
        }
    };
    using Variables = std::map<std::string, Variable, std::less<>>;

    /// The SELECT under construction for the current MATCH.
    struct Joins {
        std::string columns = {};
        std::string tables = {};
        std::vector<std::string> conditions = {};
        Variables added = {};
        /// The column name of each added variable.
        std::map<std::string, std::string> names = {};
        /// For relationship uniqueness: variables that hold one relationship, and those that hold a
        /// list of ids.
        std::vector<std::string> single = {};
        std::vector<std::string> many = {};
        std::vector<ExpressionPtr> tests = {};
    };

    /// A segment of a path: a variable for one element, or for an SQL list of JSON elements.
    struct Element {
        std::string variable;
        bool is_list = false;
    };
    using Elements = std::vector<Element>;

    // ---- Steps
    std::string next_name(char letter) { return letter + std::to_string(++name_count_); }
    void define(const std::string& name, const std::string& sql, bool is_materialized = false);
    /// Appends a common table expression and makes it the current row source.
    void step(const std::string& sql, bool is_materialized = false);
    /// Adds a row number column, used to join each row with its matches, and returns the column
    /// name.
    std::string number_rows();

    // ---- Clauses
    Result<void> add(const Clause& clause);
    Result<void> add_match(const Match& match);
    Result<void> add_optional(const Match& match);
    Result<void> add_unwind(const Unwind& unwind);
    Result<void> add_projection(Projection projection);
    Result<void> add_groups(const Projection& projection);
    Result<std::string> aggregate_of(const Expression& call);
    Result<void> add_items(const Projection& projection);
    Result<void> add_order(const Projection& projection);
    [[nodiscard]] Result<std::string> count_of(const Expression& expression) const;

    // ---- Patterns
    Result<void> add_path(const PathPattern& path, Joins& joins);
    Result<void> join_node(const NodePattern& node, Joins& joins);
    Result<void> join_relationship(const PathPattern& path, std::size_t index, Joins& joins);
    Result<void> join_hops(const PathPattern& path, std::size_t index, bool is_reversed,
                           Joins& joins, Elements& elements);
    /// Defines a recursive CTE of all paths from the SQL expression `start`, and returns its name.
    Result<std::string> define_paths(const RelationshipPattern& pattern, const std::string& start,
                                     bool lists_relationships, bool lists_path);
    /// Adds conditions that the relationship differs from all others in this MATCH.
    void differ(const std::string& alias, Joins& joins) const;
    /// Returns SQL for the edges, oriented by `direction`. An undirected pattern gets both
    /// orientations.
    [[nodiscard]] std::string edges_for(Direction direction) const;
    void add_variable(Joins& joins, const std::string& name, Variable variable);
    void add_value(Joins& joins, const std::string& name, const std::string& sql);
    [[nodiscard]] const Variable* find(const Joins& joins, const std::string& name) const;
    /// Emits the pending SELECT, then applies the conditions whose variables are all bound.
    Result<void> flush(Joins& joins, bool is_last);
    [[nodiscard]] int selectivity(const NodePattern& node, const Joins& joins) const;

    // ---- Expressions
    /// Returns SQL that computes the value as JSON.
    Result<std::string> value_of(const Expression& expression);
    /// Returns SQL that is true when the condition holds, and false or NULL otherwise.
    Result<std::string> condition_of(const Expression& expression);
    Result<std::string> comparison_of(const Expression& expression);
    /// Returns a call of `function` with the serialized expression and its input values.
    Result<std::string> call_of(const char* function, const Expression& expression);
    Result<ExpressionPtr> with_inputs(const ExpressionPtr& expression,
                                      std::vector<std::string>& inputs,
                                      std::vector<std::string>& local);
    /// Returns the variable that the expression names, or null if it is not a variable in scope.
    [[nodiscard]] const Variable* variable_of(const Expression& expression) const;
    [[nodiscard]] std::optional<std::string> property_sql(const Expression& expression) const;
    [[nodiscard]] std::string text_of(const Variable& variable) const;
    /// Returns SQL for a key that is identical for equal values, even if their JSON differs, as for
    /// 1 and 1.0.
    [[nodiscard]] static std::string key_of(const Variable& variable);
    /// Computes the patterns nested in the expression for all rows, and replaces them with
    /// variables.
    Result<ExpressionPtr> lift(const ExpressionPtr& expression);
    Result<ExpressionPtr> lift_subquery(const Expression& expression);
    [[nodiscard]] bool knows_variables_of(const Expression& expression) const;

    /// The SQL for nodes and edges. It is inlined at each use, since DuckDB cannot copy a topic
    /// scan.
    const GraphSql graph_;
    const Environment& environment_;
    const bool needs_ends_;
    std::string definitions_;
    std::string rows_;
    Variables variables_;
    /// The column by which the rows are sorted; empty if they are not.
    std::string order_;
    std::size_t name_count_ = 0;
    /// A property filter has narrowed the rows to few nodes.
    bool is_narrow_ = false;
};

/// Returns SQL that extracts a property from a JSON object written by `encode`.
[[nodiscard]] std::string property_text(const std::string& properties, std::string_view name);

}  // namespace dlog::cypher

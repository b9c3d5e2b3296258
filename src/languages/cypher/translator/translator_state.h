/// The translator's class. Its functions are in the files named translator.
#pragma once

#include <array>
#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cypher/translator/translator.h"

namespace dlog::cypher {

/// Each clause is a common table expression over the one before it. Columns never leave it; which
/// ones count is known here, and DuckDB drops the others. Rows read twice are materialized.
class Translator {
  public:
    Translator(GraphSql graph, const Environment& environment, bool needs_ends);

    Result<void> add(const Part& part, std::size_t end);
    /// A SELECT of the variables as text.
    [[nodiscard]] RowsBefore rows() const;
    /// A SELECT of the last projection's items, as the query's columns.
    [[nodiscard]] std::string select(const std::vector<Column>& columns,
                                     const Projection& last) const;
    [[nodiscard]] std::string definitions() const;
    void begin_part();

  private:
    /// The SQL of a variable's parts, as the current clause sees them.
    struct Variable {
        enum class Shape : std::uint8_t { kNode, kRelationship, kValue } shape = Shape::kValue;
        std::string value = {};   ///< the text, or an element's id
        std::string labels = {};  ///< of a node
        std::string type = {};    ///< of a relationship, and so are the next three
        std::string from = {};
        std::string to = {};
        std::string ends = {};  ///< both nodes as text; empty if nobody asks for them
        std::string properties = {};

        /// Calls `use` with each part that `variable` has, and with the end of its column's name.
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

    /// The next SELECT of a MATCH that is being translated.
    struct Joins {
        std::string columns = {};
        std::string tables = {};
        std::vector<std::string> conditions = {};
        Variables added = {};
        /// The columns of what was added.
        std::map<std::string, std::string> names = {};
        /// Relationships differ from each other: variables of one, and of lists of ids.
        std::vector<std::string> single = {};
        std::vector<std::string> many = {};
        std::vector<ExpressionPtr> tests = {};
    };

    /// A part of a path: a variable, or one whose SQL is a list of texts.
    struct Element {
        std::string variable;
        bool is_list = false;
    };
    using Elements = std::vector<Element>;

    // ---- Steps
    std::string next_name(char letter) { return letter + std::to_string(++name_count_); }
    void define(const std::string& name, const std::string& sql, bool is_materialized = false);
    /// From now on, the rows are those of this SELECT.
    void step(const std::string& sql, bool is_materialized = false);
    /// Numbers the rows, so that the matches of each can be joined to it. Returns the column.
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
    /// Defines the search for all ways that begin at the SQL `start`. Returns its name.
    Result<std::string> define_ways(const RelationshipPattern& pattern, const std::string& start,
                                    bool lists_relationships, bool lists_path);
    /// Adds conditions by which the relationship is none of the others in this MATCH.
    void differ(const std::string& alias, Joins& joins) const;
    /// The edges as they are seen from both ends, or from the one that the direction says.
    [[nodiscard]] std::string edges_for(Direction direction) const;
    void add_variable(Joins& joins, const std::string& name, Variable variable);
    void add_value(Joins& joins, const std::string& name, const std::string& sql);
    [[nodiscard]] const Variable* find(const Joins& joins, const std::string& name) const;
    /// Ends the SELECT that the joins have gathered, and filters by what can be tested so far.
    Result<void> flush(Joins& joins, bool is_last);
    [[nodiscard]] int selectivity(const NodePattern& node, const Joins& joins) const;

    // ---- Expressions
    /// SQL for the value as text.
    Result<std::string> value_of(const Expression& expression);
    /// SQL that is true where the condition is, and otherwise false or NULL.
    Result<std::string> condition_of(const Expression& expression);
    Result<std::string> comparison_of(const Expression& expression);
    /// A call of `function` with the expression and the values that it needs.
    Result<std::string> call_of(const char* function, const Expression& expression);
    Result<ExpressionPtr> with_inputs(const ExpressionPtr& expression,
                                      std::vector<std::string>& inputs,
                                      std::vector<std::string>& local);
    /// The variable that the expression names. Null if it is another expression, or if the rows
    /// have no such variable.
    [[nodiscard]] const Variable* variable_of(const Expression& expression) const;
    [[nodiscard]] std::optional<std::string> property_sql(const Expression& expression) const;
    [[nodiscard]] std::string text_of(const Variable& variable) const;
    /// SQL that is the same for equal values. Their texts may differ, as those of 1 and 1.0 do.
    [[nodiscard]] static std::string key_of(const Variable& variable);
    /// Computes patterns within the expression for all rows, and puts variables in their place.
    Result<ExpressionPtr> lift(const ExpressionPtr& expression);
    Result<ExpressionPtr> lift_subquery(const Expression& expression);
    [[nodiscard]] bool knows_variables_of(const Expression& expression) const;

    /// Put in wherever elements are read: DuckDB cannot copy what reads a topic.
    const GraphSql graph_;
    const Environment& environment_;
    const bool needs_ends_;
    std::string definitions_;
    std::string rows_;
    Variables variables_;
    /// The column by which the rows are sorted; empty if they are not.
    std::string order_;
    std::size_t name_count_ = 0;
    /// A property has chosen few nodes.
    bool is_narrow_ = false;
};

/// A text as SQL's constant.
[[nodiscard]] std::string sql_text(std::string_view text);
/// SQL for a property, as `encode` has written it into a JSON object.
[[nodiscard]] std::string property_text(const std::string& properties, std::string_view name);

}  // namespace dlog::cypher

/// Runs queries clause by clause. Queries that only read are usually translated to SQL instead, and
/// tests compare the results of both.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <unordered_set>
#include <vector>

#include "cypher/error.h"
#include "cypher/evaluator.h"
#include "cypher/graph.h"
#include "cypher/interpreter/matcher.h"
#include "cypher/tree.h"

namespace dlog::cypher {

/// The rows that one clause passes on to the next.
struct Table {
    std::vector<std::string> names = {};
    std::vector<std::vector<Value>> rows = {};
};

/// Where the ids of new elements come from. They have 52 bits, so that any JSON reader keeps them.
struct Ids {
    static constexpr std::uint64_t kMask = (std::uint64_t{1} << 52) - 1;

    std::function<std::uint64_t()> random;
    /// Ids that stored elements have, which the graph in memory need not know.
    std::unordered_set<std::int64_t> taken = {};
};

/// A hash whose bits are all mixed. Ids that follow from a text are made of it.
[[nodiscard]] std::uint64_t hash_of(std::string_view text);

class Interpreter : public Subqueries {
  public:
    /// Rows between two clauses.
    static constexpr std::size_t kRowsMost = 5'000'000;

    /// `steps` is how many elements and rows the query may look at.
    Interpreter(Graph& graph, const Environment& environment, Ids& ids,
                std::int64_t steps = Matcher::kStepsMost)
        : graph_(graph),
          environment_(environment),
          ids_(ids),
          evaluator_(environment, this),
          steps_left_(steps) {}

    /// A query that `bind` has completed. Without RETURN, there are no rows.
    [[nodiscard]] Result<Table> run(const Query& query);
    /// The clauses of a part from `first` on, over rows that those before it have made.
    [[nodiscard]] Result<Table> run(const Part& part, std::size_t first, Table table);

    Result<bool> has_rows(const Query& query, const Scope& scope) override;
    Result<List> list_matches(const Query& query, const Expression& value,
                              const Scope& scope) override;

  private:
    Result<void> run(const Clause& clause, Table& table);
    /// Joins the rows of the parts as UNION says.
    Result<Table> unite(const Query& query,
                        const std::function<Result<Table>(const Part&)>& run_part);
    /// Runs clauses that belong to one row of others. WITH does not hide the variables of `kept`,
    /// which has one row.
    Result<Table> run_within(const Part& part, Table table, const Table& kept = {});
    /// Counts the rows of clauses within others as steps, since such clauses run many times.
    Result<void> spend(const Table& table, std::uint32_t at);
    Result<void> match(const Match& match, Table& table);
    Result<void> unwind(const Unwind& unwind, Table& table);
    Result<void> call(const Call& call, Table& table);
    Result<void> project(const Projection& projection, Table& table);
    Result<Table> group(const Projection& projection, const Table& table);
    Result<void> sort(const Projection& projection, const Table& before, Table& after,
                      std::vector<std::size_t>& sources);

    Result<void> create(const Create& create, Table& table);
    Result<void> merge(const Merge& merge, Table& table);
    /// Has the graph load, in one step, what all rows are going to look for. `known` are the
    /// variables that are bound when the search comes to the path.
    Result<void> expect_nodes(const PathPattern& path, const std::vector<std::string>& known,
                              const Table& table);
    Result<void> set(const Set& set, Table& table);
    Result<void> remove(const Delete& removal, Table& table);
    Result<void> repeat(const Foreach& loop, Table table);
    Result<void> remove_nodes(const std::vector<NodePtr>& nodes, const Delete& removal);
    Result<void> assign(const std::vector<Assignment>& all, const Scope& scope);
    Result<void> assign(const Assignment& one, const Scope& scope);
    /// Creates the elements of the path that the row does not have yet. With `is_merged`, their ids
    /// follow from the pattern, so that others who merge the same elements get the same ids.
    Result<void> create_path(const PathPattern& path, const std::vector<std::string>& names,
                             std::vector<Value>& row, bool is_merged);
    Result<NodePtr> create_node(const NodePattern& pattern, const Scope& scope,
                                const std::string& description);
    Result<Map> new_properties(const ExpressionPtr& properties, const Scope& scope);
    /// `description` is empty if any id will do.
    std::int64_t new_id(const std::string& description);
    [[nodiscard]] static Result<void> check_rows(const Table& table, std::uint32_t at);

    Graph& graph_;
    const Environment& environment_;
    Ids& ids_;
    Evaluator evaluator_;
    std::int64_t steps_left_;
    std::size_t written_bytes_ = 0;  ///< texts that properties were set to
};

}  // namespace dlog::cypher

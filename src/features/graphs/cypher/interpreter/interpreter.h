/// Runs queries clause by clause. Read-only queries are usually translated to SQL instead, and
/// tests compare the two results.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <unordered_set>
#include <vector>

#include "graphs/cypher/error.h"
#include "graphs/cypher/evaluator.h"
#include "graphs/cypher/graph.h"
#include "graphs/cypher/interpreter/matcher.h"
#include "graphs/cypher/tree.h"

namespace dlog::cypher {

/// The rows that one clause passes on to the next.
struct Table {
    std::vector<std::string> names = {};
    std::vector<std::vector<Value>> rows = {};
};

/// Generates ids for new elements. Ids have 52 bits, so that any JSON parser represents them
/// exactly.
struct Ids {
    static constexpr std::uint64_t kMask = (std::uint64_t{1} << 52) - 1;

    std::function<std::uint64_t()> random;
    /// Ids in use by stored elements, which may not be loaded in the in-memory graph.
    std::unordered_set<std::int64_t> taken = {};
};

/// A well-mixed 64-bit hash, used to derive deterministic ids from strings.
[[nodiscard]] std::uint64_t hash_of(std::string_view text);

class Interpreter : public Subqueries {
  public:
    /// Maximum number of rows passed between two clauses.
    static constexpr std::size_t kRowsMax = 5'000'000;

    /// `steps` limits the number of elements and rows that the query may examine.
    Interpreter(Graph& graph, const Environment& environment, Ids& ids,
                std::int64_t steps = Matcher::kStepsMax)
        : graph_(graph),
          environment_(environment),
          ids_(ids),
          evaluator_(environment, this),
          steps_left_(steps) {}

    /// Runs a query that `bind` has processed. Without RETURN, the result has no rows.
    [[nodiscard]] Result<Table> run(const Query& query);
    /// Runs the clauses of `part` from index `first`. `table` holds the output of the earlier
    /// clauses.
    [[nodiscard]] Result<Table> run(const Part& part, std::size_t first, Table table);

    Result<bool> has_rows(const Query& query, const Scope& scope) override;
    Result<List> list_matches(const Query& query, const Expression& value,
                              const Scope& scope) override;

  private:
    Result<void> run(const Clause& clause, Table& table);
    /// Combines the rows of the query parts with UNION or UNION ALL.
    Result<Table> unite(const Query& query,
                        const std::function<Result<Table>(const Part&)>& run_part);
    /// Runs nested clauses for one outer row. `kept` has one row, whose variables stay in scope
    /// after WITH.
    Result<Table> run_within(const Part& part, Table table, const Table& kept = {});
    /// Charges the rows of nested clauses to the step budget, since such clauses run once per outer
    /// row.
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
    /// Prefetches the path's start nodes for all rows in one call. `known` lists the variables that
    /// are bound when the search reaches the path.
    Result<void> expect_nodes(const PathPattern& path, const std::vector<std::string>& known,
                              const Table& table);
    Result<void> set(const Set& set, Table& table);
    Result<void> remove(const Delete& removal, Table& table);
    Result<void> repeat(const Foreach& loop, Table table);
    Result<void> remove_nodes(const std::vector<NodePtr>& nodes, const Delete& removal);
    Result<void> assign(const std::vector<Assignment>& all, const Scope& scope);
    Result<void> assign(const Assignment& one, const Scope& scope);
    /// Creates the path's elements that are not yet bound in the row. With `is_merged`, ids are
    /// derived from the pattern, so that concurrent queries that merge the same elements get the
    /// same ids.
    Result<void> create_path(const PathPattern& path, const std::vector<std::string>& names,
                             std::vector<Value>& row, bool is_merged);
    Result<NodePtr> create_node(const NodePattern& pattern, const Scope& scope,
                                const std::string& description);
    Result<Map> new_properties(const ExpressionPtr& properties, const Scope& scope);
    /// Derives an id from `description`, or returns a random id if it is empty.
    std::int64_t new_id(const std::string& description);
    [[nodiscard]] static Result<void> check_rows(const Table& table, std::uint32_t at);

    Graph& graph_;
    const Environment& environment_;
    Ids& ids_;
    Evaluator evaluator_;
    std::int64_t steps_left_;
    std::size_t written_bytes_ = 0;  ///< string bytes assigned to properties
};

}  // namespace dlog::cypher

#include "streaming/live_ranking.h"

#include <algorithm>
#include <utility>

#include "base/joined.h"
#include "streaming/live_inputs.h"
#include "streaming/live_rows.h"

namespace dlog::duck {
namespace {

/// Builds the SQL over tables that have the columns of the candidates.
class RankingSql {
  public:
    explicit RankingSql(const Ranking& ranking)
        : ranking_(ranking),
          names_(numbered_names("c", ranking.candidates->select_list.size())),
          rank_(names_.at(ranking.partition_count)),
          limit_(std::to_string(ranking.limit)) {}

    [[nodiscard]] SelectTree ranked(SelectTree candidates) const {
        SelectTree all =
            select_of("SELECT *", as_table(std::move(candidates), "candidates", names_));
        // DuckDB finds the first rows without sorting all of them.
        if (ranking_.partition_count == 0)
            all = select_of("SELECT * ORDER BY " + joined(ranking_.order) + " LIMIT " + limit_,
                            std::move(all->from_table));
        SelectTree numbered = select_of("SELECT *, row_number() OVER (" + window() + ") AS place",
                                        as_table(std::move(all), "rows"));
        return select_of("SELECT " + placed() + " WHERE place <= " + limit_,
                         as_table(std::move(numbered), "numbered"));
    }

    /// Selects the keys of all ranks of the partitions of `changes`.
    [[nodiscard]] SelectTree keys(duckdb::ColumnDataCollection& changes, std::size_t most) const {
        const std::string partitions = joined(columns(0, ranking_.partition_count));
        SelectTree keys = select_of(
            std::string("SELECT ") + (partitions.empty() ? "" : "p.*, ") + "range LIMIT " +
                std::to_string(most),
            as_table(select_of("SELECT DISTINCT " + (partitions.empty() ? "1" : partitions),
                               flagged(changes, "changes")),
                     "p"));
        add_join(*keys, std::move(select_of("FROM range(1, " + limit_ + " + 1)")->from_table),
                 duckdb::JoinRefType::CROSS, duckdb::JoinType::INNER, nullptr);
        return keys;
    }

    /// Step 2. Selects the stored and the new rows up to the `place` N. A removed row has the place
    /// of the row before it, and a new row has the rank 0.
    [[nodiscard]] SelectTree merged(duckdb::ColumnDataCollection& stored,
                                    duckdb::ColumnDataCollection& changes) const {
        const auto identity = columns(names_.size() - ranking_.identity_count, names_.size());
        std::vector<SelectTree> parts;
        for (const bool is_kept : {true, false}) {
            parts.push_back(select_of(is_kept ? "SELECT *, true" : "SELECT *, false",
                                      as_table(stored, "a", names_)));
            add_join(*parts.back(), flagged(changes, "b"), duckdb::JoinRefType::REGULAR,
                     is_kept ? duckdb::JoinType::ANTI : duckdb::JoinType::SEMI, same(identity));
        }
        // The changes of several sources can add the same row.
        parts.push_back(
            select_of("SELECT * WHERE is_live QUALIFY row_number() OVER (PARTITION BY " +
                          joined(identity) + ") = 1",
                      flagged(changes, "b")));
        return select_of(
            "SELECT *, count(*) FILTER (WHERE is_live) OVER (" + window() +
                ", is_live DESC ROWS UNBOUNDED PRECEDING) AS place QUALIFY place <= " + limit_,
            as_table(union_of(std::move(parts)), "rows", names_with({"is_live"})));
    }

    /// Step 3. Selects one row of each partition of `merged` that may lack rows.
    [[nodiscard]] SelectTree incomplete(duckdb::ColumnDataCollection& merged) const {
        return select_of("SELECT * WHERE " + rank_ + " = " + limit_ + " AND place < " + limit_,
                         as_table(merged, "m", names_with({"is_live", "place"})));
    }

    /// Step 4. Selects the ranked rows of the partitions of `merged`.
    [[nodiscard]] SelectTree result(duckdb::ColumnDataCollection& merged,
                                    duckdb::ColumnDataCollection& incomplete) const {
        const auto all_names = names_with({"is_live", "place"});
        std::vector<SelectTree> parts;
        parts.push_back(
            select_of("SELECT " + placed() + " WHERE is_live", as_table(merged, "a", all_names)));
        if (incomplete.Count() == 0) return std::move(parts[0]);
        const auto join = [&](duckdb::SelectNode& select, duckdb::JoinType type) {
            add_join(select, as_table(incomplete, "b", all_names), duckdb::JoinRefType::REGULAR,
                     type, same(columns(0, ranking_.partition_count)));
        };
        join(*parts[0], duckdb::JoinType::ANTI);
        SelectTree candidates =
            select_of("SELECT *", as_table(ranking_.candidates->Copy(), "a", names_));
        join(*candidates, duckdb::JoinType::SEMI);
        parts.push_back(ranked(std::move(candidates)));
        return select_of("SELECT *", as_table(union_of(std::move(parts)), "rows", names_));
    }

  private:
    [[nodiscard]] std::vector<std::string> columns(std::size_t first, std::size_t end) const {
        return {names_.begin() + static_cast<std::ptrdiff_t>(first),
                names_.begin() + static_cast<std::ptrdiff_t>(end)};
    }

    [[nodiscard]] duckdb::vector<std::string> names_with(
        std::initializer_list<const char*> more) const {
        duckdb::vector<std::string> names = names_;
        names.insert(names.end(), more.begin(), more.end());
        return names;
    }

    [[nodiscard]] TableTree flagged(duckdb::ColumnDataCollection& changes,
                                    const char* alias) const {
        return as_table(changes, alias, names_with({"is_live"}));
    }

    [[nodiscard]] std::string window() const {
        const std::string partitions = joined(columns(0, ranking_.partition_count));
        return (partitions.empty() ? "" : "PARTITION BY " + partitions) + " ORDER BY " +
               joined(ranking_.order);
    }

    /// The list of columns, with `place` as the rank.
    [[nodiscard]] std::string placed() const {
        return joined(names_, ", ", [&](const std::string& name) {
            return name == rank_ ? "place AS " + rank_ : name;
        });
    }

    /// The condition that the tables `a` and `b` have the same values in these columns.
    static ExpressionTree same(const std::vector<std::string>& columns) {
        ExpressionTree condition;
        for (const std::string& name : columns)
            add_condition(condition,
                          expression_of("a." + name + " IS NOT DISTINCT FROM b." + name));
        return condition ? std::move(condition) : expression_of("true");
    }

    const Ranking& ranking_;
    const duckdb::vector<std::string> names_;
    const std::string rank_;
    const std::string limit_;
};

/// Step 1. Returns the affected candidates, with a last column that is false for an old version.
Collected changed_candidates(LiveSession& session, const Ranking& ranking, LiveInputs& inputs) {
    std::vector<SelectTree> variants;
    for (const bool is_old : {false, true}) {
        const SelectTree flagged = copy_of(*ranking.candidates);
        flagged->select_list.push_back(expression_of(is_old ? "false" : "true"));
        std::ranges::move(inputs.reached(*flagged, is_old), back_inserter(variants));
    }
    return session.run(union_of(std::move(variants)));
}

}  // namespace

SelectTree ranked_rows(const Ranking& ranking, SelectTree candidates) {
    return RankingSql(ranking).ranked(std::move(candidates));
}

SelectTree with_leading_keys(SelectTree select, std::size_t count) {
    std::string columns = "SELECT *";
    for (const std::string& name : numbered_names("c", count)) columns += ", " + name;
    return select_of(columns, as_table(std::move(select), "ranked"));
}

std::optional<Reranked> rerank(LiveSession& session, const LivePlan& plan, LiveInputs& inputs,
                               LiveStore& store, std::size_t keys_max) {
    const RankingSql sql(*plan.ranking);
    const Collected changes = changed_candidates(session, *plan.ranking, inputs);
    const Collected keys = session.run(sql.keys(*changes, keys_max + 1));
    if (keys->Count() > keys_max) return std::nullopt;
    Collected stored =
        duckdb::make_uniq<duckdb::ColumnDataCollection>(session.context(), plan.types);
    for (duckdb::DataChunk& chunk : keys->Chunks()) {
        duckdb::DataChunk rows;
        rows.Initialize(duckdb::Allocator::DefaultAllocator(), plan.types);
        decode_rows(session.context(), plan, store.find(keys_in(chunk, 0, plan.key_count)), rows);
        stored->Append(rows);
    }
    const Collected merged = session.run(sql.merged(*stored, *changes));
    const Collected incomplete = session.run(sql.incomplete(*merged));
    return Reranked{
        .rows = session.run(with_leading_keys(sql.result(*merged, *incomplete), plan.key_count)),
        .stored = std::move(stored)};
}

}  // namespace dlog::duck

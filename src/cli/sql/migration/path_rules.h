/// Decides whether two paths are equal under a schema's equations.
///
/// This is the word problem, which is undecidable in general. Knuth-Bendix completion ("Simple word
/// problems in universal algebras", 1970) turns the equations into confluent rewrite rules. If
/// completion terminates, two paths are equal if and only if they reduce to the same path. If it
/// exceeds the work limit, the result may be `kUnknown`.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "cli/sql/migration/schema.h"

namespace dlog::migration {

class PathRules {
  public:
    /// `work_max` limits the number of column comparisons. 10 million take less than a second.
    explicit PathRules(const Schema& schema, std::uint64_t work_max = 10'000'000);

    /// Both paths must have the same start and end.
    [[nodiscard]] Verdict are_same(const Steps& left, const Steps& right) const;
    /// Returns the shortest known equivalent path, which is unique if `is_complete`.
    [[nodiscard]] Steps reduce(Steps steps) const;
    /// False if completion did not finish, or once the work budget for queries is exhausted.
    /// Results may then miss that two paths are equal.
    [[nodiscard]] bool is_complete() const { return is_complete_ && work_left_ > 0; }

    /// Returns the distinct paths from the entity, shortest first. Returns `nullopt` if there are
    /// more than `most`, or if that cannot be decided.
    [[nodiscard]] std::optional<std::vector<Steps>> paths_from(EntityId start,
                                                               std::size_t most) const;

  private:
    struct Rule {
        Steps left;
        Steps right;  ///< Precedes `left` in shortlex order.
    };
    struct Pair {
        Steps left;
        Steps right;
    };

    void complete(std::vector<Pair> waiting);
    void add(Rule rule, std::vector<Pair>& waiting);
    void add_overlaps(const Rule& first, const Rule& second, std::vector<Pair>& waiting);
    /// Applies one rewrite rule. Returns false if none matches.
    bool shorten(Steps& steps) const;

    const Schema& schema_;
    std::vector<std::vector<ColumnId>> columns_of_;  ///< by entity
    std::vector<Rule> rules_;
    mutable std::uint64_t work_left_;
    bool is_complete_ = false;
};

}  // namespace dlog::migration

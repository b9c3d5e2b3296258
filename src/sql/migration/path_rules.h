/// Decides whether two paths of a schema are the same by its equations.
///
/// In general nobody can: it is the word problem. Knuth and Bendix ("Simple word problems in
/// universal algebras", 1970) turn the equations into rules that shorten paths until no rule
/// contradicts another. Where that comes to an end, two paths are the same if and only if they
/// shorten to one; where it does not end within the bounds, `kUnknown` is an answer.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "migration/schema.h"

namespace dlog::migration {

class PathRules {
  public:
    /// `work_most` bounds the comparisons of columns, and with them the time: 10 million take less
    /// than a second.
    explicit PathRules(const Schema& schema, std::uint64_t work_most = 10'000'000);

    /// Two paths with the same ends.
    [[nodiscard]] Verdict are_same(const Steps& left, const Steps& right) const;
    /// The shortest path that is known to be the same. The only one if `is_complete`.
    [[nodiscard]] Steps reduce(Steps steps) const;
    /// False if the equations have too many consequences, and once the work for questions is used
    /// up: answers since then may have missed that two paths are the same.
    [[nodiscard]] bool is_complete() const { return is_complete_ && work_left_ > 0; }

    /// The different paths that begin at the entity, the shortest first. Nothing if there are more
    /// than `most`, or if that cannot be decided.
    [[nodiscard]] std::optional<std::vector<Steps>> paths_from(EntityId start,
                                                               std::size_t most) const;

  private:
    struct Rule {
        Steps left;
        Steps right;  ///< Shorter, or of the same length and less.
    };
    struct Pair {
        Steps left;
        Steps right;
    };

    void complete(std::vector<Pair> waiting);
    void add(Rule rule, std::vector<Pair>& waiting);
    void add_overlaps(const Rule& first, const Rule& second, std::vector<Pair>& waiting);
    /// Applies one rule. Returns false if none fits.
    bool shorten(Steps& steps) const;

    const Schema& schema_;
    std::vector<std::vector<ColumnId>> columns_of_;  ///< by entity
    std::vector<Rule> rules_;
    mutable std::uint64_t work_left_;
    bool is_complete_ = false;
};

}  // namespace dlog::migration

/// Small schemas without loops, and all of their paths compared by brute force. For tests.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <numeric>
#include <string>
#include <utility>
#include <vector>

#include "base/random.h"
#include "cli/sql/migration/schema.h"

namespace dlog::migration::test {

/// A union-find structure.
class Classes {
  public:
    std::size_t add() {
        parents_.push_back(parents_.size());
        return parents_.size() - 1;
    }
    [[nodiscard]] std::size_t find(std::size_t one) const {
        while (parents_[one] != one) one = parents_[one];
        return one;
    }
    void join(std::size_t a, std::size_t b) { parents_[find(a)] = find(b); }

  private:
    std::vector<std::size_t> parents_;
};

/// All paths of a schema without loops.
class AllPaths {
  public:
    explicit AllPaths(const Schema& schema) {
        for (EntityId id = 0; id < schema.entities.size(); ++id) add(schema, {.start = id});
        // An equation also holds with any prefix and any suffix.
        for (const Equation& equation : schema.equations) {
            for (const auto& [before, number] : numbers_) {
                if (schema.end_of({before.first, before.second}) != equation.left.start) continue;
                for (const auto& [after, unused] : numbers_) {
                    if (schema.end_of(equation.left) != after.first) continue;
                    join(before, equation, after.second);
                }
                if (!schema.end_of(equation.left)) join(before, equation, {});
            }
        }
    }

    using Key = std::pair<EntityId, Steps>;
    /// Equal paths get the same number.
    [[nodiscard]] std::size_t number(EntityId start, const Steps& steps) const {
        return classes_.find(numbers_.at({start, steps}));
    }
    [[nodiscard]] const std::map<Key, std::size_t>& all() const { return numbers_; }

  private:
    void add(const Schema& schema, Path path) {
        numbers_[{path.start, path.steps}] = classes_.add();
        const auto end = schema.end_of(path);
        if (!end) return;
        for (ColumnId id = 0; id < schema.columns.size(); ++id) {
            if (schema.columns[id].from != *end) continue;
            Path longer = path;
            longer.steps.push_back(id);
            add(schema, std::move(longer));
        }
    }
    void join(const Key& before, const Equation& equation, const Steps& after) {
        const auto whole = [&](const Path& middle) {
            Steps steps = before.second;
            steps.insert(steps.end(), middle.steps.begin(), middle.steps.end());
            steps.insert(steps.end(), after.begin(), after.end());
            return numbers_.at({before.first, steps});
        };
        classes_.join(whole(equation.left), whole(equation.right));
    }

    std::map<Key, std::size_t> numbers_;
    Classes classes_;
};

/// References lead from one entity to a later one, so that there are no loops.
inline Schema random_schema(Random& random, std::size_t entities, std::size_t columns) {
    Schema schema{.name = "s"};
    for (std::size_t i = 0; i < entities; ++i) {
        schema.entities.push_back({.name = "e" + std::to_string(i), .key = "id", .key_type = "T"});
    }
    for (std::size_t i = 0; i < columns; ++i) {
        Column column{.name = "c" + std::to_string(i),
                      .from = static_cast<EntityId>(random.below(entities))};
        const std::size_t later = entities - column.from - 1;
        if (later > 0 && random.chance(2, 3)) {
            column.to = static_cast<EntityId>(column.from + 1 + random.below(later));
        } else {
            column.type = "T";
        }
        schema.columns.push_back(std::move(column));
    }
    return schema;
}

/// Adds up to `count` equations between paths with the same endpoints.
inline void add_equations(Schema& schema, Random& random, std::size_t count) {
    const AllPaths paths(schema);
    const std::vector<std::pair<AllPaths::Key, std::size_t>> all(paths.all().begin(),
                                                                 paths.all().end());
    for (std::size_t tries = 0; tries < 20 && schema.equations.size() < count; ++tries) {
        const auto& [a, b] =
            std::pair(all[random.below(all.size())].first, all[random.below(all.size())].first);
        const Path left{a.first, a.second};
        const Path right{b.first, b.second};
        if (left == right || left.start != right.start) continue;
        if (schema.end_of(left) != schema.end_of(right)) continue;
        schema.equations.push_back({.left = left, .right = right});
    }
}

}  // namespace dlog::migration::test

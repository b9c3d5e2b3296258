// Checks the losslessness verdict against actual data: small old databases are migrated along the
// mapping, adding only the necessary rows (the left Kan extension), and read back.
#include <doctest/doctest.h>

#include <map>
#include <optional>
#include <set>
#include <vector>

#include "cli/sql/migration/proof.h"
#include "cli/sql/migration/testing_paths.h"

namespace dlog::migration {
namespace {

using test::AllPaths;

/// Rows are numbered from 0. `columns` holds each column's value for each row of its entity.
struct Database {
    std::vector<std::size_t> rows;
    std::vector<std::vector<std::size_t>> columns;

    [[nodiscard]] std::size_t follow(std::size_t row, const Steps& steps) const {
        for (const ColumnId step : steps) row = columns[step][row];
        return row;
    }
};

bool obeys(const Database& database, const Schema& schema) {
    for (const auto& [left, right, line] : schema.equations) {
        for (std::size_t row = 0; row < database.rows[left.start]; ++row) {
            if (database.follow(row, left.steps) != database.follow(row, right.steps)) return false;
        }
    }
    return true;
}

std::optional<Database> random_database(const Schema& schema, Random& random) {
    Database database;
    for (std::size_t i = 0; i < schema.entities.size(); ++i) {
        database.rows.push_back(random.below(4));
    }
    for (const Column& column : schema.columns) {
        const std::size_t most = column.to ? database.rows[*column.to] : 3;
        if (most == 0 && database.rows[column.from] > 0) return std::nullopt;
        auto& values = database.columns.emplace_back();
        for (std::size_t row = 0; row < database.rows[column.from]; ++row) {
            values.push_back(random.below(most));
        }
    }
    return obeys(database, schema) ? std::optional(database) : std::nullopt;
}

/// Builds one row of `start` and all rows reachable from it, merging rows only by an equation.
Database free_database(const Schema& schema, const AllPaths& paths, EntityId start) {
    std::map<std::size_t, std::size_t> places;
    Database database{.rows = std::vector<std::size_t>(schema.entities.size())};
    database.columns.resize(schema.columns.size());
    for (const auto& [path, unused] : paths.all()) {
        if (path.first != start) continue;
        const auto end = schema.end_of({path.first, path.second});
        const std::size_t number = paths.number(path.first, path.second);
        if (end && !places.contains(number)) places[number] = database.rows[*end]++;
        if (!end) places[number] = 100 + number;
    }
    for (ColumnId id = 0; id < schema.columns.size(); ++id) {
        database.columns[id].resize(database.rows[schema.columns[id].from]);
    }
    for (const auto& [path, unused] : paths.all()) {
        if (path.first != start || path.second.empty()) continue;
        const Steps before(path.second.begin(), path.second.end() - 1);
        const std::size_t row = places.at(paths.number(start, before));
        database.columns[path.second.back()][row] = places.at(paths.number(start, path.second));
    }
    return database;
}

/// Migrates the database and reads it back. True if every row and value is unchanged.
class Journey {
  public:
    Journey(const Migration& migration, const AllPaths& places, const Database& database)
        : migration_(migration), places_(places), database_(database) {}

    bool keeps_all() {
        for (EntityId id = 0; id < database_.rows.size(); ++id) {
            for (std::size_t row = 0; row < database_.rows[id]; ++row) move(id, row);
        }
        return keeps_rows() && keeps_values();
    }

  private:
    /// Returns the node that a new-schema path reaches from the image of an old row.
    std::size_t node(EntityId id, std::size_t row, const Steps& steps) {
        const EntityId place = migration_.mapping.entities[id];
        const auto [found, is_new] = nodes_.try_emplace({id, row, places_.number(place, steps)}, 0);
        if (is_new) {
            found->second = classes_.add();
            ends_.push_back(migration_.after.end_of({place, steps}));
        }
        return found->second;
    }
    std::size_t value_node(std::size_t value) {
        const auto [found, is_new] = values_.try_emplace(value, 0);
        if (is_new) {
            found->second = classes_.add();
            ends_.emplace_back();
        }
        return found->second;
    }

    void move(EntityId id, std::size_t row) {
        for (const auto& [path, unused] : places_.all()) {
            if (path.first == migration_.mapping.entities[id]) (void)node(id, row, path.second);
        }
        for (ColumnId column = 0; column < migration_.before.columns.size(); ++column) {
            if (migration_.before.columns[column].from != id) continue;
            const Steps& place = migration_.mapping.columns[column].path->steps;
            const std::size_t partner = database_.columns[column][row];
            const auto& to = migration_.before.columns[column].to;
            if (!to) {
                classes_.join(node(id, row, place), value_node(partner));
                continue;
            }
            for (const auto& [path, unused] : places_.all()) {
                if (path.first != migration_.mapping.entities[*to]) continue;
                Steps whole = place;
                whole.insert(whole.end(), path.second.begin(), path.second.end());
                classes_.join(node(id, row, whole), node(*to, partner, path.second));
            }
        }
    }

    bool keeps_rows() {
        for (EntityId id = 0; id < database_.rows.size(); ++id) {
            std::set<std::size_t> old_rows;
            for (std::size_t row = 0; row < database_.rows[id]; ++row) {
                old_rows.insert(classes_.find(node(id, row, {})));
            }
            if (old_rows.size() != database_.rows[id]) return false;
            for (std::size_t i = 0; i < ends_.size(); ++i) {
                const bool is_row = ends_[i] == migration_.mapping.entities[id];
                if (is_row && !old_rows.contains(classes_.find(i))) return false;
            }
        }
        return true;
    }
    bool keeps_values() const {
        std::set<std::size_t> different;
        for (const auto& [value, number] : values_) different.insert(classes_.find(number));
        return different.size() == values_.size();
    }

    const Migration& migration_;
    const AllPaths& places_;
    const Database& database_;
    std::map<std::tuple<EntityId, std::size_t, std::size_t>, std::size_t> nodes_;
    std::map<std::size_t, std::size_t> values_;
    std::vector<std::optional<EntityId>> ends_;  ///< by node
    test::Classes classes_;
};

/// Returns a mapping from a new random schema, or `nullopt` if a column cannot be mapped.
std::optional<Migration> random_migration(Random& random) {
    Migration migration{
        .before = test::random_schema(random, 1 + random.below(3), random.below(5)),
        .after = test::random_schema(random, 1 + random.below(4), 1 + random.below(6))};
    test::add_equations(migration.after, random, random.below(3));
    const AllPaths places(migration.after);
    for (std::size_t i = 0; i < migration.before.entities.size(); ++i) {
        migration.mapping.entities.push_back(
            static_cast<EntityId>(random.below(migration.after.entities.size())));
    }
    for (const Column& column : migration.before.columns) {
        std::vector<Path> fitting;
        for (const auto& [path, unused] : places.all()) {
            const auto end = migration.after.end_of({path.first, path.second});
            const bool is_right_end =
                column.to ? end == migration.mapping.entities[*column.to] : !end;
            if (path.first == migration.mapping.entities[column.from] && is_right_end) {
                fitting.push_back({path.first, path.second});
            }
        }
        if (fitting.empty()) return std::nullopt;
        migration.mapping.columns.push_back({.path = fitting[random.below(fitting.size())]});
    }
    test::add_equations(migration.before, random, random.below(3));
    return migration;
}

TEST_CASE("random migrations: what is called lossless is, and what is not loses rows or values") {
    Random random(11);
    std::map<Verdict, int> counts;
    for (int round = 0; round < 3000; ++round) {
        const std::optional<Migration> migration = random_migration(random);
        if (!migration) continue;
        const AllPaths places(migration->after);
        const PathRules before(migration->before);
        const PathRules after(migration->after);
        bool holds = true;
        for (std::size_t i = 0; const EquationProof& proof : prove_equations(*migration, after)) {
            const Equation& equation = migration->before.equations[i++];
            const Path left = *migration->mapping.image_of(equation.left);
            const Path right = *migration->mapping.image_of(equation.right);
            const bool is_same =
                places.number(left.start, left.steps) == places.number(right.start, right.steps);
            REQUIRE(proof.holds == (is_same ? Verdict::kYes : Verdict::kNo));
            holds = holds && is_same;
        }
        if (!holds) continue;
        const LossProof loss = prove_lossless(*migration, before, after);
        ++counts[loss.is_lossless];
        bool keeps_all = true;
        const AllPaths paths(migration->before);
        for (EntityId id = 0; id < migration->before.entities.size(); ++id) {
            const Database database = free_database(migration->before, paths, id);
            REQUIRE(obeys(database, migration->before));
            keeps_all = keeps_all && Journey(*migration, places, database).keeps_all();
        }
        for (int tries = 0; tries < 30; ++tries) {
            const auto database = random_database(migration->before, random);
            if (!database) continue;
            keeps_all = keeps_all && Journey(*migration, places, *database).keeps_all();
        }
        INFO(round << ": " << loss.text);
        if (loss.is_lossless == Verdict::kYes) REQUIRE(keeps_all);
        if (loss.is_lossless == Verdict::kNo) REQUIRE(!keeps_all);
    }
    CHECK(counts[Verdict::kYes] > 100);
    CHECK(counts[Verdict::kNo] > 100);
}

}  // namespace
}  // namespace dlog::migration

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include "cli/sql/migration/proof.h"

namespace dlog::migration {

namespace {

/// Limits on the number of distinct paths that are compared, per entity and in total.
constexpr std::size_t kPathsMax = 2000;
constexpr std::size_t kAllPathsMax = 50'000;

/// Compares all paths of both schemas, if there are finitely many.
class PathComparison {
  public:
    PathComparison(const Migration& migration, const PathRules& before, const PathRules& after)
        : old_(migration.before),
          now_(migration.after),
          mapping_(migration.mapping),
          before_(before),
          after_(after) {}

    /// Returns nothing if there are too many paths.
    std::optional<LossProof> compare() {
        std::size_t left = kAllPathsMax;
        const auto take = [&left](const PathRules& rules, EntityId start) {
            auto paths = rules.paths_from(start, std::min(left, kPathsMax));
            if (paths) left -= std::min(left, paths->size());
            return paths;
        };
        for (EntityId id = 0; id < old_.entities.size(); ++id) {
            auto paths = take(before_, id);
            auto places = take(after_, mapping_.entities[id]);
            if (!paths || !places) return std::nullopt;
            old_paths_.push_back(*std::move(paths));
            new_paths_.push_back(*std::move(places));
        }
        for (EntityId id = 0; id < old_.entities.size(); ++id) {
            if (auto proof = find_merged(id)) return proof;
        }
        for (EntityId id = 0; id < old_.entities.size(); ++id) {
            if (auto proof = find_added(id)) return proof;
            if (auto proof = find_forced(id)) return proof;
        }
        return LossProof{.is_lossless = Verdict::kYes};
    }

  private:
    /// Old paths, keyed by their image in the new schema and by their old target entity, since
    /// several old entities may have been merged.
    using Images = std::map<std::pair<Steps, std::optional<EntityId>>, Steps>;

    Steps image(EntityId start, const Steps& steps) const {
        return after_.reduce(mapping_.image_of({.start = start, .steps = steps})->steps);
    }
    std::string old_text(EntityId start, const Steps& steps) const {
        return old_.text_of({.start = start, .steps = steps});
    }
    std::string new_text(EntityId start, const Steps& steps) const {
        const EntityId place = mapping_.entities[start];
        return now_.text_of({.start = place, .steps = steps}) + " of " + now_.entities[place].name;
    }

    /// Finds two distinct old paths that map to the same new path.
    std::optional<LossProof> find_merged(EntityId id) {
        Images& images = images_.emplace_back();
        for (const Steps& steps : old_paths_[id]) {
            const auto end = old_.end_of({.start = id, .steps = steps});
            Steps place = image(id, steps);
            const auto [other, is_new] = images.try_emplace({place, end}, steps);
            if (is_new) continue;
            return LossProof{Verdict::kNo, old_.entities[id].line,
                             old_text(id, other->second) + " and " + old_text(id, steps) + " of " +
                                 old_.entities[id].name + " become one: " + new_text(id, place)};
        }
        return std::nullopt;
    }

    /// Finds a new path between mapped entities that has no old counterpart. Migrated rows would
    /// have to reference rows that never existed.
    std::optional<LossProof> find_added(EntityId id) const {
        for (const Steps& steps : new_paths_[id]) {
            const auto end = now_.end_of({.start = mapping_.entities[id], .steps = steps});
            if (!end) continue;
            for (EntityId to = 0; to < old_.entities.size(); ++to) {
                if (mapping_.entities[to] != *end || images_[id].contains({steps, to})) continue;
                const std::string& one = old_.entities[id].name;
                const std::string& other = old_.entities[to].name;
                std::string why =
                    steps.empty()
                        ? one + " and " + other + " are both " + now_.entities[*end].name +
                              ": each would have the other's rows too"
                        : new_text(id, steps) + " leads from " + one + " to " + other + ", and " +
                              old_.name + " has no such path: old rows would need new partners";
                return LossProof{Verdict::kNo, old_.entities[id].line, std::move(why)};
            }
        }
        return std::nullopt;
    }

    /// Finds a new value of an entity that must equal an old value of the rows that reference it.
    /// Those rows may differ in the old value, but would share the new one.
    std::optional<LossProof> find_forced(EntityId id) const {
        for (const Steps& value : new_paths_[id]) {
            const EntityId start = mapping_.entities[id];
            if (now_.end_of({.start = start, .steps = value})) continue;
            if (images_[id].contains({value, std::nullopt})) continue;
            for (ColumnId column = 0; column < old_.columns.size(); ++column) {
                if (old_.columns[column].to != id) continue;
                const EntityId from = old_.columns[column].from;
                Steps seen = mapping_.columns[column].path->steps;
                seen.insert(seen.end(), value.begin(), value.end());
                const auto forced = images_[from].find({after_.reduce(seen), std::nullopt});
                if (forced == images_[from].end()) continue;
                // The old schema may already force the rows to share this value.
                const bool is_shared = std::ranges::any_of(old_paths_[id], [&](const Steps& steps) {
                    return before_.are_same(joined(column, steps), forced->second) == Verdict::kYes;
                });
                return LossProof{
                    is_shared ? Verdict::kUnknown : Verdict::kNo, old_.columns[column].line,
                    old_text(from, forced->second) + " of " + old_.entities[from].name +
                        " becomes " + new_text(id, value) + ", which several rows share"};
            }
        }
        return std::nullopt;
    }

    static Steps joined(ColumnId first, const Steps& others) {
        Steps steps = {first};
        steps.insert(steps.end(), others.begin(), others.end());
        return steps;
    }

    const Schema& old_;
    const Schema& now_;
    const Mapping& mapping_;
    const PathRules& before_;
    const PathRules& after_;
    // Indexed by old entity.
    std::vector<std::vector<Steps>> old_paths_;
    std::vector<std::vector<Steps>> new_paths_;
    std::vector<Images> images_;
};

/// Proves losslessness from the columns alone, for cyclic schemas, which have infinitely many
/// paths. A piece is a path of the new schema that passes through no mapped entity. The proof
/// requires that each old column maps to a piece, and that each piece between mapped entities, and
/// each piece of each equation, is an old column. Then every new path between old entities is one
/// chain of old columns, and two chains are equal in one schema if they are in the other.
///
/// If the proof fails, `loss` may still explain what the migration loses.
class PieceComparison {
  public:
    PieceComparison(const Migration& migration, const PathRules& before)
        : old_(migration.before),
          now_(migration.after),
          mapping_(migration.mapping),
          before_(before) {}

    bool is_proven() {
        owners_.resize(now_.entities.size());
        for (EntityId id = 0; id < old_.entities.size(); ++id) {
            auto& owner = owners_[mapping_.entities[id]];
            if (owner) return false;
            owner = id;
        }
        for (ColumnId id = 0; id < old_.columns.size(); ++id) {
            if (!add_piece(id)) return false;
        }
        for (EntityId id = 0; id < old_.entities.size(); ++id) {
            Steps steps;
            std::set<EntityId> met;
            if (!has_all_pieces(mapping_.entities[id], steps, met)) return false;
        }
        return std::ranges::all_of(now_.equations, [&](const Equation& equation) {
            return !is_reached(equation.left.start) || is_known(equation);
        });
    }

    /// Returns nothing if a loss is not certain.
    [[nodiscard]] const std::optional<LossProof>& loss() const { return loss_; }

  private:
    bool add_piece(ColumnId id) {
        const Steps& steps = mapping_.columns[id].path->steps;
        if (steps.empty()) return false;
        for (std::size_t i = 0; i + 1 < steps.size(); ++i) {
            if (owners_[*now_.columns[steps[i]].to]) return false;
        }
        const auto [other, is_new] = pieces_.try_emplace(steps, id);
        if (!is_new && before_.are_same({other->second}, {id}) == Verdict::kNo) {
            loss_ = {
                Verdict::kNo, mapping_.columns[id].line,
                old_.columns[other->second].name + " and " + old_.columns[id].name + " become one"};
        }
        return is_new;
    }

    /// Records a loss if this path of the new schema cannot match an old path, because it has a new
    /// column that no equation or mapping mentions.
    void note_new_path(const Steps& steps) {
        const auto is_free = [this](ColumnId column) {
            const auto has = [column](const Steps& path) {
                return std::ranges::find(path, column) != path.end();
            };
            return std::ranges::none_of(now_.equations,
                                        [&](const Equation& equation) {
                                            return has(equation.left.steps) ||
                                                   has(equation.right.steps);
                                        }) &&
                   std::ranges::none_of(mapping_.columns,
                                        [&](const Place& place) { return has(place.path->steps); });
        };
        const auto free = std::ranges::find_if(steps, is_free);
        if (free == steps.end()) return;
        const Column& column = now_.columns[*free];
        loss_ = {Verdict::kNo, 0,
                 column.name + " of " + now_.entities[column.from].name +
                     " adds a path between old entities that " + old_.name +
                     " does not have: old rows would need new partners"};
    }

    /// Whether every path from `at` to an old entity, through new entities only, is an old column.
    /// `steps` is the path so far, and `met` holds the new entities on it.
    bool has_all_pieces(EntityId at, Steps& steps, std::set<EntityId>& met) {
        if (++work_ > kPathsMax) return false;
        reached_.insert(at);
        for (ColumnId column = 0; column < now_.columns.size(); ++column) {
            const Column& next = now_.columns[column];
            if (next.from != at || !next.to) continue;
            steps.push_back(column);
            bool is_good = true;
            if (owners_[*next.to]) {
                is_good = pieces_.contains(steps);
                if (!is_good) note_new_path(steps);
            } else if (met.insert(*next.to).second) {
                is_good = has_all_pieces(*next.to, steps, met);
                met.erase(*next.to);
            } else {
                is_good = false;  // a loop of new entities
            }
            steps.pop_back();
            if (!is_good) return false;
        }
        return true;
    }

    bool is_reached(EntityId id) const { return reached_.contains(id); }

    /// Whether the old schema has the equation as well.
    bool is_known(const Equation& equation) const {
        if (!owners_[equation.left.start]) return false;
        const auto left = old_steps(equation.left.steps);
        const auto right = old_steps(equation.right.steps);
        return left && right && before_.are_same(*left, *right) == Verdict::kYes;
    }

    std::optional<Steps> old_steps(const Steps& steps) const {
        Steps found;
        Steps piece;
        for (const ColumnId step : steps) {
            piece.push_back(step);
            const auto& to = now_.columns[step].to;
            if (to && !owners_[*to]) continue;
            const auto column = pieces_.find(piece);
            if (column == pieces_.end()) return std::nullopt;
            found.push_back(column->second);
            piece.clear();
        }
        return piece.empty() ? std::optional(found) : std::nullopt;
    }

    const Schema& old_;
    const Schema& now_;
    const Mapping& mapping_;
    const PathRules& before_;
    std::vector<std::optional<EntityId>> owners_;  ///< maps each new entity to its old one
    std::map<Steps, ColumnId> pieces_;
    std::set<EntityId> reached_;
    std::size_t work_ = 0;
    std::optional<LossProof> loss_;
};

}  // namespace

LossProof prove_lossless(const Migration& migration, const PathRules& before,
                         const PathRules& after) {
    for (ColumnId id = 0; id < migration.before.columns.size(); ++id) {
        const Place& place = migration.mapping.columns[id];
        if (place.path) continue;
        return {Verdict::kNo, place.line, migration.before.columns[id].name + " is dropped"};
    }
    PieceComparison pieces(migration, before);
    if (pieces.is_proven()) return {.is_lossless = Verdict::kYes};
    auto proof = PathComparison(migration, before, after).compare();
    // The proof counts only if both rule sets are complete: rules that ran out of work budget may
    // have missed that two paths are equal.
    if (proof && before.is_complete() && after.is_complete()) return *std::move(proof);
    if (pieces.loss()) return *pieces.loss();
    return {.text = "the schemas have too many paths, or loops, to compare them all"};
}

}  // namespace dlog::migration

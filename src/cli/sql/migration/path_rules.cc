#include "cli/sql/migration/path_rules.h"

#include <algorithm>
#include <initializer_list>
#include <span>
#include <utility>

#include "base/assert.h"

namespace dlog::migration {

namespace {

bool is_less(const Steps& a, const Steps& b) {
    return a.size() != b.size() ? a.size() < b.size() : a < b;
}

Steps concatenated(std::initializer_list<std::span<const ColumnId>> parts) {
    Steps steps;
    for (const auto part : parts) steps.insert(steps.end(), part.begin(), part.end());
    return steps;
}

}  // namespace

PathRules::PathRules(const Schema& schema, std::uint64_t work_max)
    : schema_(schema), work_left_(work_max) {
    std::vector<Pair> waiting;
    for (const Equation& equation : schema.equations) {
        waiting.push_back({.left = equation.left.steps, .right = equation.right.steps});
    }
    complete(std::move(waiting));
    // Queries get a separate work budget of the same size.
    work_left_ = work_max;
    columns_of_.resize(schema.entities.size());
    for (ColumnId id = 0; id < schema.columns.size(); ++id) {
        columns_of_[schema.columns[id].from].push_back(id);
    }
}

void PathRules::complete(std::vector<Pair> waiting) {
    while (!waiting.empty()) {
        // Process the shortest equation first, because its rule shortens the others.
        const auto next = std::ranges::min_element(
            waiting, {}, [](const Pair& pair) { return pair.left.size() + pair.right.size(); });
        std::swap(*next, waiting.back());
        Pair pair = std::move(waiting.back());
        waiting.pop_back();
        work_left_ -= std::min<std::uint64_t>(work_left_, waiting.size() + 1);
        pair.left = reduce(std::move(pair.left));
        pair.right = reduce(std::move(pair.right));
        if (work_left_ == 0) return;
        if (pair.left == pair.right) continue;
        if (is_less(pair.left, pair.right)) std::swap(pair.left, pair.right);
        add({.left = std::move(pair.left), .right = std::move(pair.right)}, waiting);
    }
    is_complete_ = work_left_ > 0;
}

void PathRules::add(Rule rule, std::vector<Pair>& waiting) {
    DLOG_ASSERT(is_less(rule.right, rule.left), rule.left.size(), rule.right.size());
    // A rule whose left side the new rule can rewrite goes back into the queue as an equation.
    std::vector<Rule> kept;
    for (Rule& old : rules_) {
        if (std::ranges::search(old.left, rule.left).empty()) {
            kept.push_back(std::move(old));
        } else {
            waiting.push_back({.left = std::move(old.left), .right = std::move(old.right)});
        }
    }
    rules_ = std::move(kept);
    rules_.push_back(std::move(rule));
    const Rule added = rules_.back();
    for (Rule& other : rules_) {
        other.right = reduce(std::move(other.right));
        if (work_left_ == 0) return;
        add_overlaps(added, other, waiting);
        if (&other != &rules_.back()) add_overlaps(other, added, waiting);
    }
}

void PathRules::add_overlaps(const Rule& first, const Rule& second, std::vector<Pair>& waiting) {
    // Critical pairs: where a suffix of one left side is a prefix of the other, the combined path
    // can be rewritten in two ways, and both results must be equal.
    const std::size_t most = std::min(first.left.size(), second.left.size());
    for (std::size_t shared = 1; shared <= most; ++shared) {
        const std::span<const ColumnId> head =
            std::span(first.left).first(first.left.size() - shared);
        const std::span<const ColumnId> tail = std::span(second.left).subspan(shared);
        work_left_ -= std::min<std::uint64_t>(work_left_, shared);
        if (!std::equal(second.left.begin(),
                        second.left.end() - static_cast<std::ptrdiff_t>(tail.size()),
                        first.left.begin() + static_cast<std::ptrdiff_t>(head.size()))) {
            continue;
        }
        waiting.push_back({.left = concatenated({first.right, tail}),
                           .right = concatenated({head, second.right})});
    }
}

bool PathRules::shorten(Steps& steps) const {
    for (const Rule& rule : rules_) {
        work_left_ -= std::min<std::uint64_t>(work_left_, steps.size() + 1);
        const auto found = std::ranges::search(steps, rule.left);
        if (found.empty()) continue;
        const auto behind = steps.erase(found.begin(), found.end());
        steps.insert(behind, rule.right.begin(), rule.right.end());
        return true;
    }
    return false;
}

Steps PathRules::reduce(Steps steps) const {
    while (work_left_ > 0 && shorten(steps)) {
    }
    return steps;
}

Verdict PathRules::are_same(const Steps& left, const Steps& right) const {
    if (reduce(left) == reduce(right)) return Verdict::kYes;
    // Incomplete rules may miss even an equation that the schema states directly.
    const bool is_said = std::ranges::any_of(schema_.equations, [&](const Equation& equation) {
        const Steps& one = equation.left.steps;
        const Steps& other = equation.right.steps;
        return (one == left && other == right) || (one == right && other == left);
    });
    if (is_said) return Verdict::kYes;
    return is_complete() ? Verdict::kNo : Verdict::kUnknown;
}

std::optional<std::vector<Steps>> PathRules::paths_from(EntityId start, std::size_t most) const {
    if (!is_complete()) return std::nullopt;
    std::vector<Steps> paths = {{}};
    for (std::size_t i = 0; i < paths.size(); ++i) {
        const auto end = schema_.end_of({.start = start, .steps = paths[i]});
        if (!end) continue;
        for (const ColumnId column : columns_of_[*end]) {
            Steps longer = paths[i];
            longer.push_back(column);
            Steps shorter = longer;
            if (shorten(shorter)) continue;
            if (paths.size() >= most || work_left_ == 0) return std::nullopt;
            paths.push_back(std::move(longer));
        }
    }
    return paths;
}

}  // namespace dlog::migration

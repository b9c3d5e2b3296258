/// Query steps as reusable values, composed with a pipe: `where(...) | select(...)`. Part of
/// <dlog/query.h>.
#pragma once

#include <cstdint>
#include <utility>

#include "dlog/query.h"
#include "dlog/query/functions.h"

namespace dlog::query {

/// A function from queries to queries: `query | stage`, or `stage(query)`.
template <class Apply>
struct Stage {
    Apply apply;

    template <class From>
    [[nodiscard]] auto operator()(const From& query) const {
        return apply(query);
    }
};

template <class Apply, class Next>
[[nodiscard]] auto operator|(const Stage<Apply>& stage, const Stage<Next>& next) {
    return Stage{[stage, next](const auto& query) { return next(stage(query)); }};
}
template <class Row, class Apply>
[[nodiscard]] auto operator|(const Query<Row>& query, const Stage<Apply>& stage) {
    return stage(query);
}
template <class Key, class Row, class Apply>
[[nodiscard]] auto operator|(const Groups<Key, Row>& groups, const Stage<Apply>& stage) {
    return stage(groups);
}

/// The grouping key, or the first of several. Use it in a `select` that follows `group_by`.
// NOLINTNEXTLINE(readability-identifier-naming): it stands among functions such as sum
inline constexpr Later group_key{
    [](const auto& first, const auto&... /*others*/) { return first; }};

/// The stage for `Query::filter`.
template <class Condition>
[[nodiscard]] auto where(Condition condition) {
    return Stage{[condition](const auto& query) { return query.filter(condition); }};
}
/// The stage for `Query::map`. Takes columns, fields or functions; several form a `row`.
template <class... Terms>
[[nodiscard]] auto select(Terms... terms) {
    if constexpr (sizeof...(Terms) == 1) {
        return Stage{[terms...](const auto& query) { return query.map(terms...); }};
    } else {
        return Stage{[made = row(terms...)](const auto& query) { return query.map(made); }};
    }
}
/// The stage for `Query::flat_map`.
template <class Make>
[[nodiscard]] auto expand(Make make) {
    return Stage{[make](const auto& query) { return query.flat_map(make); }};
}
/// The stage for `Query::join`.
template <class Other, class Condition>
[[nodiscard]] auto join(Query<Other> other, Condition condition) {
    return Stage{[other = std::move(other), condition](const auto& query) {
        return query.join(other, condition);
    }};
}
/// The stage for `Query::group_by`. It must be followed by `select`.
template <class... Keys>
[[nodiscard]] auto group_by(Keys... keys) {
    if constexpr (sizeof...(Keys) == 1) {
        return Stage{[keys...](const auto& query) { return query.group_by(keys...); }};
    } else {
        return Stage{[made = row(keys...)](const auto& query) { return query.group_by(made); }};
    }
}
/// The stage for `Query::order_by`.
template <class... Keys>
[[nodiscard]] auto order_by(Keys... keys) {
    return Stage{[keys...](const auto& query) { return query.order_by(keys...); }};
}
/// The stage for `Query::limit`.
[[nodiscard]] inline auto limit(std::uint64_t count) {
    return Stage{[count](const auto& query) { return query.limit(count); }};
}
/// The stage for `Query::distinct`.
[[nodiscard]] inline auto distinct() {
    return Stage{[](const auto& query) { return query.distinct(); }};
}

}  // namespace dlog::query

/// Defines the members of `Query` and `Groups`. Part of <dlog/query.h>.
#pragma once

#include <concepts>
#include <cstdint>
#include <string_view>
#include <tuple>
#include <type_traits>
#include <utility>
#include <vector>

#include "dlog/query.h"
#include "dlog/query/calls.h"

namespace dlog::query {

template <class Key, class Row>
template <class Make>
auto Groups<Key, Row>::map(Make make) const {
    const auto keys = sdk::as_totals(sdk::row_of<Key>(keys_));
    const auto made = sdk::call_with(
        make, std::tuple_cat(keys, sdk::parts_of(sdk::row_of<Row>(select_.columns()))));
    static_assert(
        !sdk::kHasColumns<std::remove_const_t<decltype(made)>>,
        "dlog: this column is not a grouping key: wrap it in sum, min, max, avg or count");
    const auto row = sdk::as_row(made);
    sdk::Select select = select_;
    select.group(keys_, sdk::columns_of(row));
    return Query<std::remove_const_t<decltype(row)>>(std::move(select));
}

template <class Row>
template <class Condition>
Query<Row> Query<Row>::filter(Condition condition) const {
    sdk::Select select = select_;
    select.open_rows();
    select.where(sdk::condition_of(sdk::call_on<Row>(condition, select)));
    return Query(std::move(select));
}

template <class Row>
template <class Make>
auto Query<Row>::map(Make make) const {
    sdk::Select select = select_;
    select.open_columns();
    const auto made = sdk::call_on<Row>(make, select);
    static_assert(!sdk::kHasTotals<std::remove_const_t<decltype(made)>>,
                  "dlog: aggregate functions need aggregate or group_by");
    const auto row = sdk::as_row(made);
    select.set_columns(sdk::columns_of(row));
    return Query<std::remove_const_t<decltype(row)>>(std::move(select));
}

template <class Row>
template <class Make>
auto Query<Row>::flat_map(Make make) const {
    sdk::Select select = select_;
    select.open_rows();
    // `make` may refer to this same query, so its tables need new aliases.
    select.renew();
    const auto inner = sdk::call_on<Row>(make, select);
    if constexpr (requires { inner.select(); }) {
        select.expand(inner.select());
        return std::remove_const_t<decltype(inner)>(std::move(select));
    } else {
        static_assert(std::same_as<decltype(inner), const sdk::Nothing>,
                      "dlog: the function of flat_map must return a query");
        return *this;
    }
}

template <class Row>
template <class Other, class Condition>
auto Query<Row>::join(const Query<Other>& other, Condition condition) const {
    using Both = sdk::Joined<Row, Other>;
    sdk::Select select = select_;
    select.join(other.select());
    select.where(sdk::condition_of(sdk::call_on<Both>(condition, select)));
    return Query<Both>(std::move(select));
}

template <class Row>
template <class Other, class Condition>
auto Query<Row>::left_join(const Query<Other>& other, Condition condition) const {
    using Both = sdk::Joined<Row, typename sdk::Shape<Other>::Missing>;
    sdk::Select right = other.select();
    right.open_columns();
    right.set_columns(sdk::with_presence<Other>(right.columns()));
    sdk::Select select = select_;
    select.join_left(std::move(right));
    select.on(sdk::condition_of(sdk::call_on<Both>(condition, select)));
    return Query<Both>(std::move(select));
}

template <class Row>
template <class Other>
auto Query<Row>::zip(const Query<Other>& other) const {
    using Both = sdk::Joined<Row, Other>;
    sdk::Select select = select_;
    select.zip(other.select());
    return Query<Both>(std::move(select));
}

template <class Row>
Query<Row> Query<Row>::concat(const Query& other) const {
    sdk::Select select = select_;
    select.append(other.select());
    return Query(std::move(select));
}

template <class Row>
template <class Key>
auto Query<Row>::group_by(Key key) const {
    sdk::Select select = select_;
    select.open_rows();
    const auto keys = sdk::as_row(sdk::call_on<Row>(key, select));
    return Groups<std::remove_const_t<decltype(keys)>, Row>(std::move(select),
                                                            sdk::columns_of(keys));
}

template <class Row>
template <class Make>
auto Query<Row>::aggregate(Make make) const {
    sdk::Select select = select_;
    select.open_rows();
    return Groups<std::tuple<>, Row>(std::move(select), {}).map(make);
}

template <class Row>
template <class... Keys>
Query<Row> Query<Row>::order_by(Keys... keys) const {
    sdk::Select select = select_;
    select.open_order();
    std::vector<sdk::OrderKey> order;
    (sdk::add_key(sdk::call_on<Row>(keys, select), order), ...);
    select.order(std::move(order));
    return Query(std::move(select));
}

template <class Row>
Query<Row> Query<Row>::limit(std::uint64_t count) const {
    sdk::Select select = select_;
    select.limit(count);
    return Query(std::move(select));
}

template <class Row>
Query<Row> Query<Row>::skip(std::uint64_t count) const {
    sdk::Select select = select_;
    select.skip(count);
    return Query(std::move(select));
}

template <class Row>
Query<Row> Query<Row>::distinct() const {
    sdk::Select select = select_;
    select.make_distinct();
    return Query(std::move(select));
}

template <class Row>
Query<Row> Query<Row>::as_of(TimePoint time) const {
    sdk::Select select = select_;
    select.set_time(time);
    return Query(std::move(select));
}

template <class Row>
template <class Struct>
Query<sdk::Columns<Struct>> Query<Row>::as() const {
    static_assert(sdk::fits_struct<typename sdk::Shape<Row>::Types, Struct>(),
                  "dlog: the fields of the struct do not fit the columns of the row");
    return Query<sdk::Columns<Struct>>(select_);
}

template <class Row>
Query<Row> Query<Row>::optimize() const {
    sdk::Select select = select_;
    select.optimize();
    return Query(std::move(select));
}

template <class Row>
Result<Answer<Row>> Query<Row>::stream(Client& client) const {
    Result<QueryRows> rows = sdk::run_select(client, select_, sdk::output_of<Row>());
    if (!rows) return std::unexpected(std::move(rows).error());
    return Answer<Row>(*std::move(rows));
}

template <class Row>
auto Query<Row>::run(Client& client) const -> Result<std::vector<Value>> {
    Result<Answer<Row>> answer = stream(client);
    if (!answer) return std::unexpected(std::move(answer).error());
    std::vector<Value> values;
    while (std::optional<Value> value = answer->next()) values.push_back(*std::move(value));
    if (!answer->is_complete()) return std::unexpected(answer->error());
    return values;
}

template <class Row>
auto Query<Row>::first(Client& client) const -> Result<std::optional<Value>> {
    Result<Answer<Row>> answer = limit(1).stream(client);
    if (!answer) return std::unexpected(std::move(answer).error());
    std::optional<Value> value = answer->next();
    if (!answer->is_complete()) return std::unexpected(answer->error());
    return value;
}

template <class Struct>
Query<sdk::Columns<Struct>> from(std::string_view topic) {
    return Query<sdk::Columns<Struct>>(sdk::Select(topic, sdk::topic_fields<Struct>()));
}
template <template <template <class> class> class Struct>
Query<Struct<Column>> from(std::string_view topic) {
    return Query<Struct<Column>>(sdk::Select(topic, sdk::topic_fields<Struct<Plain>>()));
}

}  // namespace dlog::query

/// Stream operators as actor types, with one actor for each key
/// (docs/guides/sql/actor-patterns.md). Each item passes from stage to stage exactly once, also
/// between C++ and Python.
///
///     auto sums = client.host("sums", dlog::stages::fold<double>(std::plus(), 0.0));
///     auto squares = client.host(
///         "squares", dlog::stages::map<double>([](double x) { return x * x; }, "sums"));
///
/// `In` is the type of the input's values. An item that does not fit it, or for which a function
/// keeps throwing, becomes a dead letter. The functions are copied, and called concurrently.
#pragma once

#include <string>
#include <utility>

#include "dlog/actor.h"

namespace dlog::stages {

/// An element of a stream. Its key is that of the receiving actor.
template <class T>
struct Item {
    T value;
};
/// Requests the value of a fold.
struct Current {};

struct Stateless {};
template <class T>
struct Accumulator {
    T value;
};

/// Sends `Item{function(value)}` to the actor type `to`. The key is kept, or is `key(value)`.
template <class In, class Function, class Key = std::nullptr_t>
[[nodiscard]] ActorDefinition<Stateless> map(Function function, std::string to, Key key = nullptr) {
    return ActorDefinition<Stateless>().on<Item<In>>(
        [=](Stateless&, const Item<In>& item, ActorContext& context) {
            const Item<std::decay_t<decltype(function(item.value))>> result{function(item.value)};
            if constexpr (std::is_null_pointer_v<Key>) {
                context.tell(to, context.key(), result);
            } else {
                context.tell(to, key(item.value), result);
            }
        });
}

/// Sends each item whose value satisfies `predicate` to the actor type `to`, with the same key. The
/// item keeps the members that `In` does not have.
template <class In, class Predicate>
[[nodiscard]] ActorDefinition<Stateless> filter(Predicate predicate, std::string to) {
    return ActorDefinition<Stateless>().on<Item<Json>>(
        [=](Stateless&, const Item<Json>& item, ActorContext& context) {
            const Result<In> value = item.value.as<In>();
            if (!value) return context.fail(value.error().text);
            if (predicate(*value)) context.tell(to, context.key(), item);
        });
}

/// Keeps `function(accumulator, value)` for each key in the column `value`, and sends each result
/// to `to`, unless that is empty. The function must return the type of `initial`.
template <class In, class Function, class T>
[[nodiscard]] ActorDefinition<Accumulator<T>> fold(Function function, T initial,
                                                   std::string to = {}) {
    using State = Accumulator<T>;
    static_assert(
        std::is_same_v<std::decay_t<std::invoke_result_t<Function, T, const In&>>, T>,
        "dlog: a fold must return the type of its initial value, such as 0.0 for doubles");
    return ActorDefinition<State>(State{std::move(initial)})
        .template on<Item<In>>([=](State& state, const Item<In>& item, ActorContext& context) {
            state.value = T(function(std::move(state.value), item.value));
            if (!to.empty()) context.tell(to, context.key(), Item<T>{state.value});
        })
        .template on<Current>([](State& state, Current, ActorContext&) { return state.value; });
}

}  // namespace dlog::stages

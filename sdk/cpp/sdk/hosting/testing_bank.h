/// The actor of this module's seeded tests: an account whose messages can also misbehave.
#pragma once

#include <cstdint>
#include <stdexcept>
#include <string>
#include <vector>

#include "dlog/actor/definition.h"

namespace dlog::hosting::testing {

struct Receive {
    std::int64_t amount = 0;
};

struct Order {
    /// Pay, Later, Flaky, Large, Throw or Invalid. The model's driver acts on Hang and Kill.
    std::string kind;
    std::int64_t number = 0;
    std::string to;
    std::int64_t amount = 0;
    std::string padding = {};
};

struct Account {
    using Handles = Messages<Receive, Order>;
    static constexpr std::int64_t kOpening = 100;

    std::int64_t balance = kOpening;
    std::vector<std::int64_t> seen = {};

    void on(const Receive& receive) { balance += receive.amount; }

    /// The effects come first, so that a failure or a rejection has to discard them.
    ActorReply<std::int64_t> on(const Order& order, ActorContext& context) {
        seen.push_back(order.number);
        balance -= order.amount;
        const std::string number = std::to_string(order.number);
        context.emit({.topic = "out", .value = order.kind == "Invalid" ? order.kind : number});
        if (order.kind == "Later") {
            context.set_timer(number, TimeSpan::milliseconds(order.amount * 50),
                              Receive{order.amount});
        } else {
            context.tell("t", order.to, Receive{order.amount});
        }
        const bool is_flaky = order.kind == "Flaky" || order.kind == "Large";
        if (order.kind == "Throw" || (is_flaky && context.attempt() < 3))
            throw std::runtime_error("boom");
        if (balance < 0) return reject("insufficient funds");
        return order.number;
    }
};

}  // namespace dlog::hosting::testing

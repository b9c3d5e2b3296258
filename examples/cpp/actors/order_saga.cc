// order_saga [BOOTSTRAP]: reserves stock, then takes a payment, and undoes both if a step is
// declined or takes too long.

#include <dlog/actor.h>
#include <dlog/sql.h>

#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <map>
#include <mutex>
#include <random>
#include <stdexcept>

// clang-format off
struct Place { std::string item; int count; std::string card; int payment_timeout_s = 900; };
struct Restock { int count; };
struct Reserve { std::string order; int count; };
struct Settle { std::string order; bool sold; };
struct Charge { std::string card; };
struct Refund {};
struct Succeeded { std::string step; };
struct Failed { std::string step; std::string reason; };
// clang-format on

struct Order {
    using Handles = dlog::Messages<Place, Succeeded, Failed>;
    std::string step = "new";
    std::string reason;
    Place request = {};

    dlog::ActorReply<> on(const Place& place, dlog::ActorContext& context) {
        if (place.count < 1) return dlog::reject("count must be positive");
        if (step != "new") return {};  // A caller that repeats its request does not order twice.
        request = place;
        context.tell("store_stock", place.item, Reserve{context.key(), place.count});
        begin("reserving", 900, context);
        return {};
    }
    void on(const Succeeded& succeeded, dlog::ActorContext& context) {
        if (succeeded.step != step) return;  // The step has timed out, and is being compensated.
        if (step == "paying") return finish("confirmed", context);
        context.spawn("store_payments", context.key(), Charge{request.card});
        begin("paying", request.payment_timeout_s, context);
    }
    void on(const Failed& failed, dlog::ActorContext& context) {
        if (failed.step != step) return;
        // Messages to one actor stay in order, so the refund cannot overtake the charge.
        if (step == "paying") context.tell("store_payments", context.key(), Refund{});
        reason = failed.reason;
        finish("cancelled", context);
    }

    void begin(const std::string& next, int timeout_s, dlog::ActorContext& context) {
        step = next;
        const Failed timed_out{step, "timed out while " + step};
        context.set_timer("step", std::chrono::seconds(timeout_s), timed_out);
    }
    void finish(const std::string& last, dlog::ActorContext& context) {
        step = last;
        context.cancel_timer("step");
        context.tell("store_stock", request.item, Settle{context.key(), step == "confirmed"});
    }
};

struct Stock {
    using Handles = dlog::Messages<Restock, Reserve, Settle>;
    std::int64_t available = 0;
    std::map<std::string, int> reserved;

    std::int64_t on(const Restock& restock) { return available += restock.count; }
    void on(const Reserve& reserve, dlog::ActorContext& context) {
        if (reserve.count > available) {
            return context.tell("store_orders", reserve.order, Failed{"reserving", "out of stock"});
        }
        available -= reserved[reserve.order] = reserve.count;
        context.tell("store_orders", reserve.order, Succeeded{"reserving"});
    }
    void on(const Settle& settle) {
        if (!settle.sold) available += reserved[settle.order];
        reserved.erase(settle.order);
    }
};

/// Replace this with your payment provider's client. A handler can run twice, so both calls must be
/// idempotent.
struct Provider {
    std::string charge(const std::string& card, const std::string& idempotency_key) {
        const std::lock_guard lock(mutex);
        const std::string status = card == "declined" || card == "pending" ? card : "paid";
        const auto [charge, is_new] = charges.try_emplace(idempotency_key, status);
        if (card == "flaky" && is_new) throw std::runtime_error("the provider's response was lost");
        return charge->second;
    }
    void refund(const std::string& idempotency_key) {
        const std::lock_guard lock(mutex);
        charges[idempotency_key] = "void";
    }
    std::mutex mutex;
    std::map<std::string, std::string> charges;
} provider;

/// A child of its order. Its retries do not delay the order, whose timer therefore fires on time.
struct Payment {
    using Handles = dlog::Messages<Charge, Refund>;
    static constexpr dlog::Supervision kSupervision{.attempts = 5};
    std::string status = "new";

    void on(const Charge& charge, dlog::ActorContext& context) {
        status = provider.charge(charge.card, context.address());
        // For a pending charge, the provider's webhook would send Succeeded to the order.
        if (status == "paid") {
            context.tell("store_orders", context.key(), Succeeded{"paying"});
        } else if (status == "declined") {
            context.tell("store_orders", context.key(), Failed{"paying", "card declined"});
        }
    }
    void on(const Refund&, dlog::ActorContext& context) {
        // The card may have been charged although no attempt saw the provider's response.
        provider.refund(context.address());
        status = "void";
    }
};

/// Returns the result's value, or ends the program with its error.
template <class T>
T must(dlog::Result<T> result) {
    if (!result) {
        std::fprintf(stderr, "error: %s\n", result.error().text.c_str());
        std::fflush(stdout);
        std::_Exit(1);
    }
    if constexpr (!std::is_void_v<T>) return *std::move(result);
}

/// Returns a new key, so that an example can run again.
std::string new_key(const std::string& prefix) {
    return prefix + "-" + std::to_string(std::random_device()());
}

/// Prints the first column of a query's first row, as soon as there is one.
void print_when_ready(dlog::Client& client, const std::string& query) {
    dlog::QueryRows rows = must(client.stream_sql(query));
    if (!rows.next()) must<void>(std::unexpected(rows.error()));
    std::puts(rows.get<std::string>(0).c_str());
}

int main(int argc, char** argv) {
    dlog::Client client = must(dlog::Client::connect(argc > 1 ? argv[1] : "127.0.0.1:9092"));
    const auto stock = must(client.host<Stock>("store_stock", {.partitions = 2}));
    const auto payments = must(client.host<Payment>("store_payments", {.partitions = 2}));
    const auto orders = must(client.host<Order>("store_orders", {.partitions = 2}));

    const std::string item = new_key("lamp");
    must(client.actor("store_stock", item).ask(Restock{10}));
    for (const Place& place : {Place{item, 2, "flaky"}, Place{item, 3, "declined"},
                               Place{item, 4, "pending", 1}, Place{item, 50, "valid"}}) {
        const std::string key = item + "-" + place.card;
        must(client.actor("store_orders", key).tell(place));
        print_when_ready(client,
                         "SELECT trim(step || ' ' || reason) FROM store_orders_state "
                         "WHERE step IN ('confirmed', 'cancelled') AND actor_id = '" +
                             key + "'");
        // → confirmed
        // → cancelled card declined
        // → cancelled timed out while paying
        // → cancelled out of stock
    }
    print_when_ready(client,
                     "SELECT available FROM store_stock_state "
                     "WHERE reserved::TEXT = '{}' AND actor_id = '" +
                         item + "'");  // → 8
    print_when_ready(client,
                     "SELECT status FROM store_payments_state "
                     "WHERE status = 'void' AND actor_id = '" +
                         item + "-pending'");  // → void
}

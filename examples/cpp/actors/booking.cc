// booking [BOOTSTRAP]: a session type. The compiler checks the customer and the ticket desk against
// one protocol, and the session outlasts both of their processes.

#include <dlog/session.h>

#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <random>

using namespace dlog::sessions;
using namespace std::chrono_literals;

struct Reserve {
    int seats;
};
struct SoldOut {};
struct Quote {
    int price;
};
struct Pay {
    int amount;
};
struct Cancel {};
struct Ticket {
    int seats;
};
struct Expire {};

// The customer asks until seats are available, and then pays or cancels.
using Checkout = Choose<Send<Pay, Receive<Ticket, End>>, Send<Cancel, End>>;
using Booking = Loop<Send<Reserve, Offer<Receive<SoldOut, Again<>>, Receive<Quote, Checkout>>>>;

struct Desk {
    Progress session;
    int seats = 0;

    Turn on(const Reserve& reserve, auto reply, dlog::ActorContext& context) {
        if (reserve.seats < 1) return dlog::reject("seats must be positive");
        if (reserve.seats > 4) return std::move(reply).send(SoldOut{});
        seats = reserve.seats;
        context.set_timer("quote", 15min, Expire{});
        return std::move(reply).send(Quote{25 * seats});
    }
    Turn on(const Pay& pay, auto reply, dlog::ActorContext& context) {
        if (pay.amount != 25 * seats) return dlog::reject("wrong amount");
        context.cancel_timer("quote");
        return std::move(reply).send(Ticket{seats});
    }
    Turn on(const Cancel&, auto reply, dlog::ActorContext& context) {
        context.cancel_timer("quote");
        return reply;
    }

    using Handles = dlog::Messages<Expire>;
    void on(const Expire&) { session.aborted = "the quote has expired"; }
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

/// Returns the price of as many seats as possible.
dlog::Result<int> reserve(Channel<Booking> channel, int seats) {
    auto reserved = must(std::move(channel).send(Reserve{seats}));
    return std::move(reserved).receive(
        [&](SoldOut, Channel<Booking> again) { return reserve(std::move(again), seats - 1); },
        [&](Quote quote, Channel<Checkout>) { return dlog::Result<int>(quote.price); });
}

/// Continues the session wherever it is, as a new process of the customer would.
void pay(const dlog::ActorRef& desk, int price) {
    const Session<Booking> session = must(resume<Booking>(desk));
    if (auto reserved = session.after<Reserve>()) {
        must(std::move(*reserved).receive(
            [&](SoldOut, Channel<Booking>) { return dlog::Result<void>(); },
            [&](Quote, Channel<Checkout> checkout) {
                auto paid = must(std::move(checkout).send(Pay{price}));
                auto [ticket, end] = must(std::move(paid).receive());
                std::move(end).close();
                std::printf("a ticket for %d\n", ticket.seats);
                return dlog::Result<void>();
            }));
    } else if (auto paid = session.after<Reserve, Quote, Pay>()) {
        std::printf("already paid for %d\n", must(std::move(*paid).receive()).message.seats);
    }
}

int main(int argc, char** argv) {
    dlog::Client client = must(dlog::Client::connect(argc > 1 ? argv[1] : "127.0.0.1:9092"));
    const auto desks = must(host<Booking, Desk>(client, "bookings", {.partitions = 1}));
    const dlog::ActorRef desk = client.actor("bookings", new_key("booking"));

    const int price = must(reserve(start<Booking>(desk), 6));
    std::printf("the price is %d\n", price);  // → the price is 100
    pay(desk, price);                         // → a ticket for 4
    pay(desk, price);                         // → already paid for 4

    // The actor also checks callers that do not use the protocol's type.
    if (const auto late = desk.ask(Cancel{}); !late) std::puts(late.error().text.c_str());
    // → out of order: the session of bookings/booking-... has ended, and cannot accept Cancel
}

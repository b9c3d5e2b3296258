/// Hosts the counter of counter_host.py in C++: counter_host BOOTSTRAP.
#include <cstdint>
#include <iostream>

#include "dlog/actor.h"
#include "dlog/client.h"

struct Add {
    std::int64_t amount = 0;
};

struct Counter {
    using Handles = dlog::Messages<Add>;
    std::int64_t total = 0;

    std::int64_t on(const Add& add) { return total += add.amount; }
};

static int fail(const dlog::Error& error) {
    std::cerr << error.text.view() << '\n';
    return 1;
}

int main(int argc, char** argv) {
    auto client = dlog::Client::connect(argc > 1 ? argv[1] : "127.0.0.1:9092");
    if (!client) return fail(client.error());
    auto host = client->host<Counter>("counters");
    if (!host) return fail(host.error());
    const auto ended = host->wait();
    return ended ? 0 : fail(ended.error());
}

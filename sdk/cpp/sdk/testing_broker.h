/// A broker that the library reaches over loopback, for tests.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>

#include "client/fake_broker.h"
#include "dlog/client.h"
#include "port/task.h"
#include "reactor/reactor.h"

namespace dlog {

/// Runs on its own event loop, and has the topic "orders".
struct RunningBroker {
    explicit RunningBroker(std::size_t partitions)
        : reactor({.core_count = 1}), broker(reactor.ports(CoreId(0))) {
        broker.endpoint = {"127.0.0.1", 0};
        broker.topics["orders"].resize(partitions);
        on_broker([this] { broker.start(); });
        std::uint16_t port = 0;
        while (port == 0) on_broker([&] { port = broker.endpoint.port; });
    }
    RunningBroker(const RunningBroker&) = delete;
    RunningBroker& operator=(const RunningBroker&) = delete;
    ~RunningBroker() { reactor.stop(); }

    static port::Task<void> run(std::function<void()> work) {
        work();
        co_return;
    }
    /// Runs `work` on the broker's event loop.
    void on_broker(const std::function<void()>& work) {
        reactor.run_and_wait(CoreId(0), [&](port::Ports&) { return run(work); });
    }
    Result<Client> connect(ClientOptions options = {}) {
        return Client::connect("127.0.0.1:" + std::to_string(broker.endpoint.port), options);
    }

    reactor::Reactor reactor;
    client::test::FakeBroker broker;
};

}  // namespace dlog

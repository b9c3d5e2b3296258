// Small parts on a node of two cores.
#include "node/parts.h"

#include <doctest/doctest.h>

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "node/core.h"
#include "node/metric_sums.h"
#include "port/clock.h"
#include "sim/run_task.h"
#include "sim/world.h"

namespace dlog::node {
namespace {

using port::Task;
using Events = std::vector<std::string>;

/// Records the calls that it receives. A core can have one instance per name.
template <char kName>
class Noted final : public Part {
  public:
    Noted(Core& core, Events& events) : core_(core), events_(events) {}

    Task<std::expected<void, std::string>> start() override {
        note("starts");
        co_return {};
    }
    Task<void> stop() override {
        note("stops");
        co_return;
    }
    void close() override { note("closes"); }
    void release() override { note("releases"); }

  private:
    void note(std::string_view what) {
        events_.push_back(kName + std::to_string(core_.id().value) + " " + std::string(what));
    }

    Core& core_;
    Events& events_;
};

class Broken final : public Part {
  public:
    Task<std::expected<void, std::string>> start() override {
        co_return std::unexpected("There is no room.");
    }
};

/// Responds to greetings from other nodes, and counts them.
class Greeter final : public Part {
  public:
    std::vector<Call> calls() override {
        return {{replicas::kSqlCall,
                 [this](Core& /*core*/, Buffer question) { return greet(std::move(question)); }}};
    }
    void measure(MetricSums& sums) const override {
        sums.counter("greetings_total", "Nodes that were greeted.", greeted_);
    }

  private:
    Task<std::optional<Buffer>> greet(Buffer name) {
        if (name.empty()) co_return std::nullopt;
        ++greeted_;
        co_return Buffer::copy_of(as_bytes("Hello, " + std::string(as_text(name.view()))));
    }

    std::uint64_t greeted_ = 0;
};

struct Program final : sim::Program {
    explicit Program(sim::Host& host) {
        for (std::uint32_t core = 0; core < host.core_count(); ++core) {
            cores.push_back(std::make_unique<Core>(host.ports(CoreId(core)), config, shared));
            shared.cores.push_back(cores.back().get());
        }
    }

    NodeConfig config;
    NodeShared shared;
    std::vector<std::unique_ptr<Core>> cores;
};

struct Harness {
    Harness() : world(1), host(world.add_host("node", 2)) {
        host.boot([](sim::Host& booted) { return std::make_unique<Program>(booted); });
    }
    Core& core(std::size_t number = 0) {
        return *static_cast<Program&>(*host.program()).cores.at(number);
    }
    template <char kName>
    void add_noted() {
        for (Core* const each : core().shared.cores) each->parts.add<Noted<kName>>(*each, events);
    }
    void run(Task<void> task) {
        REQUIRE(sim::run_task(world, host.ports(), std::move(task), seconds(60)));
    }

    Events events;
    sim::World world;
    sim::Host& host;
};

Task<void> start(Core* home, std::string* error) {
    const auto started = co_await start_parts(home);
    *error = started ? std::string() : started.error();
}

TEST_CASE("a part starts after those before it and stops before them, on all cores") {
    Harness harness;
    harness.add_noted<'a'>();
    harness.add_noted<'b'>();
    std::string error = "It did not end.";
    harness.run(start(&harness.core(), &error));
    CHECK(error.empty());
    CHECK(harness.events == Events{"a0 starts", "a1 starts", "b0 starts", "b1 starts"});
    harness.events.clear();
    harness.run(stop_parts(&harness.core()));
    CHECK(harness.events == Events{"b0 stops", "b1 stops", "a0 stops", "a1 stops"});
}

TEST_CASE("a part that cannot start says why, and those after it do not start") {
    Harness harness;
    for (Core* const core : harness.core().shared.cores) core->parts.add<Broken>();
    harness.add_noted<'a'>();
    std::string error;
    harness.run(start(&harness.core(), &error));
    CHECK(error == "There is no room.");
    CHECK(harness.events.empty());
}

Task<void> serve_until_stopped(Core* core, Events* events) {
    const port::Gate::Hold hold = core->work.enter();
    (void)co_await core->stopping.pause_for(core->ports.clock, seconds(60));
    co_await port::sleep_for(core->ports.clock, milliseconds(1));
    events->emplace_back("the connection ends");
}

TEST_CASE("parts close their connections, and release what they hold when those have ended") {
    Harness harness;
    harness.add_noted<'a'>();
    harness.add_noted<'b'>();
    Core& core = harness.core();
    core.ports.spawn.spawn(serve_until_stopped(&core, &harness.events));
    harness.world.run_for(milliseconds(1));
    harness.run(end_work(&core));
    CHECK(harness.events ==
          Events{"b0 closes", "a0 closes", "the connection ends", "b0 releases", "a0 releases"});
}

Task<void> ask(Core* core, std::string name, std::optional<std::string>* answer) {
    const auto bytes = co_await core->parts.find_call(replicas::kSqlCall)
                           ->answer(*core, Buffer::copy_of(as_bytes(name)));
    if (bytes) *answer = as_text(bytes->view());
}

TEST_CASE("a part answers its calls, and its numbers are added up over the cores") {
    Harness harness;
    for (Core* const core : harness.core().shared.cores) core->parts.add<Greeter>();
    CHECK(harness.core().parts.find_call(replicas::kTreeCall) == nullptr);
    REQUIRE(harness.core().parts.find_call(replicas::kSqlCall) != nullptr);
    std::optional<std::string> answer;
    harness.run(ask(&harness.core(), "", &answer));
    CHECK_FALSE(answer.has_value());
    for (const std::size_t core : {0, 1, 1}) {
        harness.run(ask(&harness.core(core), "node 7", &answer));
        CHECK(answer == "Hello, node 7");
    }
    MetricSums sums;
    for (const Core* const core : harness.core().shared.cores) core->part<Greeter>().measure(sums);
    CHECK(sums.text() ==
          "# HELP greetings_total Nodes that were greeted.\n"
          "# TYPE greetings_total counter\n"
          "greetings_total 3\n");
}

}  // namespace
}  // namespace dlog::node

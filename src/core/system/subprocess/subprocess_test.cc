#include "subprocess/subprocess.h"

#include <doctest/doctest.h>

#include <optional>
#include <string>
#include <vector>

#include "port/spawn.h"
#include "sim/world.h"
#include "subprocess/in_process.h"

namespace dlog::subprocess {
namespace {

using Texts = std::vector<std::string>;

/// The program takes a second, and appends the number of its requests to each.
struct Fixture {
    static port::Task<void> record(Fixture* self, std::string request, Duration timeout) {
        const auto response =
            co_await self->process.call(Buffer::copy_of(as_bytes(request)), timeout);
        self->outcomes.push_back(response ? std::string(as_text(response->view()))
                                          : response.error().message);
    }
    void call(std::string request, Duration timeout = milliseconds(1500)) {
        ports.spawn.spawn(record(this, std::move(request), timeout));
    }
    Texts finish() {
        REQUIRE(world.run_until([&] { return process.call_count() == 0; }, seconds(30)));
        return std::exchange(outcomes, {});
    }
    ~Fixture() {
        ports.spawn.spawn(process.stop());
        world.run_for(seconds(1));
    }

    sim::World world{1};
    port::Ports ports = world.add_host("node").ports();
    Handler handler = [count = 0](ByteView request) mutable -> std::optional<std::string> {
        if (as_text(request) == "crash") return std::nullopt;
        return std::string(as_text(request)) + std::to_string(++count);
    };
    Subprocess process{ports,
                       in_process(ports, handler, seconds(1)),
                       {.program = "echo", .response_bytes_max = 8}};
    Texts outcomes;
};

TEST_CASE_FIXTURE(Fixture, "calls share a process in order, and waiting is not part of a timeout") {
    CHECK_FALSE(process.is_running());
    for (const char* const request : {"a", "", "c"}) call(request);
    CHECK(finish() == Texts{"a1", "2", "c3"});
}

TEST_CASE_FIXTURE(Fixture, "an idle process is stopped, and the next call starts another") {
    call("a");
    world.run_for(seconds(60));
    CHECK(process.is_running());
    world.run_for(seconds(2));
    CHECK_FALSE(process.is_running());
    call("b");
    CHECK(finish() == Texts{"a1", "b1"});
}

TEST_CASE_FIXTURE(Fixture, "a failed call ends its process, and does not affect the next") {
    call("slow", milliseconds(10));
    for (const char* const request : {"a", "crash", "b", "too large", "c"}) call(request);
    CHECK(finish() == Texts{"echo did not respond within 10 ms", "a1",
                            "echo ended with signal 9 (Killed)", "b1",
                            "echo sent a response of 10 bytes, and the limit is 8", "c1"});
}

TEST_CASE_FIXTURE(Fixture, "stopping fails running, waiting and later calls") {
    call("a");
    call("b");
    ports.spawn.spawn(process.stop());
    call("c");
    CHECK(finish() == Texts(3, "echo is being stopped"));
    CHECK_FALSE(process.is_running());
}

}  // namespace
}  // namespace dlog::subprocess

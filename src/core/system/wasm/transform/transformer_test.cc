#include "wasm/transform/transformer.h"

#include <doctest/doctest.h>

#include <optional>
#include <string>

#include "port/spawn.h"
#include "sim/world.h"
#include "subprocess/in_process.h"
#include "wasm/transform/messages.h"
#include "wasm/transform/testing_transforms.h"

namespace dlog::transform {
namespace {

port::Task<void> transform_one(Transformer* transformer, std::optional<std::string>* outcome) {
    const auto output = co_await transformer->transform(testing_input(1));
    *outcome = output ? std::to_string(output->consumed) : output.error();
}

port::Task<void> stop_and_destroy(std::unique_ptr<Transformer>* transformer) {
    co_await (*transformer)->stop();
    transformer->reset();
}

TEST_CASE("a transformer on another core loads its module into each new process") {
    sim::World world(1);
    sim::Host& host = world.add_host("node", 2);
    const port::Ports first = host.ports(CoreId(0));
    const port::Ports here = host.ports(CoreId(1));
    int load_count = 0;
    const auto program = [&, is_loaded = false](ByteView request) mutable -> std::string {
        if (request[0] != kLoad) return is_loaded ? "Oz\2\2" : "N";
        is_loaded = true;
        return ++load_count < 3 ? "K" : "Ebroken\n";
    };
    auto transformer = make_transformer(
        here, first, subprocess::in_process(first, program, seconds(1)), testing_transform(""));
    std::optional<std::string> outcome;
    const auto run = [&] {
        outcome.reset();
        here.spawn.spawn(transform_one(transformer.get(), &outcome));
        REQUIRE(world.run_until([&] { return outcome.has_value(); }, seconds(10)));
        return *outcome;
    };
    CHECK((run() == "1" && run() == "1" && load_count == 1));
    world.run_for(seconds(3600));
    CHECK((run() == "1" && load_count == 2));
    world.run_for(seconds(3600));
    CHECK(run() == "broken\\x0a");

    here.spawn.spawn(transform_one(transformer.get(), &outcome));
    here.spawn.spawn(stop_and_destroy(&transformer));
    REQUIRE(world.run_until([&] { return transformer == nullptr; }, seconds(10)));
    CHECK(outcome == "dlog-functions is being stopped");
}

}  // namespace
}  // namespace dlog::transform

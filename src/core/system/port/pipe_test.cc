#include "port/pipe.h"

#include <doctest/doctest.h>

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "port/spawn.h"
#include "sim/world.h"

namespace dlog::port {
namespace {

Buffer bytes(std::size_t size, std::uint8_t value) {
    Buffer buffer = Buffer::allocate(size);
    for (std::uint8_t& byte : buffer.mutable_view()) byte = value;
    return buffer;
}

std::vector<OutPart> one(Buffer buffer) {
    std::vector<OutPart> parts;
    parts.emplace_back(std::move(buffer));
    return parts;
}

Task<void> write(Connection* end, std::vector<OutPart> parts,
                 std::optional<NetResult<void>>* done) {
    *done = co_await end->write(std::move(parts));
}

Task<void> read(Connection* end, std::size_t most, std::optional<NetResult<std::size_t>>* done) {
    std::vector<std::uint8_t> into(most);
    *done = co_await end->read(into);
}

TEST_CASE("an end of a pipe reads what the other one writes, and then its end") {
    sim::World world(1);
    Ports& ports = world.add_host("node").ports();
    Pipe pipe = make_pipe(ports.disk, ports.spawn, "test");
    std::optional<NetResult<std::size_t>> size;
    ports.spawn.spawn(read(pipe.server.get(), 100, &size));
    std::optional<NetResult<void>> written;
    ports.spawn.spawn(write(pipe.client.get(), one(bytes(60, 1)), &written));
    CHECK(written.has_value());
    // The writer continues before the reader resumes.
    CHECK_FALSE(size.has_value());
    REQUIRE(world.run_until([&] { return size.has_value(); }, seconds(1)));
    CHECK(**size == 60);

    pipe.client->close();
    size.reset();
    ports.spawn.spawn(read(pipe.server.get(), 100, &size));
    CHECK(**size == 0);
    written.reset();
    ports.spawn.spawn(write(pipe.server.get(), one(bytes(1, 1)), &written));
    CHECK(written->error() == NetError::kReset);
}

TEST_CASE("a pipe that nobody reads holds up whoever writes") {
    sim::World world(1);
    Ports& ports = world.add_host("node").ports();
    Pipe pipe = make_pipe(ports.disk, ports.spawn, "test");
    std::vector<OutPart> parts = one(bytes(2 << 20, 1));
    parts.emplace_back(bytes(1, 2));
    std::optional<NetResult<void>> written;
    ports.spawn.spawn(write(pipe.client.get(), std::move(parts), &written));
    CHECK_FALSE(written.has_value());
    std::optional<NetResult<std::size_t>> size;
    ports.spawn.spawn(read(pipe.server.get(), 2 << 20, &size));
    CHECK(written.has_value());

    parts = one(bytes(2 << 20, 1));
    parts.emplace_back(bytes(1, 2));
    written.reset();
    ports.spawn.spawn(write(pipe.client.get(), std::move(parts), &written));
    pipe.client->close();
    CHECK(written->error() == NetError::kClosed);
}

}  // namespace
}  // namespace dlog::port

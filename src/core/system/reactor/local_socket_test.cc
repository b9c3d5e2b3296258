/// Tests Unix domain sockets.
#include <doctest/doctest.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <string>
#include <vector>

#include "port/net.h"
#include "port/ports.h"
#include "reactor/reactor.h"
#include "reactor/test_support.h"

namespace dlog::reactor {
namespace {

/// Sends one byte through the socket.
port::Task<void> talk_through(port::Ports* ports, std::string path) {
    const port::Endpoint endpoint{.host = "unix:" + path};
    auto listener = co_await ports->net.listen(endpoint);
    REQUIRE_MESSAGE(listener, path);
    CHECK((*listener)->endpoint() == endpoint);
    struct stat status{};
    REQUIRE(::stat(path.c_str(), &status) == 0);
    CHECK(S_ISSOCK(status.st_mode));
    CHECK((status.st_mode & 0777) == 0600);

    auto client = co_await ports->net.connect(endpoint);
    REQUIRE(client);
    auto server = co_await (*listener)->accept();
    REQUIRE(server);
    CHECK((*server)->peer() == "unix:");
    std::vector<port::OutPart> parts;
    parts.emplace_back(Buffer::copy_of(as_bytes("x")));
    CHECK(co_await (*client)->write(std::move(parts)));
    std::uint8_t heard[8];
    CHECK(co_await (*server)->read(heard) == 1);
    CHECK(heard[0] == 'x');
}

TEST_CASE("a local socket is its owner's alone, however long its path is") {
    const TempDirectory dir;
    Reactor reactor({.core_count = 1});
    const std::string deep = dir.file(std::string(100, 'd') + "/" + std::string(100, 'e'));
    std::filesystem::create_directories(deep);
    for (const std::string& path : {dir.file("s"), deep + "/s"}) {
        // A stale socket file from a killed process does not prevent listening.
        for (int round = 0; round < 2; ++round) {
            reactor.run_and_wait(CoreId{0},
                                 [&](port::Ports& ports) { return talk_through(&ports, path); });
            CHECK(!std::filesystem::exists(path));
            const int left = ::socket(AF_UNIX, SOCK_STREAM, 0);
            sockaddr_un address{.sun_family = AF_UNIX, .sun_path = {}};
            const std::string short_path = dir.file("left");
            short_path.copy(address.sun_path, sizeof(address.sun_path) - 1);
            REQUIRE(::bind(left, reinterpret_cast<sockaddr*>(&address), sizeof(address)) == 0);
            std::filesystem::rename(short_path, path);
            ::close(left);
        }
    }
}

port::Task<void> fail_to_listen(port::Ports* ports, std::string path) {
    CHECK(!co_await ports->net.listen({.host = "unix:" + path}));
}

TEST_CASE("a local socket takes the place of no other file") {
    const TempDirectory dir;
    const std::string path = dir.file("precious");
    std::ofstream(path) << "data";
    Reactor reactor({.core_count = 1});
    reactor.run_and_wait(CoreId{0},
                         [&](port::Ports& ports) { return fail_to_listen(&ports, path); });
    CHECK(std::filesystem::file_size(path) == 4);
}

TEST_CASE("the name of a local socket is read as it is written") {
    port::Endpoint endpoint;
    REQUIRE(port::parse_endpoint("unix:data/dlog.sock", endpoint));
    CHECK(endpoint.text() == "unix:data/dlog.sock");
    REQUIRE(port::parse_endpoint("unix:9092", endpoint));
    CHECK(endpoint.port == 9092);
}

}  // namespace
}  // namespace dlog::reactor

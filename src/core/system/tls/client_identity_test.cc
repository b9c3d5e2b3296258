#include "tls/client_identity.h"

#include <optional>
#include <string>

#include "port/spawn.h"
#include "sim/world.h"
#include "tls/secure_net.h"
#include "tls/testing_certificates.h"

namespace dlog::tls::testing {
namespace {

using port::Task;

CredentialsPtr require_credentials(IdentityResult identity) {
    REQUIRE_MESSAGE(identity, identity.error());
    return std::make_shared<Credentials>(*std::move(identity));
}

Task<void> greet(port::Net* net) {
    auto listener = co_await net->listen({"0.0.0.0", 9});
    auto connection = co_await (*listener)->accept();
    std::vector<port::OutPart> parts;
    parts.emplace_back(Buffer::copy_of(as_bytes("hello")));
    (void)co_await (*connection)->write(std::move(parts));
    std::uint8_t nothing[1];
    (void)co_await (*connection)->read(nothing);
}

Task<void> listen_to(port::Net* net, std::string host, std::optional<std::string>* heard) {
    auto connection = co_await net->connect({std::move(host), 9});
    std::uint8_t bytes[5];
    const auto is_whole = co_await port::read_exactly(**connection, bytes);
    *heard = is_whole && *is_whole ? std::string(as_text(bytes)) : "";
}

/// Returns what a client receives from a server on host n1, or the client's error.
std::string heard(const ServerFiles& server_files, const ClientFiles& client_files,
                  bool speaks_tls = true) {
    sim::World world(1);
    sim::Host& server = world.add_host("n1");
    sim::Host& client = world.add_host("n2");
    SecureNet server_net(server.ports(), require_credentials(Identity::load_server(server_files)));
    SecureNet client_net(client.ports(), require_credentials(Identity::load_client(client_files)));
    std::optional<std::string> words;
    server.ports().spawn.spawn(greet(speaks_tls ? &server_net : &server.ports().net));
    world.run_for(milliseconds(10));
    client.ports().spawn.spawn(listen_to(&client_net, "n1", &words));
    CHECK(world.run_until([&] { return words.has_value(); }, seconds(30)));
    return words->empty() ? client_net.last_fault() : *words;
}

struct Setup {
    [[nodiscard]] ServerFiles server(const std::string& host) const {
        const IdentityFiles files =
            dir.write("server", make_certificate("server", host, &authority), authority);
        return {.certificate = files.certificate, .key = files.key, .authority = files.authority};
    }
    Directory dir;
    Signed authority = make_certificate("authority", "", nullptr);
};

TEST_CASE("a client hears a server whose certificate an authority has signed") {
    const Setup setup;
    const ServerFiles server = setup.server("DNS:n1");
    CHECK(heard(server, {.authority = server.authority}) == "hello");
    CHECK(heard(server, {}).contains("ssl.ca.location"));
}

TEST_CASE("a server with a certificate for another name is refused, unless names do not count") {
    const Setup setup;
    const ServerFiles server = setup.server("DNS:n7");
    CHECK(heard(server, {.authority = server.authority}) ==
          "its certificate is rejected: hostname mismatch");
    CHECK(heard(server, {.authority = server.authority, .checks_host = false}) == "hello");
    CHECK(heard(server, {.checks_host = false}).contains("ssl.ca.location"));
}

TEST_CASE("a client shows its certificate to a server that asks for one") {
    const Setup setup;
    ServerFiles server = setup.server("DNS:n1");
    server.client = ClientCertificate::kRequired;
    CHECK(heard(server, {.authority = server.authority}) == "the peer requires a certificate");
    const IdentityFiles own = setup.dir.write(
        "client", make_certificate("ann", "DNS:ann", &setup.authority), setup.authority);
    CHECK(heard(server,
                {.authority = server.authority, .certificate = own.certificate, .key = own.key}) ==
          "hello");
}

TEST_CASE("a server that does not speak TLS is named as such") {
    const Setup setup;
    const ServerFiles server = setup.server("DNS:n1");
    CHECK(heard(server, {.authority = server.authority}, false) ==
          "the peer does not use TLS on this port");
}

TEST_CASE("files that are none are refused by name") {
    const auto refused = Identity::load_client({.authority = "/nowhere/ca.pem"});
    REQUIRE_FALSE(refused);
    CHECK(refused.error().starts_with("Cannot use the CA certificates in /nowhere/ca"));
}

}  // namespace
}  // namespace dlog::tls::testing

#include "tls/secure_net.h"

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "port/disk.h"
#include "port/spawn.h"
#include "sim/world.h"
#include "tls/cluster_secret.h"
#include "tls/testing_certificates.h"

namespace dlog::tls::testing {
namespace {

using port::NetError;
using port::NetResult;
using port::Task;

IdentityPtr identity_of(const Directory& dir, const std::string& name, const std::string& host,
                        const Signed& authority) {
    const Signed node = make_certificate(name, host, &authority);
    auto identity = Identity::load(dir.write(name, node, authority));
    REQUIRE_MESSAGE(identity, identity.error());
    return *std::move(identity);
}

CredentialsPtr always(IdentityPtr identity) {
    return std::make_shared<Credentials>(std::move(identity));
}

std::string text_of(std::size_t size) {
    std::string text(size, ' ');
    for (std::size_t at = 0; at < size; ++at) text[at] = static_cast<char>('a' + at % 23);
    return text;
}

/// Reads `size` bytes and sends them back.
Task<void> echo(port::Net* net, std::size_t size, std::optional<NetError>* rejection) {
    auto listener = co_await net->listen({"0.0.0.0", 9});
    auto connection = co_await (*listener)->accept();
    Buffer heard = Buffer::allocate(size);
    for (std::size_t at = 0; at < size;) {
        const auto count = co_await (*connection)->read(heard.mutable_view().subspan(at));
        if (!count) *rejection = count.error();
        if (!count || *count == 0) co_return;
        at += *count;
    }
    std::vector<port::OutPart> parts;
    parts.emplace_back(std::move(heard));
    (void)co_await (*connection)->write(std::move(parts));
}

struct Said {
    std::string heard;
    std::optional<NetError> error;
    bool is_done = false;
};

Task<void> say(port::Net* net, std::string text, Said* said) {
    auto connection = co_await net->connect({"n1", 9});
    std::vector<port::OutPart> parts;
    parts.emplace_back(Buffer::copy_of(as_bytes(text)));
    auto written = co_await (*connection)->write(std::move(parts));
    if (!written) said->error = written.error();
    Buffer room = Buffer::allocate(70'000);
    while (written && said->heard.size() < text.size()) {
        const auto count = co_await (*connection)->read(room.mutable_view());
        if (!count) said->error = count.error();
        if (!count || *count == 0) break;
        said->heard.append(reinterpret_cast<const char*>(room.data()), *count);
    }
    said->is_done = true;
}

/// A client that sends `text` to host n1 and records the response. Each side has its own Net.
struct Talk {
    explicit Talk(std::uint64_t seed = 1)
        : world(seed), server(world.add_host("n1")), client(world.add_host("n2")) {}

    Said run(port::Net& server_net, port::Net& client_net, const std::string& text) {
        Said said;
        server.ports().spawn.spawn(echo(&server_net, text.size(), &rejection));
        world.run_for(milliseconds(10));
        client.ports().spawn.spawn(say(&client_net, text, &said));
        CHECK(world.run_until([&] { return said.is_done; }, seconds(30)));
        world.run_for(seconds(1));
        return said;
    }

    sim::World world;
    sim::Host& server;
    sim::Host& client;
    std::optional<NetError> rejection;
};

TEST_CASE("two sides that know each other speak, and nobody reads it") {
    const Directory dir;
    const Signed authority = make_certificate("authority", "", nullptr);
    const IdentityPtr n1 = identity_of(dir, "n1", "DNS:n1", authority);
    const IdentityPtr n2 = identity_of(dir, "n2", "DNS:n2", authority);
    for (const std::size_t size : {std::size_t{1}, std::size_t{3'000'000}}) {
        Talk talk(size);
        SecureNet server(talk.server.ports(), always(n1));
        SecureNet client(talk.client.ports(), always(n2));
        const std::string text = text_of(size);
        const Said said = talk.run(server, client, text);
        CHECK(said.heard == text);
        CHECK(!said.error);
    }
}

TEST_CASE("who has a certificate of another authority, or of another host, is refused") {
    const Directory dir;
    const Signed authority = make_certificate("authority", "", nullptr);
    const Signed stranger = make_certificate("stranger", "", nullptr);
    const IdentityPtr n2 = identity_of(dir, "n2", "DNS:n2", authority);
    const IdentityPtr foreign = identity_of(dir, "x", "DNS:n1", stranger);
    const IdentityPtr misnamed = identity_of(dir, "n3", "DNS:n3", authority);
    const IdentityPtr n1 = identity_of(dir, "n1", "DNS:n1", authority);
    const auto refuses = [](const IdentityPtr& server, const IdentityPtr& client) {
        Talk talk;
        SecureNet here(talk.server.ports(), always(server));
        SecureNet there(talk.client.ports(), always(client));
        const Said said = talk.run(here, there, "hello");
        CHECK(said.heard.empty());
        CHECK(talk.world.last_lines(10).find("peer is not authenticated") != std::string::npos);
        return said.error.has_value();
    };
    CHECK(refuses(foreign, n2));
    CHECK(refuses(misnamed, n2));
    CHECK(refuses(n1, foreign));
}

TEST_CASE("who speaks in the clear is refused on either side") {
    const Directory dir;
    const Signed authority = make_certificate("authority", "", nullptr);
    Talk talk;
    SecureNet server(talk.server.ports(), always(identity_of(dir, "n1", "DNS:n1", authority)));
    const Said said = talk.run(server, talk.client.ports().net, "GET / HTTP/1.1\r\n\r\n");
    CHECK(talk.rejection == NetError::kDenied);
    CHECK(said.heard != "GET / HTTP/1.1\r\n\r\n");
    Talk other;
    SecureNet client(other.client.ports(), always(server.identity()));
    CHECK(other.run(other.server.ports().net, client, "hello").error.has_value());
}

IdentityPtr knowing(std::initializer_list<char> letters) {
    std::vector<std::string> secrets;
    for (const char letter : letters) secrets.emplace_back(64, letter);
    return Identity::of_secrets(secrets);
}

/// Returns what a client receives from a server with these credentials. Empty if it is rejected.
std::string said_between(const CredentialsPtr& server, const CredentialsPtr& client,
                         const SecureOptions& options = {}) {
    Talk talk;
    SecureNet here(talk.server.ports(), server, options);
    SecureNet there(talk.client.ports(), client, options);
    const Said said = talk.run(here, there, "hello");
    CHECK(said.error.has_value() == said.heard.empty());
    if (said.error) {
        CHECK_MESSAGE(
            talk.world.last_lines(10).find("not have the cluster secret") != std::string::npos,
            talk.world.last_lines(10));
    }
    return said.heard;
}

TEST_CASE("who knows the first secret of the caller is spoken to, and nobody else") {
    const CredentialsPtr a = always(knowing({'a'}));
    const CredentialsPtr b = always(knowing({'b'}));
    const CredentialsPtr ab = always(knowing({'a', 'b'}));
    const CredentialsPtr ba = always(knowing({'b', 'a'}));
    CHECK(said_between(a, a) == "hello");
    CHECK(said_between(a, b).empty());
    // A secret is replaced node by node: a, then ab, then ba, then b.
    for (const auto& [one, other] : {std::pair(a, ab), std::pair(ab, ba), std::pair(ba, b)}) {
        CHECK(said_between(one, other) == "hello");
        CHECK(said_between(other, one) == "hello");
    }
    CHECK(said_between(a, ba).empty());
}

TEST_CASE("a node with a secret and one with a certificate refuse each other") {
    const Directory dir;
    const Signed authority = make_certificate("authority", "", nullptr);
    const CredentialsPtr certified = always(identity_of(dir, "n1", "DNS:n1", authority));
    for (const bool is_server : {true, false}) {
        Talk talk;
        const CredentialsPtr secret = always(knowing({'a'}));
        SecureNet here(talk.server.ports(), is_server ? secret : certified);
        SecureNet there(talk.client.ports(), is_server ? certified : secret);
        CHECK(talk.run(here, there, "hello").heard.empty());
    }
}

TEST_CASE("while nodes get their secret, those that have one also speak in the clear") {
    const SecureOptions both{.also_plain = true};
    const CredentialsPtr secret = always(knowing({'a'}));
    CHECK(said_between(secret, secret, both) == "hello");
    Talk called;
    SecureNet server(called.server.ports(), secret, both);
    CHECK(called.run(server, called.client.ports().net, "hello").heard == "hello");
    // The first attempt uses TLS, which a node without the secret rejects.
    Talk calling;
    SecureNet client(calling.client.ports(), secret, both);
    const std::string text = text_of(100);
    CHECK(calling.run(calling.server.ports().net, client, text).heard != text);
    CHECK(calling.run(calling.server.ports().net, client, text).heard == text);
}

TEST_CASE("secrets are one a line, and long") {
    const std::string one = make_cluster_secret();
    const std::string two = make_cluster_secret();
    CHECK(one != two);
    const auto both = parse_cluster_secrets("# new\n" + one + "\r\n\n" + two);
    REQUIRE(both);
    CHECK(*both == std::vector<std::string>{one, two});
    CHECK(!parse_cluster_secrets("# none\n"));
    const auto refused = parse_cluster_secrets(one + "\nhunter2\n");
    REQUIRE(!refused);
    CHECK(refused.error().find("line 2") != std::string::npos);
    CHECK(refused.error().find("hunter2") == std::string::npos);
}

/// The server's side of a connection from a client.
Task<void> welcome(SecureNet* net, NetResult<port::Agreement>* result, bool* is_done) {
    auto listener = co_await net->listen({"0.0.0.0", 9});
    auto connection = co_await (*listener)->accept();
    *result = co_await dynamic_cast<port::Secured&>(**connection).introduce(seconds(10));
    *is_done = true;
}

struct Welcome {
    NetResult<port::Agreement> agreement;
    std::string log;
};

Welcome welcome_with(const IdentityPtr& server, port::Net* client_net, Talk& talk) {
    Welcome welcomed;
    bool is_done = false;
    SecureNet here(talk.server.ports(), always(server), {.complaint = "a client is refused"});
    talk.server.ports().spawn.spawn(welcome(&here, &welcomed.agreement, &is_done));
    talk.world.run_for(milliseconds(10));
    Said said;
    talk.client.ports().spawn.spawn(say(client_net, "hello", &said));
    CHECK(talk.world.run_until([&] { return is_done; }, seconds(30)));
    talk.world.run_for(seconds(1));
    welcomed.log = talk.world.last_lines(10);
    return welcomed;
}

TEST_CASE("a listener for clients learns what was agreed on, and who calls") {
    const Directory dir;
    const Signed authority = make_certificate("authority", "", nullptr);
    const IdentityFiles files =
        dir.write("n1", make_certificate("n1", "DNS:n1", &authority), authority);
    const IdentityPtr ann = identity_of(dir, "ann", "DNS:ann", authority);
    for (const auto rule : {ClientCertificate::kNone, ClientCertificate::kRequired}) {
        const auto server = Identity::load_server({.certificate = files.certificate,
                                                   .key = files.key,
                                                   .authority = files.authority,
                                                   .client = rule});
        REQUIRE_MESSAGE(server, server.error());
        Talk talk;
        SecureNet client(talk.client.ports(), always(ann));
        const Welcome welcomed = welcome_with(*server, &client, talk);
        REQUIRE(welcomed.agreement);
        CHECK(welcomed.agreement->version == "TLSv1.3");
        CHECK(!welcomed.agreement->cipher.empty());
        CHECK(!welcomed.agreement->group.empty());
        CHECK(welcomed.agreement->subject == (rule == ClientCertificate::kNone ? "" : "CN=ann"));
    }
}

/// Sends `text`, and then nothing more.
Task<void> stop_short(port::Net* net, std::string text, bool is_to_leave) {
    auto connection = co_await net->connect({"n1", 9});
    std::vector<port::OutPart> parts;
    parts.emplace_back(Buffer::copy_of(as_bytes(text)));
    (void)co_await (*connection)->write(std::move(parts));
    std::uint8_t byte[1];
    if (!is_to_leave) (void)co_await (*connection)->read(byte);
}

TEST_CASE("a client that stops in the middle of the handshake is let go with a word") {
    const Directory dir;
    const Signed authority = make_certificate("authority", "", nullptr);
    const IdentityFiles files =
        dir.write("n1", make_certificate("n1", "DNS:n1", &authority), authority);
    const auto server = Identity::load_server(
        {.certificate = files.certificate, .key = files.key, .authority = ""});
    REQUIRE(server);
    for (const bool leaves : {true, false}) {
        Talk talk;
        bool is_done = false;
        NetResult<port::Agreement> result;
        SecureNet here(talk.server.ports(), always(*server));
        talk.server.ports().spawn.spawn(welcome(&here, &result, &is_done));
        talk.world.run_for(milliseconds(10));
        // A record whose length field exceeds the bytes sent.
        talk.client.ports().spawn.spawn(stop_short(
            &talk.client.ports().net, std::string("\x16\x03\x01\x01\x00\x01", 6), leaves));
        CHECK(talk.world.run_until([&] { return is_done; }, seconds(11)));
        CHECK(result.error() == (leaves ? NetError::kReset : NetError::kTimedOut));
        const std::string words =
            leaves ? "disconnected during the handshake" : "handshake timed out";
        CHECK(talk.world.last_lines(10).find(words) != std::string::npos);
    }
}

Task<void> make_file(port::Disk* disk, std::string text, port::FilePtr* file) {
    *file = *co_await port::write_file(*disk, "f", Buffer::copy_of(as_bytes(text)));
}

Task<void> send_parts(port::Net* net, std::vector<port::OutPart> parts) {
    auto listener = co_await net->listen({"0.0.0.0", 9});
    auto connection = co_await (*listener)->accept();
    const auto written = co_await (*connection)->write(std::move(parts));
    CHECK(written);
}

Task<void> hear(port::Net* net, std::string* heard) {
    auto connection = co_await net->connect({"n1", 9});
    Buffer room = Buffer::allocate(70'000);
    for (;;) {
        const auto count = co_await (*connection)->read(room.mutable_view());
        if (!count || *count == 0) break;
        heard->append(reinterpret_cast<const char*>(room.data()), *count);
    }
}

TEST_CASE("ranges of files and small pieces arrive encrypted in their order") {
    Talk talk;
    const CredentialsPtr secret = always(knowing({'a'}));
    SecureNet server(talk.server.ports(), secret);
    SecureNet client(talk.client.ports(), secret);
    const std::string text = text_of(1'000'000);
    port::FilePtr file;
    talk.server.ports().spawn.spawn(make_file(&talk.server.ports().disk, text, &file));
    CHECK(talk.world.run_until([&] { return file != nullptr; }, seconds(5)));
    std::vector<port::OutPart> parts;
    std::string wanted;
    for (const std::size_t size : {7, 20'000, 0, 300'000, 1}) {
        parts.emplace_back(Buffer::copy_of(as_bytes(text).subspan(0, size)));
        parts.emplace_back(port::FileRange{.file = file, .position = 11, .length = size * 2});
        wanted += text.substr(0, size) + text.substr(11, size * 2);
    }
    std::string heard;
    talk.server.ports().spawn.spawn(send_parts(&server, std::move(parts)));
    talk.world.run_for(milliseconds(10));
    talk.client.ports().spawn.spawn(hear(&client, &heard));
    CHECK(talk.world.run_until([&] { return heard.size() >= wanted.size(); }, seconds(30)));
    CHECK(heard == wanted);
}

TEST_CASE("files that are none of ours are refused by their names") {
    const auto missing = Identity::load({.certificate = "/none.crt", .key = "", .authority = ""});
    REQUIRE(!missing);
    CHECK(missing.error().find("/none.crt") != std::string::npos);
    const Directory dir;
    const Signed authority = make_certificate("authority", "", nullptr);
    const Signed one = make_certificate("n1", "DNS:n1", &authority);
    const Signed two = make_certificate("n2", "DNS:n2", &authority);
    IdentityFiles files = dir.write("one", one, authority);
    files.key = dir.write("two", two, authority).key;
    CHECK(!Identity::load(files));
}

}  // namespace
}  // namespace dlog::tls::testing

// Tests SASL authentication, and how a node treats clients that do not authenticate.
#include <doctest/doctest.h>

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "broker/testing_node.h"
#include "broker/testing_sign_in.h"
#include "node/token_issuers.h"
#include "port/clock.h"
#include "protocol/messages/api_versions.h"
#include "protocol/messages/create_delegation_token.h"
#include "protocol/messages/describe_configs.h"
#include "protocol/messages/describe_delegation_token.h"
#include "protocol/messages/expire_delegation_token.h"
#include "protocol/messages/metadata.h"
#include "protocol/messages/sasl_authenticate.h"
#include "protocol/messages/sasl_handshake.h"
#include "sasl/bearer.h"
#include "sasl/plain.h"
#include "sasl/scram.h"
#include "sasl/testing_tokens.h"

namespace dlog::broker {
namespace {

using port::Task;
using protocol::ErrorCode;
using testing::asking_config;
using testing::call;
using testing::Cluster;
using testing::greet;
using testing::issuer;
using testing::SaslResult;
using testing::say;
using testing::sign_in;
using testing::token_of;
using testing::Wire;

/// Returns true if the node responds to a Metadata request, false if the connection is closed.
Task<bool> is_metadata_served(Wire& wire) {
    protocol::MetadataRequest request;
    co_await testing::send(wire, 12, std::move(request));
    const auto reply =
        co_await testing::receive<protocol::MetadataResponse>(wire, 12, wire.correlation_id);
    co_return reply.has_value();
}

TEST_CASE("a client is served once it has signed in, and not before") {
    Cluster cluster(1, asking_config());
    cluster.run([](Wire& wire) -> Task<void> {
        const auto versions =
            co_await call(wire, 3,
                          protocol::ApiVersionsRequest{.client_software_name = "test",
                                                       .client_software_version = "1"});
        CHECK(versions.message.error_code == ErrorCode::kNone);
        CHECK((co_await sign_in(wire, "ann")).error == ErrorCode::kNone);
        CHECK(co_await is_metadata_served(wire));
    });
    cluster.run([](Wire& wire) -> Task<void> { CHECK_FALSE(co_await is_metadata_served(wire)); });
    CHECK(cluster.metrics().contains("dlog_sign_ins_total 1\n"));
    CHECK(cluster.metrics().contains("dlog_connections_not_signed_in_total 1\n"));
    cluster.stop();
}

TEST_CASE("a sign-in that fails is answered in words and ends the connection") {
    Cluster cluster(1, asking_config());
    cluster.run([](Wire& wire) -> Task<void> {
        CHECK(co_await greet(wire, "PLAIN") == ErrorCode::kNone);
        const SaslResult answer = co_await say(wire, sasl::PlainClient("ann", "sesame").begin());
        CHECK(answer.error == ErrorCode::kSaslAuthenticationFailed);
        CHECK(answer.text == "The user name or the password is wrong.");
        CHECK_FALSE(co_await is_metadata_served(wire));
    });
    cluster.run([](Wire& wire) -> Task<void> {
        CHECK(co_await greet(wire, "GSSAPI") == ErrorCode::kUnsupportedSaslMechanism);
    });
    cluster.run([](Wire& wire) -> Task<void> {
        CHECK((co_await say(wire, "")).error == ErrorCode::kIllegalSaslState);
    });
    cluster.stop();
}

TEST_CASE("a client that says nothing is not waited for") {
    Cluster cluster(1, asking_config());
    cluster.run([](Wire& wire) -> Task<void> {
        const Instant began = wire.ports.clock.now();
        std::uint8_t byte[1];
        const auto count = co_await wire.connection->read(byte);
        CHECK((!count || *count == 0));
        CHECK((wire.ports.clock.now() - began).ms() / 1'000 == 10);
    });
    cluster.stop();
}

TEST_CASE("a client signs in again before its session ends, as the same user") {
    Cluster cluster(1, asking_config(seconds(60)));
    cluster.run([](Wire& wire) -> Task<void> {
        CHECK((co_await sign_in(wire, "ann")).lifetime_ms == 60'000);
        co_await port::sleep_for(wire.ports.clock, seconds(50));
        CHECK((co_await sign_in(wire, "ann")).error == ErrorCode::kNone);
        co_await port::sleep_for(wire.ports.clock, seconds(50));
        CHECK(co_await is_metadata_served(wire));
        CHECK((co_await sign_in(wire, "bob")).error == ErrorCode::kSaslAuthenticationFailed);
        CHECK_FALSE(co_await is_metadata_served(wire));
    });
    cluster.run([](Wire& wire) -> Task<void> {
        CHECK((co_await sign_in(wire, "ann")).error == ErrorCode::kNone);
        co_await port::sleep_for(wire.ports.clock, seconds(61));
        CHECK_FALSE(co_await is_metadata_served(wire));
    });
    cluster.stop();
}

TEST_CASE("an address whose sign-ins fail is slowed down") {
    Cluster cluster(1, asking_config());
    const Instant began = cluster.world.now();
    for (int tries = 0; tries < 60; ++tries) {
        cluster.run([](Wire& wire) -> Task<void> {
            CHECK(co_await greet(wire, "PLAIN") == ErrorCode::kNone);
            CHECK((co_await say(wire, std::string("\0a\0b", 4))).error ==
                  ErrorCode::kSaslAuthenticationFailed);
        });
    }
    CHECK((cluster.world.now() - began).ms() > 5'000);
    cluster.stop();
}

/// Authenticates with a password or a delegation token.
Task<SaslResult> sign_in_by_scram(Wire& wire, std::string name, std::string password,
                                  bool is_token) {
    sasl::ScramClient client(sasl::ScramMechanism::kSha256, std::move(name), std::move(password),
                             "0123456789abcdef", is_token);
    const ErrorCode greeted = co_await greet(wire, "SCRAM-SHA-256");
    if (greeted != ErrorCode::kNone) co_return SaslResult{.error = greeted};
    std::optional<std::string> message = client.begin();
    SaslResult answer;
    while (message) {
        answer = co_await say(wire, *message);
        if (answer.error != ErrorCode::kNone) break;
        message = client.step(as_bytes(answer.text)).value_or(std::nullopt);
    }
    co_return answer;
}

/// Returns the client's identity as the node sees it, keyed as in access/caller_settings.h, or the
/// node's response to the given query.
Task<std::map<std::string, std::string>> ask_who(Wire& wire, std::string question = {}) {
    protocol::DescribeConfigsRequest request;
    request.resources.push_back({.resource_type = 101,
                                 .resource_name = std::move(question),
                                 .configuration_keys = std::nullopt});
    const auto reply = co_await call(wire, 4, std::move(request));
    std::map<std::string, std::string> settings;
    for (const auto& setting : reply.message.results.at(0).configs) {
        settings[setting.name] = setting.value.value_or("");
    }
    co_return settings;
}

struct Made {
    ErrorCode error = ErrorCode::kNone;
    std::string id;
    std::string password;
    digest::Bytes hmac = {};
};

Task<Made> make_token(Wire& wire, std::string owner = {}) {
    protocol::CreateDelegationTokenRequest request;
    request.max_lifetime_ms = -1;
    if (!owner.empty()) {
        request.owner_principal_type = "User";
        request.owner_principal_name = owner;
    }
    const auto reply = co_await call(wire, 3, std::move(request));
    const ByteView hmac = reply.message.hmac;
    co_return Made{.error = reply.message.error_code,
                   .id = reply.message.token_id,
                   .password = digest::to_base64(hmac),
                   .hmac = {hmac.begin(), hmac.end()}};
}

Task<ErrorCode> end_token(Wire& wire, digest::Bytes hmac) {
    protocol::ExpireDelegationTokenRequest request;
    request.hmac = ByteView(hmac);
    request.expiry_time_period_ms = -1;
    const auto reply = co_await call(wire, 2, std::move(request));
    co_return reply.message.error_code;
}

Task<void> ask_what_is_none(Wire& wire) {
    static constexpr const char* kTexts[] = {"write",       "write topic", "write topic ", " ",
                                             "any topic t", "write any t", "fly topic t"};
    for (const char* text : kTexts) CHECK((co_await ask_who(wire, text)).empty());
}

TEST_CASE("a client that may not see the rules is told what they allow it") {
    node::NodeConfig config = asking_config();
    config.access.is_open_without_rules = false;
    config.access.super_users.push_back({.name = "ann"});
    Cluster cluster(1, config);
    for (const bool is_super : {true, false}) {
        cluster.run([is_super](Wire& wire) -> Task<void> {
            CHECK((co_await sign_in(wire, is_super ? "ann" : "bob")).error == ErrorCode::kNone);
            const auto answer = co_await ask_who(wire, "write topic orders");
            CHECK(answer.at("may") == (is_super ? "true" : "false"));
            co_await ask_what_is_none(wire);
        });
    }
    cluster.stop();
}

TEST_CASE("a program that was given a delegation token acts for its owner, and makes no others") {
    node::NodeConfig config = asking_config();
    config.sign_in.mechanisms.push_back(sasl::Mechanism::kScramSha256);
    config.access.is_open_without_rules = false;
    Cluster cluster(1, config);
    Made token;
    cluster.run([&token](Wire& wire) -> Task<void> {
        CHECK((co_await sign_in(wire, "ann")).error == ErrorCode::kNone);
        const auto self = co_await ask_who(wire);
        CHECK(self.at("principal") == "User:ann");
        CHECK(self.at("signed.in.by") == "OAUTHBEARER");
        token = co_await make_token(wire);
        CHECK(token.error == ErrorCode::kNone);
        CHECK(token.hmac.size() == 64);
        // KIP-373: creating a token for another user requires a privilege.
        CHECK((co_await make_token(wire, "bob")).error ==
              ErrorCode::kDelegationTokenAuthorizationFailed);
    });
    cluster.run([&token](Wire& wire) -> Task<void> {
        const SaslResult answer = co_await sign_in_by_scram(wire, token.id, token.password, true);
        CHECK(answer.error == ErrorCode::kNone);
        CHECK(answer.lifetime_ms > 0);
        const auto self = co_await ask_who(wire);
        CHECK(self.at("principal") == "User:ann");
        CHECK(self.at("signed.in.by") == "delegation token");
        CHECK((co_await make_token(wire)).error == ErrorCode::kDelegationTokenRequestNotAllowed);
        CHECK(co_await end_token(wire, token.hmac) == ErrorCode::kDelegationTokenRequestNotAllowed);
    });
    cluster.run([&token](Wire& wire) -> Task<void> {
        CHECK((co_await sign_in_by_scram(wire, token.id, token.password, false)).error ==
              ErrorCode::kSaslAuthenticationFailed);
    });
    cluster.run([&token](Wire& wire) -> Task<void> {
        CHECK((co_await sign_in(wire, "bob")).error == ErrorCode::kNone);
        CHECK(co_await end_token(wire, token.hmac) == ErrorCode::kDelegationTokenOwnerMismatch);
        const auto seen = co_await call(
            wire, 3, protocol::DescribeDelegationTokenRequest{.owners = std::nullopt});
        CHECK(seen.message.tokens.empty());
    });
    cluster.run([&token](Wire& wire) -> Task<void> {
        CHECK((co_await sign_in(wire, "ann")).error == ErrorCode::kNone);
        const auto seen = co_await call(
            wire, 3, protocol::DescribeDelegationTokenRequest{.owners = std::nullopt});
        REQUIRE(seen.message.tokens.size() == 1);
        CHECK(seen.message.tokens.at(0).token_id == token.id);
        CHECK(digest::to_base64(seen.message.tokens.at(0).hmac) == token.password);
        CHECK(co_await end_token(wire, token.hmac) == ErrorCode::kNone);
    });
    cluster.run([&token](Wire& wire) -> Task<void> {
        CHECK((co_await sign_in_by_scram(wire, token.id, token.password, true)).error ==
              ErrorCode::kSaslAuthenticationFailed);
    });
    cluster.stop();
}

TEST_CASE("what an unknown user is shown cannot be told by who knows the cluster's id") {
    node::NodeConfig config = asking_config();
    config.sign_in.mechanisms.push_back(sasl::Mechanism::kScramSha256);
    Cluster cluster(1, config);
    std::string salt;
    for (int round = 0; round < 2; ++round) {
        cluster.run([&salt, round](Wire& wire) -> Task<void> {
            CHECK(co_await greet(wire, "SCRAM-SHA-256") == ErrorCode::kNone);
            const SaslResult first = co_await say(wire, "n,,n=nobody,r=abc");
            const std::size_t at = first.text.find(",s=");
            REQUIRE(at != first.text.npos);
            const std::string shown = first.text.substr(at + 3, first.text.find(",i=") - at - 3);
            // The salt is stable, even across restarts.
            if (round > 0) CHECK(shown == salt);
            salt = shown;
        });
        if (round == 0) cluster.restart(testing::Ending::kCleanStop);
    }
    std::string id;
    cluster.run([&id](Wire& wire) -> Task<void> {
        CHECK((co_await sign_in(wire, "ann")).error == ErrorCode::kNone);
        const auto reply = co_await call(wire, 12, protocol::MetadataRequest{});
        id = reply.message.cluster_id.value_or("");
    });
    REQUIRE_FALSE(id.empty());
    digest::Bytes guess =
        digest::hmac(digest::Hash::kSha256, as_bytes(id), as_bytes("SCRAM-SHA-256 salt nobody"));
    guess.resize(16);
    CHECK(digest::to_base64(guess) != salt);
    cluster.stop();
}

TEST_CASE("a node that asks for no sign-in says so") {
    Cluster cluster;
    cluster.run([](Wire& wire) -> Task<void> {
        CHECK(co_await greet(wire, "PLAIN") == ErrorCode::kIllegalSaslState);
        CHECK((co_await say(wire, "")).error == ErrorCode::kIllegalSaslState);
        CHECK(co_await is_metadata_served(wire));
    });
    cluster.stop();
}

}  // namespace
}  // namespace dlog::broker

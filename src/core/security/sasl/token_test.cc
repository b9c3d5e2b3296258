#include "sasl/token.h"

#include <doctest/doctest.h>

#include <string>

#include "sasl/bearer.h"
#include "sasl/testing_tokens.h"
#include "sasl/testing_users.h"

namespace dlog::sasl {
namespace {

constexpr Timestamp kNow{1'000'000'000};
using Kind = TokenRejection::Kind;

KeySet keys_of(const std::string& text) {
    auto keys = KeySet::parse(text);
    REQUIRE(keys);
    return *std::move(keys);
}

std::string reason_of(const std::string& token, const KeySet& keys, const TokenRules& rules = {}) {
    const auto identity = check_token(token, keys, rules, kNow);
    return identity ? "good" : identity.error().reason;
}

TEST_CASE("a token of every algorithm names its user") {
    for (const char* const algorithm : {"RS256", "PS256", "ES256", "ES384", "EdDSA"}) {
        CAPTURE(algorithm);
        const testing::Issuer issuer(algorithm);
        const auto identity = check_token(issuer.sign(R"({"sub":"ann","exp":1000001.5})"),
                                          keys_of(issuer.key_set()), TokenRules{}, kNow);
        REQUIRE(identity);
        CHECK(*identity ==
              Identity{.name = "ann", .expires_at = {1'000'001'500}, .claims = {R"("sub":"ann")"}});
    }
}

TEST_CASE("an identity has the claims about its user, unless they are deeply nested") {
    const testing::Issuer issuer;
    const std::string token =
        issuer.sign(R"({"sub":"ann","exp":2e6,"jti":"1","a": {"b": [1]},"z":)" +
                    std::string(17, '[') + std::string(17, ']') + "}");
    CHECK(check_token(token, keys_of(issuer.key_set()), {}, kNow).value().claims ==
          std::vector<std::string>{R"("a":{"b":[1]})", R"("sub":"ann")"});
}

TEST_CASE("a token that nobody signed, or somebody else, is refused") {
    const testing::Issuer issuer("RS256");
    const KeySet keys = keys_of(issuer.key_set());
    const std::string claims = R"({"sub":"ann","exp":2000000})";
    CHECK(reason_of(issuer.sign(claims), keys) == "good");
    for (const char* const algorithm : {"none", "None", "HS256", "", "RS1"}) {
        const std::string header = R"({"kid":"k1","alg":")" + std::string(algorithm) + R"("})";
        CHECK(reason_of(issuer.sign(header, claims), keys) ==
              "the token's algorithm '" + std::string(algorithm) + "' is not accepted");
    }
    CHECK(reason_of(issuer.sign(R"({"kid":"k1"})", claims), keys).contains("algorithm"));
    CHECK(reason_of(testing::Issuer("RS256").sign(claims), keys) ==
          "the token's signature is invalid");
    const auto rotated = check_token(testing::Issuer("RS256", "k2").sign(claims), keys, {}, kNow);
    CHECK(rotated.error().kind == Kind::kUnknownKey);
    CHECK(rotated.error().reason == "the token's key 'k2' is not in the key set");
    // The key set restricts the key to RS256.
    CHECK(reason_of(issuer.sign(R"({"kid":"k1","alg":"PS256"})", claims), keys)
              .contains("not in the key set"));
    CHECK(reason_of(issuer.sign(R"({"kid":"k1","alg":"RS256","crit":["b64"]})", claims), keys) ==
          "the token needs an unknown extension");
    for (const char* const token : {"", ".", "..", "a.b.c", "e30.e30", "e30.e30.e30.e30"}) {
        CHECK(reason_of(token, keys) != "good");
    }
}

TEST_CASE("a token is good only between its times, give or take the leeway") {
    const testing::Issuer issuer;
    const KeySet keys = keys_of(issuer.key_set());
    const auto at = [&](const std::string& times) {
        return reason_of(issuer.sign(R"({"sub":"ann",)" + times + "}"), keys);
    };
    CHECK(at(R"("exp":999971)") == "good");
    CHECK(at(R"("exp":999960)") == "the token expired 40 s ago");
    CHECK(at(R"("exp":2000000,"nbf":1000029)") == "good");
    CHECK(at(R"("exp":2000000,"nbf":1000031)") == "the token is not valid yet");
    CHECK(at(R"("exp":2000000,"nbf":"soon")").contains("'nbf'"));
    for (const char* const none :
         {R"("iat":1)", R"("exp":"2000000")", R"("exp":1e300)", R"("exp":-1)", R"("exp":null)"}) {
        CHECK(at(none) == "the token has no valid 'exp' claim");
    }
}

TEST_CASE("a token for something else is refused") {
    const testing::Issuer issuer;
    const KeySet keys = keys_of(issuer.key_set());
    const TokenRules rules{
        .issuer = "https://id", .audiences = {"log", "dlog"}, .scopes = {"kafka", "read"}};
    const auto with = [&](const std::string& claims) {
        return reason_of(issuer.sign(R"({"sub":"ann","exp":2000000,)" + claims + "}"), keys, rules);
    };
    CHECK(with(R"("iss":"https://id","aud":["x","dlog"],"scope":"read  kafka")") == "good");
    CHECK(with(R"("iss":"https://id","aud":"log","scope":["read","kafka"])") == "good");
    CHECK(with(R"("iss":"https://evil","aud":"log","scope":"read kafka")") ==
          "the token has the wrong issuer: 'https://evil'");
    CHECK(with(R"("iss":"https://id","aud":"shop","scope":"read kafka")") ==
          "the token is for another audience");
    CHECK(with(R"("iss":"https://id","aud":"log","scope":"reader kafka")") ==
          "the token lacks the scope 'read'");
    CHECK(with(R"("iss":"https://id","aud":"log")").contains("lacks the scope"));
    CHECK(with(R"("iss":["https://id"],"aud":"log")").contains("issuer"));
}

TEST_CASE("the claims for the name and the groups can be chosen") {
    const testing::Issuer issuer;
    const KeySet keys = keys_of(issuer.key_set());
    const std::string token =
        issuer.sign(R"({"sub":"7f3a","email":"ann@x","exp":2000000,"roles.all":"no",)"
                    R"("realm":{"roles":["ops","dev"]},"https://x.org/groups":"one"})");
    const auto groups_by = [&](const std::string& claim) {
        const TokenRules rules{.name_claim = "email", .groups_claim = claim};
        const auto identity = check_token(token, keys, rules, kNow);
        REQUIRE(identity);
        CHECK(identity->name == "ann@x");
        return identity->groups;
    };
    CHECK(groups_by("realm.roles") == std::vector<std::string>{"ops", "dev"});
    CHECK(groups_by("https://x.org/groups") == std::vector<std::string>{"one"});
    CHECK(groups_by("realm.none") == std::vector<std::string>{""});
    CHECK(reason_of(token, keys, {.name_claim = "user"}) ==
          "the token's claim 'user' is missing or empty");
}

TEST_CASE("a key set is read as far as its keys can be used") {
    const testing::Issuer one("ES256", "k1");
    const testing::Issuer two("EdDSA", "k2");
    const KeySet keys =
        keys_of(R"({"keys":[{"kty":"oct","k":"AAAA"},7,)" + one.key() + "," + two.key() + "]}");
    CHECK(keys.find("k1", digest::SignatureKind::kEs256) != nullptr);
    CHECK(keys.find("k1", digest::SignatureKind::kEdDsa) == nullptr);
    CHECK(keys.find("", digest::SignatureKind::kEdDsa) != nullptr);
    CHECK(keys.find("k3", digest::SignatureKind::kEdDsa) == nullptr);
    for (const char* const none : {"", "[]", "{}", R"({"keys":1})", R"({"keys":[]})",
                                   R"({"keys":[{"kty":"RSA","n":"AQAB","e":"AQAB"}]})",
                                   R"({"keys":[{"kty":"oct","k":"AAAA"}]})"}) {
        CHECK_FALSE(KeySet::parse(none));
    }
    const testing::Issuer third("EdDSA", "k3");
    const KeySet ambiguous = keys_of(R"({"keys":[)" + two.key() + "," + third.key() + "]}");
    CHECK(ambiguous.find("", digest::SignatureKind::kEdDsa) == nullptr);
}

TEST_CASE("a client signs in with its token") {
    const testing::Issuer issuer;
    const KeySet keys = keys_of(issuer.key_set());
    const TokenRules rules;
    BearerClient client("\n " + issuer.sign(R"({"sub":"ann","exp":2000000})") + "\n",
                        {{"traceId", "a = b"}});
    BearerServer server(keys, rules, kNow);
    const testing::Outcome outcome = testing::sign_in(client, server);
    CHECK(outcome.identity ==
          Identity{.name = "ann", .expires_at = {2'000'000'000}, .claims = {R"("sub":"ann")"}});
    CHECK(outcome.is_client_content);
    CHECK(parse_bearer_message(client.begin())->extensions.at("traceId") == "a = b");
}

TEST_CASE("a client whose token is refused learns why") {
    const testing::Issuer issuer;
    const KeySet keys = keys_of(issuer.key_set());
    const TokenRules rules{.scopes = {"kafka"}};
    const auto refused = [&](const std::string& claims) {
        BearerClient client(issuer.sign(claims));
        BearerServer server(keys, rules, kNow);
        return testing::sign_in(client, server).rejection;
    };
    CHECK(refused(R"({"sub":"ann","exp":1})") ==
          "The token was rejected: the token expired 999999 s ago.");
    CHECK(refused(R"({"sub":"ann","exp":2000000})") ==
          "The token was rejected: the token lacks the scope 'kafka'.");
    BearerClient client(testing::Issuer("EdDSA", "k2").sign(R"({"sub":"ann","exp":2000000})"));
    BearerServer server(keys, rules, kNow);
    const auto reply = server.step(as_bytes(client.begin()));
    REQUIRE(reply);
    CHECK(reply->needs_newer_keys);
    CHECK(reply->message == R"({"status":"invalid_token"})");
}

TEST_CASE("a malformed message of OAUTHBEARER is refused in words") {
    const std::pair<std::string, std::string> messages[] = {
        {"", "it has no separator"},
        {"x,,\x01"
         "auth=Bearer a\x01\x01",
         "its header is malformed"},
        {"n,a,\x01"
         "auth=Bearer a\x01\x01",
         "its header is malformed"},
        {"n,,\x01"
         "auth=Bearer a",
         "a key-value pair is malformed"},
        {"n,,\x01"
         "=a\x01\x01",
         "a key-value pair is malformed"},
        {"n,,\x01"
         "auth\x01\x01",
         "a key-value pair is malformed"},
        {"n,,\x01\x01", "it has no bearer token"},
        {"n,,\x01"
         "auth=Basic a\x01\x01",
         "it has no bearer token"},
        {"n,,\x01"
         "auth=Bearer  \x01\x01",
         "its token has an invalid character"},
        {"n,,\x01"
         "auth=Bearer a\x01"
         "auth=Bearer b\x01\x01",
         "it has a duplicate key"},
        {"n,,\x01"
         "auth=Bearer a\x01\x01x",
         "it has trailing bytes"},
    };
    for (const auto& [message, problem] : messages) {
        CHECK(parse_bearer_message(message).error() == problem);
    }
    const auto good = parse_bearer_message(
        "n,a=a=2Cb,\x01"
        "auth=bearer  x.y.z\x01\x01");
    REQUIRE(good);
    CHECK(good->acts_as == "a,b");
    CHECK(good->token == "x.y.z");
}

}  // namespace
}  // namespace dlog::sasl

#include "sasl/scram.h"

#include <doctest/doctest.h>

#include <string>

#include "crypto/digest/base64.h"
#include "sasl/plain.h"
#include "sasl/saslprep.h"
#include "sasl/scram_message.h"
#include "sasl/testing_users.h"

namespace dlog::sasl {
namespace {

constexpr const char* kNonce = "rOprNGfwEbeRWgbNEkqO";
constexpr const char* kServerNonce = "%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0";
constexpr const char* kServerFirst =
    "r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096";
constexpr const char* kClientFinal =
    "c=biws,r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,"
    "p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ=";
constexpr const char* kServerFinal = "v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=";

/// The user of the example in RFC 7677 §3.
class ExampleUser final : public Users {
  public:
    [[nodiscard]] std::optional<ScramCredential> find(ScramMechanism mechanism,
                                                      std::string_view name) const override {
        if (name != "user") return std::nullopt;
        return make_scram_credential(mechanism, as_bytes("pencil"),
                                     *digest::from_base64("W22ZaJ0SNY7soEsUEjb6gQ=="), 4'096);
    }
    [[nodiscard]] ByteView mock_key() const override { return as_bytes("a secret"); }
};

std::string answer_of(ServerExchange& server, std::string_view message) {
    const auto reply = server.step(as_bytes(message));
    return reply ? reply->message : reply.error().answer;
}

TEST_CASE("both sides say what RFC 7677 §3 has them say") {
    const ExampleUser users;
    ScramServer server(ScramMechanism::kSha256, users, kServerNonce);
    ScramClient client(ScramMechanism::kSha256, "user", "pencil", kNonce);
    CHECK(client.begin() == "n,,n=user,r=rOprNGfwEbeRWgbNEkqO");
    CHECK(answer_of(server, client.begin()) == kServerFirst);
    CHECK(client.step(as_bytes(kServerFirst)).value() == kClientFinal);
    const auto last = server.step(as_bytes(kClientFinal));
    REQUIRE(last);
    CHECK(last->message == kServerFinal);
    CHECK(last->identity == Identity{.name = "user"});
    CHECK_FALSE(client.step(as_bytes(kServerFinal)).value().has_value());
}

TEST_CASE("a user signs in whatever its name, and no other password fits") {
    testing::FewUsers users;
    const std::string names[] = {"ann", "a,b=c", "=2C", "jürgen", "ann@example.com", "a b\n"};
    for (const ScramMechanism mechanism : {ScramMechanism::kSha256, ScramMechanism::kSha512}) {
        for (const std::string& name : names) {
            CAPTURE(name);
            users.add(mechanism, name, "sesame,=\xff");
            ScramClient client(mechanism, name, "sesame,=\xff", "client");
            ScramServer server(mechanism, users, "server");
            const testing::Outcome outcome = testing::sign_in(client, server);
            CHECK(outcome.identity == Identity{.name = name});
            CHECK(outcome.is_client_content);

            ScramClient thief(mechanism, name, "Sesame", "client");
            ScramServer wary(mechanism, users, "server");
            CHECK(testing::sign_in(thief, wary).rejection ==
                  "The user name or the password is wrong.");
        }
    }
}

TEST_CASE("an unknown user looks like a wrong password") {
    testing::FewUsers users;
    users.add(ScramMechanism::kSha256, "ann", "sesame");
    const auto first_of = [&](const std::string& name, const std::string& nonce) {
        ScramServer server(ScramMechanism::kSha256, users, nonce);
        return answer_of(server, "n,,n=" + name + ",r=client");
    };
    CHECK(first_of("bob", "1") == first_of("bob", "1"));
    CHECK(first_of("bob", "1") != first_of("bill", "1"));
    CHECK(first_of("bob", "1").size() == first_of("ann", "1").size());
    ScramClient client(ScramMechanism::kSha256, "bob", "sesame", "client");
    ScramServer server(ScramMechanism::kSha256, users, "server");
    CHECK(testing::sign_in(client, server).rejection == "The user name or the password is wrong.");
}

TEST_CASE("an old proof is worth nothing at another sign-in") {
    const ExampleUser users;
    ScramServer server(ScramMechanism::kSha256, users, "another");
    CHECK(answer_of(server, "n,,n=user,r=rOprNGfwEbeRWgbNEkqO").starts_with("r="));
    CHECK(answer_of(server, kClientFinal).contains("the nonce does not match"));
}

TEST_CASE("a client may say its part of the nonce twice") {
    const ExampleUser users;
    ScramServer server(ScramMechanism::kSha256, users, "server");
    CHECK(answer_of(server, "n,,n=user,r=a").starts_with("r=aserver,"));
    CHECK_FALSE(answer_of(server, "c=biws,r=aaserver,p=AAAA").contains("nonce does not match"));
}

TEST_CASE("a malformed first message is refused in words") {
    const ExampleUser users;
    const std::pair<std::string, std::string> messages[] = {
        {"", "it has no header"},
        {"n,,n=user", "it has too few parts"},
        {"n,,n=user,r=", "it has no nonce"},
        {"n,,n=user,r=a b", "it has no nonce"},
        {"n,,n=,r=a", "the name is empty"},
        {"n,,n=a=b,r=a", "the name has an unescaped '='"},
        {"n,,n=\xff,r=a", "the name is not UTF-8"},
        {"n,,n=user,r=a,", "its extensions are malformed"},
        {"n,,m=1,n=user,r=a", "it needs an unknown extension"},
        {"n,b=c,n=user,r=a", "its header is malformed"},
        {"p=tls-unique,,n=user,r=a", "it requires channel binding"},
        {std::string(kMessageBytesMax + 1, 'n'), "it is too long"},
    };
    for (const auto& [message, problem] : messages) {
        ScramServer server(ScramMechanism::kSha256, users, "server");
        CHECK(answer_of(server, message) ==
              "The SCRAM-SHA-256 message is malformed: " + problem + ".");
    }
    ScramServer server(ScramMechanism::kSha256, users, "server");
    CHECK(answer_of(server, "n,a=root,n=user,r=a") == "Cannot authenticate as another user.");
    ScramServer other(ScramMechanism::kSha256, users, "server");
    CHECK(answer_of(other, "n,,n=user,r=a,tokenauth=true") == "Delegation tokens are disabled.");
}

TEST_CASE("a delegation token lets in its owner, and an unknown one looks like a wrong password") {
    testing::FewUsers users;
    users.add(ScramMechanism::kSha256, "t1", "other");
    const FindToken find = [](ScramMechanism mechanism, std::string_view id) {
        const Identity ann{.name = "ann", .expires_at = Timestamp{5}};
        return id == "t1" ? std::optional(
                                TokenHolder{ann, make_scram_credential(mechanism, as_bytes("hmac"),
                                                                       as_bytes("0123456789abcdef"),
                                                                       kScramIterationsMin)})
                          : std::nullopt;
    };
    const auto try_as = [&](const std::string& id, const std::string& password, bool is_token) {
        ScramClient client(ScramMechanism::kSha256, id, password, kNonce, is_token);
        CHECK(presents_token(as_bytes(client.begin())) == is_token);
        ScramServer server(ScramMechanism::kSha256, users, "server", find);
        return testing::sign_in(client, server);
    };
    CHECK(try_as("t1", "hmac", true).identity == Identity{"ann", {}, Timestamp{5}});
    // A user may have the same name as a token ID.
    CHECK(try_as("t1", "other", false).identity == Identity{.name = "t1"});
    for (const auto& [id, password] : {std::pair{"t1", "other"}, {"t2", "hmac"}, {"t2", ""}}) {
        CHECK(try_as(id, password, true).rejection == "The user name or the password is wrong.");
    }
    CHECK_FALSE(presents_token(as_bytes("c=biws,r=x,p=AAAA")));
}

TEST_CASE("a malformed last message is refused in words") {
    const ExampleUser users;
    const std::pair<std::string, std::string> messages[] = {
        {"", "it does not have three parts"},
        {"c=biws,r=aserver", "it does not have three parts"},
        {"c=biws,r=aserver,p=!", "it has no proof"},
        {"c=!,r=aserver,p=AAAA", "it does not repeat the header"},
        {"c=eSws,r=aserver,p=AAAA", "the header does not match"},
        {"c=biws,r=server,p=AAAA", "the nonce does not match"},
    };
    for (const auto& [message, problem] : messages) {
        ScramServer server(ScramMechanism::kSha256, users, "server");
        CHECK(answer_of(server, "n,,n=user,r=a").starts_with("r=aserver,"));
        CHECK(answer_of(server, message) ==
              "The SCRAM-SHA-256 message is malformed: " + problem + ".");
    }
    ScramServer server(ScramMechanism::kSha256, users, "server");
    CHECK(answer_of(server, "n,,n=user,r=a").starts_with("r=aserver,"));
    CHECK(answer_of(server, "c=biws,r=aserver,p=AAAA") ==
          "The user name or the password is wrong.");
}

TEST_CASE("a client does not believe a false server") {
    const std::pair<std::string, std::string> messages[] = {
        {"r=other,s=AAAA,i=4096", "nonce does not match"},
        {"r=rOprNGfwEbeRWgbNEkqO,s=AAAA,i=4096", "nonce does not match"},
        {"r=rOprNGfwEbeRWgbNEkqOx,s=AAAA,i=1", "requires 1 iterations"},
        {"r=rOprNGfwEbeRWgbNEkqOx,s=AAAA,i=2000000000", "requires 2000000000 iterations"},
        {"r=rOprNGfwEbeRWgbNEkqOx,s=,i=4096", "it has no salt"},
        {"r=rOprNGfwEbeRWgbNEkqOx,s=AAAA,i=4096x", "it has no iteration count"},
        {"", "it does not have three parts"},
    };
    for (const auto& [message, problem] : messages) {
        ScramClient client(ScramMechanism::kSha256, "user", "pencil", kNonce);
        CHECK(client.step(as_bytes(message)).error().contains(problem));
    }
    for (const char* const last : {"v=AAAA", "", "e=other-error"}) {
        ScramClient client(ScramMechanism::kSha256, "user", "pencil", kNonce);
        REQUIRE(client.step(as_bytes(kServerFirst)));
        CHECK(client.step(as_bytes(last)).error().starts_with("The server "));
    }
}

TEST_CASE("PLAIN checks the password of either credential") {
    testing::FewUsers users;
    users.add(ScramMechanism::kSha256, "ann", "sesame");
    users.add(ScramMechanism::kSha512, "bob", "poppy");
    const auto try_as = [&](const std::string& name, const std::string& password) {
        PlainClient client(name, password);
        PlainServer server(users);
        return testing::sign_in(client, server);
    };
    CHECK(try_as("ann", "sesame").identity == Identity{.name = "ann"});
    CHECK(try_as("bob", "poppy").identity == Identity{.name = "bob"});
    for (const auto& [name, password] :
         {std::pair{"ann", "poppy"}, {"bob", "sesame"}, {"eve", "x"}}) {
        CHECK(try_as(name, password).rejection == "The user name or the password is wrong.");
    }
}

TEST_CASE("a malformed message of PLAIN is refused in words") {
    testing::FewUsers users;
    users.add(ScramMechanism::kSha256, "ann", "sesame");
    using std::string_literals::operator""s;
    const std::pair<std::string, std::string> messages[] = {
        {""s, "it does not have three parts"},
        {"\0ann"s, "it does not have three parts"},
        {"\0ann\0a\0b"s, "it does not have three parts"},
        {"\0\0sesame"s, "it has no user name"},
        {"\0ann\0"s, "it has no password"},
        {"\0\xff\0a"s, "the user name is not UTF-8"},
    };
    for (const auto& [message, problem] : messages) {
        PlainServer server(users);
        CHECK(answer_of(server, message) == "The PLAIN message is malformed: " + problem + ".");
    }
    PlainServer server(users);
    CHECK(answer_of(server, "root\0ann\0sesame"s) == "Cannot authenticate as another user.");
    PlainServer same(users);
    CHECK(same.step(as_bytes("ann\0ann\0sesame"s))->identity.has_value());
}

TEST_CASE("SASLprep maps as in RFC 4013 §3, and leaves prohibited passwords unchanged") {
    CHECK(saslprep("I\u00adX") == "IX");
    CHECK(saslprep("\u00aa\u00a0\u2168") == "a IX");
    CHECK(saslprep("\ufdfa").size() == 33);
    for (const std::string_view same : {"USER", "\u00aa\a", "\u0627\u00b2", "\xff\u00aa", "\u00ad"})
        CHECK(saslprep(same) == same);
}

TEST_CASE("a dual credential accepts both forms of its password, and no other") {
    struct DualUser final : Users {
        std::optional<ScramCredential> find(ScramMechanism, std::string_view) const override {
            std::string salted;
            for (const std::string_view form : {"x²", "x2"})
                salted += as_text(
                    digest::pbkdf2(digest::Hash::kSha256, as_bytes(form), as_bytes("salt"), 4096));
            return make_dual_credential(as_bytes(salted), as_bytes("salt"), 4096);
        }
        ByteView mock_key() const override { return as_bytes("a secret"); }
    } users;
    for (const std::string password : {"x²", "x2", "x3"}) {
        ScramServer server(ScramMechanism::kSha256, users, kServerNonce);
        ScramClient client(ScramMechanism::kSha256, "user", password, kNonce);
        CHECK(testing::sign_in(client, server).is_client_content == (password != "x3"));
        PlainServer plain_server(users);
        PlainClient plain_client("user", password);
        CHECK(testing::sign_in(plain_client, plain_server).is_client_content == (password != "x3"));
    }
}

}  // namespace
}  // namespace dlog::sasl

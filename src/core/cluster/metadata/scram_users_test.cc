#include "metadata/scram_users.h"

#include <doctest/doctest.h>

#include <string>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "crypto/digest/hash.h"
#include "metadata/imported_secrets.h"
#include "metadata/testing_cluster.h"
#include "sasl/saslprep.h"

namespace dlog::metadata {
namespace {

using protocol::ErrorCode;
using sasl::ScramMechanism;

constexpr std::int8_t kSha256 = 1;
constexpr std::int8_t kSha512 = 2;

ScramUpsertion upsertion(std::string user, std::int8_t mechanism = kSha256) {
    return {.user = std::move(user),
            .mechanism = mechanism,
            .iterations = 4096,
            .salt = "salt",
            .salted_password = "salted"};
}

using Codes = std::vector<std::pair<std::string, ErrorCode>>;

struct UsersFixture {
    TestCluster cluster;
    UsersFixture() { cluster.add_nodes(1, 1); }

    Codes alter(const AlterUserScramCredentials& request) {
        Codes codes;
        for (const auto& [user, rejection] : cluster.ask(request)) {
            CHECK(rejection.message.empty() == (rejection.code == ErrorCode::kNone));
            codes.emplace_back(user, rejection.code);
        }
        return codes;
    }
    ErrorCode add(ScramUpsertion one) {
        return alter({.deletions = {}, .upsertions = {std::move(one)}}).at(0).second;
    }
    [[nodiscard]] std::size_t mechanisms_of(std::string_view user) const {
        const ScramCredentials* const found = cluster.state.scram_users().find(user);
        return found == nullptr ? 0 : found->size();
    }
};

TEST_CASE_FIXTURE(UsersFixture, "a user's password can be checked after it was set") {
    const digest::Bytes salted =
        digest::pbkdf2(digest::Hash::kSha256, as_bytes("secret"), as_bytes("salt"), 4096);
    ScramUpsertion ann = upsertion("ann");
    ann.salted_password = as_text(salted);
    CHECK(add(ann) == ErrorCode::kNone);
    const ScramCredentials* const found = cluster.state.scram_users().find("ann");
    REQUIRE(found != nullptr);
    const sasl::ScramCredential& credential = found->at(ScramMechanism::kSha256);
    CHECK(sasl::is_password(ScramMechanism::kSha256, credential, as_bytes("secret")));
    CHECK(!sasl::is_password(ScramMechanism::kSha256, credential, as_bytes("Secret")));
}

TEST_CASE_FIXTURE(UsersFixture, "a user has a password for each mechanism, and loses them singly") {
    CHECK(alter({.deletions = {},
                 .upsertions = {upsertion("ann"), upsertion("bob"), upsertion("ann", kSha512)}}) ==
          Codes{{"ann", ErrorCode::kNone}, {"bob", ErrorCode::kNone}});
    CHECK(mechanisms_of("ann") == 2);
    const AlterUserScramCredentials deletion{.deletions = {{"ann", kSha256}}, .upsertions = {}};
    CHECK(alter(deletion) == Codes{{"ann", ErrorCode::kNone}});
    CHECK(mechanisms_of("ann") == 1);
    CHECK(alter(deletion) == Codes{{"ann", ErrorCode::kResourceNotFound}});
    CHECK(alter({.deletions = {{"ann", kSha512}}, .upsertions = {}}) ==
          Codes{{"ann", ErrorCode::kNone}});
    CHECK(mechanisms_of("ann") == 0);
    CHECK(mechanisms_of("bob") == 1);
}

TEST_CASE_FIXTURE(UsersFixture, "an import rejects a user name with a zero byte") {
    const auto code_of = [&](std::string user) {
        ScramCredentialRecord record;
        record.user = std::move(user);
        record.mechanism = kSha256;
        record.iterations = sasl::kScramIterationsMin;
        record.salt = record.stored_key = record.server_key = std::string(32, 'k');
        ImportSecrets request;
        request.credentials.push_back(std::move(record));
        return cluster.ask(request).at(0).code;
    };
    CHECK(code_of("ab") == ErrorCode::kNone);
    CHECK(code_of(std::string("a\0b", 3)) == ErrorCode::kUnacceptableCredential);
}

TEST_CASE_FIXTURE(UsersFixture,
                  "errors are those of Kafka's AlterUserScramCredentialsRequestTest") {
    CHECK(add(upsertion("")) == ErrorCode::kUnacceptableCredential);
    CHECK(add(upsertion(std::string("a\0b", 3))) == ErrorCode::kUnacceptableCredential);
    CHECK(add(upsertion(std::string(kUserNameBytesMax + 1, 'a'))) ==
          ErrorCode::kUnacceptableCredential);
    for (const std::int8_t mechanism : {-1, 0, 3, 10}) {
        CHECK(add(upsertion("ann", mechanism)) == ErrorCode::kUnsupportedSaslMechanism);
    }
    for (const std::int32_t iterations : {-1, 0, 4095, 16385, INT32_MAX}) {
        ScramUpsertion ann = upsertion("ann");
        ann.iterations = iterations;
        CHECK(add(ann) == ErrorCode::kUnacceptableCredential);
    }
    for (const std::size_t size : {std::size_t{0}, kSaltBytesMax + 1}) {
        ScramUpsertion ann = upsertion("ann");
        ann.salt.assign(size, 's');
        CHECK(add(ann) == ErrorCode::kUnacceptableCredential);
    }
    CHECK(cluster.state.scram_users().is_empty());
}

TEST_CASE_FIXTURE(UsersFixture, "a user with one wrong change stays as it is") {
    CHECK(add(upsertion("ann")) == ErrorCode::kNone);
    CHECK(alter({.deletions = {{"ann", kSha256}}, .upsertions = {upsertion("ann")}}) ==
          Codes{{"ann", ErrorCode::kDuplicateResource}});
    CHECK(alter({.deletions = {{"ann", kSha256}}, .upsertions = {upsertion("ann", 9)}}) ==
          Codes{{"ann", ErrorCode::kUnsupportedSaslMechanism}});
    CHECK(mechanisms_of("ann") == 1);
}

TEST_CASE_FIXTURE(UsersFixture, "a dual credential needs both passwords") {
    ScramUpsertion dual = upsertion("ann", sasl::kDualSha256);
    CHECK(add(dual) == ErrorCode::kUnacceptableCredential);
    dual.salted_password.resize(sasl::kDualKeyBytes);
    CHECK(add(dual) == ErrorCode::kNone);
    CHECK(cluster.state.scram_users().find("ann")->contains(ScramMechanism::kSha256));
}

}  // namespace
}  // namespace dlog::metadata

#include "metadata/delegation_tokens.h"

#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "metadata/testing_cluster.h"

namespace dlog::metadata {
namespace {

using protocol::ErrorCode;

constexpr std::int64_t kDayMs = 86'400'000;

struct TokensFixture {
    TestCluster cluster;
    Timestamp now{1'000'000};
    std::uint8_t tokens_made = 0;

    TokensFixture() {
        cluster.add_nodes(1, 1);
        SecretRecord secret;
        secret.secret = std::string(32, 's');
        cluster.apply({secret});
    }

    std::string next_id() {
        std::vector<std::uint8_t> random(16, 7);
        random[0] = ++tokens_made;
        return token_id(random);
    }
    TokenReply create(std::string owner, std::vector<std::string> renewers = {},
                      std::int64_t lifetime_ms = 0) {
        return cluster.ask(CreateToken{.id = next_id(),
                                       .owner = owner,
                                       .requester = std::move(owner),
                                       .renewers = std::move(renewers),
                                       .lifetime_ms = lifetime_ms,
                                       .now = now});
    }
    /// Returns a claim for the most recently created token.
    [[nodiscard]] TokenClaim claim(std::string requester) const {
        std::vector<std::uint8_t> random(16, 7);
        random[0] = tokens_made;
        const digest::Bytes password = token_password(cluster.state, token_id(random));
        return {.password = std::string(as_text(password)), .requester = std::move(requester)};
    }
    [[nodiscard]] std::size_t count() const {
        std::size_t count = 0;
        cluster.state.delegation_tokens().visit_all([&](auto, const auto&) { return ++count > 0; });
        return count;
    }
};

TEST_CASE_FIXTURE(TokensFixture, "a token is good for a day, and a week if it is renewed") {
    const auto [token, rejection] = create("User:ann", {"User:loader"});
    CHECK(rejection.code == ErrorCode::kNone);
    CHECK(token.expires.ms == now.ms + kDayMs);
    CHECK(token.ends.ms == now.ms + 7 * kDayMs);
    for (int day = 1; day <= 8; ++day) {
        now.ms += kDayMs - 1'000;
        const auto renewed = cluster.ask(RenewToken{.claim = claim("User:loader"), .now = now});
        if (day == 8) {
            CHECK(renewed.second.code == ErrorCode::kDelegationTokenExpired);
        } else {
            CHECK(renewed.second.code == ErrorCode::kNone);
            CHECK(renewed.first.expires.ms == std::min(now.ms + kDayMs, token.ends.ms));
        }
    }
}

TEST_CASE_FIXTURE(TokensFixture, "a client may ask for less time, and not for more") {
    CHECK(create("User:ann", {}, 5'000).first.expires.ms == now.ms + 5'000);
    CHECK(create("User:ann", {}, 99 * kDayMs).first.ends.ms == now.ms + 7 * kDayMs);
    RenewToken renewal{.claim = claim("User:ann"), .period_ms = 10, .now = now};
    CHECK(cluster.ask(renewal).first.expires.ms == now.ms + 10);
    renewal.period_ms = INT64_MAX;
    CHECK(cluster.ask(renewal).first.expires.ms == now.ms + kDayMs);
    const ExpireToken later{.claim = claim("User:ann"), .period_ms = INT64_MAX, .now = now};
    CHECK(cluster.ask(later).first.expires.ms == now.ms + 7 * kDayMs);
}

TEST_CASE_FIXTURE(TokensFixture, "only owner, renewers and super users change a token") {
    CHECK(create("User:ann", {"User:loader"}).second.code == ErrorCode::kNone);
    ExpireToken end{.claim = claim("User:bob"), .period_ms = -1, .now = now};
    CHECK(cluster.ask(end).second.code == ErrorCode::kDelegationTokenOwnerMismatch);
    CHECK(cluster.ask(RenewToken{.claim = claim("User:bob"), .now = now}).second.code ==
          ErrorCode::kDelegationTokenOwnerMismatch);
    end.claim.is_super = true;
    CHECK(cluster.ask(end).second.code == ErrorCode::kNone);
    CHECK(cluster.ask(end).second.code == ErrorCode::kDelegationTokenNotFound);
    CHECK(count() == 0);
}

TEST_CASE_FIXTURE(TokensFixture, "a password of which one bit is wrong finds no token") {
    CHECK(create("User:ann").second.code == ErrorCode::kNone);
    const TokenClaim right = claim("User:ann");
    for (const std::size_t at : {std::size_t{0}, std::size_t{20}, right.password.size() - 1}) {
        TokenClaim wrong = right;
        wrong.password[at] = static_cast<char>(wrong.password[at] ^ 1);
        CHECK(cluster.ask(RenewToken{.claim = wrong, .now = now}).second.code ==
              ErrorCode::kDelegationTokenNotFound);
    }
    CHECK(cluster.ask(RenewToken{.claim = {}, .now = now}).second.code ==
          ErrorCode::kDelegationTokenNotFound);
}

TEST_CASE_FIXTURE(TokensFixture, "tokens are for users, so many for each, and old ones go") {
    CHECK(create("Role:analyst").second.code == ErrorCode::kInvalidPrincipalType);
    CHECK(create("User:ann", {"Group:bi"}).second.code == ErrorCode::kInvalidPrincipalType);
    CHECK(create("User:" + std::string(2'000, 'x')).second.code == ErrorCode::kInvalidRequest);
    const std::vector<std::string> many(kRenewersMax + 1, "User:x");
    CHECK(create("User:ann", many).second.code == ErrorCode::kInvalidRequest);
    for (std::size_t made = 0; made < kTokensPerOwnerMax; ++made) {
        DelegationTokenRecord record;
        record.token_id = "t" + std::to_string(made);
        record.owner = "User:ann";
        record.expires_ms = record.ends_ms = now.ms + 1;
        cluster.apply({record});
    }
    CHECK(create("User:ann").second.code == ErrorCode::kPolicyViolation);
    CHECK(create("User:bob").second.code == ErrorCode::kNone);
    now.ms += 2;
    CHECK(create("User:ann").second.code == ErrorCode::kNone);
    CHECK(count() == 2);
}

TEST_CASE("a cluster gets its secret when it is formed, and keeps it") {
    TestCluster cluster;
    const RegisterNode first{.node = NodeId(1),
                             .epoch = LeaderEpoch(1),
                             .cluster_id = "cluster",
                             .new_secret = "random"};
    CHECK(cluster.ask(first).code == ErrorCode::kNone);
    SecretRecord late;
    late.secret = "late";
    cluster.apply({late});
    CHECK(cluster.state.secret() == "random");
}

}  // namespace
}  // namespace dlog::metadata

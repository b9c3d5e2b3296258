#include "daemon/ldap/exchange.h"

#include <doctest/doctest.h>

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "daemon/ldap/template.h"

namespace dlog::ldap {
namespace {

using OutcomeKind = Outcome::Kind;

Plan searching() {
    return {.service_name = "cn=search",
            .service_password = "s",
            .user_base = "ou=people",
            .user_filter = "(uid={user})",
            .group_base = "ou=groups",
            .group_filter = "(member={dn})",
            .group_attribute = "cn"};
}

Response bound(std::int32_t id, ResultCode code = ResultCode::kSuccess) {
    return {.id = id, .kind = Kind::kBound, .code = code};
}
Response entry(std::int32_t id, std::string name, std::vector<std::string> values = {}) {
    return {.id = id, .kind = Kind::kEntry, .name = std::move(name), .values = std::move(values)};
}
Response done(std::int32_t id, ResultCode code = ResultCode::kSuccess) {
    return {.id = id, .kind = Kind::kSearchDone, .code = code};
}

/// The requests sent by an exchange, and its outcome.
struct Played {
    std::vector<std::string> sent;
    std::optional<Outcome> outcome;
};

Played play(const Plan& plan, const std::vector<Response>& responses) {
    CHECK(plan.check().has_value());
    Exchange dialogue(plan, "ann", "pw");
    Played played;
    Exchange::Step step = dialogue.begin();
    for (std::size_t next = 0;; ++next) {
        if (!step.message.empty()) played.sent.push_back(step.message);
        played.outcome = step.outcome;
        if (step.outcome || next == responses.size()) return played;
        step = dialogue.step(responses[next]);
    }
}

TEST_CASE("a user is found by an account that searches, proves the password, and has groups") {
    const Played played =
        play(searching(), {bound(1), entry(2, "uid=ann,ou=people"), done(2), bound(3), bound(4),
                           entry(5, "cn=bi", {"bi"}), entry(5, "cn=ops", {"ops", "bi"}), done(5)});
    REQUIRE(played.outcome.has_value());
    CHECK(played.outcome->kind == OutcomeKind::kGood);
    CHECK(played.outcome->groups == std::vector<std::string>{"bi", "ops"});
    const std::string filter = *encode_filter("(member={dn})", {{"dn", "uid=ann,ou=people"}});
    CHECK(played.sent == std::vector{bind_request(1, "cn=search", "s"),
                                     search_request(2, {.base = "ou=people",
                                                        .filter = *encode_filter("(uid=ann)", {}),
                                                        .size_limit = 2}),
                                     bind_request(3, "uid=ann,ou=people", "pw"),
                                     bind_request(4, "cn=search", "s"),
                                     search_request(5, {.base = "ou=groups",
                                                        .filter = filter,
                                                        .attribute = "cn",
                                                        .size_limit = kGroupsMax})});
}

TEST_CASE("a user whose groups cannot all be listed is rejected") {
    const auto outcome_of = [](Response groups, Response last) {
        return play(searching(),
                    {bound(1), entry(2, "uid=ann"), done(2), bound(3), bound(4), groups, last})
            .outcome->kind;
    };
    CHECK(outcome_of(entry(5, "cn=bi", {"bi"}), done(5, ResultCode::kSizeLimitExceeded)) ==
          OutcomeKind::kRefused);
    std::vector<std::string> names;
    for (std::size_t i = 0; i < kGroupsMax; ++i) names.push_back(std::to_string(i));
    CHECK(outcome_of(entry(5, "cn=a", names), done(5)) == OutcomeKind::kGood);
    CHECK(outcome_of(entry(5, "cn=a", names), entry(5, "cn=bi", {"bi"})) == OutcomeKind::kRefused);
}

TEST_CASE("with the name of users known, one question is enough") {
    const Plan plan{.user_name = "uid={user},ou=people"};
    const Played good = play(plan, {bound(1)});
    CHECK(good.outcome->kind == OutcomeKind::kGood);
    CHECK(good.sent == std::vector{bind_request(1, "uid=ann,ou=people", "pw")});
    const Played wrong = play(plan, {bound(1, ResultCode::kInvalidCredentials)});
    CHECK(wrong.outcome->kind == OutcomeKind::kRefused);
    // Result 51 means that the server is busy, not that the password is wrong.
    CHECK(play(plan, {bound(1, ResultCode{51})}).outcome->kind == OutcomeKind::kFault);
}

TEST_CASE("nobody comes in whom a search does not find, or finds several times") {
    const auto outcome_of = [](std::vector<Response> found) {
        found.insert(found.begin(), bound(1));
        return play(searching(), found).outcome;
    };
    CHECK(outcome_of({done(2)})->kind == OutcomeKind::kRefused);
    CHECK(outcome_of({entry(2, "a"), entry(2, "b"), done(2)})->kind == OutcomeKind::kRefused);
    CHECK(
        outcome_of({entry(2, "a"), entry(2, "b"), done(2, ResultCode::kSizeLimitExceeded)})->kind ==
        OutcomeKind::kRefused);
    // A bind with an empty DN would succeed as an anonymous bind.
    CHECK(outcome_of({entry(2, ""), done(2)})->kind == OutcomeKind::kFault);
    CHECK(outcome_of({done(2, ResultCode::kNoSuchObject)})->kind == OutcomeKind::kFault);
}

TEST_CASE("an answer to another question, or of another kind, lets nobody in") {
    const Plan plan{.user_name = "uid={user}"};
    CHECK(play(plan, {bound(0)}).outcome->kind == OutcomeKind::kFault);
    CHECK(play(plan, {bound(2)}).outcome->kind == OutcomeKind::kFault);
    CHECK(play(plan, {done(1)}).outcome->kind == OutcomeKind::kFault);
    CHECK(play(plan, {entry(1, "uid=ann")}).outcome->kind == OutcomeKind::kFault);
}

TEST_CASE("a plan whose templates cannot work is refused") {
    const auto fault_of = [](const Plan& plan) {
        const auto check = plan.check();
        return check ? std::string() : check.error();
    };
    CHECK(fault_of({.user_name = "uid=ann"}).contains("no {user}"));
    CHECK(fault_of({.user_name = "uid={name}"}).contains("unknown placeholder {name}"));
    CHECK(fault_of({.user_base = "o", .user_filter = "(uid=*)"}).contains("no {user}"));
    CHECK(fault_of({.user_name = "uid={user}", .group_base = "o", .group_filter = "x"})
              .contains("group filter"));
}

}  // namespace
}  // namespace dlog::ldap

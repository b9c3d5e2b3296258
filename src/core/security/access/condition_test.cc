#include "access/condition.h"

#include <doctest/doctest.h>

#include <string>
#include <utility>
#include <vector>

#include "access/caller_text.h"
#include "access/rules.h"

namespace dlog::access {
namespace {

const Caller kPayer{.principal = {.name = "ann"},
                    .groups = {"staff"},
                    .host = "::1",
                    .claims = {R"("email":"ann@example.org")", R"("https://x/level":3)",
                               R"("org":{"unit":"eu"})", R"("team":"pay")"}};

Rule read_if(std::string topic, const std::string& condition,
             Permission permission = Permission::kAllow) {
    return {.resource_name = std::move(topic),
            .host = "if " + condition,
            .operation = Operation::kRead,
            .permission = permission};
}

bool may_read_topic(const Rules& rules, const Caller& caller, std::string_view topic) {
    const bool may = rules.may({}, caller, Operation::kRead, ResourceType::kTopic, topic);
    CHECK(rules.verdict({}, caller, Operation::kRead, ResourceType::kTopic, topic).is_allowed ==
          may);
    const int bits = rules.authorized_operations({}, caller, ResourceType::kTopic, topic);
    CHECK(((bits >> static_cast<int>(Operation::kRead)) & 1) == may);
    return may;
}

TEST_CASE("a condition reads the user's name, groups, address and claims, and the resource") {
    for (const char* const text :
         {"user.name == 'ann'", "'staff' in user.groups", "user.address == '0:0:0:0:0:0:0:1'",
          "user.claims.team == \"pay\"", "user.claims['https://x/level'] >= 3",
          "has(user.claims.org.unit) && !has(user.claims.org.x)", "resource.name != 'user.events'",
          "resource.name.startsWith(user.claims.team + '.')", "user.claims.x == 1 || true"}) {
        CAPTURE(text);
        const Condition condition(text);
        CHECK(condition.error() == "");
        CHECK(condition.test(kPayer, "pay.in") == true);
        CHECK(condition.test(condition.inputs(kPayer), "pay.in") == true);
    }
    CHECK(Condition("user.claims.team == 'a'").inputs(kPayer) ==
          Caller{.claims = {R"("team":"pay")"}});
}

TEST_CASE("an invalid condition is reported, and fails") {
    for (const char* const text :
         {"", "1 + 2", "user.name ==", "usr.name == 'a'", "user.team == 'a'", "resource.id == 1",
          "'a' in user.claims", "user.claims.size() == 0", "user.claims[resource.name]",
          "has(user.claims.a)"}) {
        CAPTURE(text);
        CHECK(Condition(text).error() != "");
        CHECK(!Condition(text).test(kPayer, "a").has_value());
    }
}

TEST_CASE("no condition can detect a missing attribute, or read one that it does not report") {
    const Caller stripped{.groups = {std::string(kUnknownGroups)}};
    for (const char* const text :
         {"!has( user.claims.a )", "has( user.claims.a )", "!('a' in user.groups)",
          "user.address != 'a'", "type(user.claims.a) != string", "[user.claims.a].size() == 1"}) {
        CAPTURE(text);
        CHECK(!Condition(text).test(stripped, "a").has_value());
    }
    // The scanner takes the rest of each text for a string.
    for (const std::string text :
         {"user.name == 'ann'", "user.claims.team == 'pay'", "'team' in user.claims",
          "!('a' in user.claims)", "size(user.claims) >= 0", "user.claims != {}",
          "user.claims.all(c, c != 'a')"}) {
        CAPTURE(text);
        const Condition condition("user.claims.email != '' && // \"\n" + text);
        CHECK(condition.error() == "");
        CHECK(!condition.test(kPayer, "a").has_value());
    }
}

TEST_CASE("an evaluation error denies, in an ALLOW and in a DENY") {
    Rules rules;
    rules.add(read_if("a", "user.claims.team == 'pay'"));
    rules.add({.resource_name = "b"});
    rules.add(read_if("b", "user.claims.team != 'pay'", Permission::kDeny));
    for (const char* const topic : {"a", "b"}) {
        CHECK(may_read_topic(rules, kPayer, topic));
        CHECK(!may_read_topic(rules, {.claims = {R"("team":"ads")"}}, topic));
        CHECK(!may_read_topic(rules, {}, topic));
        CHECK(rules.verdict({}, {}, Operation::kRead, ResourceType::kTopic, topic)
                  .error.contains("no claim 'team'"));
    }
    CHECK(!may_read_topic(rules, {.host = "if user.claims.team == 'pay'"}, "a"));
    rules.add(read_if("b", "not CEL", Permission::kDeny));
    CHECK(!may_read_topic(rules, kPayer, "b"));
}

TEST_CASE("conditional ACLs are listed and removed, and decide which claims are stored") {
    const std::vector<Rule> all = {read_if("a", "user.claims.team == 'pay'"),
                                   read_if("a", "user.claims.team == 'pay'", Permission::kDeny),
                                   read_if("b", "user.claims.team == user.claims.org.unit")};
    Rules rules;
    for (const Rule& each : all) rules.add(each);
    CHECK(rules.matching({}) == all);
    CHECK(rules.matching({.host = "*"}).empty());
    CHECK(all[0].text() == "allow read on topic 'a' to User:* if user.claims.team == 'pay'");
    const auto stored = [&] { return parse_caller(caller_text(kPayer, rules))->claims; };
    CHECK(stored() == std::vector{kPayer.claims[2], kPayer.claims[3]});
    rules.remove(all[2]);
    rules.remove(all[1]);
    CHECK(stored() == std::vector{kPayer.claims[3]});
    CHECK(may_read_topic(rules, kPayer, "a"));
    rules.remove(all[0]);
    CHECK(stored().empty());
    CHECK(rules.size() == 0);
}

TEST_CASE("a condition on the resource may hold for some name (KIP-679)") {
    const auto may_any = [](const std::vector<Rule>& all) {
        Rules rules;
        for (const Rule& each : all) rules.add(each);
        return rules.may_any({}, kPayer, Operation::kRead, ResourceType::kTopic);
    };
    const Rule every{.resource_name = "*"};
    CHECK(may_any({read_if("*", "resource.name == user.name")}));
    CHECK(!may_any({read_if("a", "resource.name == user.name")}));
    CHECK(!may_any({read_if("*", "resource.name == 'a' && user.name == 'bob'")}));
    CHECK(!may_any({read_if("*", "user.claims.x == 1")}));
    CHECK(may_any({every, read_if("*", "resource.name != 'a'", Permission::kDeny)}));
    CHECK(!may_any({every, read_if("*", "user.claims.x == 1", Permission::kDeny)}));
}

TEST_CASE("a mirror's journal is no way around a condition") {
    const auto reads_journal = [](const std::vector<Rule>& all) {
        Rules rules;
        for (const Rule& each : all) rules.add(each);
        return may_read_topic(rules, kPayer, "__mirror.a");
    };
    const Rule every{.resource_name = "*"};
    CHECK(reads_journal({read_if("*", "user.name == 'ann'")}));
    CHECK(!reads_journal({read_if("*", "resource.name != 'payroll'")}));
    CHECK(!reads_journal({every, read_if("*", "resource.name == 'payroll'", Permission::kDeny)}));
    CHECK(!reads_journal({every, read_if("payroll", "user.claims.x", Permission::kDeny)}));
    CHECK(reads_journal({every, read_if("payroll", "user.name == 'bob'", Permission::kDeny)}));
}

}  // namespace
}  // namespace dlog::access

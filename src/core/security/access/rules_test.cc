#include "access/rules.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <initializer_list>
#include <string>
#include <utility>
#include <vector>

#include "base/random.h"

namespace dlog::access {
namespace {

using enum Operation;
using PatternType::kLiteral;
using PatternType::kMatch;
using PatternType::kPrefixed;
using Permission::kAllow;
using Permission::kDeny;
using ResourceType::kGroup;
using ResourceType::kTopic;

const Policy kStrict;

Caller user(std::string name, std::string host = "10.0.0.1") {
    return {.principal = {.name = std::move(name)}, .host = std::move(host)};
}

/// A shorthand for the ACLs in Kafka's own tests.
Rule rule(ResourceType type, std::string name, PatternType pattern, std::string principal,
          Operation operation, Permission permission) {
    return {.resource_type = type,
            .pattern_type = pattern,
            .resource_name = std::move(name),
            .principal = std::move(principal),
            .operation = operation,
            .permission = permission};
}

Rule from(std::string host, Rule rule) {
    rule.host = std::move(host);
    return rule;
}

Rules rules_of(const std::vector<Rule>& all) {
    Rules rules;
    for (const Rule& each : all) rules.add(each);
    CHECK(rules.size() == all.size());
    return rules;
}

TEST_CASE("a mirror's journal is no way around the ACLs of its tables") {
    const Rules rules = rules_of({
        rule(kTopic, "*", kLiteral, "User:all", kAll, kAllow),
        rule(kTopic, "orders", kLiteral, "User:*", kDelete, kDeny),
        rule(kTopic, "*", kLiteral, "User:reader", kAll, kAllow),
        rule(kTopic, "payroll", kLiteral, "User:reader", kRead, kDeny),
        rule(kTopic, "*", kLiteral, "User:writer", kAll, kAllow),
        rule(kTopic, "pay", kPrefixed, "User:writer", kWrite, kDeny),
        rule(kTopic, "_", kPrefixed, "User:registry", kAll, kAllow),
        rule(kTopic, "__mirror.", kPrefixed, "User:mirror", kAll, kAllow),
        rule(kTopic, "payroll", kLiteral, "User:mirror", kAll, kDeny),
        rule(kTopic, "__mirror.", kPrefixed, "User:denied", kAll, kAllow),
        rule(kTopic, "_", kPrefixed, "User:denied", kAll, kDeny),
    });
    for (const std::string name : {"all", "reader", "writer", "registry", "mirror", "denied"}) {
        CAPTURE(name);
        const bool is_allowed = name == "all" || name == "mirror";
        for (const Operation operation : {kRead, kWrite, kCreate}) {
            CHECK(rules.may(kStrict, user(name), operation, kTopic, "__mirror.a.1") == is_allowed);
            CHECK_FALSE(rules.may(kStrict, user(name), operation, kTopic, "__mirror.users.a"));
            CHECK(
                rules.verdict(kStrict, user(name), operation, kTopic, "__mirror.a.1").is_allowed ==
                is_allowed);
        }
    }
}

TEST_CASE("an ACL for all topics covers the registry's topic only as far as it is no way around") {
    const Rules rules = rules_of({
        rule(kTopic, "*", kLiteral, "User:*", kAll, kAllow),
        rule(kTopic, "payroll", kLiteral, "User:limited", kRead, kDeny),
        rule(kTopic, "payroll", kLiteral, "User:mirror", kRead, kDeny),
        rule(kTopic, "_schemas", kLiteral, "User:mirror", kAll, kAllow),
        rule(kTopic, "_", kPrefixed, "User:limited", kAll, kAllow),
        rule(ResourceType::kCluster, "kafka-cluster", kLiteral, "User:admin", kAlter, kAllow),
    });
    for (const std::string name : {"admin", "all", "limited", "mirror"}) {
        for (const Operation operation : {kRead, kWrite, kDelete}) {
            CHECK(rules.may(kStrict, user(name), operation, kTopic, "_schemas") ==
                  (name == "all" ? operation == kRead : name != "limited"));
        }
    }
}

TEST_CASE("rules for topics decide as in Kafka's StandardAuthorizerTest") {
    const Rules rules = rules_of({
        rule(kTopic, "green2", kLiteral, "User:*", kRead, kAllow),
        rule(kTopic, "green", kPrefixed, "User:bob", kRead, kAllow),
        rule(kTopic, "betamax4", kLiteral, "User:bob", kRead, kAllow),
        rule(kTopic, "betamax", kLiteral, "User:bob", kRead, kAllow),
        rule(kTopic, "beta", kPrefixed, "User:*", kRead, kAllow),
        rule(kTopic, "alpha", kPrefixed, "User:*", kRead, kAllow),
        rule(kTopic, "alp", kPrefixed, "User:bob", kRead, kDeny),
        rule(kGroup, "*", kLiteral, "User:bob", kWrite, kAllow),
        rule(kGroup, "wheel", kLiteral, "User:*", kWrite, kDeny),
    });
    const Caller bob = user("bob");
    CHECK(rules.may(kStrict, bob, kRead, kTopic, "green1"));
    CHECK(!rules.may(kStrict, bob, kWrite, kGroup, "wheel"));
    CHECK(!rules.may(kStrict, bob, kRead, kTopic, "alpha"));
    CHECK(rules.may(kStrict, bob, kWrite, kGroup, "arbitrary"));
    CHECK(!rules.may(kStrict, bob, kRead, kTopic, "ala"));
    CHECK(rules.may(kStrict, user("carl"), kRead, kTopic, "alpha"));
    CHECK(rules.may(kStrict, user("carl"), kRead, kTopic, "betamax5"));
    CHECK(!rules.may(kStrict, user("carl"), kRead, kTopic, "green1"));
    CHECK(rules.verdict(kStrict, bob, kRead, kTopic, "alpha").rule ==
          rule(kTopic, "alp", kPrefixed, "User:bob", kRead, kDeny));
}

TEST_CASE("rules for one address decide as in Kafka's StandardAuthorizerTest") {
    const Rules rules = rules_of({
        from("192.168.1.1", rule(kTopic, "foo", kLiteral, "User:alice", kRead, kDeny)),
        rule(kTopic, "foo", kLiteral, "User:alice", kRead, kAllow),
        from("192.168.1.2", rule(kTopic, "bar", kLiteral, "User:bob", kRead, kAllow)),
        from("127.0.0.1", rule(kTopic, "bar", kLiteral, "User:*", kDescribe, kAllow)),
    });
    struct Case {
        const char *name, *host;
        bool reads_foo, reads_bar, describes_bar;
    };
    for (const Case& each : std::initializer_list<Case>{
             {"alice", "127.0.0.1", true, false, true},
             {"alice", "192.168.1.1", false, false, false},
             {"alice", "192.168.1.2", true, false, false},
             {"bob", "127.0.0.1", false, false, true},
             {"bob", "192.168.1.1", false, false, false},
             {"bob", "192.168.1.2", false, true, true},
             {"bob", "::ffff:192.168.1.2", false, true, true},
         }) {
        CAPTURE(each.name);
        CAPTURE(each.host);
        const Caller caller = user(each.name, each.host);
        CHECK(rules.may(kStrict, caller, kRead, kTopic, "foo") == each.reads_foo);
        CHECK(rules.may(kStrict, caller, kRead, kTopic, "bar") == each.reads_bar);
        CHECK(rules.may(kStrict, caller, kDescribe, kTopic, "bar") == each.describes_bar);
    }
}

TEST_CASE("what is allowed may include describing; what is denied does not") {
    const Caller ann = user("ann");
    const auto asks = [&](Operation operation, Permission permission, Operation asked) {
        Rules rules;
        rules.add(rule(kTopic, "t", kLiteral, "User:ann", operation, permission));
        if (permission == kDeny) {
            rules.add(rule(kTopic, "t", kLiteral, "User:ann", kAll, kAllow));
        }
        return rules.may(kStrict, ann, asked, kTopic, "t");
    };
    for (const Operation operation : operations_on(kTopic)) {
        const bool describes = operation == kDescribe || operation == kRead ||
                               operation == kWrite || operation == kDelete || operation == kAlter;
        const bool describes_configs = operation == kDescribeConfigs || operation == kAlterConfigs;
        CAPTURE(name_of(operation));
        CHECK(asks(operation, kAllow, kDescribe) == describes);
        CHECK(asks(operation, kAllow, kDescribeConfigs) == describes_configs);
        CHECK(asks(operation, kAllow, operation));
        CHECK(asks(operation, kDeny, kDescribe) == (operation != kDescribe));
        CHECK(asks(operation, kDeny, kDescribeConfigs) == (operation != kDescribeConfigs));
        CHECK(!asks(operation, kDeny, operation));
        CHECK(!asks(kAll, kDeny, operation));
    }
}

TEST_CASE("the owner and super users may do everything, whatever is denied") {
    const Rules rules = rules_of({rule(kTopic, "*", kLiteral, "User:*", kAll, kDeny),
                                  rule(kTopic, "t", kLiteral, "User:*", kAll, kAllow)});
    const Policy policy{.super_users = {{.name = "root"}}, .is_open_without_rules = true};
    Caller owner = user("ann");
    CHECK(!rules.may(policy, owner, kRead, kTopic, "t"));
    CHECK(!rules.may_any(policy, owner, kRead, kTopic));
    CHECK(rules.authorized_operations(policy, owner, kTopic, "t") == 0);
    owner.is_owner = true;
    CHECK(rules.verdict(policy, owner, kRead, kTopic, "t").reason == Reason::kOwner);
    CHECK(rules.verdict(policy, user("root"), kRead, kTopic, "t").reason == Reason::kSuperUser);
    for (const Caller& caller : {owner, user("root")}) {
        CHECK(rules.may(policy, caller, kRead, kTopic, "t"));
        CHECK(rules.may_any(policy, caller, kRead, kTopic));
        // The number that Kafka's own tests expect for all operations on a topic.
        CHECK(rules.authorized_operations(policy, caller, kTopic, "t") == 0b110111111000);
    }
    CHECK(!rules.may(policy, {.principal = {.type = "Group", .name = "root"}}, kRead, kTopic, "t"));
}

TEST_CASE("everything is open until there is a rule, where the node says so") {
    Rules rules;
    const Policy open{.is_open_without_rules = true};
    const Caller ann = user("ann");
    CHECK(rules.verdict(open, ann, kWrite, kTopic, "t").reason == Reason::kNoRulesAtAll);
    CHECK(rules.may(open, ann, kWrite, kTopic, "t"));
    CHECK(!rules.may(kStrict, ann, kWrite, kTopic, "t"));
    const Rule any = rule(kGroup, "g", kLiteral, "User:bob", kRead, kAllow);
    rules.add(any);
    CHECK(!rules.may(open, ann, kWrite, kTopic, "t"));
    CHECK(rules.verdict(open, ann, kWrite, kTopic, "t").reason == Reason::kNoRule);
    rules.remove(any);
    CHECK(rules.may(open, ann, kWrite, kTopic, "t"));
}

TEST_CASE("whether some resource is allowed follows Kafka's tests of KIP-679") {
    const Caller ann = user("ann");
    const auto any = [&](const std::vector<Rule>& all, Operation operation = kRead) {
        return rules_of(all).may_any(kStrict, ann, operation, kGroup);
    };
    const auto on = [](std::string name, PatternType pattern, Permission permission,
                       std::string principal = "User:ann", std::string host = "10.0.0.1") {
        return from(std::move(host), rule(kGroup, std::move(name), pattern, std::move(principal),
                                          kRead, permission));
    };
    CHECK(!any({}));
    CHECK(any({on("a", kLiteral, kAllow)}));
    CHECK(!any({on("a", kLiteral, kAllow)}, kWrite));
    CHECK(any({on("a", kLiteral, kAllow)}, kDescribe));
    CHECK(!any({on("a", kLiteral, kAllow), on("a", kLiteral, kDeny)}));
    CHECK(!any({on("a", kLiteral, kAllow), on("a", kLiteral, kDeny, "User:*")}));
    CHECK(!any({on("a", kLiteral, kAllow), on("a", kLiteral, kDeny, "User:ann", "*")}));
    CHECK(any({on("a", kLiteral, kAllow), on("a", kLiteral, kDeny, "User:bob")}));
    CHECK(any({on("a", kLiteral, kAllow), on("a", kLiteral, kDeny, "User:ann", "10.0.0.2")}));
    CHECK(any({on("a", kPrefixed, kAllow), on("a", kLiteral, kDeny)}));
    // A prefix is denied by a DENY on itself or on a shorter prefix of it.
    CHECK(any({on("abc", kPrefixed, kAllow), on("abcd", kPrefixed, kDeny)}));
    CHECK(!any({on("abc", kPrefixed, kAllow), on("abc", kPrefixed, kDeny)}));
    CHECK(!any(
        {on("abc", kPrefixed, kAllow), on("ab", kPrefixed, kAllow), on("a", kPrefixed, kDeny)}));
    CHECK(!any({on("*", kLiteral, kAllow), on("a", kLiteral, kAllow), on("b", kPrefixed, kAllow),
                on("*", kLiteral, kDeny)}));
    CHECK(any({on("*", kLiteral, kAllow), on("a", kPrefixed, kDeny)}));
}

TEST_CASE("members of a role have its rules, by name and by group") {
    Rules rules;
    rules.add_role("analyst");
    rules.add(rule(kTopic, "sales", kPrefixed, "Role:analyst", kRead, kAllow));
    rules.add(rule(kTopic, "sales.secret", kLiteral, "Role:analyst", kAll, kDeny));
    const auto reads = [&](const Caller& caller, std::string_view topic = "sales.2026") {
        return rules.may(kStrict, caller, kRead, kTopic, topic);
    };
    Caller bob = user("bob");
    bob.groups = {"dev", "ops"};
    CHECK(!reads(user("ann")));
    rules.add_member("analyst", "User:ann");
    rules.add_member("analyst", "Group:ops");
    rules.add_member("ghost", "User:carl");
    CHECK(reads(user("ann")));
    CHECK(reads(bob));
    CHECK(!reads(user("ops")));
    CHECK(!reads(user("carl")));
    CHECK(rules.verdict(kStrict, bob, kRead, kTopic, "sales.2026").rule->principal ==
          "Role:analyst");
    // A role's DENY overrides the ALLOW ACLs of its members.
    rules.add(rule(kTopic, "*", kLiteral, "User:ann", kAll, kAllow));
    CHECK(reads(user("ann"), "other"));
    CHECK(!reads(user("ann"), "sales.secret"));
    rules.remove_member("analyst", "User:ann");
    CHECK(reads(user("ann"), "sales.secret"));
    CHECK(reads(bob));
    rules.remove_role("analyst");
    CHECK(!reads(bob));
    CHECK(rules.size() == 1);
    // A recreated role starts without members and ACLs.
    rules.add_role("analyst");
    CHECK(rules.roles().find("analyst")->is_empty());
    CHECK(!reads(bob));
}

// ---- comparison with a naive model of Kafka's ACL semantics ----

/// Draws from few names, so that they collide often.
struct Dice {
    Random random;
    template <class Each>
    Each of(std::initializer_list<Each> all) {
        return all.begin()[random.below(all.size())];
    }
    std::string name() { return of<std::string>({"*", "a", "ab", "abc", "b", "ba", "*a"}); }
    Operation operation() { return of({kAll, kRead, kWrite, kDescribe, kAlterConfigs}); }
    Rule rule() {
        return from(of<std::string>({"*", "*", "10.0.0.1", "10.0.0.2"}),
                    access::rule(of({kTopic, kGroup}), name(), of({kLiteral, kPrefixed}),
                                 of<std::string>({"User:*", "User:ann", "User:bob", "Role:r"}),
                                 operation(), of({kAllow, kAllow, kDeny})));
    }
};

bool speaks_of(const Rule& rule, const Caller& caller, ResourceType type, std::string_view name) {
    const bool is_of_role = rule.principal == "Role:r" && caller.principal.name == "ann";
    const bool is_named = rule.pattern_type == kPrefixed
                              ? name.starts_with(rule.resource_name)
                              : rule.resource_name == name || rule.resource_name == "*";
    return rule.resource_type == type && is_named &&
           (rule.principal == "User:*" || rule.principal == caller.principal.text() ||
            is_of_role) &&
           (rule.host == "*" || rule.host == caller.host);
}

bool allows(const Rule& rule, Operation operation) {
    if (rule.permission != kAllow) return false;
    const Operation allowed = rule.operation;
    return allowed == kAll || allowed == operation ||
           (operation == kDescribe && (allowed == kRead || allowed == kWrite)) ||
           (operation == kDescribeConfigs && allowed == kAlterConfigs);
}

bool denies(const Rule& rule, Operation operation) {
    return rule.permission == kDeny && (rule.operation == kAll || rule.operation == operation);
}

/// The ACLs under test, and the same ACLs as a plain list.
struct Known {
    Rules rules;
    std::vector<Rule> all;

    explicit Known(Dice& dice) {
        rules.add_role("r");
        rules.add_member("r", "User:ann");
        for (int step = 0; step < 30; ++step) {
            const Rule rule = dice.rule();
            const auto there = std::ranges::find(all, rule);
            CHECK(rules.contains(rule) == (there != all.end()));
            if (dice.random.chance(1, 3)) {
                rules.remove(rule);
                if (there != all.end()) all.erase(there);
            } else {
                rules.add(rule);
                if (there == all.end()) all.push_back(rule);
            }
        }
        CHECK(rules.size() == all.size());
    }

    /// Checks every authorization method, and returns whether the operation is allowed.
    [[nodiscard]] bool ask(const Caller& caller, Operation operation, ResourceType type,
                           const std::string& name) const {
        std::vector<Rule> relevant = all;
        std::erase_if(relevant,
                      [&](const Rule& rule) { return !speaks_of(rule, caller, type, name); });
        const auto by = [&](auto says) {
            return std::ranges::any_of(relevant,
                                       [&](const Rule& rule) { return says(rule, operation); });
        };
        const bool expected = !by(denies) && by(allows);
        CHECK(rules.may(kStrict, caller, operation, type, name) == expected);
        if (expected) CHECK(rules.may_any(kStrict, caller, operation, type));
        const Verdict verdict = rules.verdict(kStrict, caller, operation, type, name);
        CHECK(verdict.is_allowed == expected);
        CHECK(verdict.rule.has_value() == (by(denies) || by(allows)));
        if (verdict.rule) {
            CHECK(std::ranges::find(relevant, *verdict.rule) != relevant.end());
            CHECK((expected ? allows : denies)(*verdict.rule, operation));
        }
        const std::int32_t bits = rules.authorized_operations(kStrict, caller, type, name);
        const auto possible = operations_on(type);
        const bool is_possible = std::ranges::find(possible, operation) != possible.end();
        CHECK(((bits >> static_cast<int>(operation)) & 1) == (expected && is_possible ? 1 : 0));
        return expected;
    }
};

TEST_CASE("random rules decide as one by one, whatever came and went before") {
    int allowed = 0;
    int denied = 0;
    for (std::uint64_t seed = 1; seed <= 500; ++seed) {
        Dice dice{Random(seed)};
        const Known known(dice);
        for (int i = 0; i < 30; ++i) {
            const Caller caller = user(dice.of<std::string>({"ann", "bob", "carl"}),
                                       dice.of<std::string>({"10.0.0.1", "x"}));
            const Operation operation = dice.of({kRead, kWrite, kDescribe, kDescribeConfigs});
            const bool is_allowed =
                known.ask(caller, operation, dice.of({kTopic, kGroup}), dice.name());
            (is_allowed ? allowed : denied) += 1;
        }
    }
    CHECK(allowed > 1000);
    CHECK(denied > 1000);
}

TEST_CASE("random filters list what matches them") {
    std::size_t found = 0;
    for (std::uint64_t seed = 1; seed <= 500; ++seed) {
        Dice dice{Random(seed)};
        const Known known(dice);
        CHECK(std::ranges::is_permutation(known.rules.matching({}), known.all));
        const RuleFilter filter{.pattern_type = dice.of({PatternType::kAny, kMatch, kLiteral}),
                                .resource_name = dice.name(),
                                .principal = "User:ann"};
        std::vector<Rule> expected = known.all;
        std::erase_if(expected, [&](const Rule& rule) { return !filter.matches(rule); });
        CHECK(std::ranges::is_permutation(known.rules.matching(filter), expected));
        found += expected.size();
    }
    CHECK(found > 100);
}

TEST_CASE("no rule opens the nodes' own topics, whichever function decides") {
    const Caller ann{.principal = *parse_principal("User:ann")};
    const Policy as_super{.super_users = {ann.principal}};
    Rules rules;
    rules.add({.resource_type = kTopic,
               .pattern_type = PatternType::kLiteral,
               .resource_name = "*",
               .principal = "User:ann",
               .host = "*",
               .operation = Operation::kAll,
               .permission = Permission::kAllow});
    REQUIRE(rules.may({}, ann, kRead, kTopic, "__other"));
    for (const char* const topic : {"__audit", "__cluster_metadata", "__pending_spans"}) {
        CHECK_FALSE(rules.may({}, ann, kRead, kTopic, topic));
        CHECK_FALSE(rules.verdict({}, ann, kRead, kTopic, topic).is_allowed);
        CHECK(rules.authorized_operations({}, ann, kTopic, topic) == 0);
        CHECK(rules.may(as_super, ann, kRead, kTopic, topic));
        CHECK_FALSE(rules.may(as_super, ann, Operation::kWrite, kTopic, topic));
    }
}

}  // namespace
}  // namespace dlog::access

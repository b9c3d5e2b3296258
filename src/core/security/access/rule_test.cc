#include "access/rule.h"

#include <doctest/doctest.h>

#include <string>
#include <utility>

#include "access/host.h"

namespace dlog::access {
namespace {

TEST_CASE("a host has one spelling, the one of Kafka's rules") {
    const std::pair<const char*, const char*> spellings[] = {
        {"10.0.0.1", "10.0.0.1"},
        {"::1", "0:0:0:0:0:0:0:1"},
        {"::", "0:0:0:0:0:0:0:0"},
        {"FE80::A:0:1", "fe80:0:0:0:0:a:0:1"},
        {"fe80:0:0:0:0:0:0:1", "fe80:0:0:0:0:0:0:1"},
        {"1:2:3:4:5:6:7::", "1:2:3:4:5:6:7:0"},
        {"::ffff:127.0.0.1", "127.0.0.1"},
        {"::ffff:7f00:1", "127.0.0.1"},
        {"64:ff9b::192.0.2.33", "64:ff9b:0:0:0:0:c000:221"},
        {"*", "*"},
        {"", ""},
    };
    for (const auto& [host, expected] : spellings) CHECK(normal_host(host) == expected);
}

TEST_CASE("what is no address stays as it is") {
    for (const char* host : {"db.example.org", ":", ":::", "1:2", "1:2:3:4:5:6:7:8:9", "::1::2",
                             "12345::", "::g", "1:2:3:4:5:6:7:8::", "::1.2.3", "::1.2.3.256",
                             "::1.2.3.4.5", "1.2.3.4::", "fe80::1%eth0", "1:2:3:4:5:6:7:"}) {
        CHECK(normal_host(host) == host);
        CHECK(!is_normal_address(host));
    }
    for (const char* host : {"10.0.0.1", "0:0:0:0:0:0:0:1"}) CHECK(is_normal_address(host));
    for (const char* host : {"10.0.0.01", "10.0.0", "10.0.0.1 ", "::1", "*", ""}) {
        CHECK(!is_normal_address(host));
    }
}

Rule rule_on(PatternType pattern, std::string name) {
    return {.pattern_type = pattern, .resource_name = std::move(name)};
}

TEST_CASE("a filter by name finds patterns as KIP-290 says") {
    const Rule literal = rule_on(PatternType::kLiteral, "orders");
    const Rule prefixed = rule_on(PatternType::kPrefixed, "ord");
    const Rule wildcard = rule_on(PatternType::kLiteral, "*");
    struct Case {
        PatternType pattern;
        const char* name;
        bool finds_literal, finds_prefixed, finds_wildcard;
    };
    const Case cases[] = {
        {PatternType::kLiteral, "orders", true, false, false},
        {PatternType::kLiteral, "*", false, false, true},
        {PatternType::kPrefixed, "ord", false, true, false},
        {PatternType::kPrefixed, "orders", false, false, false},
        {PatternType::kAny, "orders", true, false, false},
        {PatternType::kAny, "ord", false, true, false},
        {PatternType::kMatch, "orders", true, true, true},
        {PatternType::kMatch, "ordinary", false, true, true},
        {PatternType::kMatch, "or", false, false, true},
        {PatternType::kMatch, "*", false, false, true},
    };
    for (const Case& each : cases) {
        CAPTURE(each.name);
        const RuleFilter filter{.pattern_type = each.pattern, .resource_name = each.name};
        CHECK(filter.matches(literal) == each.finds_literal);
        CHECK(filter.matches(prefixed) == each.finds_prefixed);
        CHECK(filter.matches(wildcard) == each.finds_wildcard);
    }
    CHECK(RuleFilter{.pattern_type = PatternType::kPrefixed}.matches(prefixed));
    CHECK(!RuleFilter{.pattern_type = PatternType::kPrefixed}.matches(wildcard));
}

TEST_CASE("each field of a filter sorts out rules") {
    const Rule rule{.resource_type = ResourceType::kGroup,
                    .resource_name = "g",
                    .principal = "User:ann",
                    .host = "10.0.0.1",
                    .operation = Operation::kRead,
                    .permission = Permission::kDeny};
    CHECK(RuleFilter{}.matches(rule));
    CHECK(RuleFilter{.resource_type = ResourceType::kGroup,
                     .principal = "User:ann",
                     .host = "10.0.0.1",
                     .operation = Operation::kRead,
                     .permission = Permission::kDeny}
              .matches(rule));
    CHECK(!RuleFilter{.resource_type = ResourceType::kTopic}.matches(rule));
    CHECK(!RuleFilter{.principal = "User:*"}.matches(rule));
    CHECK(!RuleFilter{.host = "*"}.matches(rule));
    CHECK(!RuleFilter{.operation = Operation::kAll}.matches(rule));
    CHECK(!RuleFilter{.permission = Permission::kAllow}.matches(rule));
}

TEST_CASE("a rule to add says one thing about one resource") {
    Rule good = rule_on(PatternType::kLiteral, "orders");
    CHECK(check_rule(good));
    const auto is_rejected = [&](auto change) {
        Rule bad = good;
        change(bad);
        return !check_rule(bad).has_value();
    };
    CHECK(is_rejected([](Rule& rule) { rule.resource_type = ResourceType::kAny; }));
    CHECK(is_rejected([](Rule& rule) { rule.pattern_type = PatternType::kAny; }));
    CHECK(is_rejected([](Rule& rule) { rule.pattern_type = PatternType::kMatch; }));
    CHECK(is_rejected([](Rule& rule) { rule.operation = Operation::kAny; }));
    CHECK(is_rejected([](Rule& rule) { rule.permission = Permission::kAny; }));
    CHECK(is_rejected([](Rule& rule) { rule.resource_name.clear(); }));
    CHECK(is_rejected([](Rule& rule) { rule.resource_name.assign(kNameBytesMax + 1, 'a'); }));
    CHECK(!is_rejected([](Rule& rule) { rule.resource_name.assign(kNameBytesMax, 'a'); }));
    CHECK(is_rejected([](Rule& rule) { rule.principal = "ann"; }));
    CHECK(is_rejected([](Rule& rule) { rule.host.clear(); }));
    CHECK(is_rejected([](Rule& rule) { rule.resource_type = ResourceType::kCluster; }));
    good.resource_type = ResourceType::kCluster;
    good.resource_name = kClusterName;
    CHECK(check_rule(good));
}

TEST_CASE("numbers that Kafka does not have are refused, and said which") {
    const RuleNumbers good{.resource_type = 7, .pattern_type = 4, .operation = 14, .permission = 3};
    const auto rule = make_rule({}, good);
    REQUIRE(rule);
    CHECK(rule->resource_type == ResourceType::kUser);
    CHECK(rule->pattern_type == PatternType::kPrefixed);
    CHECK(rule->operation == Operation::kDescribeTokens);
    CHECK(rule->permission == Permission::kAllow);
    for (std::int8_t RuleNumbers::* number :
         {&RuleNumbers::resource_type, &RuleNumbers::pattern_type, &RuleNumbers::operation,
          &RuleNumbers::permission}) {
        for (const int wrong : {-128, -1, 0, good.*number + 1, 127}) {
            RuleNumbers bad = good;
            bad.*number = static_cast<std::int8_t>(wrong);
            const auto refused = make_filter({}, bad);
            REQUIRE(!refused);
            CHECK(refused.error().contains(std::to_string(wrong)));
        }
    }
    CHECK(make_filter({.host = "::1"}, good)->host == "0:0:0:0:0:0:0:1");
}

TEST_CASE("names are read as Kafka's tools and ours write them") {
    CHECK(parse_resource_type("topic") == ResourceType::kTopic);
    CHECK(parse_resource_type("TRANSACTIONAL_ID") == ResourceType::kTransactionalId);
    CHECK(parse_resource_type("TransactionalId") == ResourceType::kTransactionalId);
    CHECK(!parse_resource_type("any"));
    CHECK(parse_operation("describe-configs") == Operation::kDescribeConfigs);
    CHECK(parse_operation("IdempotentWrite") == Operation::kIdempotentWrite);
    CHECK(!parse_operation("produce"));
    for (const Operation operation : operations_on(ResourceType::kCluster)) {
        CHECK(parse_operation(name_of(operation)) == operation);
    }
}

TEST_CASE("a rule can be read aloud") {
    Rule rule{.resource_name = "orders", .principal = "User:ann", .operation = Operation::kWrite};
    CHECK(rule.text() == "allow write on topic 'orders' to User:ann");
    rule.pattern_type = PatternType::kPrefixed;
    rule.host = "10.0.0.1";
    rule.permission = Permission::kDeny;
    CHECK(rule.text() == "deny write on topics that begin with 'orders' to User:ann from 10.0.0.1");
    CHECK(rule_on(PatternType::kLiteral, "*").text() == "allow all on every topic to User:*");
    CHECK(rule_on(PatternType::kLiteral, "a\nb").text() ==
          "allow all on topic 'a\\x0ab' to User:*");
}

}  // namespace
}  // namespace dlog::access

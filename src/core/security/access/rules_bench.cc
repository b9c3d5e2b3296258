/// Benchmarks authorizing a produce request, and adding an ACL on the controller.
#include <cstdio>
#include <cstdlib>
#include <string>
#include <vector>

#include "access/rules.h"
#include "base/testing_cpu_time.h"

namespace {

using dlog::cpu_ns;
using dlog::access::Caller;
using dlog::access::Operation;
using dlog::access::PatternType;
using dlog::access::ResourceType;
using dlog::access::Rule;
using dlog::access::Rules;

constexpr int kRules = 100'000;
constexpr int kRounds = 21;
constexpr int kCalls = 2'000;

std::string numbered(const char* name, int number) {
    char text[64];
    std::snprintf(text, sizeof text, "%s-%06d", name, number);
    return text;
}

/// Adds `rule_of(number)` for each number, then authorizes the corresponding topics and users.
template <class MakeRule>
void measure(const char* what, MakeRule rule_of) {
    Rules rules;
    const double begin = cpu_ns();
    for (int i = 0; i < kRules; ++i) rules.add(rule_of(i));
    const double build_ms = (cpu_ns() - begin) / 1e6;

    const auto ask = [&](int number) {
        const Caller caller{.principal = {.name = rule_of(number).principal.substr(5)},
                            .host = "10.0.0.1"};
        const std::string topic = rule_of(number).resource_name;
        return std::pair{caller, topic};
    };
    std::vector<std::pair<Caller, std::string>> questions;
    for (int i = 0; i < 1'000; ++i) questions.push_back(ask(i * 7919 % kRules));
    const auto decide = [&](const auto& question) {
        if (!rules.may({}, question.first, Operation::kWrite, ResourceType::kTopic,
                       question.second)) {
            std::abort();
        }
    };
    const double same_ns =
        dlog::median_ns(kRounds, kCalls, [&](int) { decide(questions.front()); });
    const double others_ns =
        dlog::median_ns(kRounds, kCalls, [&](int i) { decide(questions[i % questions.size()]); });
    const double add_ns = dlog::median_ns(kRounds, kCalls, [&](int i) {
        const Rules before = rules;
        Rule rule = rule_of(i % kRules);
        rule.resource_name += "x";
        rules.add(rule);
        if (rules.size() == before.size()) std::abort();
    });
    std::printf(
        "%-36s one client %4.0f ns, 1,000 clients %4.0f ns, one more rule %5.0f ns, all %4.0f ms\n",
        what, same_ns, others_ns, add_ns, build_ms);
}

}  // namespace

int main() {
    std::printf("%d rules; a decision on a produce\n", kRules);
    measure("each for a user and a topic", [](int i) {
        return Rule{.resource_name = numbered("orders", i), .principal = numbered("User:u", i)};
    });
    measure("all for one user", [](int i) {
        return Rule{.resource_name = numbered("orders", i), .principal = "User:ann"};
    });
    measure("all for one topic", [](int i) {
        return Rule{.resource_name = "orders", .principal = numbered("User:u", i)};
    });
    measure("all with prefixes, for every user", [](int i) {
        return Rule{.pattern_type = PatternType::kPrefixed,
                    .resource_name = numbered("orders", i),
                    .principal = "User:*"};
    });
    measure("each with a condition", [](int i) {
        return Rule{.resource_name = numbered("orders", i),
                    .principal = numbered("User:u", i),
                    .host = "if user.name != 'eve' && resource.name.startsWith('orders')"};
    });
    return 0;
}

#include "rule_clients.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "access/rule.h"
#include "clients.h"
#include "port/clock.h"
#include "port/spawn.h"
#include "protocol/error_code.h"
#include "protocol/messages/create_acls.h"
#include "protocol/messages/metadata.h"

namespace dlog::simtest {

using port::Task;
using protocol::ErrorCode;

namespace {

constexpr std::size_t kRulesMax = 20;
constexpr const char* kEverybody = "User:*";

/// The state that the administrator and the watchers share.
struct Rulebook {
    /// Each node alone, for clients that ask that one.
    std::vector<Nodes> nodes;
    /// By node: the number of rules that it has taken, or was seen to go by.
    std::vector<std::size_t> known;
    std::size_t added = 0;
    std::uint32_t watchers = 0;
    bool is_over = false;
};

std::string topic_of(std::size_t rule) {
    return "forbidden-" + std::to_string(rule);
}

void add(protocol::CreateAclsRequest& request, access::ResourceType type, std::string name,
         access::Permission permission) {
    request.creations.push_back(
        {.resource_type = static_cast<std::int8_t>(type),
         .resource_name = std::move(name),
         .resource_pattern_type = static_cast<std::int8_t>(access::PatternType::kLiteral),
         .principal = kEverybody,
         .host = "*",
         .operation = static_cast<std::int8_t>(access::Operation::kAll),
         .permission_type = static_cast<std::int8_t>(permission)});
}

/// From the first rule on, what no rule allows is refused.
protocol::CreateAclsRequest everything_allowed() {
    protocol::CreateAclsRequest request;
    add(request, access::ResourceType::kTopic, "*", access::Permission::kAllow);
    add(request, access::ResourceType::kGroup, "*", access::Permission::kAllow);
    add(request, access::ResourceType::kTransactionalId, "*", access::Permission::kAllow);
    add(request, access::ResourceType::kCluster, std::string(access::kClusterName),
        access::Permission::kAllow);
    return request;
}

/// Asks one node after another until one of them has taken the rules; returns which.
Task<std::size_t> create(Clients& clients, std::vector<std::unique_ptr<Wire>>& wires,
                         protocol::CreateAclsRequest request, Random& random) {
    while (true) {
        const std::size_t node = random.below(wires.size());
        const auto reply = co_await Wire::call(*wires[node], 3, request);
        const bool is_done =
            reply && std::ranges::all_of(reply->message.results, [](const auto& result) {
                return result.error_code == ErrorCode::kNone;
            });
        if (is_done) co_return node;
        co_await port::sleep_for(clients.ports.clock, kRetryPause);
    }
}

/// How many of the first rules the node goes by; nothing when it does not say.
Task<std::optional<std::size_t>> count_rules(Clients& clients, Wire& wire) {
    protocol::MetadataRequest request;
    request.allow_auto_topic_creation = false;
    auto& topics = request.topics.emplace();
    for (std::size_t rule = 0; rule < kRulesMax; ++rule) {
        topics.emplace_back().name = topic_of(rule);
    }
    const auto reply = co_await Wire::call(wire, 12, std::move(request));
    if (!reply || reply->message.topics.size() != kRulesMax) co_return std::nullopt;
    std::size_t count = 0;
    for (std::size_t rule = 0; rule < kRulesMax; ++rule) {
        const auto& topic = reply->message.topics[rule];
        if (topic.error_code != ErrorCode::kTopicAuthorizationFailed) continue;
        if (rule != count) clients.history.fail("a node goes by a rule and not by one before it");
        count = rule + 1;
    }
    co_return count;
}

/// Looks at one node until it goes by all rules that there are in the end.
Task<void> watch_node_rules(Clients& clients, Rulebook& book, std::size_t node,
                            std::uint64_t seed) {
    Random random(seed);
    Wire wire(clients.ports, book.nodes[node]);
    while (true) {
        // The rules that the node knew before the request.
        const std::size_t least = book.known[node];
        const auto count = co_await count_rules(clients, wire);
        if (count && *count < least) {
            clients.history.fail("node " + std::to_string(node + 1) + " goes by " +
                                 std::to_string(*count) + " rules and knew " +
                                 std::to_string(least));
        }
        if (count) book.known[node] = std::max(book.known[node], *count);
        if (book.is_over && book.known[node] == book.added) break;
        co_await port::sleep_for(clients.ports.clock, milliseconds(random.between(1, 300)));
    }
    --book.watchers;
}

}  // namespace

Task<void> change_rules(Clients& clients, std::uint64_t seed) {
    Random random(seed);
    ++clients.busy_producers;
    Rulebook book{.known = std::vector<std::size_t>(clients.nodes.size())};
    for (const port::Endpoint& node : clients.nodes) book.nodes.push_back({node});
    std::vector<std::unique_ptr<Wire>> wires;
    for (const Nodes& node : book.nodes) {
        wires.push_back(std::make_unique<Wire>(clients.ports, node));
    }
    (void)co_await create(clients, wires, everything_allowed(), random);
    for (std::size_t node = 0; node < clients.nodes.size(); ++node) {
        ++book.watchers;
        clients.ports.spawn.spawn(watch_node_rules(clients, book, node, random.next()));
    }
    while (clients.is_producing && book.added < kRulesMax) {
        co_await port::sleep_for(clients.ports.clock, milliseconds(random.between(1, 1500)));
        protocol::CreateAclsRequest request;
        add(request, access::ResourceType::kTopic, topic_of(book.added), access::Permission::kDeny);
        const std::size_t node = co_await create(clients, wires, std::move(request), random);
        book.known[node] = std::max(book.known[node], ++book.added);
    }
    while (clients.is_producing) co_await port::sleep_for(clients.ports.clock, kRetryPause);
    book.is_over = true;
    while (book.watchers > 0) co_await port::sleep_for(clients.ports.clock, kRetryPause);
    --clients.busy_producers;
}

}  // namespace dlog::simtest

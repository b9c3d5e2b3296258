#include "autopilot/planner/client_limits.h"

#include <algorithm>

#include "base/text.h"

namespace dlog::planner {

namespace {

constexpr double kSaturated = 0.8;
/// A crowding client causes this fraction of the core's work, and this fraction of its clients'.
/// The first is low because only about half of a request's cost is spent in its handler.
constexpr double kShareOfCore = 0.3;
constexpr double kShareOfClients = 2.0 / 3;
/// Fewer requests of other clients, such as those of a dashboard, are not worth a limit.
constexpr double kOtherRequestsMin = 5;
/// A limit allows this fraction of the time that the client used.
constexpr double kCut = 0.7;
constexpr Round kConfirmingRounds = 3;

struct Shares {
    double own = 0;
    double all = 0;
    double other_requests = 0;
};

Shares shares_of(const CoreLoad& core, std::string_view client) {
    Shares shares;
    for (const ClientLoad& one : core.clients) {
        shares.all += one.share;
        if (one.name == client) {
            shares.own = one.share;
        } else {
            shares.other_requests += one.requests_per_second;
        }
    }
    return shares;
}

const ClientLoad* find_crowding(const CoreLoad& core) {
    if (core.busy < kSaturated || core.clients.empty()) return nullptr;
    const ClientLoad& top = *std::ranges::max_element(core.clients, {}, &ClientLoad::share);
    const Shares shares = shares_of(core, top.name);
    const bool crowds = !top.name.empty() && top.share >= kShareOfCore * core.busy &&
                        top.share >= kShareOfClients * shares.all &&
                        shares.other_requests >= kOtherRequestsMin;
    return crowds ? &top : nullptr;
}

std::string limit_subject(const ClientLimit& limit) {
    return printable(limit.client) + " on " + node_text(limit.node) + ", core " +
           std::to_string(limit.core.value);
}

}  // namespace

void ClientLimits::plan(const Observation& seen, const Settings& settings,
                        std::vector<Decision>& decisions) {
    const bool acts = settings.limits_clients && settings.mode == Mode::kAct;
    lift_limits(seen, acts, decisions);
    auto former = std::exchange(crowded_, {});
    if (!settings.limits_clients) return;
    for (const Node& node : seen.nodes) {
        for (CoreId core; core.value < node.cores.size(); ++core) {
            const CoreLoad& load = node.cores[core.value];
            const ClientLoad* const client = find_crowding(load);
            if (client == nullptr) continue;
            const auto& [name, rounds] = former[{node.id, core}];
            const Round count = name == client->name ? rounds + 1 : 1;
            if (count < kConfirmingRounds || !acts)
                crowded_[{node.id, core}] = {client->name, count};
            if (count < kConfirmingRounds) continue;
            ClientLimit limit{node.id, core, client->name, kCut * client->share};
            decisions.push_back(
                {.action = Action::kLimitClient,
                 .subject = limit_subject(limit),
                 .change = "limit it to " + percent_text(limit.share) + " of the core",
                 .reason = "the core is " + percent_text(load.busy) +
                           " busy, other clients use it, and this one's requests take " +
                           percent_text(client->share) + " of its time"});
            if (acts) set_limit(std::move(limit));
        }
    }
}

void ClientLimits::set_limit(ClientLimit limit) {
    std::erase_if(limits_, [&](const ClientLimit& old) {
        return old.node == limit.node && old.core == limit.core && old.client == limit.client;
    });
    limits_.push_back(std::move(limit));
}

void ClientLimits::lift_limits(const Observation& seen, bool is_enabled,
                               std::vector<Decision>& decisions) {
    for (ClientLimit& limit : std::exchange(limits_, {})) {
        const auto node = std::ranges::find(seen.nodes, limit.node, &Node::id);
        const bool is_measured = node != seen.nodes.end() && limit.core.value < node->cores.size();
        const Shares shares =
            is_measured ? shares_of(node->cores[limit.core.value], limit.client) : Shares{};
        const bool is_below = shares.own < kCut * limit.share;
        const bool is_alone = shares.other_requests < kOtherRequestsMin;
        limit.idle_rounds = is_below || is_alone ? limit.idle_rounds + 1 : 0;
        if (is_enabled && limit.idle_rounds < kConfirmingRounds) {
            limits_.push_back(std::move(limit));
            continue;
        }
        decisions.push_back({.action = Action::kLiftLimit,
                             .subject = limit_subject(limit),
                             .change = "lift its limit",
                             .reason = !is_enabled ? "the autopilot no longer limits clients"
                                       : is_below  ? "it stays well below the limit"
                                                   : "no other client uses the core"});
    }
}

}  // namespace dlog::planner

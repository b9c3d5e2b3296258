#include "kafka/audit_events.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/joined.h"
#include "kafka/api_table.h"
#include "kafka/gateway.h"
#include "kafka/internal_audit.h"
#include "node/core.h"
#include "protocol/error_code.h"

namespace dlog::kafka {

namespace {

/// The maximum number of resources in one audit event.
constexpr std::size_t kResourcesMax = 100;

bool is_change(access::Operation operation) {
    using access::Operation;
    return operation == Operation::kCreate || operation == Operation::kDelete ||
           operation == Operation::kAlter || operation == Operation::kAlterConfigs;
}

bool changes_something(const ApiEntry& api) {
    return api.is_always_audited || is_change(api.on_topics) || is_change(api.on_groups) ||
           is_change(api.on_cluster);
}

bool is_forbidden(protocol::ErrorCode outcome) {
    return protocol::error_code_name(outcome).ends_with("AUTHORIZATION_FAILED");
}

access::Entries& touched_in(Trail& trail) {
    return trail.touched ? *trail.touched : trail.touched.emplace();
}

/// Returns the touched entries that are in `state` but not in `other`.
access::Entries only_in(const metadata::State& state, const metadata::State& other,
                        const access::Entries& touched) {
    access::Entries found;
    for (const std::string& user : std::set(touched.users.begin(), touched.users.end())) {
        if (state.scram_users().find(user) != nullptr && other.scram_users().find(user) == nullptr)
            found.users.push_back(user);
    }
    std::vector<access::Rule> rules = touched.rules;
    for (const std::string& role : std::set(touched.roles.begin(), touched.roles.end())) {
        const access::NameSet* const members = state.rules().roles().find(role);
        const access::NameSet* const others = other.rules().roles().find(role);
        if (members == nullptr) continue;
        members->visit_all([&](std::string_view member, const auto& /*nothing*/) {
            if (others == nullptr || others->find(member) == nullptr)
                found.members.push_back({role, std::string(member)});
            return true;
        });
        if (others != nullptr) continue;
        found.roles.push_back(role);
        const access::Principal principal{.type = std::string(access::kRoleType), .name = role};
        std::ranges::move(state.rules().matching({.principal = principal.text()}),
                          std::back_inserter(rules));
    }
    for (access::Rule& rule : rules) {
        if (state.rules().contains(rule) && !other.rules().contains(rule))
            found.rules.push_back(std::move(rule));
    }
    return found;
}

access::Change change_between(const metadata::State& before, const metadata::State& after,
                              const access::Entries& touched) {
    return {.added = only_in(after, before, touched), .removed = only_in(before, after, touched)};
}

/// The subject of one audit event.
struct AuditedPart {
    std::set<std::string> resources = {};
    access::Entries touched = {};
};

std::vector<AuditedPart> split_into_events(const node::AuditedChange& change) {
    std::vector<AuditedPart> parts;
    const auto add = [&](std::string resource) -> access::Entries& {
        if (parts.empty() || parts.back().resources.size() == kResourcesMax) parts.emplace_back();
        parts.back().resources.insert(std::move(resource));
        return parts.back().touched;
    };
    for (const std::string& topic : change.topics)
        add((topic.contains("://") ? "object:" : "topic:") + topic);
    for (const std::string& user : change.touched.users) add("user:" + user).users.push_back(user);
    for (const std::string& role : change.touched.roles) add("role:" + role).roles.push_back(role);
    // An event lists the ACLs in its effect too, so it need not name them all.
    constexpr std::size_t kRulesPerEventMax = 1000;
    for (const access::Rule& rule : change.touched.rules) {
        if (parts.empty() || parts.back().touched.rules.size() == kRulesPerEventMax)
            parts.emplace_back();
        AuditedPart& part = parts.back();
        if (part.resources.size() < kResourcesMax) part.resources.insert(rule.text());
        part.touched.rules.push_back(rule);
    }
    return parts;
}

}  // namespace

void note_subject(const Request& request, std::string subject) {
    if (request.trail == nullptr || request.trail->resources.size() >= kResourcesMax) return;
    request.trail->resources.insert(std::move(subject));
}

void note_user(const Request& request, const std::string& name) {
    note_subject(request, "user:" + name);
    if (request.trail != nullptr) touched_in(*request.trail).users.push_back(name);
}

void note_role(const Request& request, const std::string& name) {
    note_subject(request, "role:" + name);
    if (request.trail != nullptr) touched_in(*request.trail).roles.push_back(name);
}

void note_rule(const Request& request, const access::Rule& rule) {
    note_subject(request, rule.text());
    if (request.trail != nullptr) touched_in(*request.trail).rules.push_back(rule);
}

void note_dry_run(const Request& request, bool is_dry_run) {
    if (request.trail != nullptr) request.trail->is_dry_run = is_dry_run;
}

port::Task<Response> handle_throttled(Request request, port::Task<Response> (*handler)(Request)) {
    if (changes_something(*request.api))
        co_await request.gateway->guard().audit.throttle(request.caller);
    co_return co_await handler(std::move(request));
}

port::Task<Response> handle_audited(Request request) {
    const ApiEntry& api = *request.api;
    if (!changes_something(api)) co_return co_await api.handler(std::move(request));
    Trail trail;
    request.trail = &trail;
    guard::Audit& audit = request.gateway->guard().audit;
    // The client id points into the request frame, which may be freed when the handler returns.
    const access::Caller* const caller = request.caller;
    const std::string client_id(request.client_id);
    const node::Core& core = *request.core;
    const node::MetadataPtr before = core.view;
    Response response = co_await api.handler(std::move(request));
    const bool is_done = trail.outcome == protocol::ErrorCode::kNone;
    if (trail.is_dry_run && !is_forbidden(trail.outcome)) co_return response;
    std::optional<access::Change> change;
    if (trail.touched) change = change_between(before->state(), core.view->state(), *trail.touched);
    const std::string resources = joined(trail.resources);
    const bool is_rejected =
        is_forbidden(trail.outcome) && !trail.is_partly_allowed && core.view == before;
    co_await audit.write({.event = "change",
                          .caller = caller,
                          .client_id = client_id,
                          .action = api.name,
                          .resources = resources,
                          .outcome = is_done ? "done" : protocol::error_code_name(trail.outcome),
                          .access = change ? &*change : nullptr,
                          .is_rejected = is_rejected,
                          .is_throttled = true});
    co_return response;
}

port::Task<void> audit_inner_change(node::Core* core, access::Caller caller,
                                    std::string_view client_id, node::AuditedChange change) {
    guard::Audit& audit = core->part<guard::CoreGuard>().audit;
    const bool is_done = change.outcome == protocol::ErrorCode::kNone;
    for (const AuditedPart& part : split_into_events(change)) {
        const std::string resources = joined(part.resources);
        std::optional<access::Change> effect;
        if (change.before) effect = change_between(*change.before, *change.after, part.touched);
        co_await audit.write(
            {.event = "change",
             .caller = &caller,
             .client_id = client_id,
             .action = change.action,
             .resources = resources,
             .outcome = is_done ? "done" : protocol::error_code_name(change.outcome),
             .access = effect ? &*effect : nullptr,
             .is_rejected = is_forbidden(change.outcome)});
    }
}

}  // namespace dlog::kafka

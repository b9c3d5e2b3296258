#include "console/access_routes.h"

#include <algorithm>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "access/entries.h"
#include "access/host.h"
#include "access/tenant.h"
#include "base/assert.h"
#include "base/joined.h"
#include "base/json.h"
#include "base/result.h"
#include "base/system_topics.h"
#include "console/access_history.h"
#include "console/assessment/findings.h"
#include "console/record_search.h"
#include "guard/tenants/report.h"
#include "kafka/authorization.h"
#include "metadata/compliance/controls.h"
#include "web/json_response.h"
#include "web/user_client.h"

namespace dlog::console {

using access::Operation;
using access::ResourceType;
using http::Response;
using port::Task;

namespace {

bool reads_audit(const Request& request) {
    return web::may(request.core(), request.caller, Operation::kRead, ResourceType::kTopic,
                    kAuditTopicName);
}

bool describes_cluster(const Request& request) {
    return web::may(request.core(), request.caller, Operation::kDescribe, ResourceType::kCluster,
                    access::kClusterName);
}

/// The access changes recorded in the audit log after a given time.
struct Changes {
    /// Keyed by offset, newest first.
    std::map<Offset, access::Change, std::greater<>> known;
    /// The time of the latest change whose details were not recorded.
    std::optional<Timestamp> unknown;
    /// The time of the oldest event that was read.
    std::optional<Timestamp> oldest;
};

Task<client::Result<Changes>> read_changes(const Request* request, OffsetRange range) {
    Changes changes;
    const RecordSearch::Visit visit = [&](std::int32_t /*partition*/,
                                          const record::Record& record) {
        changes.oldest = std::min(record.timestamp, changes.oldest.value_or(record.timestamp));
        // Nodes write audit events in batches, so the events are not strictly in timestamp order.
        if (record.timestamp <= *request->at) return true;
        auto change = change_in(as_text(record.value.value_or(ByteView())));
        if (!change) {
            changes.unknown =
                std::max(record.timestamp, changes.unknown.value_or(record.timestamp));
            return false;
        }
        if (*change != access::Change()) changes.known[record.offset] = *std::move(change);
        return true;
    };
    RecordSearch search(request->context.turns,
                        access::charged_user(request->caller.principal.name),
                        std::string(kAuditTopicName), {range});
    while (!search.is_done()) DLOG_CO_TRY(co_await search.step(request->cluster, &visit));
    co_return changes;
}

Task<RouteResult<Access>> access_at(const Request* request) {
    // Take the snapshot first. Undoing a change that is newer than the snapshot has no effect.
    const node::MetadataPtr view = request->core().view;
    Access access(view->state());
    if (!request->at || view->find(kAuditTopicName) == nullptr) co_return access;
    if (!reads_audit(*request)) {
        co_return unexpected(web::json_rejection(
            403, "Access history is derived from the audit log, which only super users can read.",
            "They are listed in the setting super.users."));
    }
    client::Cluster& cluster = request->cluster;
    const auto topic =
        co_await cluster.topic(std::string(kAuditTopicName), false, request->deadline);
    if (!topic) co_return unexpected(web::rejection_of(topic.error()));
    const auto earlier = co_await ranges_of(cluster, *topic, request->at, request->deadline);
    const auto all = co_await ranges_of(cluster, *topic, std::nullopt, request->deadline);
    if (earlier.empty() || all.empty())
        co_return unexpected(web::json_rejection(503, "The audit log has no leader."));
    const auto changes = co_await read_changes(
        request, {.partition = 0, .first = earlier[0].end, .end = all[0].end});
    if (!changes) co_return unexpected(web::rejection_of(changes.error()));
    constexpr std::string_view kKnown = "Users and ACLs are available only";
    if (changes->unknown) {
        co_return unexpected(
            web::too_early(kKnown, *changes->unknown,
                           "The audit log lacks the details of a change made at that time."));
    }
    if (earlier[0].first > Offset{0} && earlier[0].end == earlier[0].first) {
        co_return unexpected(
            web::too_early(kKnown, changes->oldest.value_or(request->core().shard.wall_now()),
                           "The history is limited by retention.ms of the topic __audit."));
    }
    for (const auto& [offset, change] : changes->known) access.take_back(change);
    co_return access;
}

std::string roles_json(const access::Rules& rules) {
    std::vector<std::string> roles;
    rules.roles().visit_all([&](std::string_view role, const access::NameSet& names) {
        std::vector<std::string> members;
        names.visit_all([&](std::string_view member, const auto& /*nothing*/) {
            members.push_back(json_string(member));
            return true;
        });
        roles.push_back(
            json_object({{"name", json_string(role)}, {"members", json_array(members)}}));
        return true;
    });
    return json_array(roles);
}

/// Returns the users that have a local password or appear in ACLs, roles or the node's settings.
std::set<std::string> all_users(const Access& access, const std::vector<access::Rule>& rules,
                                const access::Policy& policy) {
    std::set<std::string> names = access.users;
    const auto add = [&](std::string_view text) {
        auto principal = access::parse_principal(text);
        if (principal && principal->type == access::kUserType && text != access::kEveryUser)
            names.insert(std::move(principal->name));
        return true;
    };
    for (const access::Rule& rule : rules) add(rule.principal);
    for (const access::Principal& user : policy.super_users) add(user.text());
    access.rules.roles().visit_all([&](std::string_view /*role*/, const access::NameSet& members) {
        return members.visit_all(
            [&](std::string_view member, const auto& /*nothing*/) { return add(member); });
    });
    return names;
}

std::string access_json(const Access& access, const access::Policy& policy) {
    const std::vector<access::Rule> rules = access.rules.matching({});
    const auto user_json = [&](const std::string& name) {
        const access::Caller user{.principal = {.name = name}};
        const bool is_super =
            access.rules.without_rules(policy, user) == access::Reason::kSuperUser;
        return json_object(
            {{"name", json_string(name)},
             {"signs_in_by", json_string(access.users.contains(name) ? "password" : "other")},
             {"is_super", json_bool(is_super)},
             {"roles", json_array(access.rules.roles_of(user), json_string)}});
    };
    return json_object({{"users", json_array(all_users(access, rules, policy), user_json)},
                        {"roles", roles_json(access.rules)},
                        {"rules", json_array(rules, access::rule_json)},
                        {"is_open", json_bool(rules.empty() && policy.is_open_without_rules)}});
}

std::string_view reason_name(access::Reason reason) {
    switch (reason) {
        case access::Reason::kRule:
            return "rule";
        case access::Reason::kNoRule:
            return "no rule";
        case access::Reason::kOwner:
        case access::Reason::kSuperUser:
            return "super user";
        case access::Reason::kNoRulesAtAll:
            return "no rules at all";
    }
    DLOG_UNREACHABLE();
}

Response reject_description() {
    return web::json_rejection(
        403, "Viewing users and ACLs requires the Describe privilege on the cluster.",
        "dlog acl add --allow NAME --operation describe --cluster");
}

}  // namespace

Task<Response> get_user(const Request* request) {
    const node::Core& core = request->core();
    const metadata::State& state = core.view->state();
    const access::Principal& principal = request->caller.principal;
    const node::AuthConfig& sign_in = core.config.sign_in;
    const bool has_passwords = !state.scram_users().is_empty() || sign_in.directory != nullptr;
    std::vector<std::string> ways;
    if (has_passwords) ways.emplace_back("password");
    if (sign_in.tokens != nullptr) ways.emplace_back("token");
    co_return web::json_response(
        json_object({{"user", principal.is_anonymous() ? "null" : json_string(principal.name)},
                     {"ways", json_array(ways, json_string)},
                     {"has_audit", json_bool(core.view->find(kAuditTopicName) != nullptr)},
                     {"reads_audit", json_bool(reads_audit(*request))}}));
}

Task<Response> get_access(const Request* request) {
    if (!describes_cluster(*request)) co_return reject_description();
    auto access = co_await access_at(request);
    if (!access) co_return std::move(access).error();
    node::Core& core = request->core();
    std::string json;
    const ReadTurns::Turn turn =
        co_await request->context.turns.take(access::charged_user(request->caller.principal.name));
    co_await core.ports.spawn.offload([&] { json = access_json(*access, core.config.access); });
    co_return web::json_response(std::move(json));
}

Task<Response> test_access(const Request* request) {
    const http::RequestHead& head = request->message.head;
    const std::string* const user = head.parameter("user");
    const std::string* const topic = head.parameter("topic");
    const std::string* const word = head.parameter("operation");
    const auto operation = word == nullptr ? std::nullopt : access::parse_operation(*word);
    const auto possible = access::operations_on(ResourceType::kTopic);
    if (user == nullptr || topic == nullptr ||
        std::ranges::find(possible, operation) == possible.end()) {
        co_return web::json_rejection(
            400, "Specify a user, an operation and a topic.",
            "Example: /v1/access/test?user=ann&operation=read&topic=orders");
    }
    if (!describes_cluster(*request)) co_return reject_description();
    auto access = co_await access_at(request);
    if (!access) co_return std::move(access).error();
    const std::string* const host = head.parameter("host");
    const access::Caller tested{
        .principal = {.name = *user},
        .host = host == nullptr ? request->caller.host : access::normal_host(*host)};
    const access::Policy& policy = request->core().config.access;
    const access::Verdict verdict =
        access->rules.verdict(policy, tested, *operation, ResourceType::kTopic, *topic);
    // ACLs do not apply to these internal topics.
    const bool is_reserved = !verdict.is_allowed && is_for_super_users(*topic);
    co_return web::json_response(json_object(
        {{"is_allowed", json_bool(verdict.is_allowed)},
         {"reason", json_string(is_reserved ? "own topic" : reason_name(verdict.reason))},
         {"rule", verdict.rule ? access::rule_json(*verdict.rule) : "null"}}));
}

Task<Response> get_tenants(const Request* request) {
    const auto figure_json = [](const tenants::Figure& one) {
        return json_string(one.name) + ':' +
               json_object({{"amount", std::to_string(one.amount)},
                            {"limit", one.limit < 0 ? "null" : std::to_string(one.limit)}});
    };
    std::vector<std::string> all;
    for (const auto& [name, figures] : tenants::report_usage(request->core(), request->caller))
        all.push_back(json_object({{"name", json_string(name)},
                                   {"usage", '{' + joined(figures, ",", figure_json) + '}'}}));
    co_return web::json_response(json_object({{"tenants", json_array(all)}}));
}

Task<Response> get_compliance(const Request* request) {
    constexpr Duration kNodeTimeout = seconds(3);
    const auto findings = co_await assessment::collect_findings(request->cluster, "", kNodeTimeout);
    if (!findings) co_return web::rejection_of(findings.error());
    std::vector<std::string> frameworks;
    for (std::size_t i = 0; i < compliance::kFrameworks.size(); ++i) {
        std::vector<std::string> results;
        for (const auto& [control, clauses] : compliance::kControls) {
            if (clauses[i].empty()) continue;
            results.push_back(
                json_object({{"control", json_string(control)},
                             {"clause", json_string(clauses[i])},
                             {"finding", json_string(findings->at(std::string(control)))}}));
        }
        frameworks.push_back(json_object({{"title", json_string(compliance::kFrameworks[i].title)},
                                          {"results", json_array(results)}}));
    }
    co_return web::json_response(json_object({{"frameworks", json_array(frameworks)}}));
}

}  // namespace dlog::console

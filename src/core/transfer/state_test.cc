// Tests of the parts of this module that need no cluster.
#include <doctest/doctest.h>

#include <algorithm>
#include <random>
#include <string>
#include <vector>

#include "transfer/access_plan.h"
#include "transfer/cluster_state.h"
#include "transfer/inventory.h"
#include "transfer/merkle_trees.h"
#include "transfer/pipeline_copies.h"
#include "transfer/topics.h"

namespace dlog::transfer {
namespace {

using access::Operation;
using access::Permission;
using access::ResourceType;
using access::Rule;

ClusterState state_of(std::vector<Rule> rules, std::vector<client::Role> roles = {}) {
    return {.cluster_id = "c", .rules = std::move(rules), .roles = std::move(roles)};
}

std::vector<Rule> all_privileges_of(const std::string& principal) {
    return {{.resource_type = ResourceType::kCluster,
             .resource_name = "kafka-cluster",
             .principal = principal},
            {.resource_type = ResourceType::kTopic, .resource_name = "*", .principal = principal},
            {.resource_type = ResourceType::kGroup, .resource_name = "*", .principal = principal}};
}

client::CallerReport ann(access::Reason privileges) {
    return {.caller = {.principal = {.name = "ann"}},
            .proof = "",
            .roles = {},
            .privileges = privileges};
}

const Rule kBobReads{.resource_name = "t", .principal = "User:bob", .operation = Operation::kRead};

/// All changes of the plan, each kind in its order.
AccessStage flattened(const AccessPlan& plan) {
    AccessStage all;
    for (const AccessStage& stage : plan.stages) {
        all.roles.insert(all.roles.end(), stage.roles.begin(), stage.roles.end());
        all.added.insert(all.added.end(), stage.added.begin(), stage.added.end());
        all.removed.insert(all.removed.end(), stage.removed.begin(), stage.removed.end());
    }
    return all;
}

/// Generates up to `density` / 8 of the possible ACLs, and also adds the result to `rules`.
ClusterState random_access(std::mt19937& random, unsigned density, access::Rules& rules) {
    ClusterState state = state_of({});
    std::vector<std::string> principals = {"User:*", "User:bob"};
    for (const std::string role : {"a", "b", "c"}) {
        if (random() % 8 == 0) continue;
        principals.insert(principals.end(), 2, "Role:" + role);
        state.roles->push_back({role, {}});
        rules.add_role(role);
        for (const char* const member : {"User:bob", "Group:staff"}) {
            if (random() % 3 != 0) continue;
            state.roles->back().members.emplace_back(member);
            rules.add_member(role, member);
        }
    }
    for (const std::string& principal : principals) {
        for (const char* const topic : {"t", "u", "*"}) {
            if (random() % 8 >= density) continue;
            rules.add({.resource_name = topic,
                       .principal = principal,
                       .permission = random() % 3 == 0 ? Permission::kDeny : Permission::kAllow});
        }
    }
    if (random() % 8 == 0)
        rules.add({.resource_name = "__acl_placeholder", .permission = Permission::kDeny});
    state.rules = rules.matching({});
    return state;
}

/// The topics that bob may read, as a bit mask.
unsigned readable_topics(const access::Rules& rules) {
    const access::Caller bob{.principal = {.name = "bob"}, .groups = {"staff"}};
    const auto may_read = [&](const char* topic) {
        return rules.may({.is_open_without_rules = true}, bob, Operation::kRead,
                         ResourceType::kTopic, topic);
    };
    return (may_read("t") ? 1U : 0U) | (may_read("u") ? 2U : 0U);
}

/// Returns the state before the plan, and after each single change.
std::vector<access::Rules> states_during(const AccessPlan& plan, access::Rules rules) {
    std::vector<access::Rules> states = {rules};
    const auto apply = [&](const auto& changes, const auto& change) {
        for (const auto& one : changes) {
            change(one);
            states.push_back(rules);
        }
    };
    for (const AccessStage& stage : plan.stages) {
        apply(stage.roles, [&](const RoleStep& step) { step.apply_to(rules); });
        apply(stage.added, [&](const Rule& rule) { rules.add(rule); });
        apply(stage.removed, [&](const Rule& rule) { rules.remove(rule); });
    }
    return states;
}

ClusterState state_with(const access::Rules& rules) {
    ClusterState state = state_of(rules.matching({}));
    for (const char* const role : {"a", "b", "c"}) {
        const access::NameSet* const members = rules.roles().find(role);
        if (members == nullptr) continue;
        state.roles->push_back({role, {}});
        for (const char* const member : {"User:bob", "Group:staff"})
            if (members->find(member) != nullptr) state.roles->back().members.emplace_back(member);
    }
    return state;
}

TEST_CASE("no step of a plan or its retry allows what both the old and the new state deny") {
    for (unsigned seed = 0; seed < 5000; ++seed) {
        CAPTURE(seed);
        std::mt19937 random(seed);
        access::Rules rules;
        access::Rules goal;
        const ClusterState earlier = random_access(random, 1 + seed % 3, rules);
        Inventory inventory = reconcile({}, earlier, earlier);
        const ClusterState wanted = random_access(random, 1 + seed % 3, goal);
        const unsigned permitted = readable_topics(rules) | readable_topics(goal);
        for (int attempt = 0; attempt < 2; ++attempt) {
            const ClusterState present = state_with(rules);
            inventory = reconcile(inventory, wanted, present);
            const auto states =
                states_during(plan_access(present, wanted, copied_part(present, inventory),
                                          ann(access::Reason::kOwner)),
                              rules);
            for (const access::Rules& state : states)
                REQUIRE((readable_topics(state) & ~permitted) == 0);
            REQUIRE(cluster_state_json(state_with(states.back())) == cluster_state_json(wanted));
            // The retry starts wherever this attempt was interrupted.
            rules = states[random() % states.size()];
        }
    }
}

/// Has one item of each kind for each name.
ClusterState state_naming(const std::vector<std::string>& names) {
    ClusterState state = state_of({}, {{"role", {}}});
    state.credentials.emplace();
    state.quotas.emplace(1);
    Settings settings;
    for (const std::string& name : names) {
        state.rules->push_back({.resource_name = name});
        state.roles->front().members.push_back(name);
        state.roles->push_back({name, {}});
        state.credentials->push_back({.user = name, .scram = {}});
        state.quotas->front().values.emplace_back(name, 1);
        settings[name] = "1";
    }
    state.group_settings.emplace().emplace("owner", settings);
    state.client_metrics = state.tenants = state.group_settings;
    return state;
}

TEST_CASE("an inventory has what was copied until the target has removed it") {
    const ClusterState source = state_naming({"copied"});
    const ClusterState target = state_naming({"copied", "local"});
    const ClusterState emptied = state_naming({});
    const ClusterState unread;
    const Inventory inventory = reconcile({}, source, target);
    CHECK(cluster_state_json(copied_part(target, inventory)) == cluster_state_json(source));
    CHECK(reconcile(inventory, emptied, target) == inventory);
    CHECK(reconcile(inventory, unread, target) == inventory);
    CHECK(reconcile(inventory, emptied, unread) == inventory);
    const Inventory rest = reconcile(inventory, emptied, state_naming({"local"}));
    CHECK(cluster_state_json(copied_part(target, rest)) == cluster_state_json(emptied));
}

TEST_CASE("an item is confirmed once the target has had it") {
    const ClusterState source = state_of({kBobReads});
    const Inventory pending = reconcile({}, source, state_of({}));
    REQUIRE(pending.size() == 1);
    CHECK_FALSE(pending.begin()->second);
    const Inventory confirmed = reconcile(pending, source, source);
    CHECK(confirmed.begin()->second);
    CHECK(reconcile(confirmed, source, state_of({})) == confirmed);
}

TEST_CASE("the client's privileges can be replaced only if it has an ACL of its own") {
    const auto caller = ann(access::Reason::kNoRule);
    const auto by_role = [](const std::string& role) {
        return state_of(all_privileges_of("Role:" + role), {{role, {"User:ann"}}});
    };
    const ClusterState direct = state_of(all_privileges_of("User:ann"));
    const ClusterState wanted = by_role("new");
    const AccessStage all = flattened(plan_access(direct, wanted, direct, caller));
    CHECK(all.added == wanted.rules);
    CHECK(std::ranges::is_permutation(all.removed, *direct.rules));
    CHECK_FALSE(plan_access(wanted, direct, wanted, caller).stages.empty());

    ClusterState present = by_role("old");
    const AccessPlan plan = plan_access(present, wanted, by_role("old"), caller);
    REQUIRE(plan.stages.empty());
    CHECK(plan.notes.at(0).contains("alter on the cluster during the change"));
    present.rules->insert(present.rules->end(), direct.rules->begin(), direct.rules->end());
    CHECK_FALSE(plan_access(present, wanted, by_role("old"), caller).stages.empty());
}

TEST_CASE("a pipeline's copy is aligned only at one snapshot with its input and all outputs") {
    using Names = std::vector<std::string>;
    const std::string function = "output=out\nmodule=" + std::string(64, 'a') + " 1";
    std::vector<TopicDefinition> copies = {
        {.name = "calls.trigger",
         .id = {},
         .settings = {{"pipeline.definition", "input=in\nfunction=f"}}},
        {.name = "copies.trigger",
         .id = {},
         .settings = {{"pipeline.definition", "input=in\noutput=a\noutput=b"}}},
        {.name = "f.function", .id = {}, .settings = {{"pipeline.definition", function}}}};
    CopySnapshots all;
    for (const char* const name : {"calls.trigger", "copies.trigger", "in", "out", "a", "b"})
        all[name] = Timestamp{1};
    const auto with_other = [&](const std::string& name) {
        CopySnapshots snapshots = all;
        snapshots[name] = Timestamp{2};
        return unaligned_pipelines(copies, snapshots);
    };
    CHECK(unaligned_pipelines(copies, all).empty());
    CHECK(unaligned_pipelines(copies, {}) == Names{"calls.trigger", "copies.trigger"});
    CHECK(with_other("in") == Names{"calls.trigger", "copies.trigger"});
    CHECK(with_other("out") == Names{"calls.trigger"});
    CHECK(with_other("b") == Names{"copies.trigger"});
    copies.pop_back();
    CHECK(unaligned_pipelines(copies, all) == Names{"calls.trigger"});
}

TEST_CASE("rules that would close an open cluster to their client are not applied") {
    const ClusterState wanted = state_of({kBobReads}, {{"readers", {"User:bob"}}});
    const AccessPlan plan =
        plan_access(state_of({}), wanted, {}, ann(access::Reason::kNoRulesAtAll));
    CHECK(plan.stages.empty());
    REQUIRE(plan.notes.size() == 1);
    CHECK(plan.notes[0].contains("User:ann would lose"));
    CHECK(flattened(plan_access(state_of({}), wanted, {}, ann(access::Reason::kSuperUser)))
              .added.size() == 1);
}

TEST_CASE("the client's own rules come first, also those that it has by a new role") {
    std::vector<Rule> rules = {kBobReads, kBobReads};
    rules[1].permission = Permission::kDeny;
    for (const Rule& rule : all_privileges_of("Role:admins")) rules.push_back(rule);
    const AccessStage plan =
        flattened(plan_access(state_of({}), state_of(rules, {{"admins", {"User:ann"}}}), {},
                              ann(access::Reason::kNoRulesAtAll)));
    REQUIRE(plan.added.size() == 5);
    CHECK(plan.added[2].principal == "Role:admins");
    CHECK(plan.added[3].permission == Permission::kDeny);
    CHECK(plan.roles.size() == 2);
}

TEST_CASE("neither a denial nor the end of a role takes a right from the client") {
    const ClusterState present =
        state_of(all_privileges_of("Role:admins"), {{"admins", {"User:ann"}}});
    const auto caller = ann(access::Reason::kNoRule);
    const Rule denial{.resource_name = "secret", .permission = Permission::kDeny};
    CHECK(plan_access(present, state_of({denial}), {}, caller).stages.empty());
    CHECK(flattened(plan_access(present, state_of({kBobReads}), {}, caller)).added.size() == 1);
    const ClusterState without_ann = state_of(*present.rules, {{"admins", {}}});
    CHECK(plan_access(present, without_ann, present, caller).stages.empty());
    CHECK(
        flattened(plan_access(present, without_ann, present, ann(access::Reason::kOwner))).roles ==
        std::vector<RoleStep>{{client::RoleChange::kRevoke, "admins", "User:ann"}});
}

TEST_CASE("a part that could not be read removes nothing") {
    const ClusterState present = state_of({kBobReads}, {{"readers", {}}});
    const AccessStage plan =
        flattened(plan_access(present, {}, present, ann(access::Reason::kOwner)));
    CHECK(plan.removed.empty());
    CHECK(plan.roles.empty());
}

TEST_CASE("JSON keeps names that are not UTF-8, and refuses what is damaged or newer") {
    ClusterState state = state_of({kBobReads}, {{"r\xff", {"User:bob"}}});
    state.group_settings = std::map<std::string, Settings>{{"g", {{"a", "\xfe"}}}};
    const std::string text = cluster_state_json(state);
    const auto read = parse_cluster_state(text);
    REQUIRE(read.has_value());
    CHECK(read->roles->at(0).name == "r\xff");
    CHECK(read->rules == state.rules);
    CHECK(read->group_settings == state.group_settings);
    CHECK_FALSE(read->has_secrets());

    const auto error_with = [&](std::string_view part, std::string_view other) {
        std::string changed = text;
        changed.replace(changed.find(part), part.size(), other);
        return parse_cluster_state(changed).error().text();
    };
    CHECK(error_with("\"allow\"", "\"perhaps\"").contains("\"permission\""));
    CHECK(error_with("\"version\": 1", "\"version\": 2").contains("newer version"));
    CHECK_FALSE(parse_cluster_state(text.substr(0, text.size() / 2)).has_value());
    CHECK_FALSE(parse_cluster_state(std::string(10'000, '[') + std::string(10'000, ']')));
    CHECK_FALSE(
        parse_definition(definition_json({.name = "../t", .id = {}, .partition_count = 1})));
}

TEST_CASE("a forged definition cannot make a restore set remote.source") {
    const TopicDefinition forged{
        .name = "t", .id = {}, .partition_count = 1, .settings = {{"remote.source", "a/b"}}};
    CHECK(parse_definition(definition_json(forged)).value().settings.empty());
}

TopicDefinition view_of(std::string name, std::string inputs, std::string query = "SELECT 1") {
    return {.name = std::move(name),
            .id = {},
            .settings = {{"live.query", std::move(query)}, {"live.inputs", std::move(inputs)}}};
}

TEST_CASE("a table needs its sequences and the tables that it refers to") {
    const TopicDefinition table{
        .name = "orders",
        .id = {},
        .settings = {{"schema", "id BIGINT PRIMARY KEY DEFAULT nextval('\"Ids\"'), who BIGINT"},
                     {"constraints", "orders_who_fkey FOREIGN KEY (who) REFERENCES users (id)"}}};
    CHECK(needed_topics(table) == std::vector<std::string>{"Ids", "orders__constraints", "users"});
    CHECK(needed_topics(view_of("q", "a,b:12", "INTO \"out\" SELECT 1")) ==
          std::vector<std::string>{"a", "b", "out", "q.errors", "q.late"});
}

TEST_CASE("a stored view needs the tables that it reads") {
    const char* const query =
        "SELECT x, y FROM public.a, (SELECT p, q FROM \"B\" GROUP BY p, q) s, range(1, n), "
        "(c JOIN d USING (k, l)) WHERE x IN (SELECT z FROM e) ORDER BY x, y";
    CHECK(needed_topics({.name = "v", .id = {}, .settings = {{"view", query}}}) ==
          std::vector<std::string>{"B", "a", "c", "d", "e"});
}

TEST_CASE("live views are sorted behind what they read") {
    std::vector<TopicDefinition> chain = {view_of("reader", "out"),
                                          view_of("writer", "in", "INTO out SELECT 1")};
    sort_by_dependence(chain);
    CHECK(chain[0].name == "writer");
    std::vector<TopicDefinition> all = {view_of("top", "middle"), view_of("middle", "base"),
                                        TopicDefinition{.name = "base", .id = {}}};
    sort_by_dependence(all);
    CHECK(all[0].name + all[1].name + all[2].name == "basemiddletop");
}

TEST_CASE("a piece is refused if it is cut off, out of order, or lacks the next leaf") {
    const std::vector<std::uint8_t> leaf(32, 7);
    const auto piece_of = [&](std::vector<std::int64_t> offsets) {
        std::vector<std::uint8_t> bytes;
        for (const auto offset : offsets)
            leaves::DeletedLeaves::append_run(bytes, Offset(offset), leaf);
        return Buffer::copy_of(bytes);
    };
    TreeCheck tree;
    CHECK_FALSE(tree.take_piece(piece_of({0}).slice(0, 43)));
    CHECK_FALSE(tree.take_piece(piece_of({0, 2, 1})));
    CHECK_FALSE(tree.take_piece(piece_of({0, INT64_MAX})));
    CHECK_FALSE(tree.take_piece(piece_of({1})));
    REQUIRE(tree.take_piece(piece_of({0, 1, 3})));
    CHECK(tree.add({}, Offset(4)).value() == false);
    CHECK(tree.end() == Offset(2));
}

}  // namespace
}  // namespace dlog::transfer

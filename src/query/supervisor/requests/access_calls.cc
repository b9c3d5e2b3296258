#include "supervisor/requests/access_calls.h"

#include <algorithm>
#include <iterator>
#include <span>
#include <utility>

#include "base/bytes.h"
#include "base/hex.h"
#include "base/random_bytes.h"
#include "base/result.h"
#include "base/sqlstate.h"
#include "client/admin/access.h"
#include "metadata/topic_config.h"
#include "port/entropy.h"
#include "schema/object.h"
#include "schema/sequence.h"
#include "supervisor/errors.h"
#include "supervisor/topic_settings.h"

namespace dlog::supervisor {

using access::Operation;
using contract::Result;
using grants::Step;

namespace {

constexpr std::size_t kStagedMax = 10'000;
constexpr std::size_t kStagedBytesMax = std::size_t{8} << 20;
constexpr std::size_t kRulesOfRequest = 1000;
/// The approximate memory overhead per name.
constexpr std::size_t kNameCost = 64;

contract::Error not_administrator() {
    return {.sqlstate = sqlstate::kInsufficientPrivilege,
            .message = "permission denied to change roles and privileges",
            .detail = "This requires ALTER on the cluster, as `dlog acl add` does.",
            .hint = "If you were granted it after this session started, reconnect."};
}

contract::Error out_of_step() {
    return {.message = "the SQL engine referred to privilege changes that it did not stage"};
}

port::Task<client::Result<void>> change_rules(client::Cluster* cluster, const Step* step) {
    for (std::span<const access::Rule> rest = step->rules; !rest.empty();) {
        const auto some = rest.first(std::min(rest.size(), kRulesOfRequest));
        rest = rest.subspan(some.size());
        if (step->kind == Step::Kind::kAddRules) {
            std::vector<access::Rule> rules(some.begin(), some.end());
            DLOG_CO_TRY(co_await client::create_rules(*cluster, std::move(rules),
                                                      cluster->default_deadline()));
            continue;
        }
        std::vector<access::RuleFilter> filters;
        for (const access::Rule& rule : some) {
            filters.push_back({rule.resource_type, rule.pattern_type, rule.resource_name,
                               rule.principal, rule.host, rule.operation, rule.permission});
        }
        DLOG_CO_TRY(co_await client::delete_rules(*cluster, std::move(filters),
                                                  cluster->default_deadline()));
    }
    co_return {};
}

port::Task<client::Result<void>> delete_user(client::Cluster* cluster, std::string name) {
    DLOG_CO_TRY_ASSIGN(const auto users,
                       co_await client::describe_users(*cluster, cluster->default_deadline()));
    const auto user = std::ranges::find(users, name, &client::User::name);
    if (user == users.end()) co_return {};
    co_return co_await client::delete_user(*cluster, *user, cluster->default_deadline());
}

/// `cluster` and `step` outlive the task.
port::Task<client::Result<void>> make(client::Cluster& cluster, const Step& step) {
    const auto alter_role = [&](client::RoleChange change) {
        return client::alter_role(cluster, change, step.name, step.member,
                                  cluster.default_deadline());
    };
    switch (step.kind) {
        case Step::Kind::kAddRules:
        case Step::Kind::kRemoveRules:
            return change_rules(&cluster, &step);
        case Step::Kind::kCreateRole:
            return alter_role(client::RoleChange::kCreate);
        case Step::Kind::kDeleteRole:
            return alter_role(client::RoleChange::kDelete);
        case Step::Kind::kAddMember:
            return alter_role(client::RoleChange::kGrant);
        case Step::Kind::kRemoveMember:
            return alter_role(client::RoleChange::kRevoke);
        case Step::Kind::kDeleteUser:
            return delete_user(&cluster, step.name);
        case Step::Kind::kSetPassword:
            break;
    }
    std::vector<std::uint8_t> secret(32);
    fill_random(secret, cluster.ports().entropy);
    return client::set_password(cluster, step.name,
                                step.password.empty() ? hex(secret) : step.password,
                                cluster.default_deadline());
}

}  // namespace

bool AccessCalls::may_administer(Operation operation) const {
    const auto allows = [&](const Privileges& one) {
        return one.administers_tenant() || one.may_at_cluster(operation);
    };
    return allows(log_.privileges()) && allows(Privileges(log_.core(), log_.privileges().caller()));
}

// A compromised engine could set the password of any of its users. That must not yield privileges
// on the cluster that the engine's other users may lack.
bool AccessCalls::may_set_own_password() const {
    using enum access::ResourceType;
    const node::Core& core = log_.core();
    const access::Caller& caller = log_.privileges().caller();
    const auto has = [&](Operation operation, access::ResourceType type) {
        return access::tenant_of(caller).empty() &&
               core.view->state().rules().may_any(core.config.access, caller, operation, type);
    };
    return metadata::may_change_own_password(core.view->state(), caller) &&
           !has(Operation::kDescribeConfigs, kCluster) &&
           !has(Operation::kClusterAction, kCluster) && !has(Operation::kCreateTokens, kUser) &&
           !has(Operation::kDescribeTokens, kUser);
}

grants::Access AccessCalls::present_access() const {
    const node::Core& core = log_.core();
    grants::Access access{.policy = core.config.access,
                          .caller = log_.privileges().caller(),
                          .rules = core.view->state().rules()};
    core.view->state().scram_users().visit_all([&](std::string_view name, const auto& /*secrets*/) {
        access.users.emplace_hint(access.users.end(), name);
        return true;
    });
    grants::confine_to_tenant(access);
    return access;
}

grants::Tables AccessCalls::tables(bool is_only_known) const {
    grants::Tables tables;
    const std::string_view tenant = log_.privileges().tenant();
    for (const auto& [id, view] : log_.core().view->topics()) {
        if (view->is_hidden() || (!tenant.empty() && view->tenant != tenant)) continue;
        if (is_only_known && !log_.may(Operation::kDescribe, view->topic->name)) continue;
        grants::Table& table = tables[view->topic->name];
        table.is_keyed = metadata::model_of(view->topic->configs) != "log";
        table.object = schema::object_kind(setting_of(*view, schema::kObjectSetting));
        const std::string_view options = setting_of(*view, schema::kSequenceSetting);
        table.is_sequence = !options.empty();
        if (table.is_sequence)
            table.owner = schema::parse_sequence(options).value_or(schema::Sequence()).owner_table;
        if (!view->tenant.empty() && !access::may_depend_on(view->topic->name, table.owner))
            table.owner.clear();
    }
    return tables;
}

std::vector<contract::Role> AccessCalls::roles() const {
    return grants::list_roles(present_access(), may_administer(Operation::kDescribe));
}

Result<std::vector<contract::TablePrivileges>> AccessCalls::grants() const {
    grants::Tables relations = tables(true);
    std::erase_if(relations, [](const auto& one) { return !one.second.object.empty(); });
    return grants::list_grants(present_access(), relations, may_administer(Operation::kDescribe));
}

Result<contract::UserPrivileges> AccessCalls::privileges_of(const std::string& role) const {
    const Privileges& own = log_.privileges();
    if (!role.empty() && role != own.caller().principal.name) {
        return grants::privileges_of(present_access(), tables(true), role,
                                     may_administer(Operation::kDescribe));
    }
    contract::UserPrivileges privileges{.may_create = own.may_create_some()};
    for (const auto& [name, table] : tables(true)) {
        if (!table.object.empty() && log_.may(Operation::kCreate, name))
            privileges.creatable.push_back(name);
        privileges.tables.push_back(
            {.table = name,
             .may_read = log_.may(Operation::kRead, name),
             .may_write = log_.may(Operation::kWrite, name),
             .may_empty = log_.may(table.is_keyed ? Operation::kWrite : Operation::kDelete, name)});
    }
    return privileges;
}

Result<std::vector<Step>> AccessCalls::plan_staged(grants::Access& access) const {
    access = present_access();
    std::vector<Step> steps;
    if (staged_.empty()) return steps;
    const grants::Tables all = tables(false);
    for (const Staged& staged : staged_) {
        DLOG_TRY_ASSIGN(grants::Plan plan,
                        plan_statement(staged.statement, {all, staged.seen}, access));
        std::ranges::move(plan.steps, std::back_inserter(steps));
    }
    return steps;
}

Result<std::vector<contract::Error>> AccessCalls::stage(const ipc::StageAccess& question) {
    DLOG_TRY_ASSIGN(auto statement, grants::parse_statement(as_text(question.text)));
    const auto earlier_count = static_cast<std::size_t>(question.earlier_count);
    if (!statement || earlier_count > staged_.size()) return std::unexpected(out_of_step());
    // Authorize first, so that errors do not reveal which roles and tables exist.
    const bool is_own_password = grants::sets_own_password(*statement, log_.privileges().caller());
    if (!may_administer(Operation::kAlter) && !(is_own_password && may_set_own_password())) {
        access_.note_rejection(log_.core().id(), log_.privileges().caller(), statement->tag);
        contract::Error error = not_administrator();
        if (!log_.privileges().tenant().empty())
            error.detail = "This requires the role administrators.";
        if (is_own_password) error.hint = "Change your password with `dlog user add`.";
        return std::unexpected(std::move(error));
    }
    if (earlier_count < staged_.size() || !after_staged_) {
        staged_.resize(earlier_count);
        after_staged_.reset();
        grants::Access access;
        DLOG_TRY(plan_staged(access));
        after_staged_ = std::move(access);
    }
    Staged next{.statement = *std::move(statement), .seen = {}, .bytes = question.text.size()};
    if (auto* const privileges = std::get_if<grants::Privileges>(&next.statement.action))
        privileges->topics = question.topics;
    for (const std::string& name : question.topics) next.bytes += name.size() + kNameCost;
    std::size_t bytes = 0;
    for (const Staged& staged : staged_) bytes += staged.bytes;
    if (question.seen_tables) {
        for (const std::string& name : *question.seen_tables) next.bytes += name.size() + kNameCost;
    }
    if (staged_.size() == kStagedMax || bytes + next.bytes > kStagedBytesMax) {
        return contract::fail(sqlstate::kProgramLimitExceeded,
                              "too many role and privilege changes in one transaction");
    }
    if (question.seen_tables)
        next.seen.emplace(question.seen_tables->begin(), question.seen_tables->end());
    const grants::Tables all = tables(false);
    auto plan = plan_statement(next.statement, {all, next.seen}, *after_staged_);
    if (!plan) {
        // Drop the cached state, because it may be stale by the next statement.
        after_staged_.reset();
        return std::unexpected(std::move(plan).error());
    }
    staged_.push_back(std::move(next));
    return std::move(plan->warnings);
}

port::Task<Result<void>> AccessCalls::commit(std::int32_t count) {
    const bool is_in_step = static_cast<std::size_t>(count) <= staged_.size();
    staged_.resize(is_in_step ? static_cast<std::size_t>(count) : 0);
    after_staged_.reset();
    grants::Access access;
    const auto steps = plan_staged(access);
    staged_.clear();
    if (!is_in_step) co_return std::unexpected(out_of_step());
    if (!steps) co_return std::unexpected(steps.error());
    // This client ignores interrupts, so a change that has started runs to completion.
    InternalClient client(log_.core(), access_, log_.privileges().caller());
    client::Result<void> done;
    std::size_t made = 0;
    for (; done && made < steps->size(); ++made)
        done = co_await make(client.cluster(), (*steps)[made]);
    co_await client.close();
    if (done) co_return {};
    contract::Error error = engine_error(done.error());
    if (made > 1) error.detail = "Some role and privilege changes were already applied.";
    co_return std::unexpected(std::move(error));
}

}  // namespace dlog::supervisor

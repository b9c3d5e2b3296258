#include "supervisor/requests/access_calls.h"

#include <algorithm>
#include <iterator>
#include <utility>
#include <variant>

#include "access/tenant.h"
#include "base/bytes.h"
#include "base/hex.h"
#include "base/random_bytes.h"
#include "base/result.h"
#include "base/sqlstate.h"
#include "guard/tenants/accounts.h"
#include "metadata/acls.h"
#include "metadata/catalog/access_changes.h"
#include "metadata/topic_config.h"
#include "node/health.h"
#include "port/entropy.h"
#include "port/spawn.h"
#include "port/turn.h"
#include "sasl/mock_credentials.h"
#include "sasl/saslprep.h"
#include "schema/descriptor_settings.h"
#include "schema/object.h"
#include "schema/sequence.h"
#include "supervisor/errors.h"

namespace dlog::supervisor {

using access::Operation;
using contract::Result;
using grants::Step;
using metadata::AccessRecord;
using sasl::ScramMechanism;

namespace {

constexpr std::size_t kStagedMax = 10'000;
constexpr std::size_t kStagedBytesMax = std::size_t{8} << 20;
/// The records of one commit are planned, and later applied, on event loops.
constexpr std::size_t kAccessRecordsMax = 200'000;
constexpr std::size_t kTenantAccessRecordsMax = 20'000;
/// About what both hashes of a password take in the thread pool.
constexpr Duration kPasswordCpuTime = milliseconds(4);
constexpr ScramMechanism kScramMechanisms[] = {ScramMechanism::kSha256, ScramMechanism::kSha512};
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

contract::Error too_many_access_changes() {
    return {.sqlstate = sqlstate::kProgramLimitExceeded,
            .message = "too many role and privilege changes in one transaction"};
}

grants::Table table_with(const schema::Descriptor& topic, std::string_view name,
                         const metadata::State& state) {
    grants::Table table{.is_keyed = topic.is_keyed(), .is_sequence = topic.sequence.has_value()};
    table.object = schema::object_kind(topic.object);
    if (topic.sequence) table.owner = topic.sequence->owner_table;
    if (state.tenants().contains(access::tenant_of(name)) &&
        !access::may_depend_on(name, table.owner))
        table.owner.clear();
    return table;
}

/// Skips invalid settings, which the controller rejects later.
schema::Descriptor descriptor_after(const metadata::TopicChange& change, schema::Descriptor topic) {
    for (const metadata::ConfigChange& setting : change.settings)
        if (schema::is_descriptor_setting(setting.name))
            (void)schema::set_setting(topic, setting.name, setting.value.value_or(""));
    return topic;
}

/// An empty password stands for one that nobody knows.
port::Task<sasl::ScramCredential> hash_password(const port::Ports* ports, ScramMechanism mechanism,
                                                std::string password) {
    if (password.empty()) password = hex(random_bytes<32>(ports->entropy));
    const auto salt = random_bytes<sasl::kSaltBytes>(ports->entropy);
    constexpr std::uint32_t kIterations = sasl::kScramIterationsMin;
    digest::Bytes salted;
    co_await ports->spawn.offload(
        [&] { salted = sasl::salt_password(mechanism, password, salt, kIterations); });
    if (sasl::is_dual(mechanism, salted))
        co_return sasl::make_dual_credential(salted, salt, kIterations);
    co_return sasl::make_scram_credential_of_salted(mechanism, salted, salt, kIterations);
}

void add_step_records(const Step& step, const AccessCalls::Staged& staged,
                      const metadata::State& state, std::vector<AccessRecord>& records) {
    using enum Step::Kind;
    for (const access::Rule& rule : step.rules)
        records.emplace_back(metadata::acl_record(rule, step.kind == kRemoveRules));
    if (step.kind == kCreateRole || step.kind == kDeleteRole)
        records.emplace_back(metadata::RoleRecord{step.name, step.kind == kDeleteRole});
    if (step.kind == kAddMember || step.kind == kRemoveMember)
        records.emplace_back(
            metadata::RoleMemberRecord{step.name, step.member, step.kind == kRemoveMember});
    if (step.kind != kSetPassword && step.kind != kDeleteUser) return;
    for (const ScramMechanism mechanism : kScramMechanisms) {
        const bool is_removed = step.kind == kDeleteUser;
        auto record = metadata::credential_record(
            step.name, mechanism,
            is_removed ? sasl::ScramCredential() : staged.credentials.at(mechanism));
        record.is_removed = is_removed;
        record.user_id = metadata::user_id_of(state, step.name);
        records.emplace_back(std::move(record));
    }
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

grants::Tables AccessCalls::tables(bool is_only_known,
                                   std::span<const metadata::TopicChange> changes) const {
    grants::Tables tables;
    const node::MetadataSnapshot& now = *log_.core().view;
    const std::string_view tenant = log_.privileges().tenant();
    const auto add = [&](const std::string& name, const schema::Descriptor& topic) {
        if (!tenant.empty() && access::tenant_of(name) != tenant) return;
        if (is_only_known && !log_.may(Operation::kDescribe, name)) return;
        tables.emplace(name, table_with(topic, name, now.state()));
    };
    std::set<TopicId> changed;
    for (const metadata::TopicChange& change : changes) {
        changed.insert(change.id);
        const metadata::TopicPtr topic = now.state().topic(change.id);
        if (topic == nullptr || change.visibility != metadata::Visibility::kVisible) continue;
        add(change.name.empty() ? topic->catalog.current.name : change.name,
            descriptor_after(change, topic->descriptor()));
    }
    for (const auto& [id, view] : now.topics()) {
        if (!view->is_hidden() && !changed.contains(id)) add(view->topic->name, view->descriptor());
    }
    return tables;
}

std::vector<contract::Role> AccessCalls::roles(const grants::Access& access) const {
    return grants::list_roles(access, may_administer(Operation::kDescribe));
}

Result<std::vector<contract::TablePrivileges>> AccessCalls::grants(
    const grants::Access& access) const {
    grants::Tables relations = tables(true);
    std::erase_if(relations, [](const auto& one) { return !one.second.object.empty(); });
    return grants::list_grants(access, relations, may_administer(Operation::kDescribe));
}

Result<contract::UserPrivileges> AccessCalls::privileges_of(const grants::Access& access,
                                                            const std::string& role) const {
    const Privileges& own = log_.privileges();
    if (!role.empty() && role != own.caller().principal.name) {
        return grants::privileges_of(access, tables(true), role,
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

port::Task<void> AccessCalls::await_credit() const {
    return tenants::Accounts::await_credit(&log_.core(), log_.privileges().tenant(),
                                           tenants::Work::kAccessChanges);
}

// A tenant may spend a tenth of a core on planning and on hashing passwords.
void AccessCalls::charge(Duration cpu_time) const {
    tenants::Accounts::charge(log_.core(), log_.privileges().tenant(),
                              tenants::Work::kAccessChanges, cpu_time * 10);
}

std::size_t AccessCalls::records_max() const {
    return log_.privileges().tenant().empty() ? kAccessRecordsMax : kTenantAccessRecordsMax;
}

port::Task<Result<grants::Plan>> AccessCalls::plan_in_turn(const Staged* staged,
                                                           const grants::Tables* tables,
                                                           grants::Access* access) const {
    const port::Ports& ports = log_.core().ports;
    co_await port::yield_if_due(ports);
    co_await await_credit();
    if (log_.is_interrupted()) co_return std::unexpected(statement_cancelled());
    const Instant began = ports.clock.exact_now();
    auto plan = plan_statement(staged->statement, {*tables, staged->seen}, *access);
    charge(ports.clock.exact_now() - began);
    co_return plan;
}

port::Task<Result<grants::Access>> AccessCalls::access_after(std::int32_t count) const {
    if (count == 0) co_return present_access();
    if (count < 0 || count > std::ssize(staged_)) co_return std::unexpected(out_of_step());
    if (count == std::ssize(staged_) && after_staged_) co_return *after_staged_;
    // Other requests of the session can change `staged_` between the turns.
    const std::vector<Staged> statements(staged_.begin(), staged_.begin() + count);
    grants::Access access = present_access();
    const grants::Tables all = tables(false);
    for (const Staged& staged : statements)
        DLOG_CO_TRY(co_await plan_in_turn(&staged, &all, &access));
    co_return access;
}

Result<void> AccessCalls::authorize(const grants::Statement& statement) const {
    const bool is_own_password = grants::sets_own_password(statement, log_.privileges().caller());
    if (may_administer(Operation::kAlter) || (is_own_password && may_set_own_password())) return {};
    access_.note_rejection(log_.core().id(), log_.privileges().caller(), statement.tag);
    contract::Error error = not_administrator();
    if (!log_.privileges().tenant().empty())
        error.detail = "This requires the role administrators.";
    if (is_own_password) error.hint = "Change your password with `dlog user add`.";
    return std::unexpected(std::move(error));
}

port::Task<Result<std::vector<contract::Error>>> AccessCalls::stage(
    const ipc::StageAccess* question) {
    if (std::exchange(is_staging_, true)) co_return std::unexpected(out_of_step());
    auto warnings = co_await stage_next(question);
    is_staging_ = false;
    // Drop the cached state, because it may be stale by the next statement.
    if (!warnings) after_staged_.reset();
    co_return warnings;
}

port::Task<Result<std::vector<contract::Error>>> AccessCalls::stage_next(
    const ipc::StageAccess* question) {
    DLOG_CO_TRY_ASSIGN(auto statement, grants::parse_statement(as_text(question->text)));
    if (!statement) co_return std::unexpected(out_of_step());
    // Authorize first, so that errors do not reveal which roles and tables exist.
    DLOG_CO_TRY(authorize(*statement));
    Staged next{.statement = *std::move(statement), .seen = {}, .bytes = question->text.size()};
    const auto* const options = std::get_if<grants::RoleOptions>(&next.statement.action);
    if (options != nullptr && (options->password || options->can_login.value_or(false))) {
        co_await await_credit();
        charge(kPasswordCpuTime);
        for (const ScramMechanism mechanism : kScramMechanisms) {
            next.credentials[mechanism] = co_await hash_password(&log_.core().ports, mechanism,
                                                                 options->password.value_or(""));
        }
    }
    const auto earlier_count = static_cast<std::size_t>(question->earlier_count);
    if (earlier_count > staged_.size()) co_return std::unexpected(out_of_step());
    if (earlier_count < staged_.size() || !after_staged_) {
        staged_.resize(earlier_count);
        after_staged_.reset();
        DLOG_CO_TRY_ASSIGN(after_staged_, co_await access_after(question->earlier_count));
    }
    if (auto* const privileges = std::get_if<grants::Privileges>(&next.statement.action))
        privileges->topics = question->topics;
    for (const std::string& name : question->topics) next.bytes += name.size() + kNameCost;
    std::size_t bytes = 0;
    for (const Staged& staged : staged_) bytes += staged.bytes;
    if (const auto& seen = question->seen_tables) {
        for (const std::string& name : *seen) next.bytes += name.size() + kNameCost;
    }
    if (staged_.size() == kStagedMax || bytes + next.bytes > kStagedBytesMax)
        co_return std::unexpected(too_many_access_changes());
    if (const auto& seen = question->seen_tables) next.seen.emplace(seen->begin(), seen->end());
    const grants::Tables all = tables(false);
    DLOG_CO_TRY_ASSIGN(grants::Plan plan, co_await plan_in_turn(&next, &all, &*after_staged_));
    for (const Step& step : plan.steps) next.record_count += std::max(step.rules.size(), 1UZ);
    std::size_t record_count = next.record_count;
    for (const Staged& staged : staged_) record_count += staged.record_count;
    if (record_count > records_max()) co_return std::unexpected(too_many_access_changes());
    staged_.push_back(std::move(next));
    co_return std::move(plan.warnings);
}

Result<AccessCalls::Commit> AccessCalls::take_staged(std::int32_t count) {
    // Keep the staged statements: this commit may not belong to their transaction.
    if (count == 0) return Commit();
    if (is_staging_) return std::unexpected(out_of_step());
    Commit commit{.statements = std::exchange(staged_, {})};
    after_staged_.reset();
    if (static_cast<std::size_t>(count) > commit.statements.size())
        return std::unexpected(out_of_step());
    commit.statements.resize(static_cast<std::size_t>(count));
    return commit;
}

bool AccessCalls::may_write(const AccessRecord& record, bool is_administrator) const {
    const access::Caller& caller = log_.privileges().caller();
    if (!is_administrator) {
        const auto* const own = std::get_if<metadata::ScramCredentialRecord>(&record);
        return own != nullptr && !own->is_removed && own->user == caller.principal.name;
    }
    const std::string_view tenant = access::tenant_of(caller);
    if (tenant.empty()) return true;
    if (metadata::tenant_of_record(record) != tenant) return false;
    if (const auto* const member = std::get_if<metadata::RoleMemberRecord>(&record))
        return member->is_removed || access::tenant_of_principal(member->member) == tenant;
    const auto* const role = std::get_if<metadata::RoleRecord>(&record);
    return role == nullptr || !role->is_removed ||
           role->role != access::in_tenant(tenant, access::kAdministratorsRole);
}

port::Task<Result<void>> AccessCalls::plan(Commit* commit, metadata::Prepare* change) const {
    if (commit->statements.empty()) co_return {};
    const node::Core& core = log_.core();
    const access::Caller& caller = log_.privileges().caller();
    if (!node::has_metadata_lease(core)) co_return outdated_metadata("change privileges");
    const metadata::Image state = core.view->image();
    if (commit->planned_for == state) co_return {};
    if (metadata::is_deleted(*state, caller)) co_return std::unexpected(not_administrator());
    grants::Access access = present_access();
    const grants::Tables all = tables(false, change->topics);
    // The ACLs of a name outlive its table, so a REVOKE also applies to those that `change`
    // removes.
    grants::Tables revocable = all;
    if (!change->topics.empty()) revocable.merge(tables(false));
    std::vector<AccessRecord> records;
    for (const Staged& staged : commit->statements) {
        DLOG_CO_TRY(authorize(staged.statement));
        const auto* const privileges = std::get_if<grants::Privileges>(&staged.statement.action);
        const auto* const scope =
            privileges != nullptr && !privileges->is_grant ? &revocable : &all;
        DLOG_CO_TRY_ASSIGN(const grants::Plan plan, co_await plan_in_turn(&staged, scope, &access));
        for (const Step& step : plan.steps) add_step_records(step, staged, *state, records);
        if (records.size() > records_max()) co_return std::unexpected(too_many_access_changes());
    }
    for (const metadata::TopicChange& topic : change->topics) {
        if (topic.owner && topic.owner->starts_with("Role:"))
            DLOG_CO_TRY(grants::principal_named(access, *topic.owner));
    }
    const bool is_administrator = may_administer(Operation::kAlter);
    for (const AccessRecord& record : records) {
        if (may_write(record, is_administrator)) continue;
        access_.note_rejection(core.id(), caller, "COMMIT");
        contract::Error error = not_administrator();
        if (is_administrator)
            error.detail =
                "A tenant can change only its own users and roles, and cannot drop the role of its "
                "administrators.";
        co_return std::unexpected(std::move(error));
    }
    change->access = records;
    commit->records = std::move(records);
    commit->planned_for = state;
    co_return {};
}

port::Task<void> AccessCalls::audit(const Commit* commit, protocol::ErrorCode outcome) {
    if (!access_.audit || commit->records.empty()) co_return;
    const metadata::Image before = commit->planned_for;
    // A commit with an unknown outcome is recorded with the effect that it may have.
    const bool may_have_effect =
        outcome == protocol::ErrorCode::kNone || outcome == protocol::ErrorCode::kRequestTimedOut;
    const metadata::Image after =
        may_have_effect ? before->after(metadata::access_records(*before, commit->records))
                        : before;
    access::Entries created, deleted;
    std::set<std::string> roles, users;
    for (const AccessRecord& record : commit->records) {
        if (const auto* const acl = std::get_if<metadata::AclRecord>(&record)) {
            if (auto rule = metadata::rule_of(*acl))
                (acl->is_removed ? deleted : created).rules.push_back(*std::move(rule));
        } else if (const auto* const role = std::get_if<metadata::RoleRecord>(&record)) {
            roles.insert(role->role);
            // The event of a role that is created again does not list the ACLs that it has lost.
            if (role->is_removed && after->rules().roles().find(role->role) != nullptr)
                std::ranges::move(before->rules().matching({.principal = "Role:" + role->role}),
                                  std::back_inserter(deleted.rules));
        } else if (const auto* const member = std::get_if<metadata::RoleMemberRecord>(&record)) {
            roles.insert(member->role);
        } else {
            users.insert(std::get<metadata::ScramCredentialRecord>(record).user);
        }
    }
    std::pair<const char*, access::Entries> events[] = {
        {"AlterUserScramCredentials", {.users = {users.begin(), users.end()}}},
        {"IncrementalAlterConfigs", {.roles = {roles.begin(), roles.end()}}},
        {"CreateAcls", std::move(created)},
        {"DeleteAcls", std::move(deleted)}};
    for (auto& [action, touched] : events) {
        if (touched == access::Entries()) continue;
        node::AuditedChange event{action, {}, outcome, std::move(touched), before, after};
        co_await access_.audit(log_.core().id(), log_.privileges().caller(), std::move(event));
    }
}

}  // namespace dlog::supervisor

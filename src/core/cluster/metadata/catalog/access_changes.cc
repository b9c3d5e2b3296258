#include "metadata/catalog/access_changes.h"

#include <algorithm>
#include <set>
#include <utility>
#include <variant>

#include "access/tenant.h"
#include "base/assert.h"
#include "base/bytes.h"
#include "base/result.h"
#include "metadata/acls.h"
#include "metadata/catalog/changes.h"
#include "metadata/roles.h"
#include "metadata/state.h"
#include "metadata/tenants/limits.h"
#include "protocol/record_variant.h"

namespace dlog::metadata {

using protocol::ErrorCode;

namespace {

/// Checks each record against the roles and ACLs that its predecessors leave.
class AccessValidator {
  public:
    explicit AccessValidator(const State& state) : state_(state), rules_(state.rules()) {}

    std::expected<void, Rejection> operator()(const AclRecord& record) {
        const std::optional<access::Rule> rule = rule_of(record);
        if (!rule || (!record.is_removed && rule->is_conditional()))
            return reject(ErrorCode::kInvalidRequest, "An ACL of this change is invalid.");
        if (record.is_removed && !rules_.contains(*rule)) return already_revoked();
        record.is_removed ? rules_.remove(*rule) : rules_.add(*rule);
        return {};
    }
    std::expected<void, Rejection> operator()(const RoleRecord& record) {
        DLOG_TRY(
            check({record.is_removed ? RoleChange::kDelete : RoleChange::kCreate, record.role}));
        record.is_removed ? rules_.remove_role(record.role) : rules_.add_role(record.role);
        return {};
    }
    std::expected<void, Rejection> operator()(const RoleMemberRecord& record) {
        const auto& [role, member, is_removed] = record;
        const access::NameSet* const members = rules_.roles().find(role);
        if (is_removed && members != nullptr && members->find(member) == nullptr)
            return already_revoked();
        DLOG_TRY(check({is_removed ? RoleChange::kRevoke : RoleChange::kGrant, role, member}));
        is_removed ? rules_.remove_member(role, member) : rules_.add_member(role, member);
        return {};
    }
    std::expected<void, Rejection> operator()(const ScramCredentialRecord& record) const {
        if (record.user.empty() || record.user.size() > kUserNameBytesMax ||
            record.user.contains('\0'))
            return reject(ErrorCode::kInvalidRequest, "A user name of this change is invalid.");
        if (record.user_id == user_id_of(state_, record.user)) return {};
        if (record.user_id == 0)
            return reject(ErrorCode::kDuplicateResource,
                          "User '" + record.user + "' already exists.");
        return reject(ErrorCode::kResourceNotFound, "User '" + record.user + "' was deleted.");
    }

  private:
    /// The plan is outdated, and could grant again what was just revoked from its author.
    static std::expected<void, Rejection> already_revoked() {
        return reject(kCatalogConflict, "Another client has revoked the same privilege; retry.");
    }
    std::expected<void, Rejection> check(const AlterRole& change) const {
        Rejection outcome = decide(rules_, change).reply;
        if (outcome.code == ErrorCode::kNone) return {};
        return std::unexpected(std::move(outcome));
    }

    const State& state_;
    access::Rules rules_;
};

std::expected<void, Rejection> check_no_rival(const State& state,
                                              std::span<const AccessRecord> changes) {
    std::set<std::string> tenants;
    for (const AccessRecord& record : changes) tenants.insert(tenant_of_record(record));
    for (const auto& [id, pending] : state.pending_changes()) {
        for (const AccessRecord& record : pending->access) {
            if (!tenants.contains(tenant_of_record(record))) continue;
            return reject(kCatalogConflict,
                          "Another transaction is changing roles or privileges; retry shortly.");
        }
    }
    return {};
}

}  // namespace

std::string tenant_of_record(const AccessRecord& record) {
    if (const auto* const acl = std::get_if<AclRecord>(&record)) {
        const access::Rule names{
            .resource_type = static_cast<access::ResourceType>(acl->resource_type),
            .resource_name = acl->resource_name,
            .principal = acl->principal};
        return std::string(access::tenant_of_rule(names));
    }
    if (const auto* const credential = std::get_if<ScramCredentialRecord>(&record))
        return std::string(access::tenant_of(credential->user));
    const auto* const role = std::get_if<RoleRecord>(&record);
    return std::string(
        access::tenant_of(role != nullptr ? role->role : std::get<RoleMemberRecord>(record).role));
}

std::expected<void, Rejection> check_access_changes(const State& state,
                                                    std::span<const AccessRecord> changes,
                                                    const Author& author) {
    if (changes.empty()) return {};
    DLOG_TRY(check_no_rival(state, changes));
    AccessValidator validator(state);
    for (const AccessRecord& record : changes) DLOG_TRY(std::visit(validator, record));
    const bool sets_password = std::ranges::any_of(changes, [](const AccessRecord& record) {
        const auto* const credential = std::get_if<ScramCredentialRecord>(&record);
        return credential != nullptr && !credential->is_removed;
    });
    auto fits = check_tenant_limits(state, access_records(state, changes),
                                    author.is_operator() && !sets_password);
    if (fits) return {};
    return reject(ErrorCode::kPolicyViolation, std::move(fits.error()));
}

std::vector<Record> access_records(const State& state, std::span<const AccessRecord> changes) {
    std::vector<Record> records;
    for (const AccessRecord& change : changes) {
        Record& record =
            records.emplace_back(std::visit([](const auto& one) { return Record(one); }, change));
        // A user that the change deletes and creates again must get a new id.
        if (auto* const credential = std::get_if<ScramCredentialRecord>(&record))
            credential->user_id = 0;
    }
    revoke_tokens_of_deleted_users(state, records);
    return records;
}

bool is_role_reserved(const State& state, std::string_view role) {
    for (const auto& [id, pending] : state.pending_changes()) {
        for (const AccessRecord& record : pending->access) {
            const auto* const change = std::get_if<RoleRecord>(&record);
            if (change != nullptr && change->role == role) return true;
        }
    }
    return false;
}

std::vector<std::string> encode_access(std::span<const AccessRecord> changes) {
    std::vector<std::string> encoded;
    for (const AccessRecord& record : changes) {
        protocol::Writer writer;
        const bool is_written = protocol::write_record(writer, record).has_value();
        DLOG_ASSERT(is_written, record.index());
        encoded.emplace_back(as_text(writer.take().view()));
    }
    return encoded;
}

std::optional<std::vector<AccessRecord>> decode_access(std::span<const std::string> encoded) {
    std::vector<AccessRecord> changes;
    for (const std::string& bytes : encoded) {
        auto record = protocol::read_record<AccessRecord>(as_bytes(bytes));
        if (!record) return std::nullopt;
        changes.push_back(*std::move(record));
    }
    return changes;
}

}  // namespace dlog::metadata

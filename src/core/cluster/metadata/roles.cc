#include "metadata/roles.h"

#include <optional>
#include <utility>

#include "access/principal.h"
#include "access/rules.h"
#include "access/tenant.h"
#include "base/text.h"
#include "metadata/catalog/access_changes.h"
#include "metadata/controller.h"
#include "metadata/state.h"

namespace dlog::metadata {

using protocol::ErrorCode;

namespace {

/// The maximum length for which `Role:NAME` is still a valid ACL principal.
constexpr std::size_t kRoleNameBytesMax = 1'000;

std::string fault_of_role(const std::string& role) {
    if (role.empty()) return "A role name cannot be empty.";
    if (role.size() > kRoleNameBytesMax) {
        return "A role name can have at most " + std::to_string(kRoleNameBytesMax) + " bytes.";
    }
    if (printable(role) != role || role == access::kWildcard) {
        return "A role cannot be called '" + printable(role) + "'.";
    }
    return {};
}

std::string fault_of_member(const std::string& member) {
    const std::optional<access::Principal> principal = access::parse_principal(member);
    const bool is_known = principal && (principal->type == access::kUserType ||
                                        principal->type == access::kGroupType);
    if (!is_known || principal->name == access::kWildcard ||
        member.size() > access::kNameBytesMax || printable(member) != member) {
        return "Role members must be users or groups, such as User:ann or Group:ops; '" +
               printable(member) + "' is neither.";
    }
    return {};
}

Decision<Rejection> create_or_delete(const access::NameSet* members, const AlterRole& request) {
    const bool is_deleted = request.change == RoleChange::kDelete;
    if (!is_deleted && members != nullptr) {
        return rejection(ErrorCode::kDuplicateResource,
                         "Role '" + request.role + "' already exists.");
    }
    RoleRecord record;
    record.role = request.role;
    record.is_removed = is_deleted;
    return {.records = {Record(std::move(record))}, .reply = {}};
}

Decision<Rejection> grant_or_revoke(const access::NameSet& members, const AlterRole& request) {
    const bool is_revoked = request.change == RoleChange::kRevoke;
    const bool is_member = members.find(request.member) != nullptr;
    if (is_revoked && !is_member) {
        return rejection(ErrorCode::kResourceNotFound,
                         request.member + " does not have the role '" + request.role + "'.");
    }
    if (!is_revoked && is_member) return {};
    if (!is_revoked &&
        request.member == access::every_user_of(access::tenant_of_principal(request.member)))
        return rejection(ErrorCode::kInvalidRequest, "A role member cannot be a wildcard.");
    RoleMemberRecord record;
    record.role = request.role;
    record.member = request.member;
    record.is_removed = is_revoked;
    return {.records = {Record(std::move(record))}, .reply = {}};
}

}  // namespace

Decision<Rejection> decide(const State& state, const AlterRole& request) {
    if (request.change == RoleChange::kCreate && is_role_reserved(state, request.role)) {
        return rejection(ErrorCode::kDuplicateResource,
                         "A transaction is creating or dropping the role '" + request.role + "'.");
    }
    return decide(state.rules(), request);
}

Decision<Rejection> decide(const access::Rules& rules, const AlterRole& request) {
    if (request.change < RoleChange::kCreate || request.change > RoleChange::kRevoke) {
        return rejection(ErrorCode::kInvalidRequest, "Unknown role operation.");
    }
    if (std::string fault = fault_of_role(request.role); !fault.empty()) {
        return rejection(ErrorCode::kInvalidRequest, std::move(fault));
    }
    const access::NameSet* const members = rules.roles().find(request.role);
    if (request.change != RoleChange::kCreate && members == nullptr) {
        return rejection(ErrorCode::kResourceNotFound, "There is no role '" + request.role + "'.");
    }
    if (request.change == RoleChange::kCreate || request.change == RoleChange::kDelete) {
        return create_or_delete(members, request);
    }
    if (std::string fault = fault_of_member(request.member); !fault.empty()) {
        return rejection(ErrorCode::kInvalidRequest, std::move(fault));
    }
    return grant_or_revoke(*members, request);
}

}  // namespace dlog::metadata

/// The changes of users, roles and ACLs that commit with a change of the catalog (changes.h).
///
/// `Prepare` validates their records and stores them, and `Finish` appends them to the log. In
/// between, other commits with access changes in the same tenant wait. Kafka's requests do not, so
/// that nothing delays a revocation. If one deletes a user, role, member, ACL or tenant, it is
/// ordered after the pending change, which loses its records about them.
#pragma once

#include <expected>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "metadata/authors.h"
#include "metadata/catalog/definition.h"
#include "metadata/controller.h"

namespace dlog::metadata {

/// Empty for the cluster's own users, roles and ACLs.
[[nodiscard]] std::string tenant_of_record(const AccessRecord& record);

/// Validates the records in their order, and checks the limits of tenants. The `user_id` of a
/// credential is the id that its user must have now, or 0 if the user must not exist. Fails with
/// kCatalogConflict, kDuplicateResource, kResourceNotFound, kInvalidRequest or kPolicyViolation.
[[nodiscard]] std::expected<void, Rejection> check_access_changes(
    const State& state, std::span<const AccessRecord> changes, const Author& author);

/// Returns the records that apply the changes, and revoke the tokens of the users that they delete.
[[nodiscard]] std::vector<Record> access_records(const State& state,
                                                 std::span<const AccessRecord> changes);

/// True if a pending change creates or deletes the role.
[[nodiscard]] bool is_role_reserved(const State& state, std::string_view role);

[[nodiscard]] std::vector<std::string> encode_access(std::span<const AccessRecord> changes);
/// Returns nullopt if one of them is corrupt, or another type of record.
[[nodiscard]] std::optional<std::vector<AccessRecord>> decode_access(
    std::span<const std::string> encoded);

}  // namespace dlog::metadata

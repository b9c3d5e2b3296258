/// Creating and deleting ACLs (KIP-140, KIP-290).
#pragma once

#include <cstddef>
#include <optional>
#include <vector>

#include "access/rule.h"
#include "metadata/controller.h"

namespace dlog::metadata {

/// Kafka's limit on the number of ACLs that one request may change.
inline constexpr std::size_t kAclsPerRequestMax = 10'000;

struct CreateAcls {
    /// The string fields of an ACL, and its numeric codes as sent by the client.
    struct Creation {
        access::Rule names;
        access::RuleNumbers numbers;
    };
    std::vector<Creation> creations;
    /// The caller belongs to no tenant, so the ACLs may exceed the tenants' limits.
    bool is_from_operator = false;
};

/// One result per ACL, in request order. The code is kNone also if the ACL already exists.
using CreateAclsReply = std::vector<Rejection>;

[[nodiscard]] Decision<CreateAclsReply> decide(const State& state, const CreateAcls& request);

struct DeleteAcls {
    struct Filter {
        access::RuleFilter names;
        access::RuleNumbers numbers;
    };
    std::vector<Filter> filters;
};

struct DeletedAcls {
    Rejection rejection = {};
    /// The ACLs that match the filter, including those matched by an earlier filter.
    std::vector<access::Rule> rules = {};
};

/// One result for each filter, in order.
using DeleteAclsReply = std::vector<DeletedAcls>;

[[nodiscard]] Decision<DeleteAclsReply> decide(const State& state, const DeleteAcls& request);

[[nodiscard]] AclRecord acl_record(const access::Rule& rule, bool is_removed = false);
/// Returns nullopt if the record uses a value unknown to this version.
[[nodiscard]] std::optional<access::Rule> rule_of(const AclRecord& record);

}  // namespace dlog::metadata
